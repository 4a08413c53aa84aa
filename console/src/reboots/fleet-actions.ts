/** The orders of `lockstep reboot` that the console can give. */
import type { Operator } from '@lockstep/reboot-coordinator';
import { hostName, orderText, redCheckOf } from '@lockstep/reboot-coordinator/internal/description';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import type { FleetStatus, GroupStatus, HostStatus } from '@lockstep/reboot-coordinator/policy';
import { type Action, rechecked } from '../actions/action.ts';
import { OnDemand } from '../page/on-demand.ts';

export const operatorCode = new OnDemand(() => import('./operator.ts'));

const keys = new FleetKeys();

function order(
  send: (operator: Operator, reason: string) => Promise<void>,
  result: string,
): Action['run'] {
  return async ({ client, by, reason }) => {
    const { Operator } = await operatorCode.load();
    await send(new Operator(client, { by }), reason);
    return result;
  };
}

/** @param actionsIn returns the same actions from a later status. */
function ofStatus(
  actions: readonly Action[],
  actionsIn: (status: FleetStatus) => readonly Action[],
): Action[] {
  return rechecked(actions, async (client) => {
    const { Operator } = await operatorCode.load();
    return actionsIn(await new Operator(client, { by: '' }).status());
  });
}

export function fleetActions({ paused }: FleetStatus): Action[] {
  if (paused === undefined) return [];
  const resume: Action = {
    label: 'Resume',
    title: 'Resume the whole fleet',
    effects: [
      `Ends the pause (by ${orderText(paused)}).`,
      'Stopped groups and versions, and pauses of single groups and hosts stay.',
    ],
    key: keys.fleetPause,
    deed: 'resumed the whole fleet',
    run: order((operator, reason) => operator.resume('fleet', reason), 'The fleet continues.'),
  };
  return ofStatus([resume], fleetActions);
}

export function groupActions(group: GroupStatus): Action[] {
  if (group.policy === undefined) return [];
  const isStopped = group.paused !== undefined || group.isBreakerOpen;
  return ofStatus([isStopped ? resumeGroup(group) : pauseGroup(group)], ({ groups }) =>
    groups.filter(({ name }) => name === group.name).flatMap(groupActions),
  );
}

function pauseGroup({ name: group }: GroupStatus): Action {
  return {
    label: 'Pause',
    title: `Pause the group ${group}`,
    effects: [
      'No host of the group gets a slot until you resume it.',
      'Hosts that have a slot and have not gone down yet give it back. Reboots that have begun continue.',
    ],
    key: keys.groupPause(group),
    deed: `paused the group ${group}`,
    run: order(
      (operator, reason) => operator.pause({ group }, reason),
      `The group ${group} is paused.`,
    ),
  };
}

function resumeGroup({ name: group, paused, isBreakerOpen }: GroupStatus): Action {
  return {
    label: 'Resume',
    title: `Resume the group ${group}`,
    effects:
      paused === undefined
        ? [
            'Ends the stop of the group, and its earlier failures no longer count. Stopped versions stay stopped.',
          ]
        : [
            `Ends the pause (by ${orderText(paused)}).`,
            isBreakerOpen
              ? 'The group stays stopped until you resume it once more.'
              : 'Hosts get slots again, within the limit and the windows.',
          ],
    risk:
      paused === undefined
        ? 'Failed reboots have stopped this group. If their cause remains, more hosts will fail.'
        : undefined,
    key: keys.groupPause(group),
    deed: `resumed the group ${group}`,
    run: order(
      (operator, reason) => operator.resume({ group }, reason),
      paused !== undefined && isBreakerOpen
        ? `The group ${group} is no longer paused, but it is still stopped.`
        : `The group ${group} continues.`,
    ),
  };
}

export function versionActions(version: string, status: FleetStatus): Action[] {
  const { paused } = status.stoppedVersions?.find((one) => one.version === version) ?? {};
  const resume: Action = {
    label: 'Resume',
    title: `Resume the reboots into ${version}`,
    effects: [
      ...(paused === undefined
        ? []
        : [`Ends the pause of this version (by ${orderText(paused)}).`]),
      'Earlier failures no longer stop this version, in any group.',
    ],
    risk: 'If the version has caused the failures, more hosts will fail.',
    key: keys.versionPause(version),
    deed: `resumed the reboots into ${version}`,
    run: order(
      (operator, reason) => operator.resume({ version }, reason),
      `Hosts may reboot into ${version} again.`,
    ),
  };
  return ofStatus([resume], (later) => versionActions(version, later));
}

/** Returns the actions that fit the state of a host, the likeliest first. */
export function hostActions(host: HostStatus): Action[] {
  const { grant, paused, isQuarantined, isAlive } = host;
  const actions = [
    ...(isAlive ? [] : [remove(host)]),
    grant === undefined ? rebootNow(host) : release(host),
    paused !== undefined || isQuarantined ? resumeHost(host) : pauseHost(host),
  ];
  return ofStatus(actions, ({ hosts }) =>
    hosts.filter(({ id }) => id === host.id).flatMap(hostActions),
  );
}

function pauseHost(host: HostStatus): Action {
  const [{ id }, name] = [host, hostName(host)];
  return {
    label: 'Pause',
    title: `Pause the host ${name}`,
    effects: [
      'It gets no slot until you resume it.',
      'If it has a slot and has not gone down yet, it gives the slot back.',
    ],
    key: keys.hostPause(id),
    deed: `paused the host ${name}`,
    run: order((operator, reason) => operator.pause({ host: id }, reason), `${name} is paused.`),
  };
}

function resumeHost(host: HostStatus): Action {
  const [{ id, isQuarantined, paused }, name] = [host, hostName(host)];
  return {
    label: 'Resume',
    title: `Resume the host ${name}`,
    effects: [
      ...(paused === undefined ? [] : [`Ends the pause (by ${orderText(paused)}).`]),
      `${isQuarantined ? 'Ends its stop, so that it' : 'It'} can get a slot again.`,
      'Cancels an earlier order to reboot now.',
    ],
    key: keys.hostPause(id),
    deed: `resumed the host ${name}`,
    run: order((operator, reason) => operator.resume({ host: id }, reason), `${name} continues.`),
  };
}

function rebootNow(host: HostStatus): Action {
  const [{ id, group, paused }, name, red] = [host, hostName(host), redCheckOf(host)];
  return {
    label: 'Reboot now',
    title: `Reboot ${name} now`,
    effects: [
      `It reboots before all other hosts of ${group}, even if it needs no reboot.`,
      'Limits, windows, pauses and checks still apply.',
      ...(paused === undefined ? [] : ['It is paused: resume it first, and then give this order.']),
    ],
    risk:
      red &&
      `A check is red (${red}), so it goes although other hosts are down, and even if it still serves.`,
    key: keys.now(id),
    deed: `ordered a reboot of ${name}`,
    run: order(
      (operator, reason) => operator.now(id, reason),
      `${name} is the next host of ${group} to reboot.`,
    ),
  };
}

function release(host: HostStatus): Action {
  const [{ id, group, via }, name] = [host, hostName(host)];
  return {
    label: 'Release slot',
    title: `Release the slot of ${name}`,
    effects: [
      `Its reboot counts as over, so that other hosts of ${group} can reboot.`,
      ...(via === 'agent'
        ? [
            'While its checks are red or its agent is not connected, it still counts against the limit.',
          ]
        : []),
    ],
    risk:
      via === 'agent'
        ? 'Do this only if the host cannot give the slot back itself. It does so when its checks stay green.'
        : 'If the host is still down, one more host than the limit may be down at the same time.',
    needsReason: true,
    basis: [host.grant?.id, host.bootId],
    key: keys.host(id),
    deed: `released the slot of ${name}`,
    run: order(
      (operator, reason) => operator.release(id, reason),
      `${name} holds no slot any more.`,
    ),
  };
}

/** A host whose agent is gone counts against the limit until it is removed. */
function remove(host: HostStatus): Action {
  const [{ id, group }, name] = [host, hostName(host)];
  return {
    label: 'Remove',
    title: `Remove the host ${name}`,
    effects: [
      `It no longer counts against the limit of ${group}, and loses its slot.`,
      'When its agent is started again, it registers as a new host.',
    ],
    risk: `Do this only if the group can serve without ${name} while another host reboots.`,
    needsReason: true,
    basis: [host.grant?.id, host.bootId],
    key: keys.host(id),
    deed: `removed the host ${name}`,
    run: order((operator, reason) => operator.decommission(id, reason), `${name} is removed.`),
  };
}
