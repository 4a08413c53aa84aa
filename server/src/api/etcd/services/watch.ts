import type { MessageInitShape } from '@bufbuild/protobuf';
import { type ErrorCode, errorTable, RequestError } from '@lockstep/client/internal/protocol';
import { watchMessage } from '../../../core/messages/requests.ts';
import {
  WatchCreateRequest_FilterType as Filter,
  type Watch,
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponseSchema,
} from '../../../etcd/gen/rpc_pb.ts';
import { codeNames } from '../../../etcd/messages/grpc-status.ts';
import { messageOf } from '../../../etcd/messages/proto-codec.ts';
import { numberOf } from '../../../etcd/messages/scalars.ts';
import type { Service } from '../../../service/service.ts';
import type { Watches } from '../../../service/watches.ts';
import type { KeyRange, WatchBatch, WatchEnd, WatchSink } from '../../../store.ts';
import { RevisionAssembler } from '../../revision-assembler.ts';
import { messageBytesMax } from '../grpc/codec.ts';
import type { Call, Handlers, ResponseSink } from '../grpc/method-handlers.ts';
import { rangeOf } from '../messages/requests.ts';
import { headerField } from '../messages/response-header.ts';
import {
  batchResponse,
  encodeEvents,
  encodeFragments,
  encodeWatchFields,
  type WatchAnswer,
} from '../messages/watch-encoder.ts';
import { isWorthReopening, requiresLeader } from '../stream-endings.ts';
import { watchEndError } from './errors.ts';

/**
 * Watch id in responses that belong to no single watch: a failed create, or the progress of all
 * watches.
 */
const noWatchId = -1;
/** Limit on remembered ids of compacted watches, which most clients never cancel. */
const compactedMax = 1_000;
const lowestKey = '\0' as KeyRange['key'];

export function watchHandlers(service: Service): Handlers<typeof Watch> {
  return {
    watch: (call, answers) => {
      const watches = new CallWatches(service, call, answers);
      return {
        take: (request) => watches.take(request),
        // As in etcd, watches continue after the client has half-closed the stream.
        ended: () => {},
        closed: () => watches.close(),
      };
    },
  };
}

class CallWatches implements WatchSink {
  /** As in etcd, watches stay open without a leader unless the metadata `hasleader` is set. */
  readonly staysWithoutLeader: boolean;
  readonly #service: Service;
  readonly #call: Call;
  readonly #answers: ResponseSink<MessageInitShape<typeof WatchResponseSchema>>;
  /** This call's watches; undefined until the first create request. */
  #watches: Watches | undefined;
  /** The encoded fields that all responses of a watch share, by watch id. */
  readonly #fields = new Map<number, Buffer>();
  readonly #fragmentingIds = new Set<number>();
  readonly #parts = new RevisionAssembler<Buffer>();
  /**
   * Ids of watches that ended by compaction. As in etcd, the ids are not reused until the client
   * cancels the watches.
   */
  readonly #compactedIds = new Set<number>();
  #nextId = 0;
  #isProgressRequested = false;
  #isOver = false;
  /**
   * Requests queued while a watch is being created asynchronously, oldest first; undefined at other
   * times.
   */
  #waiting: WatchRequest[] | undefined;

  constructor(
    service: Service,
    call: Call,
    answers: ResponseSink<MessageInitShape<typeof WatchResponseSchema>>,
  ) {
    this.#service = service;
    this.#call = call;
    this.#answers = answers;
    this.staysWithoutLeader = !requiresLeader(call);
    answers.onWritable = () => {
      if (!this.#isOver) this.#watches?.resume();
    };
  }

  take(message: WatchRequest): void {
    if (this.#waiting !== undefined) {
      this.#waiting.push(message);
      return;
    }
    const { requestUnion: request } = message;
    switch (request.case) {
      case 'createRequest':
        return this.#create(request.value);
      case 'cancelRequest':
        return this.#cancel(numberOf(request.value.watchId));
      case 'progressRequest':
        return this.#requestProgress();
    }
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#watches?.close();
  }

  #create(message: WatchCreateRequest): void {
    const range = rangeToWatch(message);
    const startRevision = numberOf(message.startRevision);
    try {
      // Validate before choosing an ID, so that a rejected watch doesn't use one up (as in etcd 3.6
      // and later).
      if (startRevision < 0) throw new RequestError('compacted');
      checkRange(range);
      const watchId = this.#idFor(message);
      this.#start(watchId, range, startRevision, message);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      this.#refuse(error, message);
    }
  }

  #start(
    watchId: number,
    range: KeyRange,
    startRevision: number,
    message: WatchCreateRequest,
  ): void {
    this.#watches ??= this.#service.openWatches(this);
    const watches = this.#watches;
    const request = {
      ...messageOf(watchMessage, message),
      ranges: [range],
      startRevision,
      noPut: message.filters.includes(Filter.NOPUT),
      noDelete: message.filters.includes(Filter.NODELETE),
    };
    const { caller } = this.#call;
    const create = (): void =>
      watches.create(watchId, request, caller, () => {
        if (message.watchId === 0n) this.#nextId++;
        this.#fields.set(watchId, encodeWatchFields({ watchId }));
        if (message.fragment) this.#fragmentingIds.add(watchId);
        this.#send({ watchId, created: true });
      });
    void this.#service.count('watch.create', () => {
      const prepared = watches.prepare(request, caller);
      if (prepared === undefined) return create();
      this.#waiting = [];
      const started = prepared.then(() => {
        if (!this.#isOver) create();
      });
      started
        .catch((error: unknown) => {
          if (!this.#isOver) this.#refuse(this.#service.failure(error), message);
        })
        .finally(() => this.#handleQueued());
      return started;
    });
  }

  #handleQueued(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const message of waiting) if (!this.#isOver) this.take(message);
  }

  /** Returns the requested id, or else the next free id. @throws RequestError `watch_id_taken`. */
  #idFor({ watchId }: WatchCreateRequest): number {
    if (watchId !== 0n) {
      const chosen = numberOf(watchId);
      if (this.#isTaken(chosen)) {
        throw new RequestError(
          'watch_id_taken',
          'mvcc: duplicate watch ID provided on the WatchStream',
        );
      }
      return chosen;
    }
    while (this.#isTaken(this.#nextId)) this.#nextId++;
    return this.#nextId;
  }

  #isTaken(watchId: number): boolean {
    return this.#fields.has(watchId) || this.#compactedIds.has(watchId);
  }

  /**
   * Rejects a create request with one response that has both `created` and `canceled`. For a
   * compacted revision, these are two separate responses.
   */
  #refuse(error: RequestError, message: WatchCreateRequest): void {
    // Clients treat a canceled watch as final, even one that they were only resuming. Fail the call
    // instead, unless that would end other watches.
    if (this.#fields.size === 0 && isWorthReopening(error, this.#call))
      return this.#answers.end(error);
    if (error.code === 'compacted' && message.startRevision > 0n) {
      const watchId = message.watchId === 0n ? this.#nextId++ : numberOf(message.watchId);
      this.#send({ watchId, created: true });
      this.#sendCompacted(watchId, error.compactRevision ?? 0);
      return;
    }
    const cancelReason = cancelReasonOf(error);
    this.#send({ watchId: noWatchId, created: true, canceled: true, cancelReason });
  }

  #sendCompacted(watchId: number, compactRevision: number): void {
    this.#compactedIds.add(watchId);
    const [oldest] = this.#compactedIds;
    if (this.#compactedIds.size > compactedMax && oldest !== undefined)
      this.#compactedIds.delete(oldest);
    this.#send({ watchId, canceled: true, compactRevision }, 0);
  }

  #cancel(watchId: number): void {
    if (this.#forget(watchId)) this.#watches?.cancel(watchId);
    else if (!this.#compactedIds.delete(watchId)) return;
    this.#send({ watchId, canceled: true });
  }

  /**
   * Sends one progress response, for all pending progress requests, once every watch has caught up.
   * As in etcd since 3.6.2, none is sent while a watch starts at a future revision, because clients
   * resume all their watches from the reported revision.
   */
  #requestProgress(): void {
    const watches = this.#watches;
    if (watches === undefined) return this.#send({ watchId: noWatchId });
    if (this.#isProgressRequested) return;
    this.#isProgressRequested = true;
    watches.whenSynced((revision) => {
      this.#isProgressRequested = false;
      if (!watches.startsLater(revision)) this.#send({ watchId: noWatchId }, revision);
    });
  }

  #forget(watchId: number): boolean {
    this.#fragmentingIds.delete(watchId);
    this.#parts.forget(watchId);
    return this.#fields.delete(watchId);
  }

  ready(): boolean {
    return this.#answers.canSend();
  }

  events(watchIds: readonly number[], batch: WatchBatch): void {
    const events = encodeEvents(batch);
    const [only = noWatchId] = watchIds;
    const isWhole = !batch.more && !this.#parts.has(watchIds);
    if (
      isWhole &&
      watchIds.length === 1 &&
      events.length < messageBytesMax &&
      this.#fields.has(only)
    ) {
      this.#answers.send(batchResponse(batch, only, () => this.#header(batch.revision)));
      return;
    }
    const header = this.#header(batch.revision);
    for (const watchId of watchIds) {
      const fields = this.#fields.get(watchId);
      if (fields === undefined) continue;
      if (!this.#fragmentingIds.has(watchId)) {
        const parts = this.#parts.add(watchId, events, batch.more);
        if (parts !== undefined) this.#answers.sendEncoded(header, fields, ...parts);
        continue;
      }
      const parts =
        events.length < messageBytesMax ? [events] : encodeFragments(batch, messageBytesMax);
      parts.forEach((part, at) => {
        const fragment = batch.more || at < parts.length - 1;
        this.#answers.sendEncoded(header, encodeWatchFields({ watchId, fragment }), part);
      });
    }
  }

  progress(watchIds: readonly number[], revision: number): void {
    for (const watchId of watchIds) {
      if (this.#fields.has(watchId)) this.#send({ watchId }, revision);
    }
  }

  ended(watchId: number, end: WatchEnd): void {
    if (!this.#forget(watchId)) return;
    if (end.reason === 'compacted') return this.#sendCompacted(watchId, end.compactRevision ?? 0);
    // If the token is no longer valid, fail the whole call. etcd clients then reopen it with a new
    // token, whereas they treat a canceled watch as final.
    if (end.needsLogin === true) return this.#answers.end(new RequestError('server_stopped'));
    if (end.reason === 'permission_denied') {
      this.#send({ watchId, canceled: true, cancelReason: formatRpcError(end.reason) });
      return;
    }
    // The remaining reasons affect every watch, so end the whole call.
    this.#answers.end(watchEndError(end));
  }

  /**
   * Sends a response without events.
   * @param revision for the header; defaults to the latest applied revision.
   */
  #send(answer: WatchAnswer, revision?: number): void {
    this.#answers.sendEncoded(this.#header(revision), encodeWatchFields(answer));
  }

  #header(revision?: number): Buffer {
    const now = this.#service.header();
    return headerField(revision === undefined ? now : { ...now, revision });
  }
}

/**
 * Returns the key range to watch. An empty key means the lowest key, and the range end "\0" means
 * unbounded (etcd, watchServer.recvLoop).
 */
function rangeToWatch(message: WatchCreateRequest): KeyRange {
  const range = rangeOf(message);
  return range.key === '' ? { ...range, key: lowestKey } : range;
}

/** @throws RequestError for an empty range. */
function checkRange({ key, rangeEnd }: KeyRange): void {
  if (rangeEnd === '' || rangeEnd === lowestKey || key < rangeEnd) return;
  throw new RequestError('invalid_params', 'mvcc: watcher range is empty');
}

const authErrorCodes: ReadonlySet<ErrorCode> = new Set([
  'permission_denied',
  'invalid_auth_token',
  'user_name_empty',
]);

function cancelReasonOf({ code, message }: RequestError): string {
  return authErrorCodes.has(code) ? formatRpcError(code) : message;
}

/**
 * Formats an error like grpc-go: etcd's clients match this text to log in again when a token has
 * expired.
 */
function formatRpcError(code: ErrorCode): string {
  const { grpc, text } = errorTable[code];
  return `rpc error: code = ${codeNames[grpc]} desc = ${text}`;
}
