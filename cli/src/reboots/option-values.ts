/** Reads the values of options that several verbs have. */

import { InvalidArgumentError } from 'commander';
import { durationMs, UsageError } from '../shell/index.ts';

/** Otherwise the last value would win, and the caller would take the others for done. */
export function once(value: string, before: string | undefined): string {
  if (before === undefined || before === value) return value;
  throw new InvalidArgumentError(
    'This option takes a single value; run the command once for each.',
  );
}

/** Parses `--for`. */
export function lengthOf(length: string | undefined): { readonly forMs?: number } {
  if (length === undefined) return {};
  // An order for 14 s would be a mistake for 14 days.
  if (/^[\d.]+$/.test(length)) {
    throw new UsageError(`--for is ${length}; add a unit, such as ${length}h or ${length}d`);
  }
  return { forMs: durationMs(length, '--for') };
}
