/**
 * Returns the exponential backoff delay: `firstMs` at first, doubling with each further failure.
 * Callers that might all retry simultaneously multiply it by a random jitter.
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

/**
 * Parses a Go-style duration, extended with days (`500ms`, `1h30m`, `14d`), to milliseconds.
 * Returns undefined if it is invalid.
 */
export function parseDuration(text: string): number | undefined {
  if (text === '0') return 0;
  let [total, length] = [0, 0];
  for (const [part, number, unit = ''] of text.matchAll(/(\d+(?:\.\d+)?)([nuµm]s|[smhd])/gy)) {
    total += Number(number) * (msPerUnit[unit] ?? 0);
    length += part.length;
  }
  return length > 0 && length === text.length ? total : undefined;
}
