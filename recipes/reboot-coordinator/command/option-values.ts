/** Reads the values of options that several verbs have. */

import type { HostStatus } from '@lockstep/reboot-coordinator';
import type { Labels } from '@lockstep/reboot-coordinator/policy';
import {
  hasLabels,
  PolicyError,
  parseLabels,
  showLabels,
} from '@lockstep/reboot-coordinator/policy';
import { InvalidArgumentError } from 'commander';
import { durationMs } from '../../../cli/src/shell/arguments.ts';
import { UsageError } from '../../../cli/src/shell/failure.ts';

/** Otherwise the last value would win, and the caller would take the others for done. */
export function once(value: string, before: string | undefined): string {
  if (before === undefined || before === value) return value;
  throw new InvalidArgumentError('Give it once, and run the command for each value.');
}

/** Parses `--for`. */
export function lengthOf(length: string | undefined): { readonly forMs?: number } {
  if (length === undefined) return {};
  // An order for 14 s would be a mistake for 14 days.
  if (/^[\d.]+$/.test(length)) {
    throw new UsageError(`--for is ${length}; give the unit, such as ${length}h or ${length}d`);
  }
  return { forMs: durationMs(length, '--for') };
}

/** Parses the values of --label. */
export function labelsOf(label: readonly string[] | undefined): Labels | undefined {
  return label && orUsageError(() => parseLabels(label), '--label');
}

/** @throws Error when no host has the labels, because a label is probably misspelt. */
export function hostsWith(hosts: readonly HostStatus[], labels: Labels): HostStatus[] {
  const found = hosts.filter((host) => hasLabels(host, labels));
  if (found.length > 0) return found;
  throw new Error(`no host has the label ${showLabels(labels)}`);
}

/** Converts a PolicyError to a UsageError. */
export function orUsageError<Result>(run: () => Result, flag?: string): Result {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof PolicyError)) throw error;
    throw new UsageError(flag === undefined ? error.message : `${flag}: ${error.message}`);
  }
}
