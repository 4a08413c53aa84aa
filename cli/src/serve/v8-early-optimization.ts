import { setFlagsFromString } from 'node:v8';

/**
 * For each V8 major version, the flag that sets how much a function must run before it is
 * optimized, at a quarter of its default. V8 prints an error for unknown flags. Node 24 has a
 * faster compiler for such code, and gains nothing.
 */
const flags: Readonly<Record<string, string>> = {
  11: '--interrupt-budget=16000',
  12: '--invocation-count-for-turbofan=750',
};

/**
 * The delay before the flag is set. All clients connect right after startup, and the compiler would
 * take CPU time from their first requests.
 */
const delayMs = 2_000;

/**
 * Makes V8 optimize request handling after hundreds of requests instead of thousands, which can
 * take hours on a quiet cluster. Call it once the server is ready. A warm-up instead would cost
 * seconds of CPU time on every start, for a gain of only about 10%.
 */
export function optimizeEarly(): void {
  const flag = flags[Number.parseInt(process.versions.v8, 10)];
  if (flag !== undefined) setTimeout(setFlagsFromString, delayMs, flag).unref();
}
