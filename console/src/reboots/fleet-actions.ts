/** The `lockstep reboot` operator requests that the console offers. */
import type { Operator } from '@lockstep/reboot-coordinator';
import {
  failingCheckOf,
  hostName,
  operatorRequestText,
  remainingWaits,
  runsBlockedVersion,
  withoutRemedy,
} from '@lockstep/reboot-coordinator/internal/description';
import type {
  FleetStatus,
  GroupStatus,
  HostStatus,
  WaitReason,
} from '@lockstep/reboot-coordinator/internal/policy';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { type Action, withRecheck } from '../actions/action.ts';
import { LazyModule } from '../page/lazy-module.ts';
import { textPreview } from '../page/previews.ts';
import { maskedText } from '../values/mask-secrets.ts';
import type { FleetViewModel } from './fleet-view-model.ts';

export const operatorModule = new LazyModule(() => import('./operator.ts'));

const keys = new FleetKeys();

function operatorRequest(
  send: (operator: Operator, reason: string) => Promise<void>,
  result: string | ((operator: Operator) => Promise<string>),
): Action['run'] {
  return async ({ client, by, reason }) => {
    const { Operator } = await operatorModule.load();
    const operator = new Operator(client, { by });
    await send(operator, reason);
    return typeof result === 'string' ? result : result(operator);
  };
}

/**
 * Makes the actions check against a fresh fleet status before they run.
 * @param actionsIn returns the same actions from a later status.
 */
function withStatusRecheck(
  actions: readonly Action[],
  actionsIn: (status: FleetStatus) => readonly Action[],
): Action[] {
  return withRecheck(actions, async (client) => {
    const { Operator } = await operatorModule.load();
    return actionsIn(await new Operator(client, { by: '' }).reader.status());
  });
}

export function fleetActions({ paused }: FleetStatus): Action[] {
  if (paused === undefined) return [];
  const resume: Action = {
    label: 'Resume',
    title: 'Resume the whole fleet',
    effects: [
      `Lifts the pause (by ${operatorRequestText(paused)}).`,
      'Halted rollouts, blocked versions, and individually paused groups and hosts are not affected.',
    ],
    key: keys.fleetPause,
    deed: 'resumed the whole fleet',
    run: operatorRequest((operator, reason) => operator.resume('fleet', reason), 'Fleet resumed.'),
  };
  return withStatusRecheck([resume], fleetActions);
}

export function groupActions(group: GroupStatus): Action[] {
  if (group.policy === undefined) return [];
  const canResume = group.paused !== undefined || group.isHalted;
  return withStatusRecheck([canResume ? resumeGroup(group) : pauseGroup(group)], ({ groups }) =>
    groups.filter(({ name }) => name === group.name).flatMap(groupActions),
  );
}

function pauseGroup({ name: group }: GroupStatus): Action {
  return {
    label: 'Pause',
    title: `Pause group ${group}`,
    effects: [
      'No host in the group will get a slot until you resume it.',
      'Hosts that hold a slot but have not gone down yet will release it. Reboots already in progress will continue.',
    ],
    key: keys.groupPause(group),
    deed: `paused group ${group}`,
    run: operatorRequest(
      (operator, reason) => operator.pause({ group }, reason),
      `Group ${group} paused.`,
    ),
  };
}

function resumeGroup({ name: group, paused, isHalted }: GroupStatus): Action {
  return {
    label: 'Resume',
    title: `Resume group ${group}`,
    effects:
      paused === undefined
        ? [
            "Restarts the halted rollout and clears the group's failures. Blocked versions stay blocked.",
          ]
        : [
            `Lifts the pause (by ${operatorRequestText(paused)}).`,
            isHalted
              ? 'The rollout stays halted until you resume the group a second time.'
              : 'Hosts can get slots again, subject to the limit and maintenance windows.',
          ],
    risk:
      paused === undefined
        ? 'Failed reboots halted this rollout. If the cause has not been fixed, more hosts will fail.'
        : undefined,
    key: keys.groupPause(group),
    deed: `resumed group ${group}`,
    run: operatorRequest(
      (operator, reason) => operator.resume({ group }, reason),
      paused !== undefined && isHalted
        ? `Group ${group} is no longer paused, but its rollout is still halted.`
        : `Group ${group} resumed.`,
    ),
  };
}

export function versionActions(version: string, status: FleetStatus): Action[] {
  const { paused } = status.blockedVersions?.find((one) => one.version === version) ?? {};
  const resume: Action = {
    label: 'Unblock',
    title: `Unblock version ${version}`,
    effects: [
      ...(paused === undefined
        ? []
        : [`Lifts the pause on this version (by ${operatorRequestText(paused)}).`]),
      'Earlier failures will no longer block this version in any group.',
    ],
    risk: 'If this version caused the failures, more hosts will fail.',
    key: keys.versionPause(version),
    deed: `unblocked version ${version}`,
    run: operatorRequest(
      (operator, reason) => operator.resume({ version }, reason),
      `Hosts can reboot into ${version} again.`,
    ),
  };
  return withStatusRecheck([resume], (later) => versionActions(version, later));
}

/** Returns the actions that fit the state of a host, the likeliest first. */
export function hostActions(shown: HostStatus, model: FleetViewModel): Action[] {
  // The recheck keeps these reasons: they change with every reboot, and don't add to the risk.
  const waits = model.waitsIfRequested(shown.id);
  const request = model.requestFor(shown.id);
  // Lifting a pause keeps a request for the whole group.
  const losesRequest = request !== undefined && request.isForGroup !== true;
  const actionsOf = (host: HostStatus, status: FleetStatus): Action[] => {
    const { slot, paused, isQuarantined, isAlive } = host;
    const canResume = paused !== undefined || isQuarantined;
    const canRequest = slot === undefined && whyRequestCannotRun(host) === undefined;
    return [
      ...(isAlive ? [] : [remove(host)]),
      ...(slot === undefined ? [] : [release(host)]),
      ...(canRequest ? [rebootNow(host, status, waits)] : []),
      ...(request && slot === undefined && !canResume ? [cancelReboot(host)] : []),
      canResume ? resumeHost(host, losesRequest) : pauseHost(host, losesRequest),
    ];
  };
  return withStatusRecheck(actionsOf(shown, model.status), (later) =>
    later.hosts.filter(({ id }) => id === shown.id).flatMap((host) => actionsOf(host, later)),
  );
}

/**
 * Returns why a request could never make this host reboot. Anything that the request outlasts, such
 * as a timed pause, a paused group or a blocked version, only makes it wait.
 */
export function whyRequestCannotRun(host: HostStatus): string | undefined {
  const { via, state, slot, paused, isQuarantined } = host;
  if (slot !== undefined) return undefined;
  if (via !== 'agent' && state !== 'waiting')
    return 'You cannot reboot this host from here until its FleetLock client requests a slot.';
  // Only resuming the host ends these, and that cancels the request.
  if (isQuarantined || (paused !== undefined && paused.until === undefined))
    return 'To reboot this host, resume it first.';
  return undefined;
}

function pauseHost(host: HostStatus, losesRequest: boolean): Action {
  const [{ id }, name] = [host, hostName(host)];
  return {
    label: 'Pause',
    title: `Pause host ${name}`,
    effects: [
      'It will not get a slot until you resume it.',
      'If it holds a slot but has not gone down yet, it will release the slot.',
      ...(losesRequest ? ['Resuming it will cancel the pending request to reboot it.'] : []),
    ],
    key: keys.hostPause(id),
    deed: `paused host ${name}`,
    run: operatorRequest(
      (operator, reason) => operator.pause({ host: id }, reason),
      `${name} paused.`,
    ),
  };
}

function resumeHost(host: HostStatus, losesRequest: boolean): Action {
  const [{ id, isQuarantined, paused }, name] = [host, hostName(host)];
  return {
    label: 'Resume',
    title: `Resume host ${name}`,
    effects: [
      ...(paused === undefined ? [] : [`Lifts the pause (by ${operatorRequestText(paused)}).`]),
      `${isQuarantined ? 'Lifts its quarantine so that it' : 'It'} can get a slot again.`,
      'Cancels any pending request to reboot it now.',
    ],
    key: keys.hostPause(id),
    deed: `resumed host ${name}`,
    run: operatorRequest(
      (operator, reason) => operator.resume({ host: id }, reason),
      losesRequest
        ? `${name} resumed, and the request to reboot it was canceled.`
        : `${name} resumed.`,
    ),
  };
}

function rebootNow(host: HostStatus, status: FleetStatus, waits: readonly WaitReason[]): Action {
  const [{ id, group, version }, name, whyUnhealthy] = [host, hostName(host), failingCheckOf(host)];
  const risks = [
    mayBootBlockedVersion(host, status) &&
      `It runs version ${version}, which is blocked. Unless another version is installed, the request may wait indefinitely, or the host may boot ${version} again and fail.`,
    whyUnhealthy &&
      `A check is failing (${whyUnhealthy}), so it will reboot even if other hosts are down or it is still serving traffic.`,
  ];
  return {
    label: 'Reboot now',
    title: `Reboot ${name} now`,
    effects: [
      `It will reboot even if it does not need to, ahead of the hosts in ${group} that have no such request.`,
      ...waits.map((reason) => `It will still have to wait because ${waitText(reason)}.`),
      ...(waits.length === 0 ? ['Limits, windows, pauses and checks still apply.'] : []),
    ],
    risk: risks.filter(Boolean).join(' ') || undefined,
    key: keys.now(id),
    deed: `requested a reboot of ${name}`,
    run: operatorRequest(
      (operator, reason) => operator.now(id, reason),
      (operator) => requestOutcome(operator, host),
    ),
  };
}

function mayBootBlockedVersion(host: HostStatus, status: FleetStatus): boolean {
  return (
    runsBlockedVersion(host, status) && (host.request?.target ?? host.version) === host.version
  );
}

/** A reason may quote a check's output, which can be long or contain a secret. */
function waitText(reason: WaitReason): string {
  return textPreview(maskedText(withoutRemedy(reason)).text, 200);
}

/** Says what a host waits for now that its reboot has been requested. */
async function requestOutcome(operator: Operator, host: HostStatus): Promise<string> {
  const status = await operator.reader.status().catch(() => undefined);
  const [queued, name] = [status?.hosts.find(({ id }) => id === host.id), hostName(host)];
  const requested = `A reboot of ${name} was requested`;
  if (status === undefined || queued === undefined) return `${requested}.`;
  const waits = remainingWaits(queued).map(waitText);
  if (waits.length > 0) return `${requested}, but it has to wait because ${waits.join(', and ')}.`;
  // The block applies only once the agent has reported which version the host would boot.
  return mayBootBlockedVersion(queued, status)
    ? `${requested}.`
    : `${name} will reboot next in ${host.group}.`;
}

/** Resuming a host that is neither paused nor quarantined cancels the request. */
function cancelReboot(host: HostStatus): Action {
  const [{ id }, name] = [host, hostName(host)];
  return {
    label: 'Withdraw request',
    title: `Withdraw the request to reboot ${name}`,
    effects: ['If it needs a reboot for an update, it will wait for its turn.'],
    key: keys.now(id),
    deed: `withdrew the request to reboot ${name}`,
    run: operatorRequest(
      (operator, reason) => operator.resume({ host: id }, reason),
      `The request to reboot ${name} was withdrawn.`,
    ),
  };
}

function release(host: HostStatus): Action {
  const [{ id, group, via }, name] = [host, hostName(host)];
  return {
    label: 'Release slot',
    title: `Release the slot held by ${name}`,
    effects: [
      `Its reboot is treated as finished, so other hosts in ${group} can reboot.`,
      ...(via === 'agent'
        ? [
            'It still counts against the limit while its checks are failing or its agent is disconnected.',
          ]
        : []),
    ],
    risk:
      via === 'agent'
        ? 'A host releases its own slot once it is healthy. Do this only if it cannot.'
        : 'If the host is still down, the group may exceed its limit by one host.',
    needsReason: true,
    basis: [host.slot?.id, host.bootId],
    key: keys.host(id),
    deed: `released the slot held by ${name}`,
    run: operatorRequest(
      (operator, reason) => operator.release(id, reason),
      `${name} no longer holds a slot.`,
    ),
  };
}

/**
 * Returns the action that decommissions a host. One whose agent is gone counts against the limit
 * until then.
 */
function remove(host: HostStatus): Action {
  const [{ id, group }, name] = [host, hostName(host)];
  return {
    label: 'Remove',
    title: `Remove host ${name}`,
    effects: [
      `It loses its slot and no longer counts against the limit for ${group}.`,
      'If its agent starts again, it will register as a new host.',
    ],
    risk: `Do this only if the group can handle its traffic without ${name} while another host reboots.`,
    needsReason: true,
    basis: [host.slot?.id, host.bootId],
    key: keys.host(id),
    deed: `removed host ${name}`,
    run: operatorRequest(
      (operator, reason) => operator.decommission(id, reason),
      `${name} removed.`,
    ),
  };
}
