import type { Auth, Cluster, Maintenance } from '../../../etcd/gen/rpc_pb.ts';
import {
  etcdAdministration,
  fieldsForEtcd,
  fieldsFromEtcd,
} from '../../../etcd/messages/plain-fields.ts';
import {
  type EtcdCall,
  type PlainEtcdName,
  type PlainMethod,
  plainMethods,
} from '../../../plain-methods.ts';
import type { Service } from '../../../service/service.ts';
import type { Call, Handlers } from '../grpc/method.ts';
import { headerOf } from '../messages/header.ts';
import { type MemberUrls, memberConverter } from './cluster.ts';

type AllHandlers = Handlers<typeof Cluster> & Handlers<typeof Maintenance> & Handlers<typeof Auth>;

export function deriveHandlers(
  service: Service,
  urls: MemberUrls,
): Pick<AllHandlers, PlainEtcdName> {
  const memberOf = memberConverter(urls);
  const handlerOf = (name: PlainMethod, { method, request = {}, response = {} }: EtcdCall) => {
    const { input, output } = etcdAdministration[method];
    return async (message: object, { caller }: Call) => {
      const reply = await service.run(name, caller, fieldsFromEtcd(message, request, input));
      const header = headerOf(service.header(reply.stamp));
      return { header, ...fieldsForEtcd(reply, response, output, memberOf) };
    };
  };
  const handlers = plainMethods.flatMap(({ name, etcd }) =>
    typeof etcd === 'object' ? [[etcd.method, handlerOf(name, etcd)]] : [],
  );
  return Object.fromEntries(handlers);
}
