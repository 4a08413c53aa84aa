export interface Period {
  readonly from: number;
  /** Infinity while the period lasts. */
  to: number;
}

/**
 * Returns how much of the time between `from` and `to` is outside of all periods, which may
 * overlap.
 */
export function outsideMs(periods: readonly Period[], from: number, to: number): number {
  let [at, outside] = [from, 0];
  for (const period of periods.toSorted((one, other) => one.from - other.from)) {
    if (period.from >= to) break;
    outside += Math.max(0, period.from - at);
    at = Math.max(at, period.to);
  }
  return outside + Math.max(0, to - at);
}

/** Returns whether a part of the time between `from` and `to` is in a period. */
export function touches(periods: readonly Period[], from: number, to: number): boolean {
  return periods.some((period) => period.from <= to && period.to >= from);
}
