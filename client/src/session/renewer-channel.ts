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

/** From the session to its renewer. A `token` identifies a hold; see `hold-table.ts`. */
export type RenewerMessage =
  /** More rows of the hold table, in memory that both threads share. */
  | { readonly kind: 'page'; readonly page: Float64Array }
  /** The session has renewed the lease itself, with a request sent at this time. */
  | { readonly kind: 'alive'; readonly sent: Timestamp }
  /** The session's event loop is running, although a renewal is late. */
  | { readonly kind: 'beat' }
  /** Asks the renewer to stay connected from now on. */
  | { readonly kind: 'connect' }
  /** The session has given up on the lease. The renewer continues while any hold remains. */
  | { readonly kind: 'lost' }
  /** Sets or withdraws the claim of a hold. */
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

/** From the renewer to its session. */
export type RenewerReport =
  | { readonly kind: 'renewed'; readonly sent: Timestamp }
  | { readonly kind: 'failed'; readonly why: string }
  /** The lease no longer exists. */
  | { readonly kind: 'gone' }
  /** A hold's claim has been written, with a lease of its own. */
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
