/** The card that states a failure: what failed, which hosts are at risk, and what to do next. */
import {
  failedText,
  hostName,
  listText,
  refusalTexts,
} from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus, HostStatus } from '@lockstep/reboot-coordinator/internal/policy';
import {
  firstOf,
  type HostProblem,
  type Symptom,
} from '@lockstep/reboot-coordinator/internal/policy';
import type { Concern, ConcernNote, RawOutput } from '../overview/concern.ts';
import { failureText } from '../page/format.ts';
import { viewAddress } from '../page/url-fragment.ts';
import { consequencesOf, groupsText } from './consequences.ts';
import { culpritsOf, type Failure } from './failures.ts';
import { groupActions, versionActions } from './fleet-actions.ts';
import { byName, type FleetViewModel } from './fleet-view-model.ts';
import { minorTitleOf } from './problem-titles.ts';

type Headline = Pick<Concern, 'title' | 'address' | 'link' | 'detail' | 'actions'>;

const unblockWarning =
  "Only if the update wasn't to blame: this releases it to the remaining hosts.";

export function failureCard(failure: Failure, model: FleetViewModel): Concern {
  const { incident, blockedVersion } = failure;
  const [first] = incident.problems;
  const host = first.of === 'host' ? model.hosts.get(first.host) : undefined;
  const [unblock] =
    blockedVersion === undefined ? [] : versionActions(blockedVersion, model.status);
  const notes = [
    atRiskNote(failure),
    { label: 'Next', text: nextStepsOf(failure, host).join(' ') },
    { label: 'Impact', text: impactOf(failure, model.status).join(' ') },
  ];
  return {
    level: 'bad',
    since: first.since,
    ...(first.of === 'host' && host
      ? hostHeadline(first, host, failure, model.status.at)
      : headline(failure, model)),
    outputs: outputsOf(failure, host),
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
  return {
    title: `Host ${hostName(host)} ${what}`,
    address: viewAddress('fleet', host.id),
    // Link to the host instead of offering actions here, so that the operator looks at it first.
    link: `Show ${hostName(host)}`,
    detail: detail === undefined ? '' : failureText(detail),
    actions: [],
  };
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
      return [minorTitleOf(kind), kind === 'red' && isReported ? undefined : why];
  }
}

/** Returns the headline of a failure whose hosts have been repaired or removed. */
function headline({ incident, reports }: Failure, { status }: FleetViewModel): Headline {
  const [{ kind, group: name, why }] = incident.problems;
  const group = status.groups.find((one) => kind === 'breaker-open' && one.name === name);
  return {
    title: group ? `Group ${group.name} is halted` : `Version ${incident.version} is blocked`,
    address: viewAddress('fleet'),
    // Records from before 1.2 name no hosts.
    detail: reports.length === 0 ? failureText(why) : '',
    actions: group ? groupActions(group) : [],
  };
}

/** Returns each distinct output once, with its hosts unless the title already names them. */
function outputsOf({ reports }: Failure, titleHost: HostStatus | undefined): RawOutput[] {
  return [...new Set(reports.map(({ output }) => output))].map((text) => {
    const alike = reports.filter(({ output }) => output === text);
    if (alike.every(({ host }) => host === titleHost?.id)) return { text };
    const [version, ...others] = new Set(alike.map((one) => one.version));
    const verb = alike.length === 1 ? 'has' : 'have';
    const failed = failedText(others.length === 0 ? version : undefined, verb);
    return { caption: `${listText(alike.map(({ name }) => name))} ${failed}:`, text };
  });
}

function atRiskNote({ atRisk, blockedVersion }: Failure): ConcernNote | undefined {
  if (atRisk.length === 0) return undefined;
  return {
    label: 'At risk',
    isUrgent: true,
    links: byName(atRisk).map((host) => ({
      text: hostName(host),
      address: viewAddress('fleet', host.id),
    })),
    text: `already ${atRisk.length === 1 ? 'runs' : 'run'} ${blockedVersion}, and may fail too.`,
  };
}

function nextStepsOf(failure: Failure, host: HostStatus | undefined): string[] {
  const { blockedVersion, broken, fullDisks, haltedGroups, pauseAdvice, incident } = failure;
  const names = listText(broken.map(hostName));
  const resume = haltedGroups.length > 0 && `resume ${groupsText(haltedGroups)}`;
  const then = resume ? [`Then ${resume}.`] : [];
  if (fullDisks.length > 0)
    return [`Free up disk space on ${listText(fullDisks)}, and unblock the update.`, ...then];
  if (blockedVersion !== undefined) {
    const ownRemedy = host && !broken.includes(host) ? [remedyOf(incident.problems[0], host)] : [];
    // Nobody waits for the blocked version, so the fix may have been published already.
    if (resume && broken.length + failure.waiting.length === 0)
      return [...ownRemedy, `Once a fixed version is published, ${resume}.`];
    const repair = broken.length === 0 ? 'Publish' : `Repair ${names} and publish`;
    return [...ownRemedy, `${repair} a fixed version, which will roll out automatically.`, ...then];
  }
  const pause = pauseAdvice === undefined ? [] : [sentenceWithCommand(pauseAdvice)];
  if (host !== undefined) return [remedyOf(incident.problems[0], host), ...then, ...pause];
  return [`Fix the cause on ${listText(culpritsOf(failure)) || 'the hosts'}.`, ...then, ...pause];
}

function remedyOf({ kind, cure }: Symptom, host: HostStatus): string {
  // The card's detail already has the commands that resolve a duplicate ID.
  if (kind === 'clone' || kind === 'refused') return '';
  if (host.grant !== undefined && !host.isAlive && host.via === 'agent')
    return "Check the host's console. Remove the host only if it cannot be recovered.";
  if (cure !== undefined) return sentenceWithCommand(cure);
  return kind === 'failed'
    ? 'Fix the update, or resume the host if you have withdrawn it.'
    : 'Repair the host.';
}

/** Omits the final period after a command, where it could be copied as an argument. */
function sentenceWithCommand(text: string): string {
  const sentence = failureText(text);
  return text.includes(': lockstep ') ? sentence.slice(0, text.length) : sentence;
}

function impactOf(failure: Failure, status: FleetStatus): string[] {
  const { incident, blockedVersion, waiting } = failure;
  const isInTitle = incident.problems[0].kind === 'version-stopped';
  const names = byName(waiting).map(hostName);
  const waiters = `${listText(names)} ${names.length === 1 ? 'is' : 'are'} waiting`;
  const block =
    blockedVersion === undefined || isInTitle ? undefined : `Version ${blockedVersion} is blocked`;
  const blockSentence =
    names.length === 0
      ? block && `${block}.`
      : block
        ? `${block}, so ${waiters}.`
        : `${waiters} for a fix.`;
  const named = [...names, ...culpritsOf(failure)];
  return [...(blockSentence ? [blockSentence] : []), ...consequencesOf(incident, status, named)];
}
