/**
 * The rules that decide whether a host may reboot. The grant, the recheck after the drain and the
 * wait reasons in `status` all come from this table.
 */

import { canaryWaitReason } from '../canary/canary.ts';
import { ignoresWindows } from '../fleet/fleet-host.ts';
import { isOutOfServiceRun, isRun } from '../records/host-phases.ts';
import { lastServerReason } from './backends.ts';
import { balancerTurn } from './balancer-turns.ts';
import * as group from './group-rules.ts';
import * as host from './host-rules.ts';
import * as limits from './limit-rules.ts';
import type {
  FleetContext,
  GroupContext,
  HostContext,
  HostOnlyContext,
  ZoneContext,
} from './rule-context.ts';
import * as runs from './run-rules.ts';
import { isWindowReason, type WaitReason } from './wait-reason.ts';

/**
 * When a rule applies: before granting a slot (`grant`), or in the recheck during and after the
 * drain (`recheck`).
 */
export type Stage = 'grant' | 'recheck';

interface Rule<Case> {
  readonly stages: readonly Stage[];
  /** Returns why the rule forbids a reboot. */
  readonly find: (context: Case) => WaitReason | readonly WaitReason[] | undefined;
}

const grant: readonly Stage[] = ['grant'];
const both: readonly Stage[] = ['grant', 'recheck'];

/**
 * The rules, grouped by their inputs. Wait reasons are listed in this order, and scripts rely on
 * the first one.
 */
const rules: {
  readonly own: readonly Rule<HostOnlyContext>[];
  readonly group: readonly Rule<GroupContext>[];
  readonly zone: readonly Rule<ZoneContext>[];
  readonly neighbors: readonly Rule<HostContext>[];
  readonly fleet: readonly Rule<FleetContext>[];
} = {
  own: [
    { stages: both, find: host.paused },
    { stages: grant, find: host.quarantined },
    { stages: both, find: host.blockedTarget },
    { stages: both, find: host.blockedPackages },
    { stages: both, find: host.unknownTarget },
    { stages: grant, find: host.disconnected },
    { stages: grant, find: host.soaking },
    { stages: grant, find: host.unhealthy },
    { stages: grant, find: host.obstacle },
    { stages: grant, find: host.retryPause },
  ],
  group: [
    { stages: both, find: group.undeclared },
    { stages: both, find: group.paused },
    { stages: both, find: group.closedWindow },
    { stages: both, find: group.wrongClock },
    { stages: both, find: group.haltedRollout },
    { stages: grant, find: group.gap },
    { stages: both, find: limits.fullGroup },
    { stages: grant, find: limits.raisedGroupLimit },
    { stages: grant, find: group.drainInProgress },
    // Only for the grant, because the recheck runs the conditions afresh instead of using the
    // stored result.
    { stages: grant, find: group.unmetCondition },
  ],
  zone: [
    { stages: both, find: limits.fullZone },
    { stages: grant, find: limits.raisedZoneLimit },
  ],
  neighbors: [
    { stages: both, find: host.storeMember },
    { stages: both, find: lastServerReason },
    { stages: both, find: canaryWaitReason },
    { stages: grant, find: host.lastOfGroup },
    { stages: grant, find: balancerTurn },
  ],
  fleet: [
    { stages: both, find: group.unreadableRecords },
    { stages: both, find: group.pausedFleet },
    { stages: both, find: limits.fullFleet },
    { stages: grant, find: limits.raisedFleetLimit },
    { stages: grant, find: group.gapOfFleet },
    { stages: grant, find: group.unmetConditionOfFleet },
  ],
};

interface RunRule extends Rule<HostContext & ZoneContext> {
  /**
   * Whether the rule limits how many hosts stop serving, which can't concern one that already has.
   */
  readonly isForCapacity?: true;
}

/** The only rules that delay `lockstep reboot run`. All others govern reboots. */
const runRules: readonly RunRule[] = [
  { stages: grant, find: host.disconnected },
  { stages: grant, find: runs.earlierRun },
  { stages: grant, find: runs.unconfirmed },
  { stages: both, find: group.undeclared },
  { stages: both, find: limits.fullGroup, isForCapacity: true },
  { stages: grant, find: limits.raisedGroupLimit, isForCapacity: true },
  { stages: both, find: limits.fullZone, isForCapacity: true },
  { stages: grant, find: limits.raisedZoneLimit, isForCapacity: true },
  { stages: both, find: limits.fullFleet, isForCapacity: true },
  { stages: grant, find: limits.raisedFleetLimit, isForCapacity: true },
  { stages: grant, find: runs.otherHotfix, isForCapacity: true },
  { stages: both, find: host.storeMember },
  { stages: both, find: lastServerReason },
  { stages: grant, find: balancerTurn, isForCapacity: true },
  { stages: both, find: group.unreadableRecords },
  { stages: both, find: runs.pausedAfterRestore, isForCapacity: true },
];

function evaluatorFor<Case>(
  some: readonly Rule<Case>[],
): (context: Case, stage?: Stage) => WaitReason[] {
  return (context, stage = 'grant') => {
    const reasons: WaitReason[] = [];
    for (const { stages, find } of some) {
      const found = stages.includes(stage) ? find(context) : undefined;
      if (found !== undefined) reasons.push(...('kind' in found ? [found] : found));
    }
    return reasons;
  };
}

const runWaitReasons = evaluatorFor(runRules);
const outOfServiceWaitReasons = evaluatorFor(runRules.filter((rule) => !rule.isForCapacity));
export const ownWaitReasons = evaluatorFor(rules.own);
export const groupWaitReasons = evaluatorFor(rules.group);
export const zoneWaitReasons = evaluatorFor(rules.zone);
export const neighborWaitReasons = evaluatorFor(rules.neighbors);
export const fleetWaitReasons = evaluatorFor(rules.fleet);

/** The group's and the fleet's wait reasons, which many hosts share. */
export interface SharedWaitReasons {
  readonly group: readonly WaitReason[];
  readonly fleet: readonly WaitReason[];
}

export function sharedWaitReasons(context: GroupContext, stage?: Stage): SharedWaitReasons {
  return { group: groupWaitReasons(context, stage), fleet: fleetWaitReasons(context, stage) };
}

/** Returns every reason why the host may not reboot, or start its run. */
export function waitReasonsOf(
  context: HostContext,
  stage: Stage,
  known?: SharedWaitReasons,
): WaitReason[] {
  if (isRun(context.host.phase)) {
    const evaluate = isOutOfServiceRun(context.host.phase)
      ? outOfServiceWaitReasons
      : runWaitReasons;
    return evaluate({ ...context, zone: context.host.record.zone }, stage);
  }
  const shared = known ?? sharedWaitReasons(context, stage);
  const skipsWindows = ignoresWindows(context.host, context.now);
  return [
    ...ownWaitReasons(context, stage),
    ...shared.group.filter((reason) => !skipsWindows || !isWindowReason(reason)),
    ...zoneWaitReasons({ ...context, zone: context.host.record.zone }, stage),
    ...neighborWaitReasons(context, stage),
    ...shared.fleet,
  ];
}
