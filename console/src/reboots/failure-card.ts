/** The card that states a failure: what failed, which hosts are at risk, and what to do next. */
import {
  failedText,
  hostName,
  listText,
  refusalTexts,
  runText,
  withoutRemedy,
} from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus, HostStatus } from '@lockstep/reboot-coordinator/internal/policy';
import {
  firstOf,
  type HostProblem,
  type Symptom,
} from '@lockstep/reboot-coordinator/internal/policy';
import type { Concern, ConcernNote, RawOutput } from '../overview/concern.ts';
import { failureText } from '../page/failure-text.ts';
import { viewAddress } from '../page/url-fragment.ts';
import { consequencesOf, groupsText } from './consequences.ts';
import { culpritsOf, type Failure, isOut } from './failures.ts';
import { groupActions, versionActions } from './fleet-actions.ts';
import { byName, type FleetViewModel } from './fleet-view-model.ts';
import { absenceRemedy, minorTitleOf } from './problem-titles.ts';

type Headline = Pick<Concern, 'title' | 'address' | 'link' | 'detail' | 'actions'>;

const unblockWarning =
  "Only if the update wasn't to blame: this releases it to the remaining hosts.";

export function failureCard(failure: Failure, model: FleetViewModel): Concern {
  const { incident, blockedVersion } = failure;
  const [first] = incident.problems;
  const host = first.of === 'host' ? model.hosts.get(first.host) : undefined;
  const [unblock] =
    blockedVersion === undefined || awaitsOnlyResume(failure)
      ? []
      : versionActions(blockedVersion, model.status);
  const failed = failedHostsOf(failure);
  const notes = [
    downNote(failure),
    atRiskNote(failure),
    { label: 'Next', text: nextStepsOf(failure, host, model).join(' ') },
    { label: 'Impact', text: impactOf(failure, model.status).join(' ') },
  ];
  return {
    level: 'bad',
    since: first.since,
    ...(first.of === 'host' && host
      ? hostHeadline(first, host, failure, model.status.at)
      : headline(failure, model)),
    outputs: outputsOf(failure, failed.length > 1 ? undefined : host, model),
    notes: notes.filter((note): note is ConcernNote => Boolean(note?.text)),
    override: unblock && {
      action: unblock,
      warning: failure.fullDisks.length > 0 ? 'Retries the update on all hosts.' : unblockWarning,
    },
  };
}

function hostHeadline(
  symptom: HostProblem,
  host: HostStatus,
  failure: Failure,
  now: number,
): Headline {
  const [what, detail] = hostStateTexts(symptom, host, failure, now);
  const failed = failedHostsOf(failure);
  return {
    title:
      failed.length > 1
        ? `Hosts ${listText(failed)} ${failedText(failure.blockedVersion, 'have')}`
        : `Host ${hostName(host)} ${what}`,
    address: viewAddress('fleet', host.id),
    // Link to the host instead of offering actions here, so that the operator looks at it first.
    link: `Show ${hostName(host)}`,
    detail: detail === undefined ? '' : failureText(detail),
    actions: [],
  };
}

/** Returns the names of the hosts that have failed, if the incident starts with one of them. */
function failedHostsOf({ incident: { problems } }: Failure): string[] {
  if (problems[0].kind !== 'failed') return [];
  return problems.flatMap((one) => (one.of === 'host' && one.kind === 'failed' ? one.name : []));
}

/** Returns whether the hosts are repaired and past the blocked version, but a halt remains. */
function awaitsOnlyResume(failure: Failure): boolean {
  const { incident, blockedVersion, broken, isBlockInEffect, fullDisks } = failure;
  return (
    incident.problems[0].kind === 'halted' &&
    blockedVersion !== undefined &&
    !isBlockInEffect &&
    broken.length + fullDisks.length === 0
  );
}

/** Returns the end of the title, and any explanation besides the host's raw output. */
function hostStateTexts(
  { kind, why }: HostProblem,
  host: HostStatus,
  { reports }: Failure,
  now: number,
): [what: string, detail?: string | undefined] {
  const isReported = reports.some((one) => one.host === host.id);
  switch (kind) {
    case 'failed':
      return [failedText(host.failure?.version)];
    case 'overdue': {
      const absence = firstOf(host.problems, 'absent');
      const version = host.failure?.version;
      return [
        `is overdue${version === undefined ? '' : ` after the update to ${version}`}`,
        `it is still ${host.overdueIn ?? 'away'}${absence ? `, and ${absence.why}` : ''}`,
      ];
    }
    case 'quarantined':
      return ['is quarantined', why];
    case 'clone':
    case 'refused':
      return ['shares its ID with another machine', refusalTexts(host, now)[0] ?? why];
    default:
      return [minorTitleOf(kind), kind === 'unhealthy' && isReported ? undefined : why];
  }
}

/** Returns the headline of a failure whose hosts have been repaired or removed. */
function headline({ incident, reports }: Failure, { status }: FleetViewModel): Headline {
  const [{ kind, group: name, why }] = incident.problems;
  const group = status.groups.find((one) => kind === 'halted' && one.name === name);
  const halt = group?.waitReasons.find((one) => one.kind === 'halted');
  return {
    title: group ? `Group ${group.name} is halted` : `Version ${incident.version} is blocked`,
    address: viewAddress('fleet'),
    // Records from before 1.2 name no hosts.
    detail: reports.length === 0 ? failureText(halt ? withoutRemedy(halt) : why) : '',
    actions: group ? groupActions(group) : [],
  };
}

/** Returns each distinct output once, with its hosts unless the title already names them. */
function outputsOf(
  { reports }: Failure,
  titleHost: HostStatus | undefined,
  { hosts }: FleetViewModel,
): RawOutput[] {
  return [...new Set(reports.map(({ output }) => output))].map((text) => {
    const alike = reports.filter(({ output }) => output === text);
    if (alike.every(({ host }) => host === titleHost?.id)) return { text };
    const [version, ...others] = new Set(alike.map((one) => one.version));
    const verb = alike.length === 1 ? 'has' : 'have';
    const failed = failedText(others.length === 0 ? version : undefined, verb);
    const isOver = !alike.flatMap(({ host }) => hosts.get(host) ?? []).some(isOut);
    const names = listText(alike.map(({ name }) => name));
    return { caption: `${names} ${isOver ? failed.slice(verb.length + 1) : failed}:`, text };
  });
}

function downNote({ down, blockedVersion }: Failure): ConcernNote | undefined {
  const text =
    down.length === 1 ? `runs ${blockedVersion} and is` : `run ${blockedVersion} and are`;
  return hostsNote('Down', down, `${text} down.`);
}

function atRiskNote({ atRisk, blockedVersion, reports }: Failure): ConcernNote | undefined {
  const runs = `${atRisk.length === 1 ? 'runs' : 'run'} ${blockedVersion}`;
  const haveFailed = atRisk.every(({ id }) => reports.some(({ host }) => host === id));
  const text = haveFailed
    ? `still ${runs}, and may fail again.`
    : `already ${runs}, and may fail too.`;
  return hostsNote('At risk', atRisk, text);
}

function hostsNote(
  label: string,
  hosts: readonly HostStatus[],
  text: string,
): ConcernNote | undefined {
  const links = byName(hosts).map((host) => ({
    text: hostName(host),
    address: viewAddress('fleet', host.id),
  }));
  return links.length === 0 ? undefined : { label, isUrgent: true, links, text };
}

function nextStepsOf(
  failure: Failure,
  host: HostStatus | undefined,
  model: FleetViewModel,
): string[] {
  const { blockedVersion, broken, fullDisks, haltedGroups, pauseAdvice, incident } = failure;
  const resume = haltedGroups.length > 0 && `resume ${groupsText(haltedGroups)}`;
  const then = resume ? [`Then ${resume}.`] : [];
  if (fullDisks.length > 0)
    return [`Free up disk space on ${listText(fullDisks)}, and unblock the update.`, ...then];
  if (blockedVersion !== undefined) {
    const ownRemedy = host && !broken.includes(host) ? [remedyOf(incident.problems[0], host)] : [];
    const repair = broken.length > 0 && `Repair ${listText(byName(broken).map(hostName))}`;
    const fix = fixOf(failure, model);
    if (fix !== undefined) {
      const steps = repair ? [`${repair}.`, ...then] : resume ? [failureText(resume)] : [];
      return [...ownRemedy, `Version ${fix} is available instead.`, ...steps];
    }
    if (resume && !repair && !failure.isBlockInEffect) {
      const when = failure.halted.length > 0 ? '' : 'once a fixed version is published, ';
      return [...ownRemedy, failureText(when + resume)];
    }
    const publish = repair ? `${repair} and publish` : 'Publish';
    return [
      ...ownRemedy,
      `${publish} a fixed version, which will roll out automatically.`,
      ...then,
    ];
  }
  const pause = pauseAdvice === undefined ? [] : [commandSentence(pauseAdvice)];
  if (host !== undefined) return [remedyOf(incident.problems[0], host), ...then, ...pause];
  const { reports } = failure;
  const remaining = new Set(reports.flatMap((one) => (model.hosts.has(one.host) ? one.name : [])));
  if (resume && reports.length > 0 && remaining.size === 0) return [failureText(resume), ...pause];
  return [`Fix the cause on ${listText([...remaining]) || 'the hosts'}.`, ...then, ...pause];
}

/** Returns the version that the affected groups get instead, once no host needs the blocked one. */
function fixOf(failure: Failure, { status }: FleetViewModel): string | undefined {
  if (failure.isBlockInEffect) return undefined;
  const groups = new Set([...failure.haltedGroups, ...failure.broken.map(({ group }) => group)]);
  return status.hosts.find(
    ({ group, request, version, whyNot }) =>
      groups.has(group) &&
      whyNot?.every(({ kind }) => kind !== 'version_blocked') &&
      (request?.target ?? version) !== version,
  )?.request?.target;
}

/** Names the console's button wherever the CLI's remedy has a command that does the same. */
function remedyOf({ kind, remedy }: Symptom, host: HostStatus): string {
  // The card's detail already has the commands that resolve a duplicate ID.
  if (kind === 'clone' || kind === 'refused') return '';
  if (kind === 'quarantined') return 'Investigate, then resume the host.';
  if (kind === 'absent') return absenceRemedy;
  if (host.slot !== undefined) {
    const check = (step: string): string =>
      `Check the host's console. ${step} only if it cannot be recovered.`;
    if (host.via !== 'agent') return check('Release its slot');
    if (!host.isAlive) return check('Remove the host');
    // After a failed run, the remedy is a command that deploys a fix.
    if (remedy && runText(host) && !host.slot.isRunning) return commandSentence(remedy);
  }
  if (remedy !== undefined) return failureText(remedy);
  return kind === 'failed'
    ? 'Fix the update, or resume the host if you have withdrawn it.'
    : 'Repair the host.';
}

/** Omits the final period after a command, where it could be copied as an argument. */
function commandSentence(text: string): string {
  return failureText(text).slice(0, text.length);
}

function impactOf(failure: Failure, status: FleetStatus): string[] {
  const { incident, blockedVersion, waiting, halted } = failure;
  const isInTitle = incident.problems[0].kind === 'version-blocked';
  const [names = [], haltedNames = []] = [waiting, halted].map((all) => byName(all).map(hostName));
  const waiters = waitingText(names);
  const block =
    blockedVersion === undefined || isInTitle ? undefined : `Version ${blockedVersion} is blocked`;
  const blockSentence =
    names.length === 0
      ? block && `${block}.`
      : block
        ? `${block}, so ${waiters}.`
        : `${waiters} for a fix.`;
  const named = [...names, ...haltedNames, ...culpritsOf(failure)];
  return [
    ...(blockSentence ? [blockSentence] : []),
    ...consequencesOf(incident, status, named),
    ...(halted.length > 0 ? [`${waitingText(haltedNames)} for the rollout to be resumed.`] : []),
  ];
}

function waitingText(names: readonly string[]): string {
  return `${listText(names)} ${names.length === 1 ? 'is' : 'are'} waiting`;
}
