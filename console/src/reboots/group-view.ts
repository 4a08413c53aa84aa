/** A group on the Fleet page: its header, progress bar and grid of hosts. */
import {
  type HostSign,
  hostName,
  marksOf,
  orderText,
  runsBlockedVersion,
  runText,
  signText,
  withoutCure,
} from '@lockstep/reboot-coordinator/internal/description';
import { doubtKinds, firstOf } from '@lockstep/reboot-coordinator/internal/policy';
import type { Block, GroupStatus, HostStatus } from '@lockstep/reboot-coordinator/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { repeat } from 'lit-html/directives/repeat.js';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { failureText, formatTime } from '../page/format.ts';
import { groupActions } from './fleet-actions.ts';
import type { FleetBoard } from './fleet-board.ts';
import { type FleetViewModel, type GroupViewModel, stateTimeText } from './fleet-view-model.ts';
import { signIcon, withHostLinks } from './host-view.ts';
import { progress } from './rollout-view.ts';
import { asFinished, type Reboot, type TimeAxis } from './timeline.ts';
import { timeline } from './timeline-view.ts';

export interface GridContext {
  readonly app: ConsoleState;
  readonly fleet: FleetBoard;
  readonly picture: FleetViewModel;
  readonly tabbed: string | undefined;
  readonly axis: TimeAxis;
}

export function rebootsOf(group: string, fleet: FleetBoard, { hosts }: FleetViewModel): Reboot[] {
  return fleet.rolloutOf(group).map((one) => (hosts.get(one.host)?.grant ? one : asFinished(one)));
}

/**
 * Renders a group's header, progress bar, host grid and timeline.
 * @param drawn the hosts that get a cell.
 */
export function groupSection(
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
