import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { messageOf } from '@lockstep/client/internal/base';
import { RequestError } from '@lockstep/client/internal/protocol';
import { type OperationType, type ReplyTo, rangeMessage } from '../core/messages/requests.ts';
import { KV, Lease } from '../etcd/gen/rpc_pb.ts';
import { bytesOf } from '../etcd/messages/scalars.ts';
import type { Clock } from '../io-interfaces.ts';
import type { UpstreamUser } from '../service/caller.ts';
import {
  isReadOnly,
  type KeyValue,
  type RangeReply,
  type RangeRequest,
  type ReplyOf,
  type RequestOf,
  type RunOptions,
  type ScanReply,
  type ScanRequest,
  type Stamped,
  type Store,
  type StoreMethod,
  type TxnOperation,
  type TxnOperationReply,
  type TxnReply,
} from '../store.ts';
import { adminMethods } from './admin-methods.ts';
import { decodeReply, encodeOperation, stampOf } from './kv-codec.ts';
import { ReadBatches } from './read-batches.ts';
import { completeLeases, mayLackLeases } from './reply-leases.ts';
import type { EtcdHandlers, EtcdUser, Upstream } from './upstream-types.ts';

/** The number of requests for keys and leases that a gateway has sent. */
export interface SentCounts {
  puts: number;
  ranges: number;
  deletes: number;
  txns: number;
  granted: number;
  renewed: number;
  revoked: number;
}

const scanPairsMin = 16;
/** Limit of the estimated replies in a batch of reads. */
const batchBytesMax = 1024 * 1024;

/** Adapts the scan page size to the size of the pairs in earlier pages. */
export class PageSize {
  #pairBytes = 1_000;

  pairs(bytesMax: number): number {
    return Math.max(scanPairsMin, Math.floor(bytesMax / this.#pairBytes));
  }

  learn(pairs: number, bytes: number): void {
    if (pairs > 0) this.#pairBytes = Math.max(16, bytes / pairs);
  }
}

/** One user's view of an etcd cluster. Retried writes are not deduplicated. */
export class EtcdStore implements Pick<Store, 'run'>, EtcdUser {
  readonly counts: SentCounts;
  readonly page: PageSize;
  readonly batches: ReadBatches;
  readonly #calls: Upstream;
  readonly #user: UpstreamUser | undefined;

  constructor(
    calls: Upstream,
    user: UpstreamUser | undefined,
    shared: { readonly counts: SentCounts; readonly page: PageSize; readonly clock: Clock },
  ) {
    this.#calls = calls;
    this.#user = user;
    this.counts = shared.counts;
    this.page = shared.page;
    const { clock } = shared;
    this.batches = new ReadBatches({
      defer: (run) => clock.defer(run),
      read: (request) => this.send({ type: 'range', request }),
      readAll: (requests) => readAll(this, requests),
      repliesMax: () => this.page.pairs(batchBytesMax),
    });
  }

  run<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions = {},
  ): Promise<Stamped<ReplyOf<Name>>> {
    const method = methods[name];
    if (method === undefined) return Promise.reject(new RequestError('unsupported'));
    return method(this, request, options);
  }

  call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
  ): Promise<MessageShape<Method['output']>> {
    return this.#calls.call(method, request, this.#user);
  }

  /** Sends a request for keys. */
  async send<Type extends OperationType>(
    operation: TxnOperation & { readonly type: Type },
    serializable = false,
  ): Promise<Stamped<ReplyTo<Type>>> {
    const type: Type = operation.type;
    const message = encodeOperation(operation, serializable);
    const answer = await this.#calls
      .callEncoded(KV.method[type], message, this.#user)
      .catch((error: unknown) => {
        if (!(error instanceof RequestError) || error.code !== 'answer_too_large') throw error;
        const cause =
          "response does not fit in the gateway's heap; raise --max-old-space-size in NODE_OPTIONS";
        throw isRead(operation)
          ? new RequestError(error.code, `the ${cause}`)
          : new RequestError('reply_evicted', `the request was executed, but its ${cause}`);
      });
    const reply = decodeReply(type, answer);
    this.#calls.note(reply.stamp);
    if (!mayLackLeases(operation)) return reply;
    try {
      const read = { revision: reply.stamp.revision, serializable };
      return await completeLeases(operation, reply, read, (request) =>
        this.call(KV.method.txn, request),
      );
    } catch (error) {
      if (!isRead(operation)) {
        const sentence = `the request was executed, but its leases could not be read: ${messageOf(error)}`;
        throw new RequestError('reply_evicted', sentence);
      }
      // Start over if a compaction came between the two reads.
      if (!(error instanceof RequestError) || error.code !== 'compacted') throw error;
      return this.send(operation, serializable);
    }
  }
}

function isRead(operation: TxnOperation): boolean {
  return isReadOnly({ compares: [], success: [operation], failure: [] });
}

/** The store methods that etcd supports, implemented as etcd calls. */
const methods: Partial<EtcdHandlers<EtcdStore, StoreMethod>> = {
  'kv.range': range,
  'kv.scan': scan,
  'kv.put': (etcd, request) => {
    etcd.counts.puts++;
    return etcd.send({ type: 'put', request });
  },
  'kv.deleteRange': (etcd, request) => {
    etcd.counts.deletes++;
    return etcd.send({ type: 'deleteRange', request });
  },
  'kv.txn': (etcd, request, { serializable = false }) => {
    etcd.counts.txns++;
    return etcd.send({ type: 'txn', request }, serializable && isReadOnly(request));
  },
  'kv.compact': async (etcd, { revision, physical, advance = false }) => {
    if (advance) {
      const sentence = 'the revision of an etcd cluster cannot be advanced through a gateway';
      throw new RequestError('unsupported', sentence);
    }
    const request = { revision: BigInt(revision), physical };
    return { stamp: stampOf((await etcd.call(KV.method.compact, request)).header) };
  },
  'lease.grant': async (etcd, { id, ttl }) => {
    const answer = await etcd.call(Lease.method.leaseGrant, { ID: id, TTL: BigInt(ttl) });
    etcd.counts.granted++;
    return { id: answer.ID, ttl: Number(answer.TTL), stamp: stampOf(answer.header) };
  },
  'lease.revoke': async (etcd, { id }) => {
    const { header } = await etcd.call(Lease.method.leaseRevoke, { ID: id });
    etcd.counts.revoked++;
    return { stamp: stampOf(header) };
  },
  /** Each renewal is a stream of its own, so that a slow one does not delay others. */
  'lease.keepAlive': async (etcd, { id }) => {
    const answer = await etcd.call(Lease.method.leaseKeepAlive, { ID: id });
    if (answer.TTL > 0n) etcd.counts.renewed++;
    return { ttl: Math.max(0, Number(answer.TTL)), stamp: stampOf(answer.header) };
  },
  'lease.timeToLive': async (etcd, { id, keys }) => {
    const answer = await etcd.call(Lease.method.leaseTimeToLive, { ID: id, keys });
    const stamp = stampOf(answer.header);
    if (answer.TTL < 0n) return { ttl: -1, grantedTtl: 0, keys: [], stamp };
    return {
      ttl: Number(answer.TTL),
      grantedTtl: Number(answer.grantedTTL),
      keys: answer.keys.map(bytesOf).sort(),
      stamp,
    };
  },
  'lease.list': async (etcd) => {
    const answer = await etcd.call(Lease.method.leaseLeases, {});
    return { ids: answer.leases.map(({ ID }) => ID).sort(), stamp: stampOf(answer.header) };
  },
  ...adminMethods,
};

async function range(
  etcd: EtcdStore,
  request: RangeRequest,
  { serializable = false, minRevision = 0 }: RunOptions,
): Promise<Stamped<RangeReply>> {
  etcd.counts.ranges++;
  const isOneKey = request.rangeEnd === '' && request.revision === 0;
  // Sorting one key changes nothing, except that every etcd then includes its lease.
  if (isOneKey && !serializable)
    return etcd.batches.read(request.keysOnly ? { ...request, sortTarget: 'value' } : request);
  const read = (isLocal: boolean) => etcd.send({ type: 'range', request }, isLocal);
  const reply = await read(serializable);
  // Retry as a linearizable read if the member is behind the revision that the client has seen.
  const isBehind = reply.stamp.revision < minRevision;
  return serializable && isBehind ? read(false) : reply;
}

async function readAll(
  etcd: EtcdStore,
  requests: readonly RangeRequest[],
): Promise<Stamped<TxnReply>> {
  const success = requests.map((request) => ({ type: 'range', request }) as const);
  const request = { compares: [], success, failure: [] };
  const reply = await etcd.send({ type: 'txn', request });
  const bytes = reply.results.reduce((sum, result) => sum + valueBytes(result), 0);
  etcd.page.learn(requests.length, bytes);
  return reply;
}

async function scan(
  etcd: EtcdStore,
  request: ScanRequest,
  options: RunOptions,
): Promise<Stamped<ScanReply>> {
  const { after, bytesMax, keysOnly } = request;
  const limit = Math.min(request.limit || Number.POSITIVE_INFINITY, etcd.page.pairs(bytesMax));
  const key = after === '' ? request.key : (`${after}\0` as typeof after);
  // Return an empty page if `after` was the last possible key. An empty `rangeEnd` selects a single
  // key.
  if (after !== '' && (request.rangeEnd === '' || isAtEnd(key, request.rangeEnd))) {
    return emptyPage(etcd, request, options);
  }
  const { rangeEnd, revision: at } = request;
  const page = rangeMessage.of({ key, rangeEnd, keysOnly, limit, revision: at });
  const reply = await range(etcd, page, options);
  const kvs = withinBytes(reply.kvs, bytesMax);
  const bytes = reply.kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
  etcd.page.learn(reply.kvs.length, bytes);
  const revision = at || reply.stamp.revision;
  return { revision, kvs, more: reply.more || kvs.length < reply.kvs.length, stamp: reply.stamp };
}

async function emptyPage(
  etcd: EtcdStore,
  request: ScanRequest,
  options: RunOptions,
): Promise<Stamped<ScanReply>> {
  const { key, revision } = request;
  const count = rangeMessage.of({ key, rangeEnd: key, countOnly: true, revision });
  const { stamp } = await range(etcd, count, options);
  return { revision: revision || stamp.revision, kvs: [], more: false, stamp };
}

function valueBytes(result: TxnOperationReply): number {
  return result.type === 'range' ? (result.reply.kvs[0]?.value.length ?? 0) : 0;
}

function isAtEnd(key: string, rangeEnd: string): boolean {
  return rangeEnd !== '\0' && key >= rangeEnd;
}

/** Returns the leading pairs up to `bytesMax`, including the one that reaches the limit. */
function withinBytes(kvs: readonly KeyValue[], bytesMax: number): readonly KeyValue[] {
  let bytes = 0;
  const end = kvs.findIndex(({ key, value }) => {
    bytes += key.length + value.length;
    return bytes >= bytesMax;
  });
  return end < 0 ? kvs : kvs.slice(0, end + 1);
}
