/** Previews a policy change against the current fleet before it is written. */

import { nearest } from '@lockstep/client/internal/protocol';
import type { PolicyOptions } from '@lockstep/reboot-coordinator';
import type { PolicyEffects } from '@lockstep/reboot-coordinator/internal';
import {
  durationOption,
  hostName,
  reasonText,
} from '@lockstep/reboot-coordinator/internal/description';
import type { FleetPolicy, GroupPolicy, Limit } from '@lockstep/reboot-coordinator/internal/policy';
import { showLimit } from '@lockstep/reboot-coordinator/internal/policy';
import { askYesNo, type Io, printableText, warn } from '../../framework/index.ts';

const holdBackMs = 5 * 60_000;
const noDelay: PolicyOptions = { holdBackMs: 0 };

/**
 * On a terminal, asks for confirmation if a change lets more hosts go down or the group may be
 * misspelled. Otherwise, warns.
 * @returns how to write the change; undefined if it must not be written.
 */
export async function confirmChange(
  io: Io,
  preview: PolicyEffects<FleetPolicy>,
  { yes = false, group }: { readonly yes?: boolean | undefined; readonly group?: string },
): Promise<PolicyOptions | undefined> {
  if (yes) return noDelay;
  const effects = effectLines(preview, group);
  if (effects.length === 0) return { holdBackMs };
  for (const line of effects) warn(io, line);
  if (io.stdin.isTTY === true) {
    if (await askYesNo(io, 'Continue?')) return noDelay;
    warn(io, 'nothing was written');
    return undefined;
  }
  if (preview.raises.some(({ isByMany }) => isByMany) && !exceedsGroup(preview, group)) {
    const time = durationOption(holdBackMs);
    warn(
      io,
      `for the next ${time}, only one extra host will go down; use --yes to apply the full limit now`,
    );
  }
  return { holdBackMs };
}

/** Returns whether the limit is a count that would leave none of the group's agents up. */
function exceedsGroup(
  { policy, status }: PolicyEffects<FleetPolicy>,
  group: string | undefined,
): boolean {
  const agents = status.hosts.filter((host) => host.group === group && host.via === 'agent').length;
  const count = policy.limit !== undefined && 'count' in policy.limit ? policy.limit.count : 0;
  return agents > 0 && agents <= count;
}

export function warnIfUnconfirmed(
  io: Io,
  { unconfirmedCount: count }: GroupPolicy,
  { preview, group }: { readonly preview: PolicyEffects<FleetPolicy>; readonly group: string },
): void {
  if (count === undefined || !exceedsGroup(preview, group)) return;
  const advice = `lockstep reboot groups set ${printableText(group)} --yes`;
  warn(
    io,
    `the limit is treated as 1 until the group has more than ${count} hosts; to confirm it, run: ${advice}`,
  );
}

/** Prints the command that restores the limits while an unconfirmed change is still delayed. */
export function printUndoHint(io: Io, policy: FleetPolicy, group?: string): void {
  const { past } = policy;
  if (past === undefined) return;
  const options: string[] = [];
  if (!isSame(past.limit, policy.limit)) {
    // A group without a previous limit was undeclared, so there is no limit to restore.
    if (past.limit === undefined && group !== undefined) return;
    options.push(limitOption('limit', past.limit));
  }
  if (!isSame(past.zoneLimit, policy.zoneLimit)) {
    options.push(limitOption('zone-limit', past.zoneLimit));
  }
  if ((past.writeOff ?? 0) !== (policy.writeOff ?? 0)) {
    options.push(`--write-off ${past.writeOff ?? 0}`);
  }
  const subject = group === undefined ? 'fleet set' : `groups set ${printableText(group)}`;
  warn(io, `to undo this, run: lockstep reboot ${subject} ${options.join(' ')}`);
}

function isSame(one: Limit | undefined, other: Limit | undefined): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

function limitOption(name: string, limit: Limit | undefined): string {
  return limit === undefined ? `--no-${name}` : `--${name} ${showLimit(limit)}`;
}

function effectLines(
  { raises, isNew, status }: PolicyEffects<object>,
  group: string | undefined,
): string[] {
  const lines = raises.map(
    ({ what, hosts, before, after }) =>
      `${after} of ${hosts} hosts in ${what} may be down at the same time (previously ${before})`,
  );
  // When looking for a typo, skip groups that differ only in their digits, such as rack-1 and
  // rack-2.
  const letters = (name: string): string => name.replace(/\d+/g, '');
  const others = status.groups
    .filter(({ name, hosts }) => hosts > 0 && letters(name) !== letters(group ?? ''))
    .map(({ name }) => name);
  const similar = isNew && group !== undefined ? nearest(group, others) : undefined;
  if (similar !== undefined) {
    lines.unshift(`the group is new and has no hosts; did you mean ${JSON.stringify(similar)}?`);
  }
  return lines.map(printableText);
}

/** Lists which waiting hosts would reboot, and when. */
export function previewLines(preview: PolicyEffects<object>, group?: string): string[] {
  const { status, next } = preview;
  const waiting = status.hosts.filter(
    (host) => host.state === 'waiting' && (group === undefined || host.group === group),
  );
  const lines = waiting.map((host) => {
    if (next.includes(host.id)) {
      const policy = status.groups.find(({ name }) => name === host.group)?.policy;
      const conditions = [...(status.policy.conditions ?? []), ...(policy?.conditions ?? [])];
      const proviso =
        conditions.length > 0 ? ' if the conditions are met (they were not checked)' : '';
      return `${hostName(host)} would reboot immediately${proviso}`;
    }
    const why = (host.whyNot ?? []).map((one) => reasonText(one, status.at));
    return `${hostName(host)} would wait: ${why.join('; ')}`;
  });
  if (waiting.length === 0) lines.push('no hosts are waiting to reboot');
  return [...effectLines(preview, group), ...lines.map(printableText), 'nothing was written'];
}
