import type { HostRecord } from '../policy/records.ts';
import { policyDefaults } from '../policy/settings.ts';
import { causeOf, type Step } from '../policy/slots.ts';

const pauseMsMax = 4 * 3_600_000;

/**
 * The time until the next attempt after a drain or a reboot in vain. It doubles with each attempt, because each one stops
 * what runs on the host. It starts over when an operator orders a reboot, or another cause requires it.
 */
export class RetryPause {
  #lastMs = 0;
  #orderedAt: number | undefined;

  /** Reads the last pause from the record of a waiting host, which an earlier run of the agent may have written. */
  follow({ state, since, request }: HostRecord): void {
    if (state === 'waiting') this.#lastMs = (request?.notBefore ?? since) - since;
  }

  /** Returns the pause after another attempt in vain. @param orderedAt when the host was ordered to reboot. */
  next(orderedAt: number | undefined): number {
    const lastMs = orderedAt === undefined || orderedAt === this.#orderedAt ? this.#lastMs : 0;
    this.#orderedAt = orderedAt;
    let ms: number = policyDefaults.retryAfterMs;
    // The recorded pause may be a little shorter, because the host first had to return to service.
    while (ms < lastMs * 1.5) ms *= 2;
    this.#lastMs = Math.min(ms, pauseMsMax);
    return this.#lastMs;
  }

  /** Applies the pause to a new or changed request. */
  applyTo(was: HostRecord, step: Step | undefined): Step | undefined {
    const { record } = step ?? {};
    const { request } = record ?? {};
    if (step === undefined || record === undefined || request?.notBefore === undefined) return step;
    let { notBefore } = request;
    if (was.state !== 'waiting') {
      notBefore = Math.max(notBefore, (was.failure?.at ?? 0) + this.#lastMs);
    } else if (
      was.request === undefined ||
      causeOf(was, was.request) !== causeOf(record, request)
    ) {
      notBefore = Math.min(notBefore, was.since + policyDefaults.retryAfterMs);
    }
    return { ...step, record: { ...record, request: { ...request, notBefore } } };
  }
}
