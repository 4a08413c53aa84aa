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

/**
 * Lets V8 optimise the code for requests after some hundred requests instead of some thousand, which take a quiet
 * cluster hours. Call it after the start, whose code runs only once.
 */
export function optimiseEarly(): void {
  const flag = flags[Number.parseInt(process.versions.v8, 10)];
  if (flag !== undefined) setFlagsFromString(flag);
}
