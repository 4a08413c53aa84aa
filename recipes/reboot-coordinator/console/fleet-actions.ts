/** The orders of `lockstep reboot` that the console can give. */
import type { Operator } from '@lockstep/reboot-coordinator';
import { hostName, orderText } from '@lockstep/reboot-coordinator/description';
import { FleetKeys, type GroupStatus, type HostStatus } from '@lockstep/reboot-coordinator/policy';
import type { Action } from '../../../console/src/actions/action.ts';
import { OnDemand } from '../../../console/src/page/on-demand.ts';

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

export function groupActions(group: GroupStatus): Action[] {
  if (group.policy === undefined) return [];
  return [
    group.paused !== undefined || group.isBreakerOpen ? resumeGroup(group) : pauseGroup(group),
  ];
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
    effects: [
      ...(paused === undefined ? [] : [`Ends the pause (by ${orderText(paused)}).`]),
      'Hosts get slots again, within the limit and the windows. Its earlier failures no longer count, for its breaker or against a version.',
    ],
    risk: isBreakerOpen
      ? 'Failed reboots have stopped this group. If their cause remains, more hosts will fail.'
      : undefined,
    key: keys.groupPause(group),
    deed: `resumed the group ${group}`,
    run: order(
      (operator, reason) => operator.resume({ group }, reason),
      `The group ${group} continues.`,
    ),
  };
}

export function resumeVersion(version: string): Action {
  return {
    label: 'Resume',
    title: `Resume the reboots into ${version}`,
    effects: ['Earlier failures no longer block this version, in any group.'],
    risk: 'If the version has caused the failures, more hosts will fail.',
    key: keys.versionPause(version),
    deed: `resumed the reboots into ${version}`,
    run: order(
      (operator, reason) => operator.resume({ version }, reason),
      `Hosts may reboot into ${version} again.`,
    ),
  };
}

/** Returns the actions that fit the state of a host, the likeliest first. */
export function hostActions(host: HostStatus): Action[] {
  const { grant, paused, isQuarantined, isAlive } = host;
  return [
    ...(isAlive ? [] : [remove(host)]),
    grant === undefined ? rebootNow(host) : release(host),
    paused !== undefined || isQuarantined ? resumeHost(host) : pauseHost(host),
  ];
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

export function resumeHost(host: HostStatus): Action {
  const [{ id, isQuarantined }, name] = [host, hostName(host)];
  return {
    label: 'Resume',
    title: `Resume the host ${name}`,
    effects: [
      `Ends its ${isQuarantined ? 'quarantine' : 'pause'}, so that it can get a slot again.`,
      'Cancels an earlier order to reboot now.',
    ],
    key: keys.hostPause(id),
    deed: `resumed the host ${name}`,
    run: order((operator, reason) => operator.resume({ host: id }, reason), `${name} continues.`),
  };
}

function rebootNow(host: HostStatus): Action {
  const [{ id, group, unfit, paused }, name] = [host, hostName(host)];
  const send = async (operator: Operator, reason: string): Promise<void> => {
    // The order for a red host passes the limits, so the user must have seen the warning.
    const now = (await operator.status()).hosts.find((one) => one.id === id);
    if (unfit === undefined && now?.unfit !== undefined) {
      throw new Error(
        `nothing was ordered, because a check of ${name} has turned red meanwhile: ${now.unfit}`,
      );
    }
    await operator.now(id, reason);
  };
  return {
    label: 'Reboot now',
    title: `Reboot ${name} now`,
    effects: [
      `It reboots before all other hosts of ${group}, even if it needs no reboot.`,
      'Limits, windows, pauses and checks still apply.',
      ...(paused === undefined ? [] : ['It is paused: resume it first, and then give this order.']),
    ],
    risk:
      unfit &&
      `A check is red (${unfit}), so it goes although other hosts are down, and even if it still serves.`,
    key: keys.now(id),
    deed: `ordered a reboot of ${name}`,
    run: order(send, `${name} is the next host of ${group} to reboot.`),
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
    key: keys.host(id),
    deed: `removed the host ${name}`,
    run: order((operator, reason) => operator.decommission(id, reason), `${name} is removed.`),
  };
}
