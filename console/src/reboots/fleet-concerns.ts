import {
  failedText,
  hostName,
  isDown,
  refusalTexts,
} from '@lockstep/reboot-coordinator/internal/description';
import {
  firstOf,
  type HostProblem,
  problemText,
} from '@lockstep/reboot-coordinator/internal/policy';
import type { FleetStatus, HostStatus } from '@lockstep/reboot-coordinator/policy';
import type { Action } from '../actions/action.ts';
import type { Concern } from '../overview/concern.ts';
import { viewAddress } from '../page/address.ts';
import { countOf, failureText } from '../page/wording.ts';
import { fleetActions, groupActions, hostActions, versionActions } from './fleet-actions.ts';
import type { FleetPicture, GroupPicture } from './fleet-picture.ts';

/** Returns the hosts, versions and groups that do not go on without a person. */
export function fleetConcerns({ status, groups }: FleetPicture): Concern[] {
  const ofFleet = (title: string, detail: string, actions: readonly Action[] = []): Concern => ({
    level: 'bad',
    title,
    address: viewAddress('fleet'),
    detail,
    since: undefined,
    actions,
  });
  const problems = status.problems?.filter(({ needsPerson }) => needsPerson) ?? [];
  const standstill = firstOf(problems, 'stands-still');
  const paused = status.blocks.find(({ kind }) => kind === 'paused');
  return [
    ...problems
      .filter(({ kind }) => kind === 'undelivered')
      .map((one) =>
        ofFleet('Notifications are not being delivered', failureText(problemText(one))),
      ),
    ...status.hosts.flatMap((host) => hostConcern(host, status.at) ?? []),
    ...problems.flatMap(({ version, why, cure }) =>
      version === undefined
        ? []
        : ofFleet(
            `Version ${version} is blocked`,
            failureText(`${why}; ${cure}`),
            versionActions(version, status),
          ),
    ),
    ...(standstill ? [ofFleet('The fleet needs attention', failureText(standstill.why))] : []),
    ...(paused === undefined
      ? []
      : [ofFleet('The fleet is paused', failureText(paused.message), fleetActions(status))]),
    ...groups.flatMap((group) => groupConcern(group, status) ?? []),
    ...warningsOf(status),
  ];
}

/** These problems give a host a line of its own. */
const graveKinds: readonly HostProblem['kind'][] = [
  'failed',
  'overdue',
  'quarantined',
  'clone',
  'refused',
];

export function hostConcern(host: HostStatus, now: number): Concern | undefined {
  const { id, since, overdueIn, problems } = host;
  const { kind, why } = firstOf(problems, ...graveKinds) ?? {};
  if (why === undefined) return undefined;
  const concern = (what: string, detail: string, actions: readonly Action[] = []): Concern => ({
    level: 'bad',
    title: `Host ${hostName(host)} ${what}`,
    address: viewAddress('fleet', id),
    // A careful operator first looks at the host, whose page has the actions.
    link: `Show ${hostName(host)}`,
    detail: failureText(detail),
    since,
    actions,
  });
  if (kind === 'failed') return concern(failedText(host.failure?.version), why);
  if (kind === 'quarantined') return concern('is quarantined', why);
  if (kind !== 'overdue')
    return concern('shares its ID with another machine', refusalTexts(host, now)[0] ?? why);
  const cause = firstOf(problems, 'absent', 'red');
  const detail = `it is still ${overdueIn ?? 'away'}${cause ? `, and ${cause.why}` : ''}`;
  return concern('is overdue', detail);
}

function groupConcern({ status, hosts }: GroupPicture, fleet: FleetStatus): Concern | undefined {
  const { name, standstill, isBreakerOpen, problems } = status;
  const problem = firstOf(problems, 'breaker-open', 'stands-still');
  if (!problem?.needsPerson) return undefined;
  const { block, why } = problem;
  // A reason of the whole fleet has one line, and not one for each group.
  if (block === 'version_blocked' || fleet.blocks.some(({ kind }) => kind === block))
    return undefined;
  const blocker = block === 'full' ? hosts.find(isDown) : undefined;
  return {
    level: isBreakerOpen ? 'bad' : 'warn',
    title: `Group ${name} ${isBreakerOpen ? 'is halted' : 'needs attention'}`,
    address: viewAddress('fleet', blocker?.id ?? standstill?.host),
    detail: failureText(why),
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
  readonly kind: HostProblem['kind'];
}

const warnings: readonly Warning[] = [
  { what: ['is not connected', 'are not connected'], kind: 'absent' },
  { what: ['is down', 'are down'], kind: 'red' },
  {
    what: ['cannot tell whether it needs a reboot', 'cannot tell whether they need a reboot'],
    kind: 'cannot-tell',
  },
  { what: ['is not patched', 'are not patched'], kind: 'outdated' },
  { what: ['cannot be drained', 'cannot be drained'], kind: 'no-balancer' },
  { what: ['returned its slot', 'returned their slots'], kind: 'gave-back' },
];

/** More hosts with the same warning share a line. */
const linesMax = 3;

/** A paused host gets no warning, because somebody has seen to it. */
function warningsOf({ hosts }: FleetStatus): Concern[] {
  let left = hosts.filter(
    ({ grant, paused, problems }) => !grant && !paused && !firstOf(problems, ...graveKinds),
  );
  return warnings.flatMap(({ what: [one, several], kind }): Concern[] => {
    const why = ({ problems }: HostStatus): string | undefined =>
      problems?.find((one) => one.kind === kind && one.needsPerson)?.why;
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
    const detail = `${found.slice(0, linesMax).map(hostName).join(', ')} and others. For example: ${first.detail}`;
    return [{ ...first, title, detail, actions: [] }];
  });
}
