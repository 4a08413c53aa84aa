import { emptyBytes } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { ConsoleState } from '../console-state.ts';
import { locksShown } from '../locks/locks-model.ts';
import { statesOf } from '../members/down-members.ts';
import { useCaseList } from '../page/empty-states.ts';
import { countOf, countText, nameText } from '../page/format.ts';
import { icon } from '../page/icons.ts';
import { fragmentOf, type View, viewAddress } from '../page/url-fragment.ts';
import { writeInfo } from '../page/widgets.ts';
import { concernsOf } from './collect-concerns.ts';
import { concernRow } from './concern-view.ts';

const concernsShown = 30;

/** Shows what needs an operator, then the totals and the latest actions. */
export function overviewPanel(app: ConsoleState): TemplateResult {
  const concerns = concernsOf(app);
  const gaps = uncheckedNotes(app);
  const { riskNotes = [] } = app.fleet?.picture ?? {};
  const allClear =
    riskNotes.length === 0 ? 'Nothing needs attention.' : 'Nothing else needs attention.';
  const rest = concerns.length - concernsShown;
  const state = app.isChecking
    ? html`<p class="calm quiet">Loading…</p>`
    : html`<p class="calm ${gaps.length === 0 ? 'good' : ''}">${icon('check')}${gaps.length === 0 ? allClear : 'No problems found, but not everything could be checked.'}</p>`;
  return html`
    <section class="panel wide overview" aria-label="Overview">
      <div class="bar"><h2>Needs attention</h2></div>
      ${riskNotes.map((text) => html`<p class="notice">${nameText(text)} <a href=${fragmentOf(viewAddress('fleet'))}>Show the fleet</a></p>`)}
      ${
        concerns.length === 0
          ? state
          : html`<ul class="concerns" aria-label="Needs attention">${repeat(
              concerns.slice(0, concernsShown),
              ({ title }) => title,
              (one) => concernRow(app, one),
            )}</ul>`
      }
      ${rest > 0 ? html`<p class="quiet">and ${countText(rest)} more</p>` : nothing}
      ${gaps.map((text) => html`<p class="quiet">${text}</p>`)}
      ${
        gaps.length === 0 && isStoreEmpty(app)
          ? html`<div class="bar"><h2>The store is empty. What would you like to do?</h2></div>${useCaseList()}`
          : html`<div class="bar"><h2>Cluster</h2></div><ul class="tiles">${tiles(app)}</ul>`
      }
      ${lastActions(app)}
    </section>`;
}

function isStoreEmpty({ isChecking, keys, fleet, locks }: ConsoleState): boolean {
  const hosts = fleet?.picture?.status.hosts.length ?? 0;
  return (
    !isChecking && keys.contentOf(emptyBytes).count + hosts + locks.total + locks.jobTotal === 0
  );
}

/** Lists what the console was unable to check. */
function uncheckedNotes({
  currentUser,
  cluster,
  locks,
  fleet,
  fleetFault,
  lostAt,
}: ConsoleState): string[] {
  if (lostAt !== undefined) return ['Changes since the connection was lost are not shown.'];
  if (currentUser.isLimited)
    return ['Only the hosts, jobs and locks you have permission to read are checked.'];
  const unread = [...(locks.locks ?? []), ...(locks.jobs ?? [])].find(({ fault }) => fault);
  return [
    cluster.fault,
    locks.fault,
    unread && `${nameText(unread.name)} could not be checked. ${unread.fault}`,
    fleet?.fault ?? fleetFault,
    Math.max(locks.total, locks.jobTotal) > locksShown
      ? `Only the ${locksShown} locks and ${locksShown} jobs with the most clients are checked.`
      : undefined,
  ].filter((text) => text !== undefined);
}

function tiles({
  cluster,
  fleet,
  locks,
  keys,
  isChecking,
  currentUser,
}: ConsoleState): TemplateResult[] {
  const seesAll = !currentUser.isLimited && currentUser.mayReadSome(emptyBytes);
  const tile = (view: View, name: string, count: number | undefined, detail: string) => {
    const isHidden = count === 0 && !seesAll;
    return html`
    <li><a class="tile" href=${fragmentOf(viewAddress(view))}>
      <span class="quiet">${name}</span><strong>${count === undefined || isHidden ? '–' : countText(count)}</strong><span class="quiet">${isHidden ? 'none visible to you' : count ? detail : nothing}</span>
    </a></li>`;
  };
  const { hosts = [] } = fleet?.picture?.status ?? {};
  const due = hosts.filter(({ state }) => state !== 'idle' && state !== 'done').length;
  const atRisk = fleet?.picture?.counts.get('at-risk') ?? 0;
  const toReboot = due === 0 ? 'none needs a reboot' : `${countText(due)} to reboot`;
  const waiting = (locks.locks ?? []).flatMap(({ kind, state }) =>
    kind === 'election' ? [] : (state?.waiting ?? []),
  );
  const paused = locks.jobs?.filter(({ state }) => state?.job?.pause).length ?? 0;
  const { count, rows } = keys.contentOf(emptyBytes);
  const folders = rows.filter((row) => 'count' in row).length;
  const { members, down, leader } = cluster;
  return [
    tile('keys', 'Keys', keys.feed.isLive ? count : undefined, `in ${countOf(folders, 'folder')}`),
    tile(
      'fleet',
      'Hosts',
      isChecking ? undefined : hosts.length,
      atRisk === 0 ? toReboot : `${countText(atRisk)} at risk, ${toReboot}`,
    ),
    tile(
      'locks',
      'Locks',
      locks.locks && locks.total,
      `${countOf(waiting.length, 'client')} waiting`,
    ),
    tile('jobs', 'Jobs', locks.jobs?.length, `${paused === 0 ? 'none' : countText(paused)} paused`),
    tile(
      'members',
      'Members',
      members.length || undefined,
      down.length > 0
        ? `${down.length} ${statesOf(down)}`
        : leader
          ? `leader: ${leader.name}`
          : 'no known leader',
    ),
  ];
}

function lastActions({
  actionLog: { actions },
  now,
}: ConsoleState): TemplateResult | typeof nothing {
  if (actions.length === 0) return nothing;
  return html`
    <div class="bar"><h2>Recent actions <span class="quiet">in the console</span></h2></div>
    <ol class="deeds" aria-label="Recent actions">
      ${actions.map(
        (one) => html`
          <li>
            <p><span class="deed">${nameText(one.deed)}</span>${one.reason && html` <span class="quiet">“${nameText(one.reason)}”</span>`}</p>
            <p class="change">${writeInfo(one, now)}</p>
          </li>`,
      )}
    </ol>`;
}
