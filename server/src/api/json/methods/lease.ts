import { noLease, wireFromBytes } from '@lockstep/client/internal/protocol';
import type { Service } from '../../../service/service.ts';
import { mapInSlices } from '../incremental-json.ts';
import { validateOnce } from '../requests.ts';
import type { MethodGroup } from './method-types.ts';

export function leaseMethods(service: Service): MethodGroup<'lease.'> {
  return {
    'lease.grant': async (params, store) => {
      const request = { id: params.id ?? noLease, ttl: params.ttl };
      const { id, ttl, stamp } = await store.run('lease.grant', request, {
        once: validateOnce(params.once),
      });
      return { header: service.header(stamp), id, ttl };
    },
    'lease.revoke': async (params, store) => {
      const { id, once } = params;
      const { stamp } = await store.run('lease.revoke', { id }, { once: validateOnce(once) });
      return { header: service.header(stamp) };
    },
    'lease.keepAlive': async ({ id }, store) => {
      const { ttl, stamp } = await store.run('lease.keepAlive', { id });
      return { header: service.header(stamp), id, ttl };
    },
    'lease.timeToLive': async ({ id, keys: withKeys = false }, store) => {
      const reply = await store.run('lease.timeToLive', { id, keys: withKeys });
      const { ttl, grantedTtl, keys, stamp } = reply;
      const result = { header: service.header(stamp), id, ttl, grantedTtl };
      return withKeys ? { ...result, keys: await mapInSlices(keys, wireFromBytes) } : result;
    },
    'lease.list': async (_params, store) => {
      const { ids, stamp } = await store.run('lease.list', {});
      return { header: service.header(stamp), leases: await mapInSlices(ids, (id) => ({ id })) };
    },
  };
}
