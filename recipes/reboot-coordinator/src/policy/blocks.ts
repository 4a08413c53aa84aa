import { type Block, lasting, present } from './block.ts';
import { localTimeText, shownTimeZone } from './calendar/shown-time.ts';
import type { Fleet } from './fleet.ts';
import type { FleetGroup } from './fleet-group.ts';
import type { FleetHost } from './fleet-host.ts';
import { isConnected, isQuarantined, isUnproven, notBeforeOf, useOf } from './fleet-host.ts';
import { fleetBudget, fullBlock, groupBudget, zoneBudget } from './limit-blocks.ts';
import type { HostRecord, Order, PaceRecord, UnmetCondition } from './records.ts';
import { orderText, versionOption } from './records.ts';
import { type GroupPolicy, type PastLimits, policyDefaults } from './settings.ts';
import { obstacleOf } from './unknown-need.ts';
import type { Ignored } from './usage.ts';

/** The inputs of a decision that are not in the records. */
export interface Circumstances {
  /** Milliseconds since 1970 on the members' clock. */
  readonly now: number;
  /** Why the coordinator cannot tell whether windows are open. */
  readonly clockFault?: string | undefined;
  /** Why no host that runs a store member may go down now; undefined when all members are healthy. */
  readonly memberFault?: string | undefined;
  /** True if no process is elected to grant slots. */
  readonly lacksCoordinator?: boolean | undefined;
}

export const noCoordinator: Block = {
  kind: 'no_coordinator',
  message:
    'no coordinator runs: start "lockstep reboot serve", or an agent without --no-coordinate; if one of them runs, read its log',
};

/** Leaves out undefined faults. */
export function circumstances(
  now: number,
  faults: { readonly [name in 'clockFault' | 'memberFault']?: string | undefined },
): Circumstances {
  const { clockFault, memberFault } = faults;
  return {
    now,
    clockFault,
    memberFault,
  };
}

/** Returns why no host of the fleet gets a slot. */
export function fleetBlocks(fleet: Fleet, { now }: Circumstances, ignored?: Ignored): Block[] {
  const { policy, usage } = fleet;
  return present([
    ...fleetStops(fleet),
    fullBlock(fleetBudget(fleet), ignored),
    raisedBlock('the fleet', policy.past, {
      now,
      cure: raisedFleetCure,
      holders: holdersIn(fleet),
      wasFull: (past) => usage.isFull(past.limit, past.writeOff ?? 0),
    }),
    paceBlock('the fleet', fleet.pace, policy.gapMs, now),
    conditionBlock(policy.conditions, fleet.unmet, now),
  ]);
}

/** Returns the blocks of the fleet that also stop a host with a slot, besides limits and conditions. */
export function fleetStops(fleet: Fleet): Block[] {
  const blocks: Block[] = [];
  for (const [key, why] of fleet.unreadable) {
    blocks.push(
      lasting('unreadable', `${key} cannot be read: ${why}; ${unreadableCure(fleet, key)}`),
    );
  }
  if (fleet.paused !== undefined) {
    blocks.push(pausedBlock('the fleet', fleet.paused, '--all', shownTimeZone([fleet.policy])));
  }
  return blocks;
}

function unreadableCure({ keys }: Fleet, key: string): string {
  const what = keys.read(key);
  if (what?.kind === 'host') return `lockstep reboot decommission ${what.host}`;
  if (what?.kind === 'group') return `lockstep reboot groups set ${what.group} --limit 1`;
  return `correct it, or lockstep del ${key}`;
}

/** Returns why no host of the group gets a slot. */
export function groupBlocks(
  fleet: Fleet,
  group: FleetGroup,
  what: Circumstances,
  ignored?: Ignored,
): Block[] {
  const { now } = what;
  const { policy, usage } = group;
  const stops = groupStops(fleet, group, what);
  if (policy === undefined) return stops;
  const name = `the group ${JSON.stringify(group.name)}`;
  return present([
    ...stops,
    paceBlock(name, group.pace, policy.gapMs, now),
    fullBlock(groupBudget(group), ignored),
    raisedBlock(name, policy.past, {
      now,
      cure: `lockstep reboot groups set ${group.name} --yes`,
      holders: group.holders.values(),
      // Without a limit, the group was not declared.
      wasFull: (past) => past.limit === undefined || usage.isFull(past.limit, past.writeOff ?? 0),
    }),
    drainingBlock(group),
    conditionBlock(policy.conditions, group.unmet, now),
  ]);
}

/** Returns the blocks of a group that also stop a host with a slot, besides limits and conditions. */
export function groupStops(fleet: Fleet, group: FleetGroup, what: Circumstances): Block[] {
  const { now, clockFault } = what;
  const name = `the group ${JSON.stringify(group.name)}`;
  const { policy, paused } = group;
  if (policy === undefined) {
    const cure = `lockstep reboot groups set ${group.name} --limit 1`;
    return [lasting('undeclared_group', `${name} is not declared: ${cure}`)];
  }
  const timeZone = shownTimeZone([policy, fleet.policy]);
  const needsClock = clockFault !== undefined && hasCalendar(fleet, group) && !group.isOpened(now);
  return present([
    paused && pausedBlock(name, paused, `--group ${group.name}`, timeZone),
    windowBlock(fleet, group, now),
    needsClock ? lasting('clock', `its windows cannot open: ${clockFault}`) : undefined,
    group.isBreakerOpen ? breakerBlock(group) : undefined,
  ]);
}

export function zoneBlock(
  fleet: Fleet,
  zone: string | undefined,
  now: number,
  ignored?: Ignored,
): Block | undefined {
  const usage = zone === undefined ? undefined : fleet.zones.get(zone);
  if (usage === undefined) return undefined;
  return (
    fullBlock(zoneBudget(fleet, zone), ignored) ??
    raisedBlock(`the zone ${JSON.stringify(zone)}`, fleet.policy.past, {
      now,
      cure: raisedFleetCure,
      holders: holdersIn(fleet, zone),
      wasFull: ({ zoneLimit }) => usage.isFull(zoneLimit, 0),
    })
  );
}

function holdersIn(fleet: Fleet, zone?: string): FleetHost[] {
  const holders = [...fleet.groups.values()].flatMap((group) => [...group.holders.values()]);
  return zone === undefined ? holders : holders.filter(({ record }) => record.zone === zone);
}

const raisedFleetCure = 'lockstep reboot fleet set --yes';

interface RaisedScope {
  readonly now: number;
  /** The command that ends the wait. */
  readonly cure: string;
  readonly holders: Iterable<FleetHost>;
  /** Returns whether no host could get a slot by the limits before. */
  readonly wasFull: (past: PastLimits) => boolean;
}

/** Blocks further hosts for some minutes after an order that lets more hosts go down than before: the first may go. */
function raisedBlock(
  what: string,
  past: PastLimits | undefined,
  { now, cure, holders, wasFull }: RaisedScope,
): Block | undefined {
  if (past === undefined || now >= past.until || !wasFull(past)) return undefined;
  for (const { record } of holders) {
    if (record.grant === undefined || Number(record.grant.id) <= past.grants) continue;
    const message = `${past.by} has let more hosts of ${what} go down than before, and ${record.name ?? record.id} has gone first; ${cure} lets the others go at once`;
    return { kind: 'full', message, until: past.until };
  }
  return undefined;
}

/**
 * Blocks a host that must go last while another host of its group holds a slot, or waits for one. A host with red checks
 * does not wait for those in service: they wait for it, because it uses up a slot.
 */
export function lastBlock(
  group: FleetGroup,
  { record, ordered }: FleetHost,
  now: number,
): Block | undefined {
  if (record.request?.isLast !== true || ordered !== undefined) return undefined;
  const behind = ({ record: { id, name = id } }: FleetHost, does: string): Block => ({
    kind: 'behind',
    message: `it reboots last, and ${name} ${does}`,
  });
  // `decide` adds the hosts to which it has just given a slot only to the holders.
  for (const other of group.holders.values()) {
    if (other.record.id !== record.id) return behind(other, 'holds a slot');
  }
  if (record.unfit !== undefined) return undefined;
  for (const other of group.hosts.values()) {
    const { state, request } = other.record;
    if (state !== 'waiting' || request?.isLast === true || !isConnected(other)) continue;
    // Such a host waits for an operator.
    if (other.paused !== undefined || isQuarantined(other.record, group.policy?.bootsMax)) continue;
    return behind(other, 'waits');
  }
  // An update often reaches all hosts at the same time, but each agent looks for it only once a minute.
  const until = record.request.at + policyDefaults.lastAfterMs;
  if (now >= until || group.hosts.size === 1) return undefined;
  return { kind: 'behind', message: 'it reboots last, and others may ask, too', until };
}

/**
 * Blocks a host that runs a store member unless all members are healthy and no other such host is down: a cluster of
 * three loses its quorum without two of them.
 */
export function memberBlock(
  fleet: Fleet,
  { record }: FleetHost,
  { memberFault }: Circumstances,
  { ids = [] }: Ignored = {},
): Block | undefined {
  if (record.member === undefined) return undefined;
  const others = [...fleet.members.values()].filter(
    ({ record: { id } }) => id !== record.id && !ids.includes(id),
  );
  const isRebooting = others.some((other) => useOf(other) === 'busy');
  const block = (why: string): Block => {
    const message = `it runs the store's member ${record.member}, and ${why}`;
    return isRebooting ? { kind: 'members', message } : lasting('members', message);
  };
  if (memberFault !== undefined) return block(memberFault);
  const down = others.find((other) => useOf(other) === 'busy' || useOf(other) === 'lost');
  if (down === undefined) return undefined;
  const { id, member, name = id } = down.record;
  return block(`${name} with the member ${member} is down or about to be`);
}

/** A store with one or two voters has no quorum without one of them. */
export function voterFault(voters: number): string | undefined {
  if (voters >= 3) return undefined;
  return `the store has ${voters} ${voters === 1 ? 'voter' : 'voters'}, so it stops without this one`;
}

/** Returns why no host may reboot into a version. */
export function versionBlocks(fleet: Fleet, version: string, timeZone: string): Block[] {
  const blocks: Block[] = [];
  const scope = versionOption(version);
  const paused = fleet.pausedVersions.get(version);
  if (paused !== undefined) {
    const block = pausedBlock(`the version ${version}`, paused, scope, timeZone);
    blocks.push({ ...block, kind: 'version_blocked' });
  }
  if (fleet.blockedVersions.has(version)) {
    const message = `too many hosts failed with ${version}; lockstep reboot resume ${scope}`;
    blocks.push(lasting('version_blocked', message));
  }
  return blocks;
}

/** Returns the blocks of a host that also stop it if it holds a slot. */
export function hostStops(fleet: Fleet, { record, paused }: FleetHost): Block[] {
  const { policy } = fleet.groups.get(record.group) ?? {};
  const timeZone = shownTimeZone([policy ?? {}, fleet.policy]);
  const { target } = record.request ?? {};
  return present([
    paused && pausedBlock('the host', paused, `--host ${record.id}`, timeZone),
    ...(target === undefined ? [] : versionBlocks(fleet, target, timeZone)),
    unknownTargetBlock(fleet, record),
  ]);
}

/** Blocks a host that may reboot into a paused or blocked version. */
export function unknownTargetBlock(fleet: Fleet, { request }: HostRecord): Block | undefined {
  if (request?.targetFault === undefined) return undefined;
  const [version] = [...fleet.pausedVersions.keys(), ...fleet.blockedVersions];
  if (version === undefined) return undefined;
  const message = `its next version may be ${version}, which no host may reboot into; its target command fails: ${request.targetFault}`;
  // Not of the kind `version_blocked`, which needs no further message to an operator.
  return lasting('condition', message);
}

export function hostBlocks(fleet: Fleet, host: FleetHost, now: number): Block[] {
  const { record } = host;
  const blocks = hostStops(fleet, host);
  const { policy } = fleet.groups.get(record.group) ?? {};
  if (isQuarantined(record, policy?.bootsMax)) {
    const { boots = 0, cause = '' } = record.loop ?? {};
    const message = `quarantined: ${boots} reboots for ${cause} did not help; lockstep reboot resume --host ${record.id}`;
    // Scripts read the first reason.
    blocks.splice(host.paused === undefined ? 0 : 1, 0, lasting('quarantined', message));
  }
  if (!isConnected(host)) {
    const cure = `start it, or if the host is gone, lockstep reboot decommission ${record.id}`;
    blocks.push(
      record.via === 'agent'
        ? lasting('absent', `its agent is not connected: ${cure}`)
        : { kind: 'absent', message: 'it does not ask at the moment' },
    );
  }
  if (isUnproven(host)) {
    blocks.push({ kind: 'later', message: unprovenText(policy) });
  }
  const obstacle = obstacleOf(record);
  if (obstacle !== undefined) blocks.push({ kind: 'later', message: obstacle.why });
  const notBefore = notBeforeOf(host);
  if (notBefore !== undefined && notBefore > now) {
    const { gaveBack = 'it gave its slot back' } = record.request ?? {};
    const message = `it waits${gaveBack.startsWith('after ') ? ', because' : ' after'} ${gaveBack}`;
    blocks.push({ kind: 'later', message, until: notBefore });
  }
  return blocks;
}

export function unprovenText(policy: GroupPolicy | undefined): string {
  const seconds = (policy?.soakMs ?? policyDefaults.soakMs) / 1000;
  return `its agent has just started, and its checks must be green for ${seconds} s first`;
}

function hasCalendar(fleet: Fleet, { policy }: FleetGroup): boolean {
  return [fleet.policy, policy ?? {}].some(
    ({ windows = [], blackouts = [] }) => windows.length + blackouts.length > 0,
  );
}

function windowBlock(fleet: Fleet, group: FleetGroup, now: number): Block | undefined {
  const both = group.opening(fleet.schedule, now);
  if (both.isOpen) return undefined;
  const { opensAt } = both;
  const when =
    opensAt === undefined
      ? 'does not open within ten years: change the windows'
      : `opens at ${localTimeText(opensAt, shownTimeZone([group.policy ?? {}, fleet.policy]))}`;
  const message = `${both.because === 'blackout' ? 'blackout' : 'outside of its windows'} (${both.text}), ${when}`;
  if (opensAt === undefined) return lasting('window_closed', message);
  return { kind: 'window_closed', message, until: opensAt };
}

function breakerBlock(group: FleetGroup): Block {
  const all = [...group.failures.values()];
  const named = all.slice(-3).map(({ host, reason }) => `${host}: ${reason}`);
  const count = all.length === 1 ? '1 failure' : `${all.length} failures`;
  const message = `the breaker is open after ${count} (${named.join('; ')}); lockstep reboot resume --group ${group.name}`;
  return lasting('breaker_open', message);
}

function paceBlock(
  what: string,
  { grantedAt = 0, releasedAt = 0 }: PaceRecord,
  gapMs: number = policyDefaults.gapMs,
  now: number,
): Block | undefined {
  const until = Math.max(grantedAt, releasedAt) + gapMs;
  if (gapMs === 0 || now >= until) return undefined;
  return { kind: 'gap', message: `${what} keeps a gap of ${gapMs / 1000} s between hosts`, until };
}

/** The conditions of a group may no longer be met after the drain of a host, so the next one waits for it. */
function drainingBlock({ policy, holders }: FleetGroup): Block | undefined {
  if (policy?.conditions === undefined || policy.conditions.length === 0) return undefined;
  for (const { record } of holders.values()) {
    if (record.state !== 'granted' && record.state !== 'draining') continue;
    const message = `the conditions are checked again when ${record.name ?? record.id} has drained`;
    return { kind: 'condition', message };
  }
  return undefined;
}

function conditionBlock(
  conditions: readonly string[] = [],
  unmet: UnmetCondition | undefined,
  now: number,
): Block | undefined {
  if (conditions.length === 0 || unmet === undefined) return undefined;
  if (now >= unmet.at + policyDefaults.conditionAgeMs) return undefined;
  const message = `a condition is not met: ${unmet.why}`;
  return { ...lasting('condition', message), until: unmet.at + policyDefaults.conditionRetryMs };
}

/** @param scope the options of `lockstep reboot resume` that end the pause. */
function pausedBlock(what: string, order: Order, scope: string, timeZone: string): Block {
  const { until } = order;
  const end = until === undefined ? '' : `, until ${localTimeText(until, timeZone)}`;
  const message = `${what} is paused by ${orderText(order)}${end}; lockstep reboot resume ${scope}`;
  return { kind: 'paused', message };
}
