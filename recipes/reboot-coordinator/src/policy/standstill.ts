import { hasLeft } from './departure.ts';
import type { FleetGroup } from './fleet-group.ts';
import type { Block, BlockKind } from './rules/block.ts';
import type { Reasons } from './rules/decision.ts';

/** A group has waiting hosts, and none of them can reboot until an operator intervenes. */
export interface Standstill {
  /** When the group last made progress, or when its first host started waiting. */
  readonly since: number;
  /** The host that has waited longest, and what is blocking it. */
  readonly host: string;
  readonly name: string;
  readonly block: Block;
}

/**
 * Returns a standstill for each kind of block, the oldest first, with the names of the hosts that wait for the same reason.
 * There is none while a host of the group can go on by
 * itself, or an operator has paused all that wait.
 */
export function standstillsOf(
  group: FleetGroup,
  explain: () => Reasons,
): (Standstill & { readonly names: readonly string[] })[] {
  if (group.usage.busy > 0) return [];
  const reasons = explain();
  const firsts = new Map<BlockKind, Standstill>();
  const names = new Map<string, string[]>();
  for (const host of group.hosts.values()) {
    const { id, name = id } = host.record;
    if (host.phase.kind !== 'waiting' || hasLeft(host)) continue;
    const { since, request } = host.phase;
    const blocks = reasons.whyNot(host);
    if (blocks.some(({ kind }) => kind === 'paused')) continue;
    const block = blocks.find(({ isLasting }) => isLasting);
    if (block === undefined) {
      // A host that reboots last waits for one of the others.
      if (request.isLast && blocks.some(({ kind }) => kind === 'behind')) continue;
      return [];
    }
    const others = names.get(block.message) ?? [];
    others.push(name);
    names.set(block.message, others);
    if (since < (firsts.get(block.kind)?.since ?? Number.POSITIVE_INFINITY))
      firsts.set(block.kind, { since, host: id, name, block });
  }
  const { grantedAt = 0, releasedAt = 0 } = group.pace;
  return [...firsts.values()]
    .sort((a, b) => a.since - b.since)
    .map((first) => ({
      ...first,
      since: Math.max(first.since, grantedAt, releasedAt),
      names: names.get(first.block.message) ?? [],
    }));
}
