import type { MemberId, RequestRate, RequestSample } from '@lockstep/client/protocol';
import { quantileOf } from '../metrics/histogram.ts';
import type { RequestTotals } from '../metrics/metric-types.ts';
import { durationBounds } from './request-counts.ts';

/** How many samples to keep: ten minutes' worth at the interval that `startApis` uses. */
const samplesMax = 120;

interface CountsDelta {
  readonly seconds: number;
  readonly counts: readonly number[];
}

/** The request rates of the members during the last minutes. */
export class RequestRates {
  readonly #last = new Map<MemberId, RequestTotals>();
  #samples: readonly RequestSample[] = [];

  get samples(): readonly RequestSample[] {
    return this.#samples;
  }

  /** Adds the rates since the last call. A member without new totals is missing in the sample. */
  add(timeMs: number, totals: ReadonlyMap<MemberId, RequestTotals>): void {
    const changes = new Map<MemberId, CountsDelta>();
    for (const [memberId, now] of totals) {
      const change = deltaOf(this.#last.get(memberId), now);
      if (change !== undefined) changes.set(memberId, change);
      this.#last.set(memberId, now);
    }
    for (const id of this.#last.keys()) if (!totals.has(id)) this.#last.delete(id);
    if (changes.size === 0) return;
    const members = [...changes].map(([memberId, change]) => ({ memberId, ...rateOf(change) }));
    const all = [...changes.values()].map(({ counts }) => counts);
    const counts = durationBounds
      .concat(0)
      .map((_, at) => all.reduce((sum, each) => sum + (each[at] ?? 0), 0));
    const perSecond = members.reduce((sum, member) => sum + member.perSecond, 0);
    const cluster = { ...rateOf({ seconds: 1, counts }), perSecond: rounded(perSecond) };
    this.#samples = [...this.#samples, { timeMs, cluster, members }].slice(-samplesMax);
  }
}

/**
 * Returns the requests between two readings; undefined for the first reading, an unchanged one, or
 * after a restart.
 */
function deltaOf(before: RequestTotals | undefined, now: RequestTotals): CountsDelta | undefined {
  if (before === undefined || now.atMs <= before.atMs) return undefined;
  // Skip a member whose version uses different histogram buckets.
  if (now.counts.length !== durationBounds.length + 1) return undefined;
  const counts = now.counts.map((count, at) => count - (before.counts[at] ?? 0));
  if (counts.some((count) => count < 0)) return undefined;
  return { seconds: (now.atMs - before.atMs) / 1000, counts };
}

function rateOf({ seconds, counts }: CountsDelta): RequestRate {
  const requests = counts.reduce((sum, count) => sum + count, 0);
  const [median, p99] = [0.5, 0.99].map((share) =>
    quantileOf({ bounds: durationBounds, counts }, share),
  );
  return {
    perSecond: rounded(requests / seconds),
    medianMs: median === undefined ? undefined : rounded(median * 1000),
    p99Ms: p99 === undefined ? undefined : rounded(p99 * 1000),
  };
}

function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
