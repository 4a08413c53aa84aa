/**
 * The agent's view of a load balancer. `haproxy.ts` reads its state, `health-port.ts` waits for it
 * to react, and `inferred-haproxy.ts` infers it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { CheckOutcome, RotationOutcome } from '../agent/check-outcome.ts';
import type { OnWait } from '../agent/host.ts';
import type { CheckContext } from '../checks/health-checks.ts';

export interface Balancer {
  /** Returns whether the balancer sends requests to a host that is not drained. */
  rotation(signal: AbortSignal, isDecisive: boolean): Promise<RotationOutcome>;
  /** Fails if the balancer cannot use the service, which may be the fault of an update. */
  check?(context: CheckContext, isDrained: boolean): Promise<CheckOutcome>;
  /** Returns why the load balancer wouldn't notice a drain. */
  whyUndrainable(signal: AbortSignal): Promise<string | undefined>;
  /**
   * Waits until the load balancer stops sending new requests. Returns the reason if that can't be
   * confirmed.
   */
  awaitDrain(signal: AbortSignal, onWait: OnWait): Promise<string | undefined>;
  /**
   * Waits until the load balancer notices that the drain is over. Returns a reason if the undrain
   * must be retried.
   */
  awaitReturn?(signal: AbortSignal): Promise<string | undefined>;
}

/** An open request, or a connection that may carry one. */
export interface OpenRequest {
  /** An ID that stays the same for as long as the request is open. */
  readonly id: string;
  /** A description in the plural, such as `requests to web/web-1`. */
  readonly what: string;
}

/** A clock that tests can replace. */
export interface PollClock {
  now(): number;
  /** Sleeps for `ms` milliseconds, or until the signal aborts. Never rejects. */
  pause(ms: number, signal: AbortSignal): Promise<unknown>;
}

export const realTime: PollClock = {
  now: () => performance.now(),
  pause: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => {}),
};

export interface PollOptions {
  readonly time: PollClock;
  readonly withinMs: number;
  readonly signal: AbortSignal;
  readonly everyMs?: number;
}

/** Polls until `isMet` returns true. Returns false on timeout or if the signal aborts. */
export async function pollUntil(
  isMet: () => boolean | Promise<boolean>,
  { time, withinMs, signal, everyMs = 500 }: PollOptions,
): Promise<boolean> {
  const end = time.now() + withinMs;
  while (!signal.aborted) {
    if (await isMet()) return true;
    if (time.now() >= end) break;
    await time.pause(everyMs, signal);
  }
  return false;
}
