import { bytesFromText } from '@lockstep/client/internal/protocol';
import {
  delayText,
  entryReason,
  hostName,
  isDown,
  marksOf,
  operatorRequestText,
  patchIssueText,
  remedyText,
  retryWaitOf,
  runsBlockedVersion,
  runText,
  signText,
  waitEndText,
  withoutRemedy,
} from '@lockstep/reboot-coordinator/internal/description';
import type {
  HistoryEntry,
  HostStatus,
  WaitReason,
} from '@lockstep/reboot-coordinator/internal/policy';
import { firstOf, problemText } from '@lockstep/reboot-coordinator/internal/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { failureText } from '../page/failure-text.ts';
import { outline } from '../page/icons.ts';
import { countText } from '../page/quantities.ts';
import { formatTime } from '../page/times.ts';
import { fragmentOf, keyAddress, viewAddress } from '../page/url-fragment.ts';
import { toolButton } from '../page/widgets.ts';
import { causeLink, failureLink } from './failure-view.ts';
import { isOnCard, outageOf, severeKinds } from './failures.ts';
import { hostActions, whyRequestCannotRun } from './fleet-actions.ts';
import type { FleetBoard } from './fleet-board.ts';
import {
  canaryUpdateOf,
  type FleetSign,
  type FleetViewModel,
  hostIconPaths,
  shownStateOf,
  signLabel,
  stateTimeText,
} from './fleet-view-model.ts';
import { absenceRemedy } from './problem-titles.ts';

const entriesShown = 12;
const holdersShown = 10;

/** Returns whether the page shows this raw output elsewhere. */
type IsStated = (text: string) => boolean;

export function signIcon(sign: FleetSign): TemplateResult {
  return html`<span class="sign">${outline(hostIconPaths[sign])}</span>`;
}

function hostLink(host: HostStatus): TemplateResult {
  return html`<a href=${fragmentOf(viewAddress('fleet', host.id))}>${hostName(host)}</a>`;
}

/**
 * Returns a reason with a link for each host that it names. Names in quotes are those of groups and
 * zones.
 */
export function withHostLinks(message: string, { hosts }: FleetViewModel): unknown[] {
  const words = message.split(/("[^"]*"|[\w-]+(?:\.[\w-]+)*)/);
  // Treat a word as a host name only if it has a digit, dash or dot, or follows a colon or comma. A
  // host may be named like an ordinary word.
  const isName = (word: string, at: number): boolean =>
    at % 2 === 1 && (/[\d.-]/.test(word) || /[:,] $/.test(words[at - 1] ?? ''));
  return words.map((word, at) => {
    if (!isName(word, at) || /^\d+$/.test(word)) return word;
    const host = hosts.get(word) ?? [...hosts.values()].find(({ name }) => name === word);
    return host === undefined ? word : hostLink(host);
  });
}

/** Shows what is wrong first, then the actions, then the facts and the history. */
export function hostDetail(
  app: ConsoleState,
  fleet: FleetBoard,
  picture: FleetViewModel,
  id: string,
): TemplateResult {
  const host = picture.hosts.get(id);
  const close = toolButton('close', 'Close', () => app.go(viewAddress('fleet')), 'bare');
  if (host === undefined) {
    return html`
      <div class="title"><h2>${picture.nameOf(id)}</h2>${close}</div>
      <p class="notice" role="status">This host is no longer registered.</p>`;
  }
  const { at } = picture.status;
  const failure = picture.failureOfHost.get(id);
  const sign = shownStateOf(host, picture.status);
  const blocked = runsBlockedVersion(host, picture.status) ? host.version : undefined;
  const problem = problemOf(host, picture);
  const isStated = (text: string): boolean =>
    isOnCard(picture.failures, id, text) || (problem?.includes(text) ?? false);
  const [canaryUpdate, request] = [canaryUpdateOf(host), picture.requestFor(id)];
  const whyNoRequest = whyRequestCannotRun(host);
  const key = bytesFromText(fleet.keyOf(id));
  const entries = fleet.history
    .filter((entry) => entry.host === id)
    .slice(-entriesShown)
    .reverse();
  return html`
    <div class="title"><h2>${hostName(host)}</h2>${close}</div>
    <p class="standing ${sign}" title=${formatTime(host.since)}>
      ${signIcon(sign)}<strong>${signLabel(sign)}</strong> ${sign === host.state ? nothing : `· ${host.state} `}${stateTimeText(host.state, at - host.since)}
    </p>
    ${marksOf(host).map((mark) => html`<p class="standing ${mark}">${signIcon(mark)}${signText(mark)}</p>`)}
    ${failure ? html`<p>${failureLink(fleet, failure, 'See what failed and what to do')}</p>` : nothing}
    ${problemSection(app, host, problem)}
    ${blocked === undefined || failure?.blockedVersion === blocked ? nothing : html`<p class="notice">This host runs version ${app.shownText(blocked)}, which is blocked.</p>`}
    ${canaryUpdate === undefined ? nothing : html`<p>It is in its canary period for ${app.shownText(canaryUpdate)}.</p>`}
    ${request === undefined ? nothing : html`<p>Its reboot was requested by ${app.shownText(operatorRequestText(request))}.</p>`}
    ${host.whyNot === undefined ? nothing : whyNot(app, fleet, host, picture)}
    <div class="actions">${actionButtons(app, hostActions(host, picture))}</div>
    ${whyNoRequest === undefined ? nothing : html`<p class="quiet">${whyNoRequest}</p>`}
    <dl class="pairs">${facts(app, host, isStated)}</dl>
    ${entries.length === 0 ? nothing : html`<section class="history" aria-label="History"><h3>History</h3><ol>${entries.map((entry) => historyItem(app, entry, isStated))}</ol></section>`}
    ${key && html`<p class="details"><a href=${fragmentOf(keyAddress(key, true))}>View record</a></p>`}`;
}

/** Returns what is wrong with a host or delays it, apart from what a failure card states. */
function problemOf(host: HostStatus, picture: FleetViewModel): string | undefined {
  const { id, problems, whyUnhealthy } = host;
  const departure = firstOf(problems, 'left');
  const [lead] = picture.failureOfHost.get(id)?.incident.problems ?? [];
  const own = firstOf(problems, ...severeKinds);
  const isInTitle = lead?.of === 'host' && lead.host === id && lead.kind === own?.kind;
  const isStated = isInTitle || (own?.kind === 'failed' && isOnCard(picture.failures, id, own.why));
  const severe = isStated ? undefined : own;
  const isCheckOnCard = whyUnhealthy !== undefined && isOnCard(picture.failures, id, whyUnhealthy);
  const delay = delayText(host, picture.status.at) ?? firstOf(problems, 'unhealthy')?.why;
  return (
    severe?.why ??
    (departure && problemText(departure)) ??
    outageOf(host)?.why ??
    (isCheckOnCard ? undefined : delay) ??
    firstOf(problems, 'starting')?.why ??
    patchIssueText(host)
  );
}

function problemSection(
  app: ConsoleState,
  host: HostStatus,
  text: string | undefined,
): TemplateResult | typeof nothing {
  if (!text) return nothing;
  // The CLI's remedy for an agent that is gone has a command, which the Remove button replaces.
  const ownRemedy = isDown(host) && host.isAlive && host.via === 'agent' ? remedyText(host) : '';
  const remedy =
    outageOf(host)?.kind === 'absent' ? absenceRemedy : ownRemedy && failureText(ownRemedy);
  return html`
    <div class="notice">
      <p><strong>${app.shownText(failureText(text))}</strong></p>
      ${remedy && html`<p>${remedy}</p>`}
    </div>`;
}

/** Returns a link to the failure behind a wait reason, if the reason would repeat its card. */
function failureReason(
  { kind, version }: WaitReason,
  host: HostStatus,
  fleet: FleetBoard,
  { failures }: FleetViewModel,
): TemplateResult | undefined {
  const failure = failures.find(({ blockedVersion, haltedGroups }) =>
    kind === 'halted'
      ? haltedGroups.includes(host.group)
      : version !== undefined && version === blockedVersion,
  );
  return (
    failure && causeLink(fleet, failure, version === undefined ? 'Halted' : `${version} is blocked`)
  );
}

function whyNot(
  app: ConsoleState,
  fleet: FleetBoard,
  host: HostStatus,
  picture: FleetViewModel,
): TemplateResult {
  const item = (reason: WaitReason) => {
    const link = failureReason(reason, host, fleet, picture);
    if (link !== undefined) return html`<li>${link}</li>`;
    const [{ kind }, message] = [reason, withoutRemedy(reason)];
    const end = waitEndText(reason, formatTime);
    const hint = reason === retryWaitOf(host) ? '; “Reboot now” skips the wait' : '';
    const sharesLimit = (other: HostStatus): boolean =>
      kind === 'fleet_full' ||
      (kind === 'full' && other.group === host.group) ||
      (kind === 'zone_full' && other.zone === host.zone);
    // The message already accounts for the hosts that are down.
    const holders = picture.status.hosts.filter(
      (other) => sharesLimit(other) && other.slot !== undefined && !isDown(other),
    );
    const links = holders
      .slice(0, holdersShown)
      .map((one, at) => html`${at === 0 ? '' : ', '}${hostLink(one)}`);
    return html`
      <li><span>${withHostLinks(app.shownText(message), picture)}</span>${links.length === 0 ? nothing : html` (${links}${holders.length > holdersShown ? ', …' : ''})`}
        ${end === undefined ? nothing : html`<span class="quiet">${end}${hint}</span>`}</li>`;
  };
  return html`<div class="why-not"><h3>Why it is waiting</h3><ul>${host.whyNot?.map(item)}</ul></div>`;
}

function historyItem(app: ConsoleState, entry: HistoryEntry, isStated: IsStated): TemplateResult {
  const { kind, at, by } = entry;
  const isFailure = kind === 'failed' || kind === 'overdue';
  const text = entryReason(entry);
  const reason = isFailure && isStated(text) ? '' : app.shownText(text);
  return html`
    <li class=${isFailure ? 'deleted' : ''}>
      <p><span class="verb">${kind}</span>${reason === '' ? nothing : `: ${reason}`}</p>
      <p class="sub">${formatTime(at)} by ${by}</p>
    </li>`;
}

function facts(
  app: ConsoleState,
  host: HostStatus,
  isStated: IsStated,
): readonly (TemplateResult | typeof nothing)[] {
  const { request, slot, failure, paused, loop, position } = host;
  const fact = (name: string, value: string | undefined) =>
    value === undefined || value === ''
      ? nothing
      : html`<dt>${name}</dt><dd>${app.shownText(value)}</dd>`;
  const moment = (time: number | undefined) => (time === undefined ? undefined : formatTime(time));
  const run = runText(host);
  return [
    fact('Run', run),
    fact('Reboot reason', (run === undefined ? request : request?.run?.deferred)?.reason),
    fact('Patch status', host.patchIssue?.why),
    fact('Requested', moment(request?.at)),
    fact('Position', position === undefined ? undefined : `${countText(position)} in its group`),
    fact('Grant', slot?.id),
    fact('Granted', moment(slot?.at)),
    fact('Start by', moment(slot?.startBy)),
    fact('Reboot by', run === undefined ? moment(slot?.rebootBy) : undefined),
    fact('Overdue while', host.overdueIn),
    fact(
      'Last failure',
      host.state === 'failed' || (failure && isStated(failure.reason))
        ? undefined
        : failure && `${failure.reason} (${formatTime(failure.at)})`,
    ),
    fact(
      host.unhealthyCause === undefined ? 'Failing check' : 'Balancer',
      host.whyUnhealthy && isStated(host.whyUnhealthy) ? undefined : host.whyUnhealthy,
    ),
    fact('Slot returned', request?.gaveBack),
    fact('Paused by', paused && operatorRequestText(paused)),
    fact('Reboots', loop && loop.boots > 0 ? `${loop.boots} for ${loop.cause}` : undefined),
    fact('Version', host.version),
    fact('Target', request?.target),
    fact('Group', host.group),
    fact('Zone', host.zone),
    fact('ID', host.id),
    fact('Boot ID', host.bootId),
    fact('Client', host.via === 'agent' ? 'agent' : 'FleetLock'),
    fact('Member', host.member),
  ];
}
