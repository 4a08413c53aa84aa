import {
  type HostSign,
  hostName,
  hostSigns,
  marksOf,
  orderText,
  runsBlockedVersion,
  runText,
  signsOf,
  signText,
  withoutCure,
} from '@lockstep/reboot-coordinator/internal/description';
import { doubtKinds, firstOf } from '@lockstep/reboot-coordinator/internal/policy';
import type { Block, GroupStatus, HostStatus } from '@lockstep/reboot-coordinator/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { Action } from '../actions/action.ts';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { concernRow } from '../overview/concern-view.ts';
import { emptyPage } from '../page/empty-states.ts';
import { countOf, countText, failureText, formatTime, secondsText } from '../page/format.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { fleetActions, groupActions, operatorModule, versionActions } from './fleet-actions.ts';
import type { FleetBoard } from './fleet-board.ts';
import { hostConcern } from './fleet-concerns.ts';
import {
  type FleetViewModel,
  type GroupViewModel,
  limitOf,
  stateTimeText,
} from './fleet-view-model.ts';
import { moveInGrid } from './grid-navigation.ts';
import { hostDetail, signIcon, withHostLinks } from './host-view.ts';
import { progress, shownReboots, timeline } from './rollout-view.ts';
import { asFinished, type Reboot, type TimeAxis, timeAxisOf } from './timeline.ts';

// Preload, so that actions still work if the member that served the page goes down.
operatorModule.load().catch(() => {});

/** Maximum number of fleet-wide reasons to show; others are only counted. */
const reasonsShown = 5;
const hostsInOverview = 20;
const failuresShown = 3;

/** Failures lead, because a phone shows only the start of the legend. */
const legendOrder = [...new Set<HostSign>(['failed', 'overdue', 'quarantined', ...hostSigns])];

/** Shows the hosts in a grid, by group, and the details of the selected host. */
export function fleetPanel(app: ConsoleState, fleet: FleetBoard): TemplateResult {
  const { picture, fault, chosen } = fleet;
  return html`
    <section class="panel fleet" aria-label="Fleet">
      <div class="bar"><h2>Fleet <span class="quiet">${picture?.hosts.size ? countOf(picture.hosts.size, 'host') : nothing}</span></h2>${picture && legend(fleet, picture)}</div>
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${
        picture !== undefined
          ? isEmpty(picture)
            ? emptyFleet()
            : board(app, fleet, picture)
          : fault === undefined
            ? html`<p class="quiet" role="status">Loading…</p>`
            : nothing
      }
    </section>
    ${
      picture === undefined || isEmpty(picture)
        ? nothing
        : html`
          <section class="panel side host ${chosen === undefined ? 'none' : ''}" aria-label="Host">
            ${chosen === undefined ? overview(picture) : hostDetail(app, fleet, picture, chosen)}
          </section>`
    }`;
}

function isEmpty({ groups, status }: FleetViewModel): boolean {
  return groups.length === 0 && status.blocks.length === 0;
}

function emptyFleet(): TemplateResult {
  return html`<div class="empty">${emptyPage('fleet', 'No hosts are registered.')}</div>`;
}

/** Lists the hosts that reboot or wait, while no host is chosen. */
function overview({ status: { hosts, at } }: FleetViewModel): TemplateResult {
  const busy = hosts.filter(({ state }) => state !== 'idle' && state !== 'done');
  const rank = ({ state, position = 0 }: HostStatus) =>
    state === 'failed' || state === 'overdue' ? -1 : state === 'waiting' ? 1 + position : 0;
  const inOrder = busy.toSorted((a, b) => rank(a) - rank(b));
  const doing = (host: HostStatus): string => {
    const [time, limit] = [secondsText((at - host.since) / 1000), limitOf(host)];
    return limit
      ? `waiting ${time} for ${limit}`
      : `${signText(host.state)} ${stateTimeText(host.state, at - host.since)}`;
  };
  const line = (host: HostStatus) => html`
    <li class="standing ${host.state}">
      ${signIcon(host.state)}
      <a class="name cut" href=${fragmentOf(viewAddress('fleet', host.id))} tabindex="-1">${hostName(host)}</a>
      <span class="quiet">${doing(host)}</span>
    </li>`;
  return html`
    <div class="bar"><h2>${busy.length === 0 ? 'No hosts are rebooting or waiting' : 'Now and next'}</h2></div>
    <ol class="next">${inOrder.slice(0, hostsInOverview).map(line)}</ol>
    ${busy.length > hostsInOverview ? html`<p class="quiet">${countText(busy.length - hostsInOverview)} more</p>` : nothing}
    <p class="quiet">Select a host to see its state and why it is waiting.</p>`;
}

function board(app: ConsoleState, fleet: FleetBoard, picture: FleetViewModel): TemplateResult {
  const { status } = picture;
  const { versionBlocks = [], incidents = [] } = status;
  const notice = (text: unknown, actions: readonly Action[], style = 'notice') => html`
    <div class="hold"><p class=${style}>${text}</p>${actionButtons(app, actions)}</div>`;
  const fleetNotice = (block: Block) =>
    notice(
      html`All reboots are on hold: ${withHostLinks(withoutCure(block), picture)}`,
      block.kind === 'paused' ? fleetActions(status) : [],
    );
  const versionNotice = (block: Block) => {
    const [{ version }, text] = [
      block,
      withHostLinks(app.shownText(failureText(withoutCure(block))), picture),
    ];
    if (version === undefined) return notice(text, []);
    const isIncident = incidents.some((one) => one.version === version);
    return notice(text, versionActions(version, status), isIncident ? 'notice' : 'quiet');
  };
  // Routine waits for a slot aren't worth showing.
  const waitReasons = picture.status.blocks.filter(
    ({ kind, isLasting }) => kind !== 'fleet_full' || isLasting,
  );
  const only = fleet.only;
  const isShown = (host: HostStatus) => only === undefined || signsOf(host).includes(only);
  let cellsLeft = fleet.cellsMax;
  const groups = picture.groups.map((group) => {
    const { hosts } = group;
    const shown = only === undefined ? hosts : hosts.filter(isShown);
    const drawn = shown.slice(0, Math.max(0, cellsLeft));
    cellsLeft -= shown.length;
    return { group, hosts: drawn };
  });
  if (cellsLeft < 0) fleet.drawMore();
  const active = fleet.active === undefined ? undefined : picture.hosts.get(fleet.active);
  // Only one cell is in the tab order; the arrow keys move from there.
  const tabbed =
    active !== undefined && isShown(active)
      ? active.id
      : groups.find(({ hosts }) => hosts.length > 0)?.hosts[0]?.id;
  const reboots = status.groups.flatMap(({ name }) =>
    shownReboots(rebootsOf(name, fleet, picture)),
  );
  const axis = timeAxisOf(reboots, status.at);
  const choose = (event: Event) => {
    const cell = event.target instanceof Element ? event.target.closest('[data-host]') : null;
    if (!(cell instanceof HTMLElement)) return;
    app.go(
      viewAddress('fleet', cell.dataset.host),
      fleet.chosen === undefined ? 'push' : 'replace',
    );
  };
  return html`
    ${failureCards(app, picture)}
    ${waitReasons.slice(0, reasonsShown).map(fleetNotice)}
    ${waitReasons.length > reasonsShown ? html`<p class="quiet">${countText(waitReasons.length - reasonsShown)} more reasons</p>` : nothing}
    ${versionBlocks.slice(0, reasonsShown).map(versionNotice)}
    ${fleet.historyFault && html`<p class="quiet">The timeline is unavailable. ${fleet.historyFault}</p>`}
    <div class="groups" @focusin=${choose} @click=${choose} @keydown=${moveInGrid}>
      ${repeat(
        groups,
        ({ group }) => group.status.name,
        ({ group, hosts }) => groupSection(group, hosts, { app, fleet, picture, tabbed, axis }),
      )}
    </div>`;
}

function failureCards(
  app: ConsoleState,
  { failures, status }: FleetViewModel,
): TemplateResult | typeof nothing {
  if (failures.length === 0) return nothing;
  const cards = failures
    .slice(0, failuresShown)
    .flatMap((host) => hostConcern(host, status.at) ?? []);
  const rest = failures.length - cards.length;
  return html`
    <ul class="concerns" aria-label="Failures">${cards.map((one) => concernRow(app, one, status.at))}</ul>
    ${rest > 0 ? html`<p class="quiet">and ${countOf(rest, 'more host')} in the groups below</p>` : nothing}`;
}

/** Shows the number of hosts with each state or badge, as buttons that filter the grid. */
function legend(fleet: FleetBoard, { counts }: FleetViewModel): TemplateResult {
  const button = (sign: HostSign) => html`
      <button class="sign-of ${sign}" aria-pressed=${fleet.only === sign}
        @click=${() => fleet.showOnly(fleet.only === sign ? undefined : sign)}
        >${signIcon(sign)}${signText(sign)}
        <span class="number">${countText(counts.get(sign) ?? 0)}</span></button>`;
  return html`
    <div class="legend" role="group" aria-label="Show only">
      ${legendOrder.filter((sign) => counts.has(sign) || fleet.only === sign).map(button)}
    </div>`;
}

interface GridContext {
  readonly app: ConsoleState;
  readonly fleet: FleetBoard;
  readonly picture: FleetViewModel;
  readonly tabbed: string | undefined;
  readonly axis: TimeAxis;
}

function rebootsOf(group: string, fleet: FleetBoard, { hosts }: FleetViewModel): Reboot[] {
  return fleet.rolloutOf(group).map((one) => (hosts.get(one.host)?.grant ? one : asFinished(one)));
}

/**
 * Renders a group's header, progress bar, host grid and timeline.
 * @param drawn the hosts that get a cell.
 */
function groupSection(
  { status, hosts, slots }: GroupViewModel,
  drawn: readonly HostStatus[],
  shown: GridContext,
): TemplateResult {
  const { app, fleet, picture, axis } = shown;
  const { name } = status;
  return html`
    <section class="group" aria-label="Group ${name}">
      <div class="group-head">
        <h3>${name}</h3>
        <span class="quiet">${slots}</span>
        ${groupTags(status)}
        <div class="actions">${actionButtons(app, groupActions(status))}</div>
      </div>
      ${progress(hosts, picture.status)}
      ${groupNotices(status).map((text) => html`<p class="notice">${withHostLinks(app.shownText(failureText(text)), picture)}</p>`)}
      <ul class="cells">${repeat(
        drawn,
        ({ id }) => id,
        (host) => cell(host, shown),
      )}</ul>
      ${timeline(rebootsOf(name, fleet, picture), axis, picture.status.at)}
    </section>`;
}

function groupNotices({ blocks, heldBack, standstill }: GroupStatus): string[] {
  const texts = blocks.filter(needsNotice).map(withoutCure);
  // Add why the group is stalled, unless that is already listed or is a blocked version, which
  // appears above the groups.
  if (standstill && !needsNotice(standstill.block) && standstill.block.kind !== 'version_blocked') {
    texts.push(`${standstill.name} cannot reboot: ${withoutCure(standstill.block)}`);
  }
  return heldBack === undefined ? texts : [...texts, heldBack];
}

function needsNotice({ kind }: Block): boolean {
  return kind === 'breaker_open' || kind === 'undeclared_group' || kind === 'clock';
}

function groupTags({ blocks, isBreakerOpen, paused }: GroupStatus): TemplateResult {
  const tag = (kind: string, text: string, title: string) =>
    html`<span class="tag ${kind}" title=${title}>${text}</span>`;
  const window = blocks.find(({ kind }) => kind === 'window_closed');
  const undeclared = blocks.find(({ kind }) => kind === 'undeclared_group');
  return html`
    ${undeclared === undefined ? nothing : tag('bad', 'not declared', undeclared.message)}
    ${isBreakerOpen ? tag('bad', 'halted', '') : nothing}
    ${paused === undefined ? nothing : tag('warn', `paused${paused.until === undefined ? '' : ` until ${formatTime(paused.until)}`} by ${orderText(paused)}`, formatTime(paused.at))}
    ${window === undefined ? nothing : tag('warn', window.until === undefined ? 'window never opens' : `window closed until ${formatTime(window.until)}`, window.message)}`;
}

/** Renders a host's grid cell, but only if it has changed, because a fleet may have thousands. */
function cell(host: HostStatus, { tabbed, fleet: { chosen }, picture }: GridContext): unknown {
  const now = picture.status.at;
  const { id, state, version, since, isAlive, paused, isQuarantined } = host;
  const name = hostName(host);
  const isTabbed = id === tabbed;
  const isChosen = id === chosen;
  const time = stateTimeText(state, now - since);
  const isOnBlocked = runsBlockedVersion(host, picture.status);
  const seen = [
    isOnBlocked,
    state,
    name,
    version,
    time,
    isAlive,
    paused,
    isQuarantined,
    isTabbed,
    isChosen,
    hiddenProblemOf(host),
    host.grant?.isRunning,
    runText(host),
  ];
  return guard(
    seen,
    () => html`
      <li>
        <button class="cell ${state} ${isAlive ? '' : 'not-there'} ${isOnBlocked ? 'on-blocked' : ''}" data-host=${id} tabindex=${isTabbed ? 0 : -1}
          aria-current=${isChosen} ?data-reveal=${isChosen}>
          ${signIcon(state)}
          <span class="name cut">${name}</span>
          <span class="doing">${signText(state)} <span class="since">${time}</span></span>
          <span class="version cut">${version ?? '–'}</span>
          ${isOnBlocked ? html`<span class="blocked-note">blocked version</span>` : nothing}
          ${hostBadges(host)}
        </button>
      </li>`,
  );
}

/** Returns a problem that the host's state doesn't reveal. */
function hiddenProblemOf({ grant, problems, unfitCause }: HostStatus): string | undefined {
  if (grant !== undefined) return undefined;
  if (firstOf(problems, 'red')) return unfitCause ? 'out of rotation' : 'check failing';
  if (firstOf(problems, 'outdated')) return 'not patched';
  return firstOf(problems, ...doubtKinds) && 'status unknown';
}

function hostBadges(host: HostStatus): TemplateResult | typeof nothing {
  const [found, hiddenProblem] = [marksOf(host), hiddenProblemOf(host)];
  const run = host.grant?.isRunning ? 'running a command' : runText(host) && 'for a run';
  if (found.length === 0 && (hiddenProblem ?? run) === undefined) return nothing;
  const line = (mark: HostSign, text = signText(mark)) => html`
    <span class="mark ${mark}">${signIcon(mark)}${text}</span>`;
  return html`<span class="marks">${found.map((mark) => line(mark))}${hiddenProblem && line('failed', hiddenProblem)}${run && line('draining', run)}</span>`;
}
