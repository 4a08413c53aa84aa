import type { Election, LeaderKey, LeaderRequest } from '../../../etcd/gen/v3election_pb.ts';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { arrayOf, bytesOf, numberOf } from '../../../etcd/messages/scalars.ts';
import type { Service } from '../../../service/service.ts';
import type { Call, Handlers } from '../grpc/method-handlers.ts';
import { encodeLeader } from '../messages/replies.ts';
import { headerOf } from '../messages/response-header.ts';
import { withoutErrorCodes } from './errors.ts';
import { WaitQueue } from './wait-queue.ts';

/** etcd's Election service: the first entry in the queue leads. */
export function electionHandlers(service: Service): Handlers<typeof Election> {
  return {
    campaign: ({ name, lease, value }, call) =>
      withoutErrorCodes(async () => {
        const queue = new WaitQueue(service, call, bytesOf(name));
        const proposal = bytesOf(value);
        const entry = await queue.enter(lease, proposal);
        const hasOtherValue = entry.found !== undefined && entry.found.value !== proposal;
        if (hasOtherValue) await proclaim(queue, entry, proposal);
        await queue.wait(entry, 'election: session expired');
        const leader = {
          name,
          key: arrayOf(entry.key),
          rev: BigInt(entry.revision),
          lease: entry.lease,
        };
        // As in etcd, the header has the revision at which the candidate joined the queue, not the
        // one at which it won.
        return { header: headerOf(service.header(entry.stamp)), leader };
      }),
    proclaim: ({ leader, value }, call) =>
      withoutErrorCodes(async () => {
        const { queue, entry } = entryOf(service, call, leader);
        const stamp = await proclaim(queue, entry, bytesOf(value));
        return { header: headerOf(service.header(stamp)) };
      }),
    leader: ({ name }, call) =>
      withoutErrorCodes(async () => {
        const { kvs, stamp } = await new WaitQueue(service, call, bytesOf(name)).first();
        const [kv] = kvs;
        if (kv === undefined) throw new GrpcError(grpcCodes.unknown, 'election: no leader');
        return encodeLeader(kv, service.header(stamp));
      }),
    observe: (request, call) => observeLeader(service, request, call),
    resign: ({ leader }, call) =>
      withoutErrorCodes(async () => {
        const { queue, entry } = entryOf(service, call, leader);
        const { stamp } = await queue.leave(entry.key, entry.revision);
        return { header: headerOf(service.header(stamp)) };
      }),
  };
}

/**
 * Yields the current leader's key, and again whenever the leader or its value changes. A slow
 * client may miss intermediate changes, but not the latest.
 */
async function* observeLeader(service: Service, { name }: LeaderRequest, call: Call) {
  const queue = new WaitQueue(service, call, bytesOf(name));
  let lastSent = 0;
  while (!call.signal.aborted) {
    const { kvs, stamp } = await queue.first();
    const [kv] = kvs;
    if (kv !== undefined && kv.modRevision !== lastSent) {
      lastSent = kv.modRevision;
      // Defer encoding until the response is sent, since thousands of clients may observe a large
      // value.
      yield encodeLeader(kv, service.header(stamp));
    }
    await queue.changed(stamp.revision + 1);
  }
}

async function proclaim(
  queue: WaitQueue,
  entry: Parameters<WaitQueue['write']>[0],
  value: Parameters<WaitQueue['write']>[1],
) {
  const { isOwned, stamp } = await queue.write(entry, value);
  if (!isOwned) throw new GrpcError(grpcCodes.unknown, 'election: not leader');
  return stamp;
}

/** @throws GrpcError `unknown` if the leader key is missing, as in etcd. */
function entryOf(service: Service, call: Call, leader: LeaderKey | undefined) {
  if (leader === undefined) {
    throw new GrpcError(grpcCodes.unknown, '"leader" field must be provided');
  }
  const queue = new WaitQueue(service, call, bytesOf(leader.name));
  const revision = numberOf(leader.rev);
  return { queue, entry: { key: bytesOf(leader.key), revision, lease: leader.lease } };
}
