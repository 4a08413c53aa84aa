/** What the agent knows of a balancer. `haproxy.ts` reads it, `health-port.ts` waits for it, and `guesses.ts` guesses it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { CheckResult, OnWait, Rotation } from '../../agent/host.ts';
import type { CheckContext } from '../host/checks.ts';

export interface Balancer {
  /** Returns whether the balancer sends requests to a host that is not drained. */
  rotation(signal: AbortSignal, isDecisive: boolean): Promise<Rotation>;
  /** Fails if the balancer cannot use the service, which may be the fault of an update. */
  check?(context: CheckContext, isDrained: boolean): Promise<CheckResult>;
  /** Returns why the balancer would not hear of a drain. */
  whyUndrainable(signal: AbortSignal): Promise<string | undefined>;
  /** Waits until the balancer sends no new requests. Returns why it still may. */
  awaitDrain(signal: AbortSignal, onWait: OnWait): Promise<string | undefined>;
  /** Waits until the balancer has heard that the drain is over. Returns why the undrain must be repeated. */
  awaitReturn?(signal: AbortSignal): Promise<string | undefined>;
}

/** An open request, or a connection that may carry one. */
export interface Work {
  /** Stays the same while the work lasts. */
  readonly id: string;
  /** What the work is, in the plural: `requests at web/web-1`. */
  readonly what: string;
}

/** Tests replace the clock. */
export interface Time {
  now(): number;
  /** Also resolves when the signal aborts. */
  pause(ms: number, signal: AbortSignal): Promise<unknown>;
}

export const realTime: Time = {
  now: () => performance.now(),
  pause: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => {}),
};

export interface Wait {
  readonly time: Time;
  readonly withinMs: number;
  readonly signal: AbortSignal;
  readonly everyMs?: number;
}

/** Returns false if the time is over or the signal aborts first. */
export async function until(
  isMet: () => boolean | Promise<boolean>,
  { time, withinMs, signal, everyMs = 500 }: Wait,
): Promise<boolean> {
  const end = time.now() + withinMs;
  while (!signal.aborted) {
    if (await isMet()) return true;
    if (time.now() >= end) break;
    await time.pause(everyMs, signal);
  }
  return false;
}
