/** The messages between a session and its lease renewer, which usually runs in another thread. */
import type { LeaseId } from '@lockstep/client/protocol';
import type { KeyValue } from '../kv/key-value.ts';
import type { Timestamp } from './lease-lifetime.ts';
import type { Claim } from './running-task-claim.ts';

export interface HeldLease {
  readonly leaseId: LeaseId;
  readonly ttlMs: number;
  readonly handoverDelayMs: number;
}

/** The claim to write if the lease is gone, which marks a job's task as still running. */
export type JobClaim = Pick<Claim, 'prefix' | 'host'>;

/**
 * `alive` reports the session's own renewal, and `beat` that its event loop is running although a
 * renewal is late. `connect` asks the renewer to stay connected from now on.
 */
export type RenewerMessage =
  | { readonly kind: 'page'; readonly page: Float64Array }
  | { readonly kind: 'alive'; readonly sent: Timestamp }
  | { readonly kind: 'beat' | 'connect' | 'lost' }
  | { readonly kind: 'claim'; readonly token: number; readonly claim: JobClaim | undefined };

export type KeyRead = Pick<KeyValue, 'createRevision' | 'wireValue'>;

/** The lease's keys, as read while the holds with these tokens existed. */
export interface KeysRead {
  readonly kind: 'read';
  readonly tokens: ReadonlySet<number>;
  readonly keys: ReadonlyMap<string, KeyRead>;
  /** The tokens of the entries that the renewer is about to delete. */
  readonly dropped: ReadonlySet<number>;
}

export type RenewerReport =
  | { readonly kind: 'renewed'; readonly sent: Timestamp }
  | { readonly kind: 'failed'; readonly why: string }
  | { readonly kind: 'gone' }
  | { readonly kind: 'claimed'; readonly token: number; readonly leaseId: LeaseId }
  | KeysRead;

/** The session's end of the channel. */
export interface RenewerChannel {
  send(message: RenewerMessage): void;
  /** Delivers pending reports, even while the event loop is blocked. */
  poll(): void;
  close(): void;
}

export interface RenewerEvents {
  report(report: RenewerReport): void;
  /** The renewer's thread has ended unexpectedly. */
  broken(): void;
}

/** Starts the renewers of one session. */
export interface RenewerStarter {
  /** Doesn't wait for the thread, which starts even if this event loop is blocked right away. */
  start(lease: HeldLease, events: RenewerEvents): RenewerChannel;
  /** Resolves once the thread of the last `start` is running. Rejects if it can't run. */
  started?(): Promise<unknown>;
  /** Keeps the credentials fresh, because a blocked event loop cannot provide new ones. */
  refresh?(): void;
}
