import {
  failedText,
  hostName,
  listText,
  refusalTexts,
  withoutCure,
} from '@lockstep/reboot-coordinator/internal/description';
import {
  firstOf,
  type HostProblem,
  type Incident,
  problemText,
  type Symptom,
} from '@lockstep/reboot-coordinator/internal/policy';
import type { FleetStatus, HostStatus } from '@lockstep/reboot-coordinator/policy';
import type { Action } from '../actions/action.ts';
import type { Concern } from '../overview/concern.ts';
import { countOf, failureText } from '../page/format.ts';
import { viewAddress } from '../page/url-fragment.ts';
import { fleetActions, groupActions, hostActions, versionActions } from './fleet-actions.ts';
import { type FleetViewModel, severeKinds } from './fleet-view-model.ts';

/** Returns a card for each incident, and one for a paused fleet. */
export function fleetConcerns(model: FleetViewModel): Concern[] {
  const { status } = model;
  const { incidents = [] } = status;
  const paused = status.blocks.find(({ kind }) => kind === 'paused');
  const isMinor = ({ kind, version, problems: [first] }: Incident): boolean =>
    version === undefined && kind === first.kind && kind in minorTitles;
  return [
    ...incidents.filter((one) => !isMinor(one)).map((one) => incidentConcern(one, model)),
    ...(paused === undefined
      ? []
      : [fleetCard('The fleet is paused', withoutCure(paused), fleetActions(status))]),
    ...Object.entries(minorTitles).flatMap(([kind, [, several]]) =>
      summarize(
        incidents.filter((one) => one.kind === kind && isMinor(one)),
        several,
        model,
      ),
    ),
  ];
}

function fleetCard(title: string, detail: string, actions: readonly Action[] = []): Concern {
  const address = viewAddress('fleet');
  return { level: 'bad', title, address, detail: failureText(detail), since: undefined, actions };
}

/**
 * Returns an incident's card, which shows the first problem to fix, followed by its consequences.
 */
function incidentConcern(incident: Incident, model: FleetViewModel): Concern {
  const concern = symptomConcern(incident.problems[0], model);
  return {
    ...concern,
    ...(incident.kind === 'version-stopped' && { level: 'bad' }),
    detail: [concern.detail, ...consequencesOf(incident, model.status)].join(' '),
  };
}

function consequencesOf(
  { kind, version, problems: [first, ...others] }: Incident,
  { hosts }: FleetStatus,
): string[] {
  const groupsWith = (isChosen: (one: Symptom) => boolean): string[] => [
    ...new Set(others.filter(isChosen).flatMap(({ group }) => group ?? [])),
  ];
  const halted = groupsWith((one) => one.kind === 'breaker-open');
  const stalled = groupsWith(
    (one) => one.of === 'group' && one.kind === 'stands-still' && one.version === undefined,
  ).filter((name) => !halted.includes(name) && (first.of !== 'group' || name !== first.group));
  const affected = new Set(others.flatMap((one) => (one.of === 'host' ? one.name : [])));
  if (version !== undefined) {
    for (const host of hosts)
      if (host.whyNot?.some((block) => block.version === version)) affected.add(hostName(host));
  }
  if (first.of === 'host') affected.delete(first.name);
  const groups = (names: readonly string[]): string =>
    `${names.length === 1 ? 'group' : 'groups'} ${listText(names)}`;
  return [
    kind === 'version-stopped' && first.kind !== kind && `Version ${version} is blocked.`,
    halted.length > 0 && `The rollout is halted in ${groups(halted)}.`,
    stalled.length > 0 && `Hosts in ${groups(stalled)} cannot reboot until this is resolved.`,
    affected.size > 0 &&
      `This ${first.of === 'host' ? 'also ' : ''}affects ${listText([...affected].sort())}.`,
  ].filter((text) => text !== false);
}

function symptomConcern(symptom: Symptom, { status, hosts }: FleetViewModel): Concern {
  const { kind, why, since } = symptom;
  if (symptom.of === 'fleet') {
    const { version } = symptom;
    if (kind === 'undelivered')
      return fleetCard('Notifications are not being delivered', problemText(symptom));
    if (version === undefined) return fleetCard('The fleet needs attention', why);
    const detail = `${why}. A newer version will roll out automatically`;
    return fleetCard(`Version ${version} is blocked`, detail, versionActions(version, status));
  }
  if (symptom.of === 'host') {
    const host = hosts.get(symptom.host);
    const severe =
      host && hostConcern({ ...host, problems: withMainProblem(symptom, host) }, status.at);
    return (
      severe ?? {
        level: 'warn',
        title: `Host ${symptom.name} ${minorTitles[symptom.kind]?.[0] ?? 'needs attention'}`,
        address: viewAddress('fleet', symptom.host),
        detail: failureText(why),
        since: undefined,
        actions: host && kind === 'absent' ? hostActions(host).slice(0, 1) : [],
      }
    );
  }
  const group = status.groups.find(({ name }) => name === symptom.group);
  const breaker = group?.blocks.find((block) => block.kind === 'breaker_open');
  if (group !== undefined && breaker !== undefined && kind === 'breaker-open') {
    const title = `Group ${group.name} is halted`;
    return { ...fleetCard(title, withoutCure(breaker), groupActions(group)), since };
  }
  const blocker = hosts.get(symptom.blockedBy ?? '');
  return {
    level: 'warn',
    title: `Group ${symptom.group} needs attention`,
    address: viewAddress('fleet', blocker?.id ?? symptom.host),
    detail: failureText(problemText(symptom)),
    since,
    link: blocker && `Show ${hostName(blocker)}`,
    actions: [],
  };
}

/**
 * Returns the host's problems with `first` at the front, and without the other severe ones, which
 * have their own cards.
 */
function withMainProblem(first: HostProblem, { problems = [] }: HostStatus): HostProblem[] {
  return [first, ...problems.filter(({ kind }) => !severeKinds.includes(kind))];
}

export function hostConcern(host: HostStatus, now: number): Concern | undefined {
  const { id, since, overdueIn, problems } = host;
  const { kind, why } = firstOf(problems, ...severeKinds) ?? {};
  if (why === undefined) return undefined;
  const concern = (what: string, detail: string, actions: readonly Action[] = []): Concern => ({
    level: 'bad',
    title: `Host ${hostName(host)} ${what}`,
    address: viewAddress('fleet', id),
    // Link to the host's page instead of offering actions here, so that the operator looks at the
    // host first.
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

/**
 * The card titles for minor host problems, in singular and plural. Each follows "Host web-1" or "4
 * hosts".
 */
const minorTitles: Partial<Record<HostProblem['kind'], readonly [one: string, several: string]>> = {
  absent: ['is not connected', 'are not connected'],
  red: ['is down', 'are down'],
  'stuck-canary': ['cannot complete its canary period', 'cannot complete their canary period'],
  'cannot-tell': [
    'cannot tell whether it needs a reboot',
    'cannot tell whether they need a reboot',
  ],
  outdated: ['is not patched', 'are not patched'],
  'no-balancer': ['cannot be drained', 'cannot be drained'],
  'gave-back': ['returned its slot', 'returned their slots'],
  'long-wait': ['has been waiting too long', 'have been waiting too long'],
  'old-agent': ['has an outdated agent', 'have outdated agents'],
  silent: ['has gone silent', 'have gone silent'],
};

/**
 * The maximum number of cards for minor incidents of one kind. Beyond it, they are merged into one
 * card.
 */
const cardsMax = 3;

function summarize(
  incidents: readonly Incident[],
  several: string,
  model: FleetViewModel,
): Concern[] {
  const concerns = incidents.slice(0, cardsMax).map((one) => incidentConcern(one, model));
  const [first] = concerns;
  if (first === undefined || incidents.length <= cardsMax) return concerns;
  const all = incidents.flatMap(({ problems }) => problems);
  const names = [...new Set(all.flatMap((one) => (one.of === 'host' ? one.name : [])))];
  const title = `${countOf(names.length, 'host')} ${several}`;
  const detail = `${listText(names.sort())}. For example: ${first.detail}`;
  return [{ ...first, title, detail, actions: [] }];
}
