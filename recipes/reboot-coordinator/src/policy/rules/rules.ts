/**
 * The rules that decide whether a host may reboot. The grant, the recheck after the drain and the
 * wait reasons in `status` all come from this table.
 */

import { ignoresWindows } from '../fleet-host.ts';
import { lastServer } from './backends.ts';
import { type Block, isOfWindows } from './block.ts';
import { canaryBlock } from './canary.ts';
import type { FleetCase, GroupCase, HostCase, OwnCase, ZoneCase } from './cases.ts';
import * as group from './group-blocks.ts';
import * as host from './host-blocks.ts';
import * as limits from './limit-blocks.ts';

/** The second stage is the recheck of a host that has drained. */
export type Stage = 'grant' | 'verdict';

interface Rule<Case> {
  readonly stages: readonly Stage[];
  /** Returns why the rule forbids a reboot. */
  readonly find: (what: Case) => Block | readonly Block[] | undefined;
}

const grant: readonly Stage[] = ['grant'];
const both: readonly Stage[] = ['grant', 'verdict'];

/**
 * The rules, grouped by their inputs. Wait reasons are listed in this order, and scripts rely on
 * the first one.
 */
const rules: {
  readonly own: readonly Rule<OwnCase>[];
  readonly group: readonly Rule<GroupCase>[];
  readonly zone: readonly Rule<ZoneCase>[];
  readonly neighbours: readonly Rule<HostCase>[];
  readonly fleet: readonly Rule<FleetCase>[];
} = {
  own: [
    { stages: both, find: host.paused },
    { stages: grant, find: host.quarantined },
    { stages: both, find: host.stoppedTarget },
    { stages: both, find: host.stoppedPackages },
    { stages: both, find: host.unknownTarget },
    { stages: grant, find: host.disconnected },
    { stages: grant, find: host.unproven },
    { stages: grant, find: host.red },
    { stages: grant, find: host.obstacle },
    { stages: grant, find: host.retryPause },
  ],
  group: [
    { stages: both, find: group.undeclared },
    { stages: both, find: group.paused },
    { stages: both, find: group.closedWindow },
    { stages: both, find: group.wrongClock },
    { stages: both, find: group.openBreaker },
    { stages: grant, find: group.gap },
    { stages: both, find: limits.fullGroup },
    { stages: grant, find: limits.raisedGroup },
    { stages: grant, find: group.drainUnderWay },
    // The coordinator reruns the conditions for the recheck.
    { stages: grant, find: group.unmetCondition },
  ],
  zone: [
    { stages: both, find: limits.fullZone },
    { stages: grant, find: limits.raisedZone },
  ],
  neighbours: [
    { stages: both, find: host.storeMember },
    { stages: both, find: lastServer },
    { stages: both, find: canaryBlock },
    { stages: grant, find: host.lastOfGroup },
  ],
  fleet: [
    { stages: both, find: group.unreadableRecords },
    { stages: both, find: group.pausedFleet },
    { stages: both, find: limits.fullFleet },
    { stages: grant, find: limits.raisedFleet },
    { stages: grant, find: group.gapOfFleet },
    { stages: grant, find: group.unmetConditionOfFleet },
  ],
};

function applying<Case>(some: readonly Rule<Case>[]): (what: Case, stage?: Stage) => Block[] {
  return (what, stage = 'grant') => {
    const blocks: Block[] = [];
    for (const { stages, find } of some) {
      const found = stages.includes(stage) ? find(what) : undefined;
      if (found !== undefined) blocks.push(...('kind' in found ? [found] : found));
    }
    return blocks;
  };
}

export const ownBlocks = applying(rules.own);
export const groupBlocks = applying(rules.group);
export const zoneBlocks = applying(rules.zone);
export const neighbourBlocks = applying(rules.neighbours);
export const fleetBlocks = applying(rules.fleet);

/** The group's and the fleet's wait reasons, which many hosts share. */
export interface SharedBlocks {
  readonly group: readonly Block[];
  readonly fleet: readonly Block[];
}

export function sharedBlocks(what: GroupCase, stage?: Stage): SharedBlocks {
  return { group: groupBlocks(what, stage), fleet: fleetBlocks(what, stage) };
}

/** Returns every reason why the host may not reboot. */
export function blocksOf(
  what: HostCase,
  stage: Stage,
  shared: SharedBlocks = sharedBlocks(what, stage),
): Block[] {
  const passesWindows = ignoresWindows(what.host, what.now);
  return [
    ...ownBlocks(what, stage),
    ...shared.group.filter((block) => !passesWindows || !isOfWindows(block)),
    ...zoneBlocks({ ...what, zone: what.host.record.zone }, stage),
    ...neighbourBlocks(what, stage),
    ...shared.fleet,
  ];
}
