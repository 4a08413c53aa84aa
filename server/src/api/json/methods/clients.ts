import type { Service } from '../../../service/service.ts';
import type { MethodGroup } from './method-types.ts';

/** A gateway never forwards these, because it answers for its own connections. */
export function clientMethods(service: Service): MethodGroup<'cluster.'> {
  return {
    'cluster.clients': async ({ limit }, _store, { caller }) => ({
      header: service.header(),
      ...(await service.clusterClients.clients(caller, limit)),
    }),
    'cluster.readers': async ({ folder }, _store, { caller }) => ({
      header: service.header(),
      ...(await service.clusterClients.readers(caller, folder)),
    }),
  };
}
