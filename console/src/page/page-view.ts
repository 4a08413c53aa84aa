import { html, nothing, type TemplateResult } from 'lit-html';
import { keyed } from 'lit-html/directives/keyed.js';
import type { Console } from '../console-state.ts';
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
import { countText, keyText } from './format.ts';
import { icon } from './icons.ts';
import { LazyModule } from './lazy-module.ts';
import { clusterLabel } from './page-origin.ts';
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
};

/** Maps each view that has no tab of its own to the tab that is highlighted for it. */
const parentTabs: Readonly<Partial<Record<View, View>>> = { events: 'keys', leases: 'locks' };

const panels: Readonly<Record<View, (console: Console) => TemplateResult>> = {
  overview: overviewPanel,
  jobs: jobsPanel,
  keys: keysPanels,
  events: eventsPanel,
  leases: leasesPanel,
  locks: locksPanel,
  fleet: fleetPanel,
  members: membersPanel,
};

export function page(console: Console): TemplateResult {
  const { view, open, creating } = console;
  if (console.currentUser.mustLogIn) {
    return html`${header(console)}${notices(console)}<main class="view-login">${loginPanel(console)}</main>`;
  }
  return html`
    ${header(console)}
    ${notices(console)}
    <main class="view-${view} ${(open ?? creating) ? 'has-open' : ''} ${console.isEditing ? 'is-editing' : ''}">${panels[view](console)}</main>
    ${dialog(console)}
    ${toast(console)}`;
}

/** Returns the document title, which appears in bookmarks and the browser's history. */
export function titleOf({ address: { view, name, key, folder } }: Console): string {
  return `${name ?? (keyText(key ?? folder) || titles[view])} · ${clusterLabel?.name ?? 'Lockstep'}`;
}

let revealed: Element | null = null;
const scrolledTo = new WeakMap<Element, number>();

/** Does what a template cannot: opens a new dialog, scrolls to the item that the address names, and scrolls lists. */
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

function fleetPanel(console: Console): TemplateResult {
  const [view, board] = [fleetView.now, console.fleet];
  if (view !== undefined && board !== undefined) return view.fleetPanel(console, board);
  const fault = fleetView.fault ?? console.fleetFault;
  return html`<section class="panel fleet" aria-label="Fleet"><p class=${fault ? 'fault' : 'quiet'}>${fault ?? 'Loading…'}</p></section>`;
}

function dialog(console: Console): unknown {
  const { dialog: shown } = console;
  if (shown === undefined) return nothing;
  const keep = (event: Event) => {
    const isDismissal = !(event instanceof KeyboardEvent) || event.key === 'Escape';
    if (isDismissal && shown.staysOpen?.()) event.preventDefault();
  };
  const closed = () => {
    if (console.dialog === shown) console.showDialog(undefined);
  };
  return keyed(
    shown,
    html`<dialog class=${shown.size} aria-labelledby="dialog-title" @keydown=${keep} @cancel=${keep} @close=${closed}>${shown.content()}</dialog>`,
  );
}

function keysPanels(console: Console): TemplateResult {
  const { creating, open } = console;
  const side = creating
    ? newKeyPanel(console, creating)
    : open
      ? keyPanel(console, open)
      : eventsPanel(console);
  return html`${treePanel(console)}${listPanel(console)}${side}`;
}

function header(console: Console): TemplateResult {
  const { mustLogIn } = console.currentUser;
  const concerns = mustLogIn ? [] : concernsOf(console);
  const count = html`<span class="count ${concerns[0]?.level}">${countText(concerns.length)}<span class="hidden"> need attention</span></span>`;
  const { showsSecrets } = console.keys;
  const link = (view: View) => {
    const isCurrent = console.view === view;
    // From another view, the Keys tab returns to the folder and key that were last open.
    const address = view === 'keys' && !isCurrent ? console.keys.address : viewAddress(view);
    const isHighlighted = isCurrent || parentTabs[console.view] === view;
    return html`<a href=${fragmentOf(address)} aria-current=${isHighlighted ? 'page' : 'false'}>${titles[view]}${view === 'overview' && concerns.length > 0 ? count : nothing}</a>`;
  };
  return html`
    <header class=${clusterLabel === undefined ? nothing : 'labelled'}>
      <h1><img src="console.svg" alt="" width="22" height="22"><span class="product">Lockstep</span>${clusterTag()}</h1>
      <nav class="views" aria-label="Views">${views.filter((view) => !(view in parentTabs)).map(link)}</nav>
      ${connection(console)}
      ${
        mustLogIn
          ? nothing
          : html`<button class="bare secrets" title=${showsSecrets ? 'Hide secrets' : 'Show secrets'} aria-pressed=${showsSecrets}
        @click=${() => console.showSecrets(!showsSecrets)}>${icon('eye')}<span class="label">Show secrets</span></button>`
      }
      ${user(console)}
    </header>`;
}

function user(console: Console): TemplateResult | typeof nothing {
  const { name, requiresLogin, mustLogIn } = console.currentUser;
  if (!requiresLogin || mustLogIn || name === undefined) return nothing;
  return html`
    <p class="user">
      <span class="cut" title="Logged in as ${name}"><span class="hidden">Logged in as </span>${name}</span>
      <button class="plain" @click=${() => console.logOut()}>Log out</button>
    </p>`;
}

function connection({ isConnected, lostAt, cluster, base }: Console): TemplateResult {
  const word = isConnected ? 'Connected' : lostAt === undefined ? 'Connecting…' : 'Disconnected';
  const kind = isConnected ? 'good' : lostAt === undefined ? 'pending' : 'bad';
  const name = isConnected ? cluster.status?.name : undefined;
  return html`
    <p id="connection" class="connection ${kind}" role="status" title=${base}>
      <span class="dot" aria-hidden="true"></span><span>${word}</span>
      ${name ? html`<span class="quiet cut">to member ${name}</span>` : nothing}
    </p>`;
}

function toast({ toast }: Console): TemplateResult {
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
