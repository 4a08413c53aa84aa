import { bytesFromText } from '@lockstep/client/protocol';
import {
  type HostSign,
  hostName,
  hostSigns,
  marksOf,
  orderText,
  signsOf,
  signText,
} from '@lockstep/reboot-coordinator/description';
import type { Block, GroupStatus, HostStatus } from '@lockstep/reboot-coordinator/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { Console } from '../../../console/src/console.ts';
import { fragmentOf, keyAddress, viewAddress } from '../../../console/src/page/address.ts';
import { tool } from '../../../console/src/page/parts.ts';
import { countOf, countText, momentText, secondsText } from '../../../console/src/page/wording.ts';
import type { FleetBoard } from './fleet-board.ts';
import { type FleetPicture, type GroupPicture, symbols } from './fleet-picture.ts';

/** Maximum number of fleet-wide reasons to show; others are only counted. */
const blocksShown = 5;
const hostsInOverview = 20;

/** Shows the hosts in a grid, by group, and the details of the selected host. */
export function fleetPanel(console: Console): TemplateResult {
  const { picture, fault, chosen } = console.fleet;
  return html`
    <section class="panel fleet" aria-label="Fleet">
      <div class="bar"><h2>Fleet</h2></div>
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${
        picture !== undefined
          ? isEmpty(picture)
            ? beginning()
            : board(console, picture)
          : fault === undefined
            ? html`<p class="quiet" role="status">Reading…</p>`
            : nothing
      }
    </section>
    ${
      picture === undefined || isEmpty(picture)
        ? nothing
        : html`
          <section class="panel side host ${chosen === undefined ? 'none' : ''}" aria-label="Host">
            ${chosen === undefined ? overview(picture) : hostDetail(console, picture, chosen)}
          </section>`
    }`;
}

function isEmpty({ groups, status }: FleetPicture): boolean {
  return groups.length === 0 && status.blocks.length === 0;
}

function beginning(): TemplateResult {
  return html`
    <div class="empty">
      <p>No hosts are registered for coordinated reboots.</p>
      <p>Declare a group, then start the agent on each of its hosts:</p>
      <pre>lockstep reboot groups set web --limit 1
lockstep reboot agent --group web</pre>
    </div>`;
}

/** Lists the hosts that reboot or wait, while no host is chosen. */
function overview({ status: { hosts, at } }: FleetPicture): TemplateResult {
  const busy = hosts.filter(({ state }) => state !== 'idle' && state !== 'done');
  const inOrder = busy.toSorted((a, b) => (a.position ?? 0) - (b.position ?? 0));
  const line = (host: HostStatus) => html`
    <li class="standing ${host.state}">
      <span class="sign" aria-hidden="true">${symbols[host.state]}</span>
      <a class="name cut" href=${fragmentOf(viewAddress('fleet', host.id))} tabindex="-1">${hostName(host)}</a>
      <span class="quiet">${signText(host.state)} for ${secondsText((at - host.since) / 1000)}</span>
    </li>`;
  return html`
    <div class="bar"><h2>${busy.length === 0 ? 'No host reboots or waits' : 'Now and next'}</h2></div>
    <ol class="next">${inOrder.slice(0, hostsInOverview).map(line)}</ol>
    ${busy.length > hostsInOverview ? html`<p class="quiet">${countText(busy.length - hostsInOverview)} more</p>` : nothing}
    <p class="quiet">Choose a host to see its state, and why it waits.</p>`;
}

function board(console: Console, picture: FleetPicture): TemplateResult {
  const { fleet } = console;
  const { blocks } = picture.status;
  const only = fleet.only;
  const isShown = (host: HostStatus) => only === undefined || signsOf(host).includes(only);
  let room = fleet.cellsMax;
  const groups = picture.groups.map(({ status, hosts, slots }) => {
    const shown = only === undefined ? hosts : hosts.filter(isShown);
    const drawn = shown.slice(0, Math.max(0, room));
    room -= shown.length;
    return { status, hosts: drawn, slots };
  });
  if (room < 0) fleet.drawMore();
  const active = fleet.active === undefined ? undefined : picture.hosts.get(fleet.active);
  // Only one cell is in the tab order; the arrow keys move from there.
  const tabbed =
    active !== undefined && isShown(active)
      ? active.id
      : groups.find(({ hosts }) => hosts.length > 0)?.hosts[0]?.id;
  const choose = (event: Event) => {
    const cell = event.target instanceof Element ? event.target.closest('[data-host]') : null;
    if (!(cell instanceof HTMLElement)) return;
    console.go(
      viewAddress('fleet', cell.dataset.host),
      fleet.chosen === undefined ? 'push' : 'replace',
    );
  };
  return html`
    ${blocks.slice(0, blocksShown).map(({ message }) => html`<p class="notice">Nothing is granted: ${message}</p>`)}
    ${blocks.length > blocksShown ? html`<p class="quiet">${countText(blocks.length - blocksShown)} more reasons</p>` : nothing}
    ${legend(fleet, picture)}
    <div class="groups" @focusin=${choose} @click=${choose} @keydown=${moveInGrid}>
      ${repeat(
        groups,
        ({ status }) => status.name,
        (group) => groupSection(group, { tabbed, chosen: fleet.chosen, now: picture.status.at }),
      )}
    </div>`;
}

/** Shows the number of hosts per sign. Each button filters the hosts by its sign. */
function legend(fleet: FleetBoard, { counts, hosts }: FleetPicture): TemplateResult {
  const button = (sign: HostSign) => html`
      <button class="sign-of ${sign}" aria-pressed=${fleet.only === sign}
        @click=${() => fleet.showOnly(fleet.only === sign ? undefined : sign)}
        ><span class="sign" aria-hidden="true">${symbols[sign]}</span>${signText(sign)}
        <span class="number">${countText(counts.get(sign) ?? 0)}</span></button>`;
  return html`
    <div class="legend" role="group" aria-label="Show only">
      <span class="quiet">${countOf(hosts.size, 'host')}</span>
      ${hostSigns.filter((sign) => counts.has(sign) || fleet.only === sign).map(button)}
    </div>`;
}

interface Shown {
  readonly tabbed: string | undefined;
  readonly chosen: string | undefined;
  readonly now: number;
}

function groupSection({ status, hosts, slots }: GroupPicture, shown: Shown): TemplateResult {
  const { name, waiting } = status;
  return html`
    <section class="group" aria-label="Group ${name}">
      <div class="group-head">
        <h3>${name}</h3>
        <span>${slots}</span>
        <span><strong>${countText(waiting)}</strong> waiting</span>
        <span class="quiet">${countOf(status.hosts, 'host')}</span>
        ${groupTags(status)}
      </div>
      ${sentencesOf(status).map((text) => html`<p class="quiet">${text}</p>`)}
      <ul class="cells">
        ${repeat(
          hosts,
          ({ id }) => id,
          (host) => cell(host, shown),
        )}
      </ul>
    </section>`;
}

function sentencesOf({ blocks, heldBack, standstill }: GroupStatus): string[] {
  const texts = blocks.filter(isWorthASentence).map(({ message }) => message);
  if (standstill !== undefined && !isWorthASentence(standstill.block)) {
    texts.push(`${standstill.name} cannot reboot: ${standstill.block.message}`);
  }
  return heldBack === undefined ? texts : [...texts, heldBack];
}

function isWorthASentence({ kind }: Block): boolean {
  return kind === 'breaker_open' || kind === 'undeclared_group' || kind === 'clock';
}

function groupTags({ blocks, isBreakerOpen, paused }: GroupStatus): TemplateResult {
  const tag = (kind: string, text: string, title: string) =>
    html`<span class="tag ${kind}" title=${title}>${text}</span>`;
  const window = blocks.find(({ kind }) => kind === 'window_closed');
  const undeclared = blocks.find(({ kind }) => kind === 'undeclared_group');
  return html`
    ${undeclared === undefined ? nothing : tag('bad', 'not declared', undeclared.message)}
    ${isBreakerOpen ? tag('bad', 'breaker open', '') : nothing}
    ${paused === undefined ? nothing : tag('warn', `paused by ${orderText(paused)}`, momentText(paused.at))}
    ${window === undefined ? nothing : tag('warn', window.until === undefined ? 'window never opens' : `window closed until ${momentText(window.until)}`, window.message)}`;
}

/** Redraws only changed cells, because a fleet may have thousands. */
function cell(host: HostStatus, { tabbed, chosen, now }: Shown): unknown {
  const { id, state, version, since, isAlive, paused, isQuarantined } = host;
  const name = hostName(host);
  const isTabbed = id === tabbed;
  const isChosen = id === chosen;
  const time = secondsText((now - since) / 1000);
  const seen = [state, name, version, time, isAlive, paused, isQuarantined, isTabbed, isChosen];
  return guard(
    seen,
    () => html`
      <li>
        <button class="cell ${state} ${isAlive ? '' : 'not-there'}" data-host=${id} tabindex=${isTabbed ? 0 : -1}
          aria-current=${isChosen} ?data-reveal=${isChosen}>
          <span class="sign" aria-hidden="true">${symbols[state]}</span>
          <span class="name cut">${name}</span>
          <span class="doing cut">${signText(state)} <span class="since">${time}</span></span>
          <span class="version cut">${version ?? '–'}</span>
          ${markLines(host)}
        </button>
      </li>`,
  );
}

function markLines(host: HostStatus): TemplateResult | typeof nothing {
  const found = marksOf(host);
  if (found.length === 0) return nothing;
  const line = (mark: HostSign) => html`
    <span class="mark ${mark}"><span class="sign" aria-hidden="true">${symbols[mark]}</span>${signText(mark)}</span>`;
  return html`<span class="marks">${found.map(line)}</span>`;
}

function hostDetail(console: Console, picture: FleetPicture, id: string): TemplateResult {
  const host = picture.hosts.get(id);
  const close = tool('close', 'Close', () => console.go(viewAddress('fleet')), 'bare');
  if (host === undefined) {
    return html`
      <div class="title"><h2>${id}</h2>${close}</div>
      <p class="notice" role="status">This host is not registered any more.</p>`;
  }
  const { at } = picture.status;
  const key = bytesFromText(console.fleet.keyOf(id));
  return html`
    <div class="title">
      <h2>${hostName(host)}</h2>
      ${close}
    </div>
    <p class="standing ${host.state}">
      <span class="sign" aria-hidden="true">${symbols[host.state]}</span>
      <strong>${signText(host.state)}</strong> since ${momentText(host.since)}
      <span class="quiet">${secondsText((at - host.since) / 1000)}</span>
    </p>
    ${marksOf(host).map((mark) => html`<p class="standing ${mark}"><span class="sign" aria-hidden="true">${symbols[mark]}</span> ${signText(mark)}</p>`)}
    ${host.whyNot === undefined ? nothing : whyNot(host.whyNot)}
    <dl class="pairs">${facts(host)}</dl>
    ${key && html`<a class="button" href=${fragmentOf(keyAddress(key, true))}>Open its record</a>`}`;
}

function whyNot(blocks: readonly Block[]): TemplateResult {
  return html`
    <div class="why-not">
      <h3>Why it has no slot yet</h3>
      <ul>${blocks.map(
        ({ message, until }) => html`
        <li>${message}${until === undefined ? nothing : html` <span class="quiet">until ${momentText(until)}</span>`}</li>`,
      )}
      </ul>
    </div>`;
}

function facts(host: HostStatus): readonly (TemplateResult | typeof nothing)[] {
  const { request, grant, failure, paused, loop, position } = host;
  const fact = (name: string, value: string | undefined) =>
    value === undefined || value === '' ? nothing : html`<dt>${name}</dt><dd>${value}</dd>`;
  const moment = (time: number | undefined) => (time === undefined ? undefined : momentText(time));
  return [
    fact('Reason', request?.reason),
    fact('Cannot tell its need', host.unknownNeed?.why),
    fact('Asked', moment(request?.at)),
    fact('Position', position === undefined ? undefined : `${countText(position)} in its group`),
    fact('Grant', grant?.id),
    fact('Granted', moment(grant?.at)),
    fact('Start by', moment(grant?.startBy)),
    fact('Reboot by', moment(grant?.rebootBy)),
    fact('Overdue in', host.overdueIn),
    fact('Failure', failure && `${failure.reason} (${momentText(failure.at)})`),
    fact('Gave back', request?.gaveBack),
    fact('Paused by', paused && orderText(paused)),
    fact('Reboots', loop && loop.boots > 0 ? `${loop.boots} for ${loop.cause}` : undefined),
    fact('Version', host.version),
    fact('Target', request?.target),
    fact('Group', host.group),
    fact('Zone', host.zone),
    fact('Id', host.id),
    fact('Boot id', host.bootId),
    fact('Client', host.via === 'agent' ? 'agent' : 'FleetLock'),
    fact('Member', host.member),
  ];
}

/** Moves the focus in the grid with the arrow keys. The number of columns depends on the width of the page. */
function moveInGrid(event: KeyboardEvent): void {
  if (event.ctrlKey || event.metaKey || event.altKey || !(event.target instanceof Element)) return;
  const from = event.target.closest<HTMLElement>('[data-host]');
  if (from === null || !(event.currentTarget instanceof Element)) return;
  const cells = [...event.currentTarget.querySelectorAll<HTMLElement>('[data-host]')];
  const target = targetOf(event.key, cells, from);
  if (target === undefined) return;
  event.preventDefault();
  target.focus();
}

/** Returns the cell to focus, or undefined for other keys. */
function targetOf(
  key: string,
  cells: readonly HTMLElement[],
  from: HTMLElement,
): HTMLElement | undefined {
  const at = cells.indexOf(from);
  switch (key) {
    case 'ArrowRight':
      return cells[at + 1] ?? from;
    case 'ArrowLeft':
      return cells[at - 1] ?? from;
    case 'ArrowDown':
      return inNextRow(cells.slice(at + 1), from);
    case 'ArrowUp':
      return inNextRow(cells.slice(0, at).reverse(), from);
    case 'PageDown':
      return cells.slice(at + 1).find((cell) => groupOf(cell) !== groupOf(from)) ?? cells.at(-1);
    case 'PageUp':
      return firstOfGroupBefore(cells, at, from);
    case 'Home':
      return cells[0];
    case 'End':
      return cells.at(-1);
    default:
      return undefined;
  }
}

/**
 * Returns the horizontally closest cell in the next row.
 * @param ahead the cells in the direction of the move, nearest first.
 */
function inNextRow(ahead: readonly HTMLElement[], from: HTMLElement): HTMLElement {
  const { top, left } = from.getBoundingClientRect();
  let row: number | undefined;
  let best = from;
  let bestAway = Number.POSITIVE_INFINITY;
  for (const cell of ahead) {
    const box = cell.getBoundingClientRect();
    if (box.top === top) continue;
    row ??= box.top;
    if (box.top !== row) break;
    const away = Math.abs(box.left - left);
    if (away < bestAway) [best, bestAway] = [cell, away];
  }
  return best;
}

function firstOfGroupBefore(
  cells: readonly HTMLElement[],
  at: number,
  from: HTMLElement,
): HTMLElement | undefined {
  const before = cells.slice(0, at).findLast((cell) => groupOf(cell) !== groupOf(from));
  const group = groupOf(before ?? from);
  return cells.find((cell) => groupOf(cell) === group);
}

function groupOf(cell: HTMLElement): Element | null {
  return cell.closest('.cells');
}
