import { hostName, isDown, refusalTexts } from '@lockstep/reboot-coordinator/description';
import type { Block, HostStatus } from '@lockstep/reboot-coordinator/policy';
import type { Concern } from '../../../console/src/overview/concern.ts';
import { viewAddress } from '../../../console/src/page/address.ts';
import { countOf, failureText } from '../../../console/src/page/wording.ts';
import { groupActions, hostActions, resumeHost } from './fleet-actions.ts';
import type { FleetPicture, GroupPicture } from './fleet-picture.ts';

/** Returns the hosts and groups that do not go on without a person. */
export function fleetConcerns({ status, groups }: FleetPicture): Concern[] {
  const ofFleet = ({ message }: Block): Concern => ({
    level: 'bad',
    title: 'Reboots are blocked',
    address: viewAddress('fleet'),
    detail: failureText(message),
    since: undefined,
    actions: [],
  });
  const blocks = [...status.blocks, ...(status.versionBlocks ?? [])];
  return [
    ...blocks
      .filter(({ isLasting }) => isLasting)
      .slice(0, 1)
      .map(ofFleet),
    ...status.hosts.flatMap((host) => hostConcern(host, status.at) ?? []),
    ...groups.flatMap((group) => groupConcern(group, status.at) ?? []),
  ];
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
      [resumeHost(host)],
    );
  }
  const [refusal] = refusalTexts(host, now);
  return refusal === undefined ? undefined : concern('has two machines', refusal, []);
}

function groupConcern({ status, hosts }: GroupPicture, now: number): Concern | undefined {
  const { name, standstill, isBreakerOpen, blocks, waiting } = status;
  const block = standstill?.block ?? blocks.find(({ kind }) => kind === 'breaker_open');
  if (block === undefined) return undefined;
  const blocker = block.kind === 'full' ? hosts.find(isDown) : undefined;
  // A failed host has a line of its own, with its actions.
  const isOnlyHere = blocker?.isAlive === false && hostConcern(blocker, now) === undefined;
  const count = waiting === 0 ? '' : `${countOf(waiting, 'host waits', 'hosts wait')}. `;
  return {
    level: isBreakerOpen ? 'bad' : 'warn',
    title: `Group ${name} stands still`,
    address: viewAddress('fleet', blocker?.id ?? standstill?.host),
    detail: count + failureText(block.message),
    since: standstill?.since,
    link: blocker && `Show ${hostName(blocker)}`,
    actions: isBreakerOpen
      ? groupActions(status)
      : isOnlyHere
        ? hostActions(blocker).slice(0, 1)
        : [],
  };
}
