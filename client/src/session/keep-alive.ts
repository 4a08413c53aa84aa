import type { LeaseId } from '@lockstep/client/protocol';
import type { Wire } from '../core/client-internals.ts';
import { DeadlineError } from '../errors/errors.ts';
import { type Lifetime, type Timestamp, timestampOf } from './lease-lifetime.ts';

export interface KeepAliveEvents {
  renewed(sent: Timestamp): void;
  gone(): void;
  failed?(error: unknown): void;
}

/**
 * A lease is renewed this many times per TTL. The timeout of a keep-alive is half of that interval.
 */
export const renewalsPerTtl = 3;
const attemptMsMax = 2_000;
const retryMsMin = 20;
const retryMsMax = 200;

/** Renews a lease in this thread, over the client's connection. */
export class KeepAliveLoop {
  readonly #wire: Wire;
  readonly #leaseId: LeaseId;
  readonly #ttlMs: number;
  readonly #lifetime: Lifetime;
  readonly #stopping = new AbortController();
  #cancelNext: () => void = () => {};
  #events: KeepAliveEvents | undefined;
  /** The error of the last keep-alive; undefined if it succeeded. */
  lastFailure: unknown;

  constructor(
    wire: Wire,
    lease: { readonly leaseId: LeaseId; readonly ttlMs: number; readonly lifetime: Lifetime },
  ) {
    this.#wire = wire;
    this.#leaseId = lease.leaseId;
    this.#ttlMs = lease.ttlMs;
    this.#lifetime = lease.lifetime;
  }

  start(events: KeepAliveEvents): void {
    this.#events = events;
    this.#scheduleNext();
  }

  stop(): void {
    this.#events = undefined;
    this.#cancelNext();
    this.#stopping.abort();
  }

  /** Schedules the next keep-alive a third of the TTL after the last successful one was sent. */
  #scheduleNext(): void {
    const { clock } = this.#wire;
    const passed = clock.now() - this.#lifetime.sent.now;
    this.#schedule(Math.max(0, this.#ttlMs / renewalsPerTtl - passed));
  }

  #schedule(ms: number): void {
    if (this.#events === undefined) return;
    this.#cancelNext = this.#wire.clock.after(ms, () => {
      this.#attempt().catch(() => {});
    });
  }

  /** Sends one keep-alive and schedules the next, or a retry after a failure. Never rejects. */
  async #attempt(): Promise<void> {
    const { clock, requests } = this.#wire;
    const sent = timestampOf(clock);
    const timeoutMs = Math.min(attemptMsMax, this.#ttlMs / (2 * renewalsPerTtl));
    try {
      const params = { id: this.#leaseId };
      const { signal } = this.#stopping;
      const { ttl } = await requests.call('lease.keepAlive', params, { timeoutMs, signal });
      this.lastFailure = undefined;
      if (ttl <= 0) this.#events?.gone();
      else {
        this.#events?.renewed(sent);
        this.#scheduleNext();
      }
    } catch (error) {
      if (this.#events === undefined) return;
      this.lastFailure = error;
      this.#events.failed?.(error);
      // The member is connected but does not respond, so try another one.
      if (error instanceof DeadlineError) this.#wire.rotate('a lease keep-alive timed out');
      this.#schedule(retryMsMin + clock.random() * (retryMsMax - retryMsMin));
    }
  }
}
