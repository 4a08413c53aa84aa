import type { HostStatus, Labels } from '@lockstep/reboot-coordinator/internal/policy';
import { hasLabels, parseLabels, showLabels } from '@lockstep/reboot-coordinator/internal/policy';
import { orUsageError } from './usage-errors.ts';

/** Parses the values of --label. */
export function labelsOf(label: readonly string[] | undefined): Labels | undefined {
  return label && orUsageError(() => parseLabels(label), '--label');
}

/**
 * Returns the hosts that have all of these labels.
 * @throws Error if there are none, because a label is probably misspelled.
 */
export function hostsWith(hosts: readonly HostStatus[], labels: Labels): HostStatus[] {
  const found = hosts.filter((host) => hasLabels(host, labels));
  if (found.length > 0) return found;
  throw new Error(`no host has the label ${showLabels(labels)}`);
}
