import { createHash } from 'node:crypto';
import { type Alarm, type AlarmKind, RequestError } from '@lockstep/client/internal/protocol';
import {
  AlarmRequest_AlarmAction as Action,
  AlarmType,
  type Maintenance,
} from '../../../etcd/gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { alarmEntry, unhealthyEntry } from '../../../etcd/messages/member-health.ts';
import type { Caller } from '../../../service/caller.ts';
import type { Service } from '../../../service/service.ts';
import type { Alarms, Stamped, StoreStatus } from '../../../store.ts';
import type { CustomHandlers } from '../grpc/method-handlers.ts';
import { encodeSnapshotPart } from '../messages/replies.ts';
import { headerOf } from '../messages/response-header.ts';
import { apiVersion, storageVersion } from '../version.ts';
import type { MemberUrls } from './cluster.ts';

export function maintenanceHandlers(
  service: Service,
  { gateway }: MemberUrls,
): CustomHandlers<typeof Maintenance> {
  const now = () => headerOf(service.header());
  const alarmsAnswer = ({ alarms, stamp }: Stamped<Alarms>) => ({
    header: headerOf(service.header(stamp)),
    alarms: alarms.map(alarmOf),
  });
  const refuse = (): never => {
    const sentence =
      gateway === undefined
        ? 'Lockstep does not support downgrades'
        : 'a gateway does not forward downgrade requests; send the request directly to an etcd member';
    throw new GrpcError(grpcCodes.unimplemented, sentence);
  };
  return {
    alarm: async ({ action, memberID, alarm }, { caller }) => {
      const kind = alarmKinds.get(alarm);
      const memberId = memberID === '0' ? undefined : memberID;
      if (action === Action.ACTIVATE) {
        if (kind === undefined || memberId === undefined) return { header: now() };
        const raised = { memberId, alarm: kind };
        return alarmsAnswer(await service.run('maintenance.arm', caller, raised));
      }
      if (action === Action.DEACTIVATE) {
        const which = { memberId, alarm: kind };
        return alarmsAnswer(await service.run('maintenance.disarm', caller, which));
      }
      return alarmsAnswer(await service.run('maintenance.alarms', caller, {}));
    },
    status: () => {
      const status = service.status();
      return {
        header: headerOf(service.header(status)),
        version: apiVersion,
        dbSize: BigInt(status.stateBytes),
        dbSizeInUse: BigInt(status.stateBytes),
        dbSizeQuota: BigInt(status.quotaBytes),
        leader: status.leaderId ?? '0',
        raftIndex: BigInt(status.committedIndex),
        raftTerm: BigInt(status.term),
        raftAppliedIndex: BigInt(status.appliedIndex),
        errors: errorsOf(status),
        isLearner: status.isLearner,
        storageVersion,
        downgradeInfo: {},
      };
    },
    hash: async (_request, { caller }) => {
      const { hash, stamp } = await service.run('maintenance.hash', caller, {});
      return { header: headerOf(service.header(stamp)), hash };
    },
    snapshot: (_request, { caller }) => streamSnapshot(service, caller),
    downgrade: refuse,
  };
}

/** Streams an etcd database file, followed by the checksum that etcd's tools expect. */
async function* streamSnapshot(service: Service, caller: Caller) {
  const stream = await service.snapshot(caller, { serializable: false }, 'etcd');
  const checksum = createHash('sha256');
  try {
    const header = service.header(stream.stamp);
    let sentBytes = 0;
    for (;;) {
      const blob = await stream.next();
      if (blob === undefined) break;
      checksum.update(blob);
      sentBytes += blob.length;
      yield encodeSnapshotPart(header, blob, (stream.totalBytes ?? sentBytes) - sentBytes);
    }
    yield encodeSnapshotPart(header, checksum.digest(), 0);
    service.backupSent();
  } catch (error) {
    // etcd's own text for this error wouldn't say why the backup was canceled.
    if (!(error instanceof RequestError) || error.code !== 'too_many_requests') throw error;
    throw new GrpcError(grpcCodes.resourceExhausted, error.message);
  } finally {
    stream.close();
  }
}

function alarmOf({ memberId, alarm }: Alarm) {
  return {
    memberID: memberId,
    alarm: alarm === 'nospace' ? AlarmType.NOSPACE : AlarmType.CORRUPT,
  };
}

const alarmKinds: ReadonlyMap<number, AlarmKind> = new Map([
  [AlarmType.NOSPACE, 'nospace'],
  [AlarmType.CORRUPT, 'corrupt'],
]);

/**
 * Returns the `errors` field of a Status response: a missing leader and alarms, as in etcd, plus
 * any other reason why the member is unhealthy.
 */
function errorsOf({ leaderId, alarms, memberId, unhealthy }: StoreStatus): string[] {
  const errors = leaderId === undefined ? ['etcdserver: no leader'] : [];
  for (const alarm of alarms) {
    errors.push(alarmEntry({ ...alarm, memberId: alarm.memberId || memberId }));
  }
  if (unhealthy !== undefined && unhealthy !== 'no_leader') errors.push(unhealthyEntry(unhealthy));
  return errors;
}
