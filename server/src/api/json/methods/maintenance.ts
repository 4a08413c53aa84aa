import { RequestError, type StatusResult } from '@lockstep/client/internal/protocol';
import type { Service } from '../../../service/service.ts';
import { decodeRange } from '../key-value-codec.ts';
import type { MethodGroup } from './method-types.ts';
import { usageMethod } from './usage.ts';

export function maintenanceMethods(service: Service): MethodGroup<'maintenance.'> {
  return {
    'maintenance.status': () => statusResult(service),
    'maintenance.requestRates': (_params, _store, { caller }) => {
      // At a gateway, this call never reaches the upstream cluster, so check the caller here.
      if (service.authentication.isEnabled && caller.identity === undefined) {
        throw new RequestError('user_name_empty');
      }
      return { header: service.header(), samples: service.requestRates() };
    },
    'maintenance.limits': async (_params, _store, { caller }) => {
      const { bytesMax, operationsMax } = await service.storeLimits(caller);
      return {
        header: service.header(),
        requestBytesMax: bytesMax,
        txnOperationsMax: operationsMax,
      };
    },
    'maintenance.hash': async (_params, store) => {
      const { hash, compactRevision, appliedIndex, stamp } = await store.run(
        'maintenance.hash',
        {},
      );
      const header = service.header(stamp);
      return { header, hash, revision: stamp.revision, compactRevision, appliedIndex };
    },
    'maintenance.confirmSnapshot': async (_params, store) => {
      const { stamp } = await store.run('maintenance.confirmSnapshot', {});
      service.backupSent();
      return { header: service.header(stamp) };
    },
    'maintenance.erase': async (params, store) => {
      const { index, stamp } = await store.run('maintenance.erase', decodeRange(params));
      return { header: service.header(stamp), index };
    },
    'maintenance.usage': usageMethod(service),
  };
}

function statusResult(service: Service): StatusResult {
  const status = service.status();
  return {
    header: service.header(status),
    version: service.version,
    name: status.name,
    leaderId: status.leaderId ?? null,
    isLeader: status.leaderId === status.memberId,
    isLearner: status.isLearner,
    raftTerm: status.term,
    raftIndex: status.lastIndex,
    committedIndex: status.committedIndex,
    appliedIndex: status.appliedIndex,
    keys: status.keys,
    compactRevision: status.compactRevision,
    watchers: status.watchers,
    leases: status.leases,
    stateBytes: status.stateBytes,
    liveBytes: status.liveBytes,
    quotaBytes: status.quotaBytes,
    alarms: status.alarms,
    errors: status.errors,
    unhealthy: status.unhealthy,
    otherStores: status.otherStores?.length === 0 ? undefined : status.otherStores,
    openPeerPort: status.openPeerPort,
    unverifiedPeerLinks: status.unverifiedPeerLinks,
    isErasing: status.isErasing || undefined,
    unreachable: status.unreachable?.length === 0 ? undefined : status.unreachable,
    clusterVersion: status.clusterVersion,
    clusterVersions: status.clusterVersions,
    timeMs: Math.round(service.wallMs()),
  };
}
