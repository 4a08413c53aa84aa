import {
  awaitedBlockedVersion,
  hostName,
  hostSigns,
  listText,
  retryWaitOf,
  signText,
  waitEndText,
  withoutRemedy,
} from '@lockstep/reboot-coordinator/internal/description';
import type { HostStatus, WaitReason } from '@lockstep/reboot-coordinator/internal/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { Action } from '../actions/action.ts';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { emptyPage } from '../page/empty-states.ts';
import { failureText } from '../page/failure-text.ts';
import { countOf, countText } from '../page/quantities.ts';
import { formatTime, secondsText } from '../page/times.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { failureCards } from './failure-view.ts';
import { outageOf } from './failures.ts';
import { fleetActions, operatorModule, versionActions } from './fleet-actions.ts';
import type { FleetBoard } from './fleet-board.ts';
import {
  awaitedBy,
  type FleetSign,
  type FleetViewModel,
  shownSignsOf,
  shownStateOf,
  signLabel,
  stateTimeText,
} from './fleet-view-model.ts';
import { moveInGrid } from './grid-navigation.ts';
import { groupSection } from './group-view.ts';
import { hostDetail, signIcon, withHostLinks } from './host-view.ts';
import { asFinished } from './timeline.ts';
import { timeline } from './timeline-view.ts';

// Preload, so that actions still work if the member that served the page goes down.
operatorModule.load().catch(() => {});

/** Maximum number of fleet-wide reasons to show; others are only counted. */
const reasonsShown = 5;
const hostsInOverview = 20;
/** Leaves room for the hosts that are next. */
const atRiskInOverview = 5;

/** Failures lead, because a phone shows only the start of the legend. */
const legendOrder = [
  ...new Set<FleetSign>(['failed', 'overdue', 'down', 'at-risk', 'quarantined', ...hostSigns]),
];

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
  return groups.length === 0 && status.waitReasons.length === 0;
}

function emptyFleet(): TemplateResult {
  return html`<div class="empty">${emptyPage('fleet', 'No hosts are registered.')}</div>`;
}

/** Lists the hosts that are down, at risk, rebooting or waiting, while no host is chosen. */
function overview({ status }: FleetViewModel): TemplateResult {
  const { hosts, at } = status;
  const isIdleAtRisk = (host: HostStatus): boolean => shownStateOf(host, status) === 'at-risk';
  const busy = hosts.filter((host) => !['idle', 'done'].includes(shownStateOf(host, status)));
  const rank = (host: HostStatus): number => {
    const { state, position = 0 } = host;
    if (state === 'failed' || state === 'overdue') return -3;
    if (shownStateOf(host, status) === 'down') return -2;
    if (state === 'waiting') return 1 + position;
    return isIdleAtRisk(host) ? 0 : -1;
  };
  const extraAtRisk = new Set(busy.filter(isIdleAtRisk).slice(atRiskInOverview));
  const shown = busy
    .filter((host) => !extraAtRisk.has(host))
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, hostsInOverview);
  const doing = (host: HostStatus): string => {
    const [blocked, awaited] = [awaitedBlockedVersion(host), awaitedBy(host)];
    if (shownStateOf(host, status) === 'down')
      return outageOf(host)?.kind === 'unhealthy' ? 'down' : `down, ${signText('absent')}`;
    if (isIdleAtRisk(host)) return `at risk on ${host.version}`;
    if (blocked !== undefined) return `waiting: ${blocked} is blocked`;
    const retry = retryWaitOf(host);
    if (retry !== undefined) return `waiting, ${waitEndText(retry, formatTime)}`;
    return awaited
      ? `waiting ${secondsText((at - host.since) / 1000)} for ${awaited}`
      : `${signText(host.state)} ${stateTimeText(host.state, at - host.since)}`;
  };
  const line = (host: HostStatus) => html`
    <li class="standing ${shownStateOf(host, status)}">
      ${signIcon(shownStateOf(host, status))}
      <a class="name cut" href=${fragmentOf(viewAddress('fleet', host.id))} tabindex="-1">${hostName(host)}</a>
      <span class="quiet">${doing(host)}</span>
    </li>`;
  return html`
    <div class="bar"><h2>${busy.length === 0 ? 'No hosts are rebooting or waiting' : 'Now and next'}</h2></div>
    <ol class="next">${shown.map(line)}</ol>
    ${busy.length > shown.length ? html`<p class="quiet">${countText(busy.length - shown.length)} more</p>` : nothing}
    <p class="quiet">Select a host to see its state and why it is waiting.</p>`;
}

/** Shows the fleet-wide wait reasons, and the paused or blocked versions that have no card. */
function notices(app: ConsoleState, picture: FleetViewModel): TemplateResult {
  const { status, failures } = picture;
  const notice = (text: unknown, actions: readonly Action[]) => html`
    <div class="hold"><p class="notice">${text}</p>${actionButtons(app, actions)}</div>`;
  const fleetNotice = (reason: WaitReason) =>
    notice(
      html`All reboots are on hold: ${withHostLinks(withoutRemedy(reason), picture)}`,
      reason.kind === 'paused' ? fleetActions(status) : [],
    );
  const versionNotice = (reason: WaitReason) => {
    const text = withHostLinks(app.shownText(failureText(versionText(reason, picture))), picture);
    const { version } = reason;
    return version === undefined
      ? notice(text, [])
      : html`<div class="hold dormant"><p class="quiet">${text}</p>${actionButtons(app, versionActions(version, status), 'danger')}<p class="quiet">Only if the update wasn't to blame.</p></div>`;
  };
  // Routine waits for a slot aren't worth showing.
  const waitReasons = status.waitReasons.filter(
    ({ kind, isLasting }) => kind !== 'fleet_full' || isLasting,
  );
  // A block without a card holds nobody back, so it matters only while a host runs that version.
  const versionReasons = (status.versionWaitReasons ?? []).filter(
    ({ version }) =>
      version === undefined ||
      (!failures.some((one) => one.blockedVersion === version) &&
        status.hosts.some((host) => host.version === version)),
  );
  return html`
    ${picture.riskNotes.map((text) => notice(withHostLinks(text, picture), []))}
    ${waitReasons.slice(0, reasonsShown).map(fleetNotice)}
    ${waitReasons.length > reasonsShown ? html`<p class="quiet">${countText(waitReasons.length - reasonsShown)} more reasons</p>` : nothing}
    ${versionReasons.slice(0, reasonsShown).map(versionNotice)}`;
}

/** Uses the past tense for a block without a card, because its hosts have recovered or are gone. */
function versionText(reason: WaitReason, { status, nameOf }: FleetViewModel): string {
  const { version } = reason;
  const { failures = [] } = status.blockedVersions?.find((one) => one.version === version) ?? {};
  if (failures.length === 0) return withoutRemedy(reason);
  const causes = failures.map((one) => `${nameOf(one.host)} failed on it (${one.reason})`);
  return `version ${version} stays blocked because ${listText(causes)}`;
}

function board(app: ConsoleState, fleet: FleetBoard, picture: FleetViewModel): TemplateResult {
  const { status } = picture;
  const only = fleet.only;
  const isShown = (host: HostStatus) =>
    only === undefined || shownSignsOf(host, status).includes(only);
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
  const reboots = () =>
    fleet.reboots.flatMap((reboot) => {
      const host = picture.hosts.get(reboot.host);
      if (only !== undefined && (host === undefined || !isShown(host))) return [];
      return host?.slot ? reboot : asFinished(reboot);
    });
  const choose = (event: Event) => {
    const cell = event.target instanceof Element ? event.target.closest('[data-host]') : null;
    if (!(cell instanceof HTMLElement)) return;
    app.go(
      viewAddress('fleet', cell.dataset.host),
      fleet.chosen === undefined ? 'push' : 'replace',
    );
  };
  return html`
    ${failureCards(app, fleet, picture)}
    ${notices(app, picture)}
    ${guard([picture, fleet.reboots, only], () =>
      timeline(
        reboots(),
        status.hosts.filter((host) => host.state === 'waiting' && isShown(host)),
        picture,
      ),
    )}
    ${fleet.historyFault && html`<p class="quiet">The timeline is unavailable. ${fleet.historyFault}</p>`}
    <div class="groups" @focusin=${choose} @click=${choose} @keydown=${moveInGrid}>
      ${repeat(
        groups,
        ({ group }) => group.status.name,
        ({ group, hosts }) => groupSection(group, hosts, { app, fleet, picture, tabbed }),
      )}
    </div>`;
}

/** Shows the number of hosts with each state or badge, as buttons that filter the grid. */
function legend(fleet: FleetBoard, { counts }: FleetViewModel): TemplateResult {
  const button = (sign: FleetSign) => html`
      <button class="sign-of ${sign}" aria-pressed=${fleet.only === sign}
        @click=${() => fleet.showOnly(fleet.only === sign ? undefined : sign)}
        >${signIcon(sign)}${signLabel(sign)}
        <span class="number">${countText(counts.get(sign) ?? 0)}</span></button>`;
  return html`
    <div class="legend" role="group" aria-label="Show only">
      ${legendOrder.filter((sign) => counts.has(sign)).map(button)}
    </div>`;
}
