import type { KeySelector, WatchCreateParams, WatchEndReason } from '@lockstep/client/protocol';
import { watchChannel } from '#platform';
import type { StoreHistory } from '../connection/store-identity.ts';
import { invalid, type LockstepError } from '../errors/errors.ts';
import { pickNonDefault } from '../kv/params.ts';
import { BatchQueue } from './batch-queue.ts';
import type { KnownKeys } from './known-keys.ts';
import { parseResumeToken, type WatchEvent, type WatchItem, type WatchOptions } from './watch.ts';

export const watchBufferBytes = 8 * 1024 * 1024;

/**
 * Reasons for ending a watch that would apply on any member, so the watch restarts without a
 * failover.
 */
export const noFailoverReasons: ReadonlySet<WatchEndReason> = new Set([
  'slow_consumer',
  'permission_denied',
]);

/**
 * What a watch is doing. After each interruption, it creates a new watch on a member, starting at
 * `nextRevision`:
 *
 *     stopped -> (start) [listing ->] creating -> (reply) running -> (lost, full) stopped -> ...
 *
 * Any phase can lead to `ended`.
 */
export type WatchPhase =
  { readonly kind: 'stopped' } | Listing | MemberWatch | { readonly kind: 'ended' };

/** Reads the existing keys. */
export interface Listing {
  readonly kind: 'listing';
  readonly controller: AbortController;
  /** Set while the listing waits for space in the queue. */
  resume: (() => void) | undefined;
}

/** Has a watch on a member. Its events can arrive before the member confirms it. */
export interface MemberWatch {
  readonly kind: 'creating' | 'running';
  /** Each watch on a member gets a new ID, so late events of an earlier one are ignored. */
  readonly watchId: number;
  /** The fragments received so far of a revision that spans several frames. */
  partial: PartialRevision | undefined;
}

/** A watch of the client, with the data that outlasts its phases. */
export interface Subscription {
  params: CreateParams;
  ranges: readonly KeySelector[];
  readonly options: WatchOptions;
  readonly queue: BatchQueue<WatchItem>;
  /** Spelled out, so that the declarations need no newer `lib` than ES2022. */
  readonly started: {
    readonly promise: Promise<number>;
    resolve(revision: number): void;
    reject(reason: unknown): void;
  };
  /** Changed only by {@link enterPhase}. */
  phase: WatchPhase;
  /**
   * The lowest revision not yet received; 0 until a member has started a watch without a start
   * revision.
   */
  nextRevision: number;
  /** The revision of the member that last accepted the watch, at that time. */
  acceptedAt: number;
  /** See {@link WatchSource.idleRevision}. */
  idleRevision: number;
  /**
   * The store lineage from the resume token. Cleared once it has been compared with the connected
   * store's.
   */
  resumed: StoreHistory | undefined;
  /** The store's lineage when the watch started. */
  history: StoreHistory | undefined;
  /** True if the store was restored or replaced, and the keys haven't been listed again yet. */
  isReplaced: boolean;
  /** The pending listing: all keys initially, or the changes after a compaction. */
  list: 'initial' | 'difference' | undefined;
  /** The delivered keys, to compute the changes after a compaction. */
  known: KnownKeys | undefined;
  /** False if the consumer may have keys that are not in `known`. */
  knowsAllKeys: boolean;
  synced: boolean;
  cancelRetry: (() => void) | undefined;
  readonly observer: WatchObserver | undefined;
  release: () => void;
}

/**
 * Receives a watch's status changes. A watch with an observer retries instead of failing when the
 * store rejects it.
 */
export interface WatchObserver {
  /**
   * Called when a member starts or stops serving the watch.
   * @param revision the member's revision when it accepted the watch.
   */
  running(isRunning: boolean, revision: number): void;
  /**
   * Called for each attempt that fails with a non-retryable error, such as a missing permission.
   */
  refused(error: LockstepError): void;
}

export function createSubscription(
  ranges: readonly KeySelector[],
  options: WatchOptions,
  observer: WatchObserver | undefined,
  onTaken: () => void,
): Subscription {
  const { initial = false, bufferBytes = watchBufferBytes } = options;
  const subscription: Subscription = {
    params: createParams(ranges, options),
    ranges,
    options,
    queue: new BatchQueue(bufferBytes, onTaken),
    started: Promise.withResolvers(),
    phase: { kind: 'stopped' },
    ...startPosition(options),
    acceptedAt: 0,
    idleRevision: 0,
    history: undefined,
    isReplaced: false,
    list: initial ? 'initial' : undefined,
    known: undefined,
    knowsAllKeys: initial,
    synced: false,
    cancelRetry: undefined,
    observer,
    release: () => {},
  };
  // Avoid an unhandled rejection: calling ready() is optional, and iterating the watch throws the
  // same error.
  subscription.started.promise.catch(() => {});
  return subscription;
}

/** Ends the watch's current phase, and notifies the observer and the diagnostics channel. */
export function enterPhase(subscription: Subscription, phase: WatchPhase): void {
  const previous = subscription.phase;
  const { kind } = phase;
  subscription.phase = phase;
  const changed = (previous.kind === 'running') !== (kind === 'running');
  if (changed) subscription.observer?.running(kind === 'running', subscription.acceptedAt);
  if ((changed || kind === 'ended') && watchChannel.hasSubscribers) {
    watchChannel.publish({ change: kind, nextRevision: subscription.nextRevision });
  }
}

export function memberWatchOf({ phase }: Subscription): MemberWatch | undefined {
  return phase.kind === 'creating' || phase.kind === 'running' ? phase : undefined;
}

interface PartialRevision {
  readonly revision: number;
  readonly events: WatchEvent[];
  bytes: number;
}

type CreateParams = Omit<WatchCreateParams, 'startRevision' | 'watchId' | 'minRevision'>;

function startPosition(options: WatchOptions): {
  readonly nextRevision: number;
  readonly resumed: StoreHistory | undefined;
} {
  const { startRevision = 0, resume, initial = false, onCompaction = 'error' } = options;
  const { bufferBytes = 1 } = options;
  if (!(bufferBytes > 0)) throw invalid(`bufferBytes is ${bufferBytes}; it must be greater than 0`);
  if (!Number.isSafeInteger(startRevision) || startRevision < 0) {
    throw invalid(
      `startRevision is ${startRevision}; it must be a whole number, or 0 to start from now`,
    );
  }
  const begins = [startRevision > 0, resume !== undefined, initial].filter(Boolean);
  if (begins.length > 1) {
    throw invalid('set only one of startRevision, resume and initial');
  }
  if (onCompaction === 'relist' && !initial && resume === undefined) {
    throw invalid("onCompaction: 'relist' requires initial: true or resume");
  }
  if (resume === undefined) return { nextRevision: startRevision, resumed: undefined };
  const token = parseResumeToken(resume);
  if (token === undefined) {
    throw invalid(`resume is ${JSON.stringify(resume)}; it must be the resumeToken of a watch`);
  }
  return { nextRevision: token.revision + 1, resumed: token };
}

export function createParams(ranges: readonly KeySelector[], options: WatchOptions): CreateParams {
  const [only] = ranges;
  if (only === undefined) throw invalid('ranges is empty; set at least one range');
  return {
    ...(ranges.length === 1 ? only : { ranges }),
    // Without fragments, a member could not deliver a revision larger than a frame.
    fragment: true,
    // Without progress notifications, an idle watch would have to resume at an old revision, which
    // may be compacted.
    progressNotify: true,
    ...pickNonDefault(options, ['prevKv', 'noPut', 'noDelete', 'keysOnly']),
  };
}
