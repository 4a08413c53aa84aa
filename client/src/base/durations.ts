/**
 * Returns the time before the next attempt: `firstMs` after no earlier failure, and twice as long after each further one. Callers
 * that could all retry at the same moment multiply it by a random number.
 */
export function backoffMs(failures: number, firstMs: number, longestMs: number): number {
  return Math.min(longestMs, firstMs * 2 ** Math.min(failures, 30));
}

const msPerUnit: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Returns the milliseconds of a duration in Go's syntax, with days: `500ms`, `1h30m`, `14d`. Undefined if it is invalid. */
export function parseDuration(text: string): number | undefined {
  if (text === '0') return 0;
  let [total, length] = [0, 0];
  for (const [part, number, unit = ''] of text.matchAll(/(\d+(?:\.\d+)?)([nuµm]s|[smhd])/gy)) {
    total += Number(number) * (msPerUnit[unit] ?? 0);
    length += part.length;
  }
  return length > 0 && length === text.length ? total : undefined;
}
