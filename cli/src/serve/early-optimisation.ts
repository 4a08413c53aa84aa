import { setFlagsFromString } from 'node:v8';

/**
 * By the major version of V8, the flag that sets how much a function must run before it is optimised, with a quarter of
 * its default. V8 prints an error for a flag that it does not know. Node 24 has a faster compiler for such code, and
 * gains nothing.
 */
const flags: Readonly<Record<string, string>> = {
  11: '--interrupt-budget=16000',
  12: '--invocation-count-for-turbofan=750',
};

/** After a start, all clients connect at once, and the compiler would take CPU time from their first requests. */
const delayMs = 2_000;

/**
 * Lets V8 optimise the code for requests after some hundred requests instead of some thousand, which take a quiet
 * cluster hours. Call it when the server is ready.
 */
export function optimiseEarly(): void {
  const flag = flags[Number.parseInt(process.versions.v8, 10)];
  if (flag !== undefined) setTimeout(setFlagsFromString, delayMs, flag).unref();
}
