/** A group on the Fleet page: its header, progress bar and grid of hosts. */
import {
  awaitedBlockedVersion,
  type HostSign,
  hostName,
  marksOf,
  operatorRequestText,
  retryWaitOf,
  runsBlockedVersion,
  runText,
  signText,
  waitEndText,
  withoutRemedy,
} from '@lockstep/reboot-coordinator/internal/description';
import type {
  GroupStatus,
  HostStatus,
  WaitReason,
} from '@lockstep/reboot-coordinator/internal/policy';
import { doubtKinds, firstOf } from '@lockstep/reboot-coordinator/internal/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { repeat } from 'lit-html/directives/repeat.js';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { failureText } from '../page/failure-text.ts';
import { formatTime } from '../page/times.ts';
import { causeLink } from './failure-view.ts';
import { groupActions } from './fleet-actions.ts';
import type { FleetBoard } from './fleet-board.ts';
import {
  canaryUpdateOf,
  type FleetViewModel,
  type GroupViewModel,
  isStarting,
  shownStateOf,
  signLabel,
  stateTimeText,
} from './fleet-view-model.ts';
import { signIcon, withHostLinks } from './host-view.ts';
import { progress } from './rollout-view.ts';

export interface GridContext {
  readonly app: ConsoleState;
  readonly fleet: FleetBoard;
  readonly picture: FleetViewModel;
  readonly tabbed: string | undefined;
}

/**
 * Renders a group's header, progress bar and host grid.
 * @param drawn the hosts that get a cell.
 */
export function groupSection(
  group: GroupViewModel,
  drawn: readonly HostStatus[],
  shown: GridContext,
): TemplateResult {
  const { app, fleet, picture } = shown;
  const { status, hosts, slots } = group;
  return html`
    <section class="group" aria-label="Group ${status.name}" .style=${`--hosts:${hosts.length}`}>
      <div class="group-info">
        <div class="group-head">
          <h3>${status.name}</h3>
          ${holdLinks(group, fleet)}
          ${groupTags(status)}
          <div class="actions">${actionButtons(app, groupActions(status))}</div>
        </div>
        ${progress(hosts, picture.status)}
        <p class="slots quiet">${slots}</p>
        ${canaryWait(group, shown)}
        ${groupNotices(group).map((text) => html`<p class="notice">${withHostLinks(app.shownText(failureText(text)), picture)}</p>`)}
      </div>
      <ul class="cells">${repeat(
        drawn,
        ({ id }) => id,
        (host) => cell(host, shown),
      )}</ul>
    </section>`;
}

/** Links to the card of each failure that halts or stalls the group. */
function holdLinks({ holds }: GroupViewModel, fleet: FleetBoard): TemplateResult[] {
  return [...new Set(holds.map(({ failure }) => failure))].map((failure) => {
    const isHalt = holds.some((one) => one.failure === failure && one.problem.kind === 'halted');
    return html`<span class="tag ${isHalt ? 'bad' : 'warn'}">${causeLink(fleet, failure, isHalt ? 'Halted' : 'Held up')}</span>`;
  });
}

/** Explains a routine wait for a canary. One that needs an operator has a notice instead. */
function canaryWait({ hosts }: GroupViewModel, { app, picture }: GridContext): unknown {
  const isRoutine = ({ kind, isLasting }: WaitReason): boolean => kind === 'canary' && !isLasting;
  const reason = hosts.find(({ whyNot }) => whyNot?.some(isRoutine))?.whyNot?.find(isRoutine);
  if (reason === undefined) return nothing;
  const until = reason.until === undefined ? '' : `, until ${formatTime(reason.until)}`;
  return html`<p class="canary">Waiting because ${withHostLinks(app.shownText(withoutRemedy(reason)), picture)}${until}.</p>`;
}

function groupNotices({ status, holds }: GroupViewModel): string[] {
  const { waitReasons, heldBack, standstill } = status;
  const texts = waitReasons.filter(needsNotice).map(withoutRemedy);
  // Add why the group is stalled, unless that is already stated here or above the groups.
  if (standstill && !needsNotice(standstill.waitReason)) {
    const { kind } = standstill.waitReason;
    if (kind !== 'version_blocked' && !holds.some(({ problem }) => problem.waitKind === kind))
      texts.push(`${standstill.name} cannot reboot: ${withoutRemedy(standstill.waitReason)}`);
  }
  return heldBack === undefined ? texts : [...texts, heldBack];
}

function needsNotice({ kind }: WaitReason): boolean {
  return kind === 'undeclared_group' || kind === 'clock';
}

function groupTags({ waitReasons, paused }: GroupStatus): TemplateResult {
  const tag = (kind: string, text: string, title: string) =>
    html`<span class="tag ${kind}" title=${title}>${text}</span>`;
  const window = waitReasons.find(({ kind }) => kind === 'window_closed');
  const undeclared = waitReasons.find(({ kind }) => kind === 'undeclared_group');
  return html`
    ${undeclared === undefined ? nothing : tag('bad', 'not declared', undeclared.message)}
    ${paused === undefined ? nothing : tag('warn', `paused${paused.until === undefined ? '' : ` until ${formatTime(paused.until)}`} by ${operatorRequestText(paused)}`, formatTime(paused.at))}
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
  const sign = shownStateOf(host, picture.status);
  const awaited = awaitedBlockedVersion(host);
  const activities = activitiesOf(host, picture);
  const seen = [
    sign,
    awaited,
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
    activities.join(),
  ];
  return guard(
    seen,
    () => html`
      <li>
        <button class="cell ${sign} ${isAlive ? '' : 'not-there'}" data-host=${id} tabindex=${isTabbed ? 0 : -1}
          aria-current=${isChosen} ?data-reveal=${isChosen}>
          ${signIcon(sign)}
          <span class="name">${name}</span>
          <span class="doing">${signLabel(sign)} ${sign === state ? html`<span class="since">${time}</span>` : nothing}</span>
          <span class="version cut">${version ?? '–'}</span>
          ${isOnBlocked ? html`<span class="blocked-note">blocked version</span>` : nothing}
          ${awaited === undefined ? nothing : html`<span class="awaited">${awaited} is blocked</span>`}
          ${hostBadges(host, activities)}
        </button>
      </li>`,
  );
}

/** Returns a problem that the host's state doesn't reveal. */
function hiddenProblemOf(host: HostStatus): string | undefined {
  const { slot, problems, unhealthyCause } = host;
  if (slot !== undefined) return undefined;
  if (firstOf(problems, 'unhealthy')) return unhealthyCause ? 'out of rotation' : 'check failing';
  if (firstOf(problems, 'outdated')) return 'not patched';
  return isCheckingForUpdates(host)
    ? undefined
    : firstOf(problems, ...doubtKinds) && 'status unknown';
}

/** Routine after every reboot. A check that hangs times out, and then has another cause. */
function isCheckingForUpdates({ patchIssue, isAlive, slot }: HostStatus): boolean {
  return isAlive && slot === undefined && patchIssue?.cause === 'unanswered';
}

/** Returns what a host is doing that its state doesn't reveal. */
function activitiesOf(host: HostStatus, picture: FleetViewModel): [HostSign, string][] {
  const canaryUpdate = canaryUpdateOf(host);
  const retry = retryWaitOf(host);
  const all: [HostSign, string | false | undefined][] = [
    ['waiting', retry && waitEndText(retry, formatTime)],
    ['draining', host.slot?.isRunning ? 'running a command' : runText(host) && 'for a run'],
    ['verifying', isStarting(host) && 'starting'],
    ['verifying', isCheckingForUpdates(host) && 'checking for updates'],
    ['verifying', canaryUpdate && `canary for ${canaryUpdate}`],
    ['granted', picture.requestFor(host.id) && 'reboot requested'],
  ];
  return all.filter((one): one is [HostSign, string] => Boolean(one[1]));
}

function hostBadges(
  host: HostStatus,
  activities: readonly [HostSign, string][],
): TemplateResult | typeof nothing {
  const [found, hiddenProblem] = [marksOf(host), hiddenProblemOf(host)];
  if (found.length + activities.length === 0 && hiddenProblem === undefined) return nothing;
  const line = (mark: HostSign, text = signText(mark)) => html`
    <span class="mark ${mark}">${signIcon(mark)}${text}</span>`;
  return html`<span class="marks">${found.map((mark) => line(mark))}${hiddenProblem && line('failed', hiddenProblem)}${activities.map((one) => line(...one))}</span>`;
}
