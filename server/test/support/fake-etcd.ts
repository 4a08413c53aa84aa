import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import type { KeyValue, WatchBatch, WatchEvent } from '../../src/core/model.ts';
import { MvccStore } from '../../src/core/mvcc/store.ts';
import { type ConnectionWatches, WatchDispatcher } from '../../src/core/watch/watch-dispatcher.ts';
import type { EtcdStream } from '../../src/etcd/client/etcd-stream.ts';
import { Event_EventType } from '../../src/etcd/gen/kv_pb.ts';
import {
  ResponseHeaderSchema,
  type StatusResponse,
  StatusResponseSchema,
  type Watch,
  type WatchCreateRequest,
  type WatchRequestSchema,
  type WatchResponse,
  WatchResponseSchema,
} from '../../src/etcd/gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../../src/etcd/messages/grpc-status.ts';
import { arrayOf, bytesOf } from '../../src/etcd/messages/scalars.ts';
import type { UpstreamCalls } from '../../src/gateway/upstream-types.ts';
import type { UpstreamUser } from '../../src/service/caller.ts';
import type { Stamp } from '../../src/store.ts';
import { pairOf } from './etcd-messages.ts';
import { write } from './store-requests.ts';

type Stream = EtcdStream<typeof Watch.method.watch>;
type Response = MessageInitShape<typeof WatchResponseSchema>;

/** The store and the watch calls of an etcd, without a network. */
export class FakeEtcd implements UpstreamCalls {
  store = new MvccStore();
  hub = new WatchDispatcher(this.store, 1_000_000);
  readonly calls = new Set<FakeWatchCall>();
  /** Answers progress requests before waiting events, like etcd before version 3.4.25. */
  answersEarly = false;
  /** A call with this many unread responses receives no more. */
  unreadMax = Number.POSITIVE_INFINITY;
  /** The events of this upstream watch are not sent, though progress answers include them. */
  stuckWatch: number | undefined;
  isReachable = true;
  /**
   * The index of the last entry in the log that the connected member has applied; 0 if it does not
   * tell.
   */
  logIndex = 0;
  /** The latest revision that the gateway knows, also of an earlier history. */
  stamp: Stamp = { revision: 0, term: 1 };
  /** The number of all watches that were created. */
  created = 0;
  /** The names of users without permissions. */
  readonly refused = new Set<string>();
  /** The tokens with which no watch can be opened and no key read. */
  refusedTokens: ReadonlySet<string> = new Set();

  get isProgressExact(): boolean {
    return !this.answersEarly;
  }

  get watches(): number {
    return this.hub.watches;
  }

  write(run: Parameters<typeof write>[1]): readonly KeyValue[] {
    const events = write(this.store, run);
    this.hub.publish(events);
    return events;
  }

  /** Delivers past events to the watches that wait for them. */
  work(): void {
    for (const call of this.calls) call.release();
    while (this.hub.hasWork) this.hub.work();
  }

  compact(revision: number): void {
    this.store.compact(revision);
    this.hub.compacted();
  }

  /** Breaks all calls. */
  disconnect(): void {
    for (const call of [...this.calls]) {
      call.fail(new GrpcError(grpcCodes.unavailable, 'the connection broke'));
    }
  }

  /** Loses all data and breaks all calls, as before the restore of an empty backup. */
  empty(): void {
    this.store = new MvccStore();
    this.hub = new WatchDispatcher(this.store, 1_000_000);
    this.disconnect();
  }

  get status(): StatusResponse {
    const { revision } = this.store;
    return create(StatusResponseSchema, {
      leader: '1',
      header: { revision: BigInt(revision) },
      raftAppliedIndex: BigInt(this.logIndex),
    });
  }

  async confirmLeader(): Promise<Stamp> {
    this.#checkReachable();
    return { revision: this.store.revision, term: 1 };
  }

  async currentRevision(): Promise<number> {
    const { revision } = await this.confirmLeader();
    this.stamp = { revision: Math.max(revision, this.stamp.revision), term: 1 };
    return revision;
  }

  /** Supports only the request for one key at a past revision. */
  async call(_method: unknown, request: unknown, user?: UpstreamUser): Promise<never> {
    this.#checkReachable();
    if (this.refusedTokens.has(user?.token ?? '')) throw new RequestError('invalid_auth_token');
    if (this.refused.size > 0 && user === undefined) throw new RequestError('user_name_empty');
    if (this.refused.has(user?.name ?? '')) throw new RequestError('permission_denied');
    const { key, revision } = request as { readonly key: Uint8Array; readonly revision: bigint };
    if (Number(revision) < this.store.compactRevision) throw new RequestError('compacted');
    if (Number(revision) > this.store.revision) throw new RequestError('future_revision');
    const found = this.store.before(bytesOf(key), Number(revision) + 1);
    return { kvs: found === undefined ? [] : [pairOf(found)] } as never;
  }

  async openWatch(user: UpstreamUser | undefined): Promise<Stream> {
    this.#checkReachable();
    if (this.refusedTokens.has(user?.token ?? '')) throw new RequestError('invalid_auth_token');
    const call = new FakeWatchCall(this, user);
    this.calls.add(call);
    return call as unknown as Stream;
  }

  async authorize(user: UpstreamUser | undefined): Promise<void> {
    this.#checkReachable();
    if (this.refused.has(user?.name ?? '')) throw new RequestError('permission_denied');
  }

  #checkReachable(): void {
    if (!this.isReachable) throw new RequestError('no_leader');
  }
}

export class FakeWatchCall {
  readonly user: UpstreamUser | undefined;
  readonly #etcd: FakeEtcd;
  readonly #stream: ConnectionWatches;
  #responses: WatchResponse[] = [];
  /** Responses that a progress answer may overtake. */
  #held: WatchResponse[] = [];
  #stuck: WatchResponse[] = [];
  #error: GrpcError | undefined;
  #isOver = false;
  #wake: (() => void) | undefined;

  constructor(etcd: FakeEtcd, user: UpstreamUser | undefined) {
    this.#etcd = etcd;
    this.user = user;
    this.#stream = etcd.hub.open({
      ready: () => this.#responses.length < etcd.unreadMax,
      events: (watchIds, batch) => {
        for (const watchId of watchIds) this.#sendEvents(watchId, batch);
      },
      progress: (watchIds, revision) => {
        for (const watchId of watchIds) this.#send({ watchId: BigInt(watchId) }, revision);
      },
      ended: (watchId, { compactRevision = 0 }) => {
        const answer = { canceled: true, compactRevision: BigInt(compactRevision) };
        this.#send({ watchId: BigInt(watchId), ...answer });
      },
    });
  }

  send({ requestUnion }: MessageInitShape<typeof WatchRequestSchema>): void {
    if (requestUnion?.case === 'createRequest') {
      this.#create(requestUnion.value as WatchCreateRequest);
    } else if (requestUnion?.case === 'cancelRequest') {
      const { watchId = 0n } = requestUnion.value;
      this.#stream.cancel(Number(watchId));
      this.#send({ watchId, canceled: true });
    } else if (requestUnion?.case === 'progressRequest') {
      if (this.#etcd.answersEarly) this.#respond({ watchId: -1n }, this.#etcd.store.revision);
      else this.#stream.whenSynced((revision) => this.#send({ watchId: -1n }, revision));
      this.release();
    }
  }

  #create(request: WatchCreateRequest): void {
    const { watchId, startRevision } = request;
    if (this.#etcd.refused.has(this.user?.name ?? '')) {
      const cancelReason = 'rpc error: code = PermissionDenied';
      return this.#send({ watchId, created: true, canceled: true, cancelReason });
    }
    this.#etcd.created++;
    this.#send({ watchId, created: true });
    const { compactRevision } = this.#etcd.store;
    if (Number(startRevision) < compactRevision) {
      return this.#send({ watchId, canceled: true, compactRevision: BigInt(compactRevision) });
    }
    this.#stream.create(Number(watchId), {
      ranges: [{ key: bytesOf(request.key), rangeEnd: bytesOf(request.rangeEnd) }],
      startRevision: Number(startRevision),
      prevKv: request.prevKv,
      noPut: false,
      noDelete: false,
      keysOnly: false,
      progressNotify: request.progressNotify,
      credits: undefined,
    });
  }

  #sendEvents(watchId: number, { revision, events }: WatchBatch): void {
    const answer = { watchId: BigInt(watchId), events: events.map(messageOf) };
    if (watchId === this.#etcd.stuckWatch) this.#stuck.push(responseOf(answer, revision));
    else if (this.#etcd.answersEarly) this.#held.push(responseOf(answer, revision));
    else this.#send(answer, revision);
  }

  #send(answer: Response, revision = this.#etcd.store.revision): void {
    this.release();
    this.#respond(answer, revision);
  }

  #respond(answer: Response, revision: number): void {
    this.#responses.push(responseOf(answer, revision));
    this.#wake?.();
  }

  /** Sends the responses that wait. */
  release(): void {
    if (this.#etcd.stuckWatch === undefined) this.#responses.push(...this.#stuck.splice(0));
    this.#responses.push(...this.#held.splice(0));
    this.#wake?.();
  }

  fail(error: GrpcError): void {
    this.#error = error;
    this.cancel();
  }

  cancel(): void {
    this.#isOver = true;
    this.#stream.close();
    this.#etcd.calls.delete(this);
    this.#wake?.();
  }

  async *answers(): AsyncGenerator<WatchResponse, void> {
    while (!this.#isOver) {
      const next = this.#responses.shift();
      this.#stream.resume();
      if (next !== undefined) yield next;
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
    throw this.#error ?? new GrpcError(grpcCodes.canceled, 'the call was canceled');
  }
}

function responseOf(answer: Response, revision: number): WatchResponse {
  const header = create(ResponseHeaderSchema, { revision: BigInt(revision) });
  return create(WatchResponseSchema, { header, ...answer });
}

function messageOf({ kv, prevKv }: WatchEvent) {
  const modRevision = BigInt(kv.modRevision);
  const before = prevKv === undefined ? {} : { prevKv: pairOf(prevKv) };
  if (kv.version > 0) return { type: Event_EventType.PUT, kv: pairOf(kv), ...before };
  return { type: Event_EventType.DELETE, kv: { key: arrayOf(kv.key), modRevision }, ...before };
}

export const bytes = (text: string): ByteString => text as ByteString;
