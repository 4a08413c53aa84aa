import { hasLeft } from '../fleet/departed-hosts.ts';
import type { FleetGroup } from '../fleet/fleet-group.ts';
import { nameOf } from '../fleet/fleet-host.ts';
import type { WaitExplainer } from '../rules/decide-grants.ts';
import type { WaitReason } from '../rules/wait-reason.ts';

/** A group has waiting hosts, and none of them can reboot until an operator intervenes. */
export interface Standstill {
  /** When the group last made progress, or when its first host started waiting. */
  readonly since: number;
  /** The host that has waited longest, and its wait reason. */
  readonly host: string;
  readonly name: string;
  readonly waitReason: WaitReason;
}

/**
 * Returns a standstill for each kind of wait reason, oldest first, with the names of the hosts that
 * share the reason. Returns none if any host in the group can proceed automatically, or all waiting
 * hosts are paused.
 */
export function standstillsOf(
  group: FleetGroup,
  explain: () => WaitExplainer,
): (Standstill & { readonly names: readonly string[] })[] {
  if (group.usage.busy > 0) return [];
  const waits = lastingWaitsIn(group, explain());
  const longest = new Map<WaitReason['kind'], Standstill>();
  for (const wait of waits) {
    const { kind } = wait.waitReason;
    if (wait.since < (longest.get(kind)?.since ?? Infinity)) longest.set(kind, wait);
  }
  const { grantedAt = 0, releasedAt = 0 } = group.pace;
  return [...longest.values()]
    .sort((a, b) => a.since - b.since)
    .map((first) => ({
      ...first,
      since: Math.max(first.since, grantedAt, releasedAt),
      names: waits
        .filter((one) => one.waitReason.message === first.waitReason.message)
        .map(({ name }) => name),
    }));
}

/** Returns each waiting host's lasting wait, or none at all if some host can still proceed. */
function lastingWaitsIn(group: FleetGroup, reasons: WaitExplainer): Standstill[] {
  const waits: Standstill[] = [];
  for (const host of group.hosts.values()) {
    if (host.phase.kind !== 'waiting' || hasLeft(host)) continue;
    const { since, request } = host.phase;
    const waitReasons = reasons.whyNot(host);
    if (waitReasons.some(({ kind }) => kind === 'paused')) continue;
    const lasting = waitReasons.find(({ isLasting }) => isLasting);
    // A host that must reboot last is no sign of progress while it is waiting for the others.
    const isWaitingForOthers = request.isLast && waitReasons.some(({ kind }) => kind === 'behind');
    if (lasting !== undefined)
      waits.push({ since, host: host.record.id, name: nameOf(host), waitReason: lasting });
    else if (!isWaitingForOthers) return [];
  }
  return waits;
}
