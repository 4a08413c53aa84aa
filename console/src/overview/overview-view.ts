import { emptyBytes } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { type ConsoleState, fleetRoot } from '../console-state.ts';
import { unreadText } from '../locks/locks-view.ts';
import { statesOf } from '../members/down-members.ts';
import { useCaseList } from '../page/empty-states.ts';
import { icon } from '../page/icons.ts';
import { nameText } from '../page/previews.ts';
import { countOf, countText } from '../page/quantities.ts';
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
    : gaps.length === 0
      ? html`<p class="calm good">${icon('check')}${allClear}</p>`
      : html`<p class="calm">${icon('alert')}Not everything could be checked, so there may be problems that are not shown.</p>`;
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
      ${app.isChecking && concerns.length > 0 ? html`<p class="quiet">Still checking for other problems…</p>` : nothing}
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
  const { jobs = [], locks: held = [] } = locks.checked ?? {};
  return !isChecking && keys.contentOf(emptyBytes).count + hosts + held.length + jobs.length === 0;
}

/** Lists what the console was unable to check. */
function uncheckedNotes({
  currentUser,
  cluster,
  keys,
  locks,
  fleet,
  fleetFault,
  lostAt,
}: ConsoleState): string[] {
  if (lostAt !== undefined) return ['Changes since the connection was lost are not shown.'];
  const { jobs = [], locks: held = [] } = locks.checked ?? {};
  const [unread, ...others] = [...held, ...jobs].filter((one) => one.type === 'unreadable');
  const more = others.length > 0 ? ` and ${countText(others.length)} more` : '';
  const { isLimited } = currentUser;
  const notes = [
    isLimited
      ? 'Only the hosts, jobs and locks you have permission to read are checked.'
      : undefined,
    cluster.fault,
    // The keys reveal whether there is a fleet to check.
    locks.fault ?? keys.feed.fault,
    unread && `${nameText(unread.name)}${more} could not be checked. ${unreadText(unread)}`,
    currentUser.mayReadSome(fleetRoot) ? (fleet?.fault ?? fleetFault) : undefined,
  ];
  return [...new Set(notes)].filter((text) => text !== undefined);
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
  const knowsHosts = fleet
    ? fleet.picture !== undefined || !seesAll
    : !isChecking && keys.feed.isLive;
  const { jobs, locks: held } = locks.checked ?? {};
  const waiting = (held ?? []).flatMap((one) =>
    one.type === 'queue' && one.kind !== 'election' ? one.state.waiting : [],
  );
  const paused = jobs?.filter((one) => one.type === 'job' && one.job.pause).length ?? 0;
  const { count, rows } = keys.contentOf(emptyBytes);
  const folders = rows.filter((row) => 'count' in row).length;
  const { members, down, leader } = cluster;
  return [
    tile('keys', 'Keys', keys.feed.isLive ? count : undefined, `in ${countOf(folders, 'folder')}`),
    tile('fleet', 'Hosts', knowsHosts ? hosts.length : undefined, fleet?.picture?.summary ?? ''),
    tile('locks', 'Locks', held?.length, `${countOf(waiting.length, 'client')} waiting`),
    tile('jobs', 'Jobs', jobs?.length, `${paused === 0 ? 'none' : countText(paused)} paused`),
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
