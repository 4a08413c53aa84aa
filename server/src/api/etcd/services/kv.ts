import { emptyBytes, RequestError } from '@lockstep/client/internal/protocol';
import {
  type KV,
  RangeRequest_SortOrder as Order,
  type RangeRequest as RangeMessage,
  RangeRequest_SortTarget as Target,
} from '../../../etcd/gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { countOf } from '../../../etcd/messages/scalars.ts';
import type { Caller } from '../../../service/caller.ts';
import type { Service } from '../../../service/service.ts';
import { isReadOnly, type ReadOptions, type ScanReply, type Stamped } from '../../../store.ts';
import type { Handlers } from '../grpc/method-handlers.ts';
import { encodeRangePart, encodeReply } from '../messages/replies.ts';
import {
  deleteRangeRequestOf,
  isSerializable,
  putRequestOf,
  rangeRequestOf,
  txnRequestOf,
} from '../messages/requests.ts';
import { headerOf } from '../messages/response-header.ts';

/** Chunk size of a streamed range, in bytes of keys and values. */
const chunkBytes = 256 * 1024;

export function kvHandlers(service: Service): Handlers<typeof KV> {
  return {
    range: async (message, { caller }) => {
      const request = rangeRequestOf(message);
      const reply = await service.run('kv.range', caller, request, optionsOf(message));
      return encodeReply('range', reply, service.header(reply.stamp));
    },
    rangeStream: (message, { caller }) => rangeChunks(service, caller, message),
    put: async (message, { caller }) => {
      const request = putRequestOf(message);
      const reply = await service.run('kv.put', caller, request);
      return encodeReply('put', reply, service.header(reply.stamp));
    },
    deleteRange: async (message, { caller }) => {
      const request = deleteRangeRequestOf(message);
      const reply = await service.run('kv.deleteRange', caller, request);
      return encodeReply('deleteRange', reply, service.header(reply.stamp));
    },
    txn: async (message, { caller }) => {
      const request = txnRequestOf(message);
      const reply = await service.run('kv.txn', caller, request, {
        serializable: isSerializable(message),
      });
      return encodeReply('txn', reply, service.header(reply.stamp), isReadOnly(request));
    },
    compact: async ({ revision, physical }, { caller }) => {
      const request = { revision: countOf(revision), physical };
      const { stamp } = await service.run('kv.compact', caller, request);
      return { header: headerOf(service.header(stamp)) };
    },
  };
}

function optionsOf({ serializable }: RangeMessage): ReadOptions {
  return { serializable, minRevision: 0 };
}

/**
 * Yields a range in chunks, all at the same revision. Only the last has `header`, `more` and
 * `count`, as in etcd.
 */
async function* rangeChunks(service: Service, caller: Caller, message: RangeMessage) {
  refuseUnstreamable(message);
  const request = rangeRequestOf(message);
  const options = optionsOf(message);
  if (request.countOnly || request.rangeEnd === '') {
    const reply = await service.run('kv.range', caller, request, options);
    yield encodeRangePart(reply, service.header(reply.stamp));
    return;
  }
  // The first read returns the count and pins the revision for all chunks.
  const count = { ...request, countOnly: true, limit: 0 };
  const counted = await service.run('kv.range', caller, count, options);
  const revision = request.revision || counted.stamp.revision;
  let after = emptyBytes;
  let left = request.limit || Number.POSITIVE_INFINITY;
  let isFirst = true;
  for (;;) {
    const scan = {
      key: request.key,
      rangeEnd: request.rangeEnd,
      after,
      revision,
      limit: Number.isFinite(left) ? left : 0,
      keysOnly: request.keysOnly,
      bytesMax: chunkBytes,
    };
    // The revision is pinned, so a local read is enough once this member has applied it.
    const local = { serializable: true, minRevision: isFirst ? revision : 0 };
    const chunk: Stamped<ScanReply> = await service.run('kv.scan', caller, scan, local);
    isFirst = false;
    left -= chunk.kvs.length;
    after = chunk.kvs.at(-1)?.key ?? after;
    const { kvs, more } = chunk;
    if (more && left > 0) {
      yield encodeRangePart({ kvs, more: false, count: 0 });
      continue;
    }
    yield encodeRangePart({ kvs, more, count: counted.count }, service.header(counted.stamp));
    return;
  }
}

/**
 * Refuses options that need the whole range before the first response.
 * @throws GrpcError `unimplemented`.
 */
function refuseUnstreamable(message: RangeMessage): void {
  const isSorted = message.sortOrder === Order.DESCEND || message.sortTarget !== Target.KEY;
  const isFiltered = [
    message.minModRevision,
    message.maxModRevision,
    message.minCreateRevision,
    message.maxCreateRevision,
  ].some((bound) => bound !== 0n);
  if (message.key.length === 0) throw new RequestError('empty_key');
  if (!isSorted && !isFiltered) return;
  throw new GrpcError(
    grpcCodes.unimplemented,
    'RangeStream does not support sort orders or revision bounds; use Range',
  );
}
