/** Parses option values that several commands share. */

import { InvalidArgumentError } from 'commander';
import { durationMs, UsageError } from '../framework/index.ts';

/**
 * Rejects an option that is repeated with different values. Otherwise the last one would win, and
 * the user would assume that all were applied.
 */
export function singleValue(value: string, before: string | undefined): string {
  if (before === undefined || before === value) return value;
  throw new InvalidArgumentError(
    'This option takes a single value; run the command once for each.',
  );
}

/** Parses `--for`. */
export function parseForOption(length: string | undefined): { readonly forMs?: number } {
  if (length === undefined) return {};
  // Require a unit: a bare 14 would mean 14 seconds, where 14 days was probably intended.
  if (/^[\d.]+$/.test(length)) {
    throw new UsageError(`--for is ${length}; add a unit, such as ${length}h or ${length}d`);
  }
  return { forMs: durationMs(length, '--for') };
}

export function portOf(text: string, option: string): number {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  if (port === 0 || port >= 2 ** 16)
    throw new UsageError(`${option} is "${text}"; use a port from 1 to 65535`);
  return port;
}
