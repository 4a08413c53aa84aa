/** The counts of a histogram by bucket, and the sum of all values. */
export interface HistogramReading {
  /** Upper limits of the buckets, ascending and inclusive. */
  readonly bounds: readonly number[];
  /** One count per bucket, and a last one for larger values. */
  readonly counts: readonly number[];
  readonly sum: number;
}

/** Counts values by bucket. Cheap enough for frequent calls. */
export class Histogram implements HistogramReading {
  readonly bounds: readonly number[];
  readonly counts: number[];
  sum = 0;

  /** @param bounds ascending upper limits; keep the list short, because the search is linear. */
  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = new Array(bounds.length + 1).fill(0);
  }

  observe(value: number): void {
    const { bounds, counts } = this;
    let at = 0;
    while (at < bounds.length && value > (bounds[at] as number)) at++;
    (counts[at] as number)++;
    this.sum += value;
  }
}

/**
 * Returns a quantile, interpolated within its bucket like Prometheus's `histogram_quantile`, or
 * undefined if there are no values.
 */
export function quantileOf(
  { bounds, counts }: Pick<HistogramReading, 'bounds' | 'counts'>,
  share: number,
): number | undefined {
  let rank = share * counts.reduce((sum, count) => sum + count, 0);
  if (rank === 0) return undefined;
  for (const [at, upper] of bounds.entries()) {
    const count = counts[at] ?? 0;
    const lower = bounds[at - 1] ?? 0;
    if (rank <= count) return lower + (upper - lower) * (rank / count);
    rank -= count;
  }
  return bounds.at(-1);
}

/** Returns `count` bucket limits: `start`, and then twice the previous limit. */
export function exponentialBuckets(start: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => start * 2 ** at);
}
