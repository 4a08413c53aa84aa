import type { Auth, Cluster, Maintenance } from '../../../etcd/gen/rpc_pb.ts';
import {
  etcdAdminMethods,
  fieldsForEtcd,
  fieldsFromEtcd,
} from '../../../etcd/messages/field-mapping.ts';
import {
  type DerivedEtcdName,
  type EtcdCall,
  type PassthroughMethod,
  passthroughMethods,
} from '../../../passthrough-methods.ts';
import type { Service } from '../../../service/service.ts';
import type { Call, Handlers } from '../grpc/method-handlers.ts';
import { headerOf } from '../messages/response-header.ts';
import { type MemberUrls, memberConverter } from './cluster.ts';

type AllHandlers = Handlers<typeof Cluster> & Handlers<typeof Maintenance> & Handlers<typeof Auth>;

export function deriveHandlers(
  service: Service,
  urls: MemberUrls,
): Pick<AllHandlers, DerivedEtcdName> {
  const memberOf = memberConverter(urls);
  const handlerOf = (
    name: PassthroughMethod,
    { method, request = {}, response = {} }: EtcdCall,
  ) => {
    const { input, output } = etcdAdminMethods[method];
    return async (message: object, { caller }: Call) => {
      const reply = await service.run(name, caller, fieldsFromEtcd(message, request, input));
      const header = headerOf(service.header(reply.stamp));
      return { header, ...fieldsForEtcd(reply, response, output, memberOf) };
    };
  };
  const handlers = passthroughMethods.flatMap(({ name, etcd }) =>
    typeof etcd === 'object' ? [[etcd.method, handlerOf(name, etcd)]] : [],
  );
  return Object.fromEntries(handlers);
}
