import { failureOf, type Phase, type RegisteredHost } from '../policy/records/host-phases.ts';
import { policyDefaults } from '../policy/records/policy-settings.ts';
import { causeOf, withRequest } from '../policy/steps/reboot-requests.ts';
import type { Step } from '../policy/steps/step.ts';

const delayMsMax = 4 * 3_600_000;

/**
 * The backoff after a failed drain or reboot. It doubles with each attempt, because each one
 * disrupts the host's workload, and resets when an operator requests a reboot or the reason for
 * rebooting changes.
 */
export class RetryBackoff {
  #lastMs = 0;
  #requestedAt: number | undefined;

  get current(): number {
    return Math.max(this.#lastMs, policyDefaults.retryAfterMs);
  }

  /**
   * Restores the last retry delay from the record of a waiting host, which an earlier run of the
   * agent may have written.
   */
  follow(phase: Phase): void {
    if (phase.kind === 'waiting')
      this.#lastMs = (phase.request.notBefore ?? phase.since) - phase.since;
  }

  /**
   * Returns the retry delay after another failed attempt, in milliseconds.
   * @param requestedAt when an operator requested the reboot.
   */
  next(requestedAt: number | undefined): number {
    const lastMs =
      requestedAt === undefined || requestedAt === this.#requestedAt ? this.#lastMs : 0;
    this.#requestedAt = requestedAt;
    let ms: number = policyDefaults.retryAfterMs;
    // Find the next doubling. The factor 1.5 allows for a recorded delay that is a little short,
    // because the host first had to return to service.
    while (ms < lastMs * 1.5) ms *= 2;
    this.#lastMs = Math.min(ms, delayMsMax);
    return this.#lastMs;
  }

  /**
   * Adjusts a request's `notBefore`: a new request waits for the current delay, and one whose cause
   * has changed waits only for the initial delay.
   */
  applyTo({ phase: was }: RegisteredHost, step: Step | undefined): Step | undefined {
    if (step?.host.phase.kind !== 'waiting') return step;
    const { host } = step;
    const { request } = step.host.phase;
    let { notBefore } = request;
    if (notBefore === undefined) return step;
    if (was.kind !== 'waiting') {
      notBefore = Math.max(notBefore, (failureOf(was)?.at ?? 0) + this.#lastMs);
    } else if (causeOf(host, was.request) !== causeOf(host, request)) {
      notBefore = Math.min(notBefore, was.since + policyDefaults.retryAfterMs);
    }
    return { ...step, host: withRequest(host, { notBefore }) };
  }
}
