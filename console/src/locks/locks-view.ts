import { bytesFromText, emptyBytes } from '@lockstep/client/internal/protocol';
import type { Observation, ObservedQueue, QueueClient } from '@lockstep/election/internal';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { rowActions } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { absenceOf, noneVisible } from '../login/absence.ts';
import { emptyPage } from '../page/empty-states.ts';
import { failureText } from '../page/failure-text.ts';
import { bytesOf, nameText } from '../page/previews.ts';
import { countText } from '../page/quantities.ts';
import { searchBar } from '../page/search-view.ts';
import { formatTime, secondsText } from '../page/times.ts';
import { fragmentOf, keyAddress, viewAddress } from '../page/url-fragment.ts';
import { tableHeader, timeLeft } from '../page/widgets.ts';
import { isHolder, releaseAction } from './lock-actions.ts';
import type { LockListing } from './lock-search.ts';
import { clientText } from './lock-state.ts';

/** How many waiters are listed. The chosen lock lists more. */
const waitingShown = { usual: 8, chosen: 1_000 };

/** Shows who holds each lock, semaphore and election, and who waits for it. */
export function locksPanel(app: ConsoleState): TemplateResult {
  const { fault } = app.locks;
  const listing = app.locks.list('locks', app.address);
  const { isLimited } = app.currentUser;
  return html`
    <section class="panel wide" aria-label="Locks">
      <div class="bar">
        <h2>Locks and elections <span class="quiet">${totalText(app, listing, 'in use')}</span></h2>
        <a class="button plain" href=${fragmentOf(viewAddress('leases'))}>Leases</a>
      </div>
      ${searchBar(app, 'locks', listing)}
      ${listing && noHolderNotice(app, listing)}
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${isLimited ? html`<p class="quiet">Only the locks you have permission to read are listed.</p>` : nothing}
      ${listing?.total === 0 ? emptyList(app, emptyPage('locks', 'There are no active locks or elections.')) : nothing}
      ${
        listing?.rows.length
          ? html`<table class="sheet locks">
              ${tableHeader('Name', 'Client', 'State', 'Lease')}
              ${repeat(
                listing.rows,
                ({ name, kind }) => `${kind} ${name}`,
                (lock) => lockRows(app, lock),
              )}
            </table>`
          : nothing
      }
    </section>`;
}

/** Returns the count in the heading of the Locks or the Jobs page. */
export function totalText(
  { locks, currentUser }: ConsoleState,
  listing: LockListing | undefined,
  state: string,
): string {
  if (listing === undefined) return locks.fault === undefined ? 'Loading…' : '';
  const total = `${countText(listing.total)} ${state}`;
  if (listing.total > 0) return total;
  const searched = { prefixes: [emptyBytes], fault: locks.fault };
  return (
    absenceOf(currentUser, searched, { all: total, some: noneVisible, none: noneVisible }) ?? ''
  );
}

/** Shows the first steps on the Locks or the Jobs page, if the whole store has none of them. */
export function emptyList({ currentUser, locks }: ConsoleState, content: TemplateResult): unknown {
  const searched = { prefixes: [emptyBytes], fault: locks.fault };
  const all = html`<div class="empty">${content}</div>`;
  return absenceOf<unknown>(currentUser, searched, { all, some: nothing, none: nothing });
}

function noHolderNotice(
  { locks, currentUser, address: { name } }: ConsoleState,
  { rows }: LockListing,
): TemplateResult | typeof nothing {
  if (name === undefined || rows.some((lock) => lock.name === name)) return nothing;
  if (locks.checked?.jobs.some((job) => job.name === name))
    return html`<p class="notice">${nameText(name)} is <a href=${fragmentOf(viewAddress('jobs', name))}>a job</a>.</p>`;
  const denied = `You are not allowed to read the lock ${nameText(name)}.`;
  const text = absenceOf(
    currentUser,
    { prefixes: [bytesOf(`${name}/`)], fault: locks.fault },
    { all: `No client is holding or waiting for ${nameText(name)}.`, some: denied, none: denied },
  );
  return text === undefined ? nothing : html`<p class="notice">${text}</p>`;
}

function lockRows(app: ConsoleState, lock: Observation): TemplateResult {
  const { name } = lock;
  const href = fragmentOf({ ...app.address, name });
  const isChosen = app.address.name === name;
  const isStalled = app.locks.checked?.problems.has(lock) === true;
  const { holders = [], waiting = [] } = lock.type === 'queue' ? lock.state : {};
  const shown = waiting.slice(0, isChosen ? waitingShown.chosen : waitingShown.usual);
  const more = `${countText(waiting.length - shown.length)} more waiting`;
  const note = (text: unknown) => ({ kind: 'note', cells: html`<td colspan="4">${text}</td>` });
  const rows = [
    ...(lock.type === 'unreadable'
      ? [note(html`<span class="fault">${unreadText(lock)}</span>`)]
      : []),
    ...(lock.type === 'uncontended' ? [note(html`<span class="quiet">Loading…</span>`)] : []),
    ...holders.map((one) => ({ kind: 'holder', cells: holderCells(app, name, one) })),
    ...shown.map((one, at) => ({ kind: 'waiter', cells: waiterCells(app, one, at, isStalled) })),
    ...(shown.length < waiting.length
      ? [note(isChosen ? more : html`<a href=${href}>${more}</a>`)]
      : []),
  ];
  const head = html`
    <th scope="rowgroup" rowspan=${rows.length}>
      <a class="name" href=${href}>${nameText(name)}</a>
      <span class="sub">${lock.type === 'queue' ? kindText(lock) : nothing}</span>
    </th>`;
  return html`
    <tbody ?data-reveal=${isChosen}>
      ${rows.map(({ kind, cells }, at) => html`<tr class=${kind}>${at === 0 ? head : nothing}${cells}</tr>`)}
    </tbody>`;
}

export function unreadText({ error }: { readonly error: Error }): string {
  return failureText(error, 'read all of its keys');
}

function kindText({ kind, state: { holders, inUse, limit } }: ObservedQueue): string {
  if (kind === 'semaphore') return `semaphore, ${inUse} of ${limit} in use`;
  if (kind === 'rwlock')
    return holders.some((one) => 'mode' in one && one.mode === 'write')
      ? 'write lock'
      : 'read lock';
  return kind === 'election' ? kind : kind === undefined ? 'lock or election' : 'lock';
}

function holderCells(app: ConsoleState, name: string, one: QueueClient): TemplateResult {
  const lease = app.locks.leaseOf(one.lease);
  // Whether `since` is the time of acquisition. A lock records only when it was requested, and the
  // holder may have waited after that.
  const isExact = !isHolder(one) || 'weight' in one;
  const elapsed = isExact
    ? elapsedLabel(app, one, 'for')
    : elapsedLabel(app, one, '(requested', ' ago)');
  const freedBy = isHolder(one) ? one.freedBy : undefined;
  const tag =
    freedBy !== undefined
      ? html`<span class="tag warn">asked to stop</span>`
      : html`<span class="tag good">${isHolder(one) ? 'held' : 'leader'}</span>`;
  return html`
    <td>${clientLink(one)}</td>
    <td>${tag} ${freedBy === undefined ? elapsed : nothing} ${blockedTag(app, one)}
      ${freedBy === undefined ? nothing : html`<span class="sub">Asked by ${nameText(freedBy)}. If it keeps the lock, release it again.</span>`}</td>
    <td>${lease && timeLeft(lease)}</td>
    <td class="end">${isHolder(one) ? rowActions(app, [releaseAction(name, one)]) : nothing}</td>`;
}

function blockedTag(
  { now }: ConsoleState,
  { blocked }: QueueClient,
): TemplateResult | typeof nothing {
  if (blocked === undefined) return nothing;
  const seconds = Math.max(0, now - blocked.since.getTime()) / 1000;
  return html`<span class="tag ${blocked.isWithinMaxMs ? '' : 'bad'}">event loop blocked for ${secondsText(seconds)}</span>`;
}

function waiterCells(
  app: ConsoleState,
  one: QueueClient,
  at: number,
  isStalled: boolean,
): TemplateResult {
  const isLong = at === 0 && isStalled;
  return html`
    <td><span class="place-in-queue">${at + 1}</span>${clientLink(one)}</td>
    <td colspan="3"><span class="tag ${isLong ? 'warn' : ''}">waiting${'mode' in one ? ` to ${one.mode}` : nothing}</span> ${elapsedLabel(app, one, 'for')}</td>`;
}

/** Renders a holder's or waiter's name as a link to its queue entry. */
export function clientLink(one: QueueClient): TemplateResult {
  const bytes = bytesFromText(one.key);
  return html`<a class="name" href=${bytes ? fragmentOf(keyAddress(bytes, true)) : nothing} title=${nameText(one.process ?? `Lease ${one.lease}`)}>${nameText(clientText(one))}</a>`;
}

function elapsedLabel(
  { now }: ConsoleState,
  one: QueueClient,
  words: string,
  end = '',
): TemplateResult | typeof nothing {
  const time = one.since?.getTime();
  if (time === undefined || Number.isNaN(time)) return nothing;
  return html`<span class="quiet" title=${formatTime(time, now)}>${words} ${secondsText((now - time) / 1000)}${end}</span>`;
}
