import { PolicyError } from '../policy-error.ts';
import type { Limit } from './policy-settings.ts';

/**
 * Parses how many hosts may be down at the same time: `2`, `"2"`, or `"20%"` of the registered
 * hosts.
 *
 * @throws {PolicyError} unless it is a positive integer or a whole percentage from 1 to 100.
 */
export function parseLimit(text: string | number): Limit {
  const [, digits, unit] = /^\s*(-?\d+)\s*(%?)\s*$/.exec(String(text)) ?? [];
  const value = Number(digits);
  if (!Number.isSafeInteger(value)) {
    throw limitError(text, 'use a whole number of hosts, such as 2, or a percentage, such as 20%');
  }
  if (value === 0)
    throw limitError(text, 'the minimum is 1; to stop all reboots in a group, pause it instead');
  if (value < 0) throw limitError(text, 'the minimum is 1');
  if (unit !== '%') return { count: value };
  if (value > 100) throw limitError(text, 'the maximum is 100%');
  return { percent: value };
}

/** Returns the number of slots. A percentage is rounded down, but gives at least one slot. */
export function slotsOf(limit: Limit, hosts: number): number {
  if ('count' in limit) return limit.count;
  return Math.max(1, Math.floor((hosts * limit.percent) / 100));
}

/** Formats a limit for {@link parseLimit}. */
export function showLimit(limit: Limit): string {
  return 'count' in limit ? `${limit.count}` : `${limit.percent}%`;
}

function limitError(text: string | number, hint: string): PolicyError {
  return new PolicyError(`invalid limit ${JSON.stringify(text)}: ${hint}`);
}
