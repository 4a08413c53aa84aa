import { html, nothing, type TemplateResult } from 'lit-html';
import { fleetPanel } from '../../../recipes/reboot-coordinator/console/fleet-view.ts';
import type { Console } from '../console.ts';
import { keyPanel } from '../editor/key-view.ts';
import { newKeyPanel } from '../editor/new-key-view.ts';
import { eventsPanel } from '../history/events-view.ts';
import { listPanel } from '../keys/list-view.ts';
import { treePanel } from '../keys/tree-view.ts';
import { leasesPanel } from '../leases/leases-view.ts';
import { locksPanel } from '../locks/locks-view.ts';
import { loginPanel } from '../login/login-view.ts';
import { membersPanel } from '../members/members-view.ts';
import { notices } from '../members/notices-view.ts';
import { dialog } from '../transfer/dialog-view.ts';
import { fragmentOf, type View, viewAddress, views } from './address.ts';
import { icon } from './icons.ts';
import { tool } from './parts.ts';
import { keyText } from './wording.ts';

const titles: Readonly<Record<View, string>> = {
  keys: 'Keys',
  events: 'Events',
  leases: 'Leases',
  locks: 'Locks',
  fleet: 'Fleet',
  members: 'Members',
};

const panels: Readonly<Record<View, (console: Console) => TemplateResult>> = {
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
    <main class="view-${view} ${(open ?? creating) ? 'has-open' : ''}">${panels[view](console)}</main>
    ${dialog(console)}
    ${toast(console)}`;
}

/** Names the address, for bookmarks and the browser's history. */
export function titleOf({ address: { view, name, key, folder } }: Console): string {
  return `${name ?? (keyText(key ?? folder) || titles[view])} · Lockstep`;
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
    // Reading `scrollTop` makes the browser lay out the page.
    if ((scrolledTo.get(box) ?? 0) !== top && box.scrollTop !== top) box.scrollTop = top;
    scrolledTo.set(box, top);
  }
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
  const link = (view: View) => {
    const isCurrent = console.view === view;
    // From another view, the link returns to the place that the user has left.
    const address = view === 'keys' && !isCurrent ? console.keys.address : viewAddress(view);
    return html`<a href=${fragmentOf(address)} aria-current=${isCurrent ? 'page' : 'false'}>${titles[view]}</a>`;
  };
  return html`
    <header>
      <h1><img src="/console.svg" alt="" width="22" height="22">Lockstep</h1>
      <nav class="views" aria-label="Views">${views.map(link)}</nav>
      ${connection(console)}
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

function connection({ isConnected, lostAt, cluster, origin }: Console): TemplateResult {
  const word = isConnected ? 'Connected' : lostAt === undefined ? 'Connecting…' : 'Disconnected';
  const kind = isConnected ? 'good' : lostAt === undefined ? 'pending' : 'bad';
  const name = isConnected ? cluster.status?.name : undefined;
  return html`
    <p id="connection" class="connection ${kind}" role="status" title=${origin}>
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
        ${message.undo && html`<button @click=${message.undo}>${icon('undo')}Undo</button>`}
        ${tool('close', 'Dismiss', () => toast.show(undefined), 'bare')}
      </div>`;
  return html`<div id="toast" role="status">${shown}</div>`;
}
