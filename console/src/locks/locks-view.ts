import { bytesFromText } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { emptyPage } from '../page/empty-states.ts';
import { countText, formatTime, nameText, secondsText } from '../page/format.ts';
import { fragmentOf, keyAddress, viewAddress } from '../page/url-fragment.ts';
import { tableHeader, timeLeft } from '../page/widgets.ts';
import { isHolder, longWaitSince, releaseAction } from './lock-actions.ts';
import { clientText, type LockClient } from './lock-state.ts';
import { locksShown, type ShownLock } from './locks-model.ts';

const waitingShown = 8;

/** Shows who holds each lock, semaphore and election, and who waits for it. */
export function locksPanel(app: ConsoleState): TemplateResult {
  const { locks, total, fault } = app.locks;
  const { name: chosen } = app.address;
  const more = total > locksShown ? `, ${countText(total - locksShown)} not shown` : '';
  const used = locks?.filter(
    ({ state }) => !state || state.holders.length + state.waiting.length > 0,
  );
  const isHidden = app.currentUser.isLimited && used?.length === 0;
  const isFree = chosen !== undefined && used?.every(({ name }) => name !== chosen) === true;
  return html`
    <section class="panel wide" aria-label="Locks">
      <div class="bar">
        <h2>Locks and elections <span class="quiet">${locks === undefined ? 'Loading…' : isHidden ? 'none visible to you' : `${countText(total)} in use${more}`}</span></h2>
        <a class="button plain" href=${fragmentOf(viewAddress('leases'))}>Leases</a>
      </div>
      ${isFree ? noHolderNotice(app, chosen) : nothing}
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${app.currentUser.isLimited ? html`<p class="quiet">Only the locks you have permission to read are listed.</p>` : nothing}
      ${used?.length === 0 && !isHidden ? html`<div class="empty">${emptyPage('locks', 'There are no active locks or elections.')}</div>` : nothing}
      ${
        used?.length
          ? html`<table class="sheet locks">
              ${tableHeader('Name', 'Client', 'State', 'Lease')}
              ${repeat(
                used,
                ({ name, kind }) => `${kind} ${name}`,
                (lock) => lockRows(app, lock),
              )}
            </table>`
          : nothing
      }
    </section>`;
}

function noHolderNotice({ locks }: ConsoleState, name: string): TemplateResult {
  return locks.jobs?.some((job) => job.name === name)
    ? html`<p class="notice">${nameText(name)} is <a href=${fragmentOf(viewAddress('jobs', name))}>a job</a>.</p>`
    : html`<p class="notice">No client is holding or waiting for ${nameText(name)}.</p>`;
}

function lockRows(app: ConsoleState, lock: ShownLock): TemplateResult {
  const { name, state, fault } = lock;
  const { holders = [], waiting = [] } = state ?? {};
  const note = (text: unknown) => ({ kind: 'note', cells: html`<td colspan="4">${text}</td>` });
  const rows = [
    ...(fault === undefined ? [] : [note(html`<span class="fault">${fault}</span>`)]),
    ...holders.map((one) => ({ kind: 'holder', cells: holderCells(app, name, one) })),
    ...waiting
      .slice(0, waitingShown)
      .map((one, at) => ({ kind: 'waiter', cells: waiterCells(app, lock, one, at) })),
    ...(waiting.length > waitingShown
      ? [note(`${countText(waiting.length - waitingShown)} more waiting`)]
      : []),
  ];
  const head = html`
    <th scope="rowgroup" rowspan=${rows.length}>
      <a class="name" href=${fragmentOf(viewAddress('locks', name))}>${nameText(name)}</a>
      <span class="sub">${state?.title}</span>
    </th>`;
  return html`
    <tbody ?data-reveal=${app.address.name === name}>
      ${rows.map(({ kind, cells }, at) => html`<tr class=${kind}>${at === 0 ? head : nothing}${cells}</tr>`)}
    </tbody>`;
}

function holderCells(app: ConsoleState, name: string, one: LockClient): TemplateResult {
  const lease = app.locks.leaseOf(one.lease);
  // Whether `since` is the time of acquisition. A lock records only when it was requested, and the
  // holder may have waited after that.
  const isExact = !isHolder(one) || 'weight' in one;
  return html`
    <td>${clientLink(one)}</td>
    <td><span class="tag good">${isHolder(one) ? 'held' : 'leader'}</span> ${isExact ? elapsedLabel(app, one, 'for') : elapsedLabel(app, one, '(requested', ' ago)')}</td>
    <td>${lease && timeLeft(lease)}</td>
    <td class="end">${isHolder(one) ? actionButtons(app, [releaseAction(name, one)]) : nothing}</td>`;
}

function waiterCells(
  app: ConsoleState,
  lock: ShownLock,
  one: LockClient,
  at: number,
): TemplateResult {
  const isLong = at === 0 && longWaitSince(lock, app.now) !== undefined;
  return html`
    <td><span class="place-in-queue">${at + 1}</span>${clientLink(one)}</td>
    <td colspan="3"><span class="tag ${isLong ? 'warn' : ''}">waiting</span> ${elapsedLabel(app, one, 'for')}</td>`;
}

/** Renders a holder's or waiter's name as a link to its queue entry. */
export function clientLink(one: LockClient): TemplateResult {
  const bytes = bytesFromText(one.key);
  return html`<a class="name" href=${bytes ? fragmentOf(keyAddress(bytes, true)) : nothing} title=${nameText(one.process ?? `Lease ${one.lease}`)}>${nameText(clientText(one))}</a>`;
}

function elapsedLabel(
  { now }: ConsoleState,
  one: LockClient,
  words: string,
  end = '',
): TemplateResult | typeof nothing {
  const time = one.since?.getTime();
  if (time === undefined || Number.isNaN(time)) return nothing;
  return html`<span class="quiet" title=${formatTime(time, now)}>${words} ${secondsText((now - time) / 1000)}${end}</span>`;
}
