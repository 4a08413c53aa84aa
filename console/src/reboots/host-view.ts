import { bytesFromText } from '@lockstep/client/protocol';
import {
  cureText,
  delayText,
  entryReason,
  type HostSign,
  hostName,
  isDown,
  marksOf,
  orderText,
  runsBlockedVersion,
  runText,
  signText,
  unknownNeedText,
  withoutCure,
} from '@lockstep/reboot-coordinator/internal/description';
import { firstOf, problemText } from '@lockstep/reboot-coordinator/internal/policy';
import type { Block, HistoryEntry, HostStatus } from '@lockstep/reboot-coordinator/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { countText, failureText, formatTime } from '../page/format.ts';
import { outline } from '../page/icons.ts';
import { fragmentOf, keyAddress, viewAddress } from '../page/url-fragment.ts';
import { toolButton } from '../page/widgets.ts';
import { hostActions } from './fleet-actions.ts';
import type { FleetBoard } from './fleet-board.ts';
import { hostConcern } from './fleet-concerns.ts';
import { type FleetViewModel, hostIconPaths, stateTimeText } from './fleet-view-model.ts';

const entriesShown = 12;
const holdersShown = 10;

export function signIcon(sign: HostSign): TemplateResult {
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
      <div class="title"><h2>${id}</h2>${close}</div>
      <p class="notice" role="status">This host is no longer registered.</p>`;
  }
  const { at } = picture.status;
  const key = bytesFromText(fleet.keyOf(id));
  const entries = fleet.history
    .filter((entry) => entry.host === id)
    .slice(-entriesShown)
    .reverse();
  return html`
    <div class="title"><h2>${hostName(host)}</h2>${close}</div>
    <p class="standing ${host.state}" title=${formatTime(host.since)}>
      ${signIcon(host.state)}<strong>${signText(host.state)}</strong> ${stateTimeText(host.state, at - host.since)}
    </p>
    ${marksOf(host).map((mark) => html`<p class="standing ${mark}">${signIcon(mark)}${signText(mark)}</p>`)}
    ${problemSection(app, host, at)}
    ${runsBlockedVersion(host, picture.status) ? html`<p class="notice">This host runs version ${app.shownText(host.version ?? '')}, which is blocked.</p>` : nothing}
    ${host.whyNot === undefined ? nothing : whyNot(app, host, host.whyNot, picture)}
    <div class="actions">${actionButtons(app, hostActions(host))}</div>
    <dl class="pairs">${facts(app, host)}</dl>
    ${entries.length === 0 ? nothing : html`<section class="history" aria-label="History"><h3>History</h3><ol>${entries.map((entry) => historyItem(app, entry))}</ol></section>`}
    ${key && html`<p class="details"><a href=${fragmentOf(keyAddress(key, true))}>View record</a></p>`}`;
}

function problemSection(
  app: ConsoleState,
  host: HostStatus,
  now: number,
): TemplateResult | typeof nothing {
  const concern = hostConcern(host, now);
  const departure = firstOf(host.problems, 'left');
  const delay =
    (departure && problemText(departure)) ??
    delayText(host, now) ??
    firstOf(host.problems, 'red')?.why ??
    unknownNeedText(host);
  const text = concern?.detail ?? (delay && failureText(delay));
  if (!text) return nothing;
  // Omit the remedy if the host's agent is gone, because the Remove button already covers it.
  const remedy =
    isDown(host) && host.isAlive && host.via === 'agent' ? failureText(cureText(host)) : undefined;
  return html`
    <div class="notice ${concern ? 'bad' : ''}">
      <p><strong>${app.shownText(text)}</strong></p>
      ${remedy && html`<p>${remedy}</p>`}
    </div>`;
}

function whyNot(
  app: ConsoleState,
  host: HostStatus,
  blocks: readonly Block[],
  picture: FleetViewModel,
): TemplateResult {
  const reason = (block: Block) => {
    const [{ kind, until }, message] = [block, withoutCure(block)];
    const sharesLimit = (other: HostStatus): boolean =>
      kind === 'fleet_full' ||
      (kind === 'full' && other.group === host.group) ||
      (kind === 'zone_full' && other.zone === host.zone);
    const holders = picture.status.hosts.filter(
      (other) =>
        other !== host &&
        sharesLimit(other) &&
        (other.grant !== undefined || isDown(other)) &&
        !message.split(/[\s,]+/).includes(hostName(other)),
    );
    const links = holders
      .slice(0, holdersShown)
      .map((one, at) => html`${at === 0 ? '' : ', '}${hostLink(one)}`);
    return html`
      <li><span>${withHostLinks(app.shownText(message), picture)}</span>${links.length === 0 ? nothing : html` (${links}${holders.length > holdersShown ? ', …' : ''})`}
        ${until === undefined ? nothing : html`<span class="quiet">until ${formatTime(until)}</span>`}</li>`;
  };
  return html`<div class="why-not"><h3>Why it is waiting</h3><ul>${blocks.map(reason)}</ul></div>`;
}

function historyItem(app: ConsoleState, entry: HistoryEntry): TemplateResult {
  const { kind, at, by } = entry;
  const reason = app.shownText(entryReason(entry));
  return html`
    <li class=${kind === 'failed' || kind === 'overdue' ? 'deleted' : ''}>
      <p><span class="verb">${kind}</span>${reason === '' ? nothing : `: ${reason}`}</p>
      <p class="sub">${formatTime(at)} by ${by}</p>
    </li>`;
}

function facts(app: ConsoleState, host: HostStatus): readonly (TemplateResult | typeof nothing)[] {
  const { request, grant, failure, paused, loop, position } = host;
  const fact = (name: string, value: string | undefined) =>
    value === undefined || value === ''
      ? nothing
      : html`<dt>${name}</dt><dd>${app.shownText(value)}</dd>`;
  const moment = (time: number | undefined) => (time === undefined ? undefined : formatTime(time));
  const run = runText(host);
  return [
    fact('Run', run),
    fact('Reboot reason', (run === undefined ? request : request?.run?.deferred)?.reason),
    fact('Patch status', host.unknownNeed?.why),
    fact('Requested', moment(request?.at)),
    fact('Position', position === undefined ? undefined : `${countText(position)} in its group`),
    fact('Grant', grant?.id),
    fact('Granted', moment(grant?.at)),
    fact('Start by', moment(grant?.startBy)),
    fact('Reboot by', run === undefined ? moment(grant?.rebootBy) : undefined),
    fact('Overdue while', host.overdueIn),
    fact(
      'Last failure',
      host.state === 'failed'
        ? undefined
        : failure && `${failure.reason} (${formatTime(failure.at)})`,
    ),
    fact(host.unfitCause === undefined ? 'Failing check' : 'Balancer', host.unfit),
    fact('Slot returned', request?.gaveBack),
    fact('Paused by', paused && orderText(paused)),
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
