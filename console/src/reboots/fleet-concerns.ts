import { hostName, isDown, refusalTexts } from '@lockstep/reboot-coordinator/internal/description';
import type { Block, FleetStatus, HostStatus } from '@lockstep/reboot-coordinator/policy';
import type { Action } from '../actions/action.ts';
import type { Concern } from '../overview/concern.ts';
import { viewAddress } from '../page/address.ts';
import { countOf, failureText } from '../page/wording.ts';
import { fleetActions, groupActions, hostActions, versionActions } from './fleet-actions.ts';
import type { FleetPicture, GroupPicture } from './fleet-picture.ts';

/** Returns the hosts, versions and groups that do not go on without a person. */
export function fleetConcerns(
  { status, groups }: FleetPicture,
  blockedVersions: Iterable<string>,
): Concern[] {
  const ofFleet = (title: string, detail: string, actions: readonly Action[] = []): Concern => ({
    level: 'bad',
    title,
    address: viewAddress('fleet'),
    detail,
    since: undefined,
    actions,
  });
  const block = status.blocks.find((one) => one.isLasting && !endsSoon(one, status.hosts));
  const paused = status.blocks.find(({ kind }) => kind === 'paused');
  const detail = 'Hosts have failed with it, so no host reboots into it.';
  return [
    ...status.hosts.flatMap((host) => hostConcern(host, status.at) ?? []),
    ...[...blockedVersions].map((one) =>
      ofFleet(`Version ${one} is blocked`, detail, versionActions(one, status)),
    ),
    ...(block === undefined ? [] : [ofFleet('The fleet stands still', failureText(block.message))]),
    ...(paused === undefined
      ? []
      : [ofFleet('The fleet is paused', failureText(paused.message), fleetActions(status))]),
    ...groups.flatMap((group) => groupConcern(group, status) ?? []),
    ...warningsOf(status),
  ];
}

/** An agent that has just started counts as down until its checks have stayed green. */
function endsSoon({ kind }: Block, hosts: readonly HostStatus[]): boolean {
  const isStarting = ({ isAlive, unfit, grant }: HostStatus): boolean =>
    isAlive && !unfit && !grant;
  return (kind === 'full' || kind === 'fleet_full') && hosts.filter(isDown).every(isStarting);
}

export function hostConcern(host: HostStatus, now: number): Concern | undefined {
  const { id, state, since, failure, overdueIn, loop, isQuarantined, isAlive, unfit } = host;
  const concern = (
    what: string,
    detail: string,
    actions = hostActions(host).slice(0, -1),
  ): Concern => ({
    level: 'bad',
    title: `Host ${hostName(host)} ${what}`,
    address: viewAddress('fleet', id),
    detail: failureText(detail),
    since,
    actions,
  });
  if (state === 'failed') return concern('has failed', failure?.reason ?? 'its reboot has failed');
  if (state === 'overdue') {
    const why = !isAlive
      ? ', and its agent is not connected'
      : unfit
        ? `, and a check is red: ${unfit}`
        : '';
    return concern('is overdue', `it is still ${overdueIn ?? 'away'}${why}`);
  }
  if (isQuarantined) {
    return concern(
      'is quarantined',
      `${countOf(loop?.boots ?? 0, 'reboot')} for ${loop?.cause} did not help`,
      hostActions(host).slice(-1),
    );
  }
  const [refusal] = refusalTexts(host, now);
  return refusal === undefined ? undefined : concern('has two machines', refusal, []);
}

function groupConcern({ status, hosts }: GroupPicture, fleet: FleetStatus): Concern | undefined {
  const { name, standstill, isBreakerOpen, blocks, waiting } = status;
  const block = blocks.find(({ kind }) => kind === 'breaker_open') ?? standstill?.block;
  if (block === undefined || endsSoon(block, hosts)) return undefined;
  // A reason of the whole fleet has one line, and not one for each group.
  if (block.kind === 'version_blocked' || fleet.blocks.some(({ kind }) => kind === block.kind))
    return undefined;
  const blocker = block.kind === 'full' ? hosts.find(isDown) : undefined;
  const count = waiting === 0 ? '' : `${countOf(waiting, 'host waits', 'hosts wait')}. `;
  return {
    level: isBreakerOpen ? 'bad' : 'warn',
    title: `Group ${name} stands still`,
    address: viewAddress('fleet', blocker?.id ?? standstill?.host),
    detail: count + failureText(block.message),
    since: standstill?.since,
    link: blocker && `Show ${hostName(blocker)}`,
    // The host that blocks it has a line of its own, with its actions.
    actions: isBreakerOpen ? groupActions(status) : [],
  };
}

/** Why a host that has not failed gets no reboot. */
interface Warning {
  /** Completes "Host web-1", and "4 hosts". */
  readonly what: readonly [one: string, several: string];
  /** Returns undefined if the warning does not apply. */
  why(host: HostStatus): string | undefined;
}

const warnings: readonly Warning[] = [
  {
    what: ['is not connected', 'are not connected'],
    why: ({ isAlive }) => (isAlive ? undefined : 'its agent gives no sign of life'),
  },
  {
    what: ['is down', 'are down'],
    why: ({ unfit }) => unfit && `a check is red: ${unfit}`,
  },
  {
    what: ['cannot tell whether it needs a reboot', 'cannot tell whether they need a reboot'],
    why: ({ unknownNeed }) => unknownNeed?.why,
  },
  {
    what: ['gave its slot back', 'gave their slots back'],
    why: ({ request }) => request?.gaveBack,
  },
];

/** More hosts with the same warning share a line. */
const linesMax = 3;

/** A paused host gets no warning, because somebody has seen to it. */
function warningsOf({ hosts, at }: FleetStatus): Concern[] {
  let left = hosts.filter(
    (host) => !host.grant && !host.paused && hostConcern(host, at) === undefined,
  );
  return warnings.flatMap(({ what: [one, several], why }): Concern[] => {
    const found = left.filter((host) => why(host) !== undefined);
    left = left.filter((host) => why(host) === undefined);
    const concerns = found.slice(0, linesMax).map(
      (host): Concern => ({
        level: 'warn',
        title: `Host ${hostName(host)} ${one}`,
        address: viewAddress('fleet', host.id),
        detail: failureText(why(host)),
        since: undefined,
        actions: host.isAlive ? [] : hostActions(host).slice(0, 1),
      }),
    );
    const [first] = concerns;
    if (first === undefined || found.length <= linesMax) return concerns;
    const title = `${countOf(found.length, 'host')} ${several}`;
    const detail = `${found.slice(0, linesMax).map(hostName).join(', ')} and others. The first: ${first.detail}`;
    return [{ ...first, title, detail, actions: [] }];
  });
}
