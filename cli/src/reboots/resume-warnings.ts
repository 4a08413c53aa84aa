/** Warns about what a resume lifted or left in place that the operator may not expect. */

import { operatorRequestText } from '@lockstep/reboot-coordinator/internal/description';
import type {
  FleetStatus,
  GroupStatus,
  HostStatus,
} from '@lockstep/reboot-coordinator/internal/policy';
import { type Io, printableText, warn } from '../framework/index.ts';

type GroupOrFleet = 'fleet' | { readonly group: string };

/**
 * Lists the pauses, blocks and halts that remain and, given `before`, the halted rollouts that were
 * resumed.
 */
export function warnAfterResume(
  io: Io,
  scope: GroupOrFleet,
  { before, after }: Readonly<Record<'before' | 'after', FleetStatus | undefined>>,
): void {
  if (after === undefined) return;
  const groups = after.groups.filter(({ name }) => scope === 'fleet' || name === scope.group);
  const wasOpen = ({ name }: GroupStatus): boolean =>
    before?.groups.some((was) => was.name === name && was.isHalted) === true;
  const closed = groups.filter((one) => wasOpen(one) && !one.isHalted);
  const lines = [
    ...closed.map(
      ({ name }) =>
        `${name} is no longer halted; to keep that group on hold, run: lockstep reboot pause --group ${name}`,
    ),
    ...groups.flatMap(({ name, waitReasons }) =>
      waitReasons
        .filter(({ kind }) => kind === 'halted' || kind === 'paused')
        .map(({ message }) => `${name} is still on hold: ${message}`),
    ),
    ...(after.blockedVersions ?? []).map(
      ({ version }) => `${version} is still blocked; see "lockstep reboot status"`,
    ),
  ];
  for (const line of lines) warn(io, printableText(line));
}

/** Names the pauses that a resume by label has ended, if they had different reasons. */
export function warnOfOtherPauses(io: Io, hosts: readonly HostStatus[]): void {
  const names = new Map<string, string[]>();
  for (const { id, name = id, paused } of hosts) {
    if (paused === undefined) continue;
    names.getOrInsert(operatorRequestText(paused), []).push(name);
  }
  if (names.size < 2) return;
  for (const [pausedBy, [first, ...others]] of names) {
    const who = others.length === 0 ? first : `${first} and ${others.length} more`;
    warn(io, printableText(`resumed ${who}, previously paused by ${pausedBy}`));
  }
}
