import type { LeaseId } from '@lockstep/client/protocol';
import type { ClientAuth } from '../connection/login.ts';
import type { ClientTls } from '../connection/transport.ts';
import type { OnRead } from './keep-alive.ts';

export interface KeepAliveParams {
  readonly leaseId: LeaseId;
  readonly ttlMs: number;
}

/** How the client of a session connects. */
export interface ConnectionSource {
  readonly endpoints: readonly string[];
  tls(): Promise<ClientTls | undefined>;
  auth(): Promise<ClientAuth | undefined>;
}

export interface KeyRead {
  readonly key: string;
  readonly kv: Parameters<OnRead>[0];
}

export interface KeepAliveWorker {
  /**
   * Returns the time since the last successful keep-alive was sent, on both clocks, in milliseconds; undefined before
   * the first. Reads shared memory, so it works while the event loop is blocked.
   */
  age(): { readonly now: number; readonly wall: number } | undefined;
  /** `gone` is called if the lease has expired, `failed` if the thread cannot renew it. */
  listen(events: { renewed(): void; gone(): void; failed(reason: unknown): void }): void;
  /** Sets whether the thread reads this key at each renewal while the event loop is blocked. */
  follow(key: string, isFollowed: boolean): void;
  /** Returns the next of these reads, also while the event loop is blocked. */
  nextRead(): KeyRead | undefined;
  stop(): void;
}
