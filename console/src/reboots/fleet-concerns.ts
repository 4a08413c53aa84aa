import {
  hostName,
  listText,
  withoutRemedy,
} from '@lockstep/reboot-coordinator/internal/description';
import {
  type Incident,
  problemText,
  type Symptom,
} from '@lockstep/reboot-coordinator/internal/policy';
import type { Action } from '../actions/action.ts';
import type { Concern } from '../overview/concern.ts';
import { failureText } from '../page/failure-text.ts';
import { countOf } from '../page/quantities.ts';
import { viewAddress } from '../page/url-fragment.ts';
import { consequencesOf } from './consequences.ts';
import { failureCard } from './failure-card.ts';
import { fleetActions, groupActions, hostActions } from './fleet-actions.ts';
import type { FleetViewModel } from './fleet-view-model.ts';
import { absenceRemedy, minorTitleOf, minorTitles } from './problem-titles.ts';

/** Returns a card for each incident, and for the pauses that hold reboots back. */
export function fleetConcerns(model: FleetViewModel): Concern[] {
  const { status, failures } = model;
  const paused = status.waitReasons.find(({ kind }) => kind === 'paused');
  return [
    ...failures.map((one) => failureCard(one, model)),
    ...otherIncidents(model)
      .filter(({ problems }) => problems[0].of !== 'host')
      .map((one) => incidentConcern(one, model)),
    ...(paused === undefined
      ? pausedGroupConcerns(model)
      : [fleetCard('The fleet is paused', withoutRemedy(paused), fleetActions(status))]),
    ...hostConcerns(model),
  ];
}

/** Returns the cards of the hosts that need attention without being part of a failure. */
export function hostConcerns(model: FleetViewModel): Concern[] {
  const incidents = otherIncidents(model).filter(({ problems }) => problems[0].of === 'host');
  const isMinor = ({ kind, version, problems: [first] }: Incident): boolean =>
    version === undefined && kind === first.kind && kind in minorTitles;
  return [
    ...incidents.filter((one) => !isMinor(one)).map((one) => incidentConcern(one, model)),
    ...Object.entries(minorTitles).flatMap(([kind, [, several]]) =>
      summarize(
        incidents.filter((one) => one.kind === kind && isMinor(one)),
        several,
        model,
      ),
    ),
  ];
}

function otherIncidents({ status, failures }: FleetViewModel): Incident[] {
  const failed = new Set(failures.map(({ incident }) => incident));
  return status.incidents?.filter((one) => !failed.has(one)) ?? [];
}

/** Returns one card for all groups in which hosts wait for a pause that has no end. */
function pausedGroupConcerns({ status }: FleetViewModel): Concern[] {
  const groups = status.groups.filter(
    ({ paused, waiting }) => paused !== undefined && paused.until === undefined && waiting > 0,
  );
  const [first] = groups;
  if (first === undefined) return [];
  const waiting = groups.reduce((sum, group) => sum + group.waiting, 0);
  const names = listText(groups.map(({ name }) => name));
  const card = fleetCard(
    groups.length === 1 ? `Group ${names} is paused` : `Groups ${names} are paused`,
    `${countOf(waiting, 'host')} ${waiting === 1 ? 'is' : 'are'} waiting to reboot`,
    groups.length === 1 ? groupActions(first) : [],
  );
  return [{ ...card, level: 'warn' }];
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
    detail: [concern.detail, ...consequencesOf(incident, model.status)].join(' '),
  };
}

function symptomConcern(symptom: Symptom, model: FleetViewModel): Concern {
  const { hosts } = model;
  const { kind, why, since } = symptom;
  if (symptom.of === 'fleet') {
    return kind === 'undelivered'
      ? fleetCard('Notifications are not being delivered', problemText(symptom))
      : fleetCard('The fleet needs attention', why);
  }
  if (symptom.of === 'host') {
    const host = hosts.get(symptom.host);
    return {
      level: kind === 'absent' || kind === 'unhealthy' ? 'bad' : 'warn',
      title: `Host ${symptom.name} ${minorTitleOf(symptom.kind)}`,
      address: viewAddress('fleet', symptom.host),
      detail: failureText(why) + (kind === 'absent' ? ` ${absenceRemedy}` : ''),
      since: undefined,
      actions: host && kind === 'absent' ? hostActions(host, model).slice(0, 1) : [],
    };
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
