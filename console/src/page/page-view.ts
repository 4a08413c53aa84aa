import { html, nothing, type TemplateResult } from 'lit-html';
import { keyed } from 'lit-html/directives/keyed.js';
import { clientsPanel } from '../clients/clients-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { keyPanel } from '../editor/key-view.ts';
import { newKeyPanel } from '../editor/new-key-view.ts';
import { eventsPanel } from '../history/events-view.ts';
import { jobsPanel } from '../jobs/jobs-view.ts';
import { listPanel } from '../keys/list-view.ts';
import { treePanel } from '../keys/tree-view.ts';
import { leasesPanel } from '../leases/leases-view.ts';
import { locksPanel } from '../locks/locks-view.ts';
import { loginPanel } from '../login/login-view.ts';
import { membersPanel } from '../members/members-view.ts';
import { notices } from '../members/notices-view.ts';
import { concernsOf } from '../overview/collect-concerns.ts';
import { overviewPanel } from '../overview/overview-view.ts';
import { icon } from './icons.ts';
import { keyText } from './key-text.ts';
import { LazyModule } from './lazy-module.ts';
import { clusterLabel } from './page-origin.ts';
import { countText } from './quantities.ts';
import { fragmentOf, type View, viewAddress, views } from './url-fragment.ts';
import { clusterTag, toolButton } from './widgets.ts';

export const fleetView = new LazyModule(() => import('../reboots/fleet-view.ts'));

const titles: Readonly<Record<View, string>> = {
  overview: 'Overview',
  jobs: 'Jobs',
  keys: 'Keys',
  events: 'Changes',
  leases: 'Leases',
  locks: 'Locks',
  fleet: 'Fleet',
  members: 'Members',
  clients: 'Clients',
};

/** Maps each view that has no tab of its own to the tab that is highlighted for it. */
const parentTabs: Readonly<Partial<Record<View, View>>> = {
  events: 'keys',
  leases: 'locks',
  clients: 'members',
};

const panels: Readonly<Record<View, (app: ConsoleState) => TemplateResult>> = {
  overview: overviewPanel,
  jobs: jobsPanel,
  keys: keysPanels,
  events: eventsPanel,
  leases: leasesPanel,
  locks: locksPanel,
  fleet: fleetPanel,
  members: membersPanel,
  clients: clientsPanel,
};

export function page(app: ConsoleState): TemplateResult {
  const { view, open, creating } = app;
  const content = app.currentUser.mustLogIn
    ? html`<main class="view-login">${loginPanel(app)}</main>`
    : html`
      <main class="view-${view} ${(open ?? creating) ? 'has-open' : ''} ${app.isEditing ? 'is-editing' : ''}">${panels[view](app)}</main>
      ${dialog(app)}
      ${toast(app)}`;
  // Keep the header's elements across a logout, because the member that served the logo may be down.
  return html`${header(app)}${notices(app)}${content}`;
}

/** Returns the document title, which appears in bookmarks and the browser's history. */
export function titleOf({ address: { view, name, key, folder } }: ConsoleState): string {
  return `${name ?? (keyText(key ?? folder) || titles[view])} · ${clusterLabel?.name ?? 'Lockstep'}`;
}

let revealed: Element | null = null;
const scrolledTo = new WeakMap<Element, number>();

/**
 * Does what a template cannot: opens a new dialog, scrolls to the item that the address names, and
 * scrolls lists.
 */
export function afterDrawing(): void {
  document.querySelector<HTMLDialogElement>('dialog:not([open])')?.showModal();
  const chosen = document.querySelector('[data-reveal]');
  if (chosen !== revealed) chosen?.scrollIntoView({ block: 'nearest' });
  revealed = chosen;
  for (const box of document.querySelectorAll<HTMLElement>('[data-scroll-top]')) {
    const top = Number(box.dataset.scrollTop);
    // Check the cached position first, because reading `scrollTop` forces a layout.
    if ((scrolledTo.get(box) ?? 0) !== top && box.scrollTop !== top) box.scrollTop = top;
    scrolledTo.set(box, top);
  }
}

function fleetPanel(app: ConsoleState): TemplateResult {
  const [view, board] = [fleetView.now, app.fleet];
  if (view !== undefined && board !== undefined) return view.fleetPanel(app, board);
  const fault = fleetView.fault ?? app.fleetFault;
  return html`<section class="panel fleet" aria-label="Fleet"><p class=${fault ? 'fault' : 'quiet'}>${fault ?? 'Loading…'}</p></section>`;
}

function dialog(app: ConsoleState): unknown {
  const { dialog: shown } = app;
  if (shown === undefined) return nothing;
  const keep = (event: Event) => {
    const isDismissal = !(event instanceof KeyboardEvent) || event.key === 'Escape';
    if (isDismissal && shown.staysOpen?.()) event.preventDefault();
  };
  const closed = () => {
    if (app.dialog === shown) app.showDialog(undefined);
  };
  return keyed(
    shown,
    html`<dialog class=${shown.size} aria-labelledby="dialog-title" @keydown=${keep} @cancel=${keep} @close=${closed}>${shown.content()}</dialog>`,
  );
}

function keysPanels(app: ConsoleState): TemplateResult {
  const { creating, open } = app;
  const side = creating
    ? newKeyPanel(app, creating)
    : open
      ? keyPanel(app, open)
      : eventsPanel(app);
  return html`${treePanel(app)}${listPanel(app)}${side}`;
}

function header(app: ConsoleState): TemplateResult {
  const { mustLogIn } = app.currentUser;
  const concerns = mustLogIn ? [] : concernsOf(app);
  const count = html`<span class="count ${concerns[0]?.level}">${countText(concerns.length)}<span class="hidden"> need attention</span></span>`;
  const { showsSecrets } = app.keys;
  const link = (view: View) => {
    const isCurrent = app.view === view;
    // From another view, the Keys tab returns to the folder and key that were last open.
    const address = view === 'keys' && !isCurrent ? app.keys.address : viewAddress(view);
    const isHighlighted = isCurrent || parentTabs[app.view] === view;
    return html`<a href=${fragmentOf(address)} aria-current=${isHighlighted ? 'page' : 'false'}>${titles[view]}${view === 'overview' && concerns.length > 0 ? count : nothing}</a>`;
  };
  return html`
    <header class=${clusterLabel === undefined ? nothing : 'labelled'}>
      <h1><img src="console.svg" alt="" width="22" height="22"><span class="product">Lockstep</span>${clusterTag()}</h1>
      <nav class="views" aria-label="Views">${views.filter((view) => !(view in parentTabs)).map(link)}</nav>
      ${connection(app)}
      ${
        mustLogIn
          ? nothing
          : html`<button class="bare secrets" title=${showsSecrets ? 'Hide secrets' : 'Show secrets'} aria-pressed=${showsSecrets}
        @click=${() => app.showSecrets(!showsSecrets)}>${icon('eye')}<span class="label">Show secrets</span></button>`
      }
      ${user(app)}
    </header>`;
}

function user(app: ConsoleState): TemplateResult | typeof nothing {
  const { name, requiresLogin, mustLogIn } = app.currentUser;
  if (!requiresLogin || mustLogIn || name === undefined) return nothing;
  return html`
    <p class="user">
      <span class="cut" title="Logged in as ${name}"><span class="hidden">Logged in as </span>${name}</span>
      <button class="plain" @click=${() => app.logOut()}>Log out</button>
    </p>`;
}

function connection({ isConnected, lostAt, cluster, base }: ConsoleState): TemplateResult {
  const word = isConnected ? 'Connected' : lostAt === undefined ? 'Connecting…' : 'Disconnected';
  const kind = isConnected ? 'good' : lostAt === undefined ? 'pending' : 'bad';
  const name = isConnected ? cluster.status?.name : undefined;
  return html`
    <p id="connection" class="connection ${kind}" role="status" title=${base}>
      <span class="dot" aria-hidden="true"></span><span>${word}</span>
      ${name ? html`<span class="quiet cut">to member ${name}</span>` : nothing}
    </p>`;
}

function toast({ toast }: ConsoleState): TemplateResult {
  const { message } = toast;
  const shown =
    message &&
    html`
      <div class="toast ${message.isFault ? 'bad' : ''}">
        <p>${message.text}</p>
        ${message.undo && html`<button aria-keyshortcuts="Control+Z Meta+Z" @click=${message.undo}>${icon('undo')}Undo<kbd aria-hidden="true">Ctrl Z</kbd></button>`}
        ${toolButton('close', 'Dismiss', () => toast.show(undefined), 'bare')}
      </div>`;
  return html`<div id="toast" role="status">${shown}</div>`;
}
