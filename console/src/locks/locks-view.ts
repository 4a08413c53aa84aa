import { bytesFromText } from '@lockstep/client/protocol';
import type { JobStatus } from '@lockstep/election';
import type { LockHolder } from '@lockstep/locks';
import { html, nothing, type TemplateResult } from 'lit-html';
import type { Console } from '../console.ts';
import { fragmentOf, keyAddress, viewAddress } from '../page/address.ts';
import { focus } from '../page/drawing.ts';
import { fault as faultLine } from '../page/parts.ts';
import { countText, keyText, momentText, secondsText } from '../page/wording.ts';
import { locksShown, type ShownLock } from './lock-board.ts';
import { clientText, type LockClient } from './lock-state.ts';

const waitingShown = 8;

/** Shows who holds each lock, semaphore and election, and who waits for it. */
export function locksPanel(console: Console): TemplateResult {
  const { locks, total, fault } = console.locks;
  const { name: chosen } = console.address;
  const more = total > locksShown ? `, ${countText(total - locksShown)} more than listed` : '';
  const isFree = chosen !== undefined && locks?.every(({ name }) => name !== chosen) === true;
  return html`
    <section class="panel wide" aria-label="Locks">
      <div class="bar">
        <h2>Locks and elections <span class="quiet">${locks === undefined ? 'Reading…' : `${countText(total)} in use${more}`}</span></h2>
      </div>
      ${isFree ? html`<p class="notice">No client holds ${textOf(chosen)} or waits for it.</p>` : nothing}
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${console.currentUser.isLimited ? html`<p class="quiet">Your roles permit you to read some keys only: other locks are not listed.</p>` : nothing}
      ${locks !== undefined && total === 0 ? html`<p class="empty">No lock is held, and no election has a candidate.</p>` : nothing}
      <ul class="cards">${locks?.map((lock) => card(console, lock))}</ul>
    </section>`;
}

function card(
  console: Console,
  { name, state, fault }: ShownLock,
): TemplateResult | typeof nothing {
  if (state !== undefined && state.holders.length + state.waiting.length === 0) return nothing;
  const waiting = state?.waiting ?? [];
  return html`
    <li class="card" ?data-reveal=${console.address.name === name}>
      <div class="bar"><h3><a class="name" href=${fragmentOf(viewAddress('locks', name))}>${textOf(name)}</a></h3>${state && html`<span class="tag">${state.title}</span>`}</div>
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${state?.job && runs(console, state.job)}
      ${state?.holders.length === 0 ? html`<p class="quiet">No client holds it.</p>` : nothing}
      <ul class="clients holders" aria-label="Holders">${state?.holders.map((one) => holder(console, one))}</ul>
      ${
        waiting.length === 0
          ? nothing
          : html`
            <p class="quiet">${countText(waiting.length)} waiting</p>
            <ol class="clients queue" aria-label="Waiting">
              ${waiting.slice(0, waitingShown).map((one) => html`<li>${client(one)}${since(console, 'waiting', one)}</li>`)}
            </ol>`
      }
      ${waiting.length > waitingShown ? html`<p class="quiet">${countText(waiting.length - waitingShown)} more</p>` : nothing}
    </li>`;
}

function holder(console: Console, one: LockClient): TemplateResult {
  const lease = console.locks.leaseOf(one.lease);
  const left = lease && Math.max(0, (lease.endsAt - performance.now()) / 1000);
  return html`
    <li>
      ${client(one)}
      ${since(console, 'inOffice' in one ? 'leading' : 'weight' in one ? 'holding' : 'asked', one)}
      ${left === undefined ? nothing : html`<span class="quiet">lease ends in ${secondsText(left)} of ${secondsText(lease?.grantedSeconds ?? 0)}</span>`}
      ${'inOffice' in one ? nothing : release(console, one)}
    </li>`;
}

function release({ locks: { freeing } }: Console, one: LockHolder): TemplateResult {
  if (freeing.told.has(one.key)) {
    return html`<span class="quiet" role="status">Told to stop. Keep this page open until the holder is gone.</span>`;
  }
  const ask = (): void => {
    freeing.ask(one.key);
    focus('release-no');
  };
  if (freeing.asked !== one.key) return html`<button class="plain" @click=${ask}>Release…</button>`;
  const how =
    one.process === undefined
      ? 'It cannot be told first.'
      : 'It is told to stop, and has the time of its lease for that.';
  return html`
    <div class="notice" role="group" aria-label="Release the lock?">
      <p><strong>Take the lock from this holder?</strong> ${how} It may still work when the next holder starts.</p>
      <div class="actions">
        <button class="danger" @click=${() => freeing.free(one)}>Release</button>
        <button id="release-no" @click=${() => freeing.ask(undefined)}>Keep it</button>
      </div>
      ${faultLine('release-fault', freeing.fault)}
    </div>`;
}

function runs({ now }: Console, { lastRun, nextAt, pause }: JobStatus): TemplateResult {
  const next = pause ? 'paused' : nextAt ? momentText(nextAt.getTime(), now) : 'unknown';
  const error = lastRun?.error === undefined ? '' : `: ${textOf(lastRun.error)}`;
  const state = lastRun?.state === 'unknown' ? 'end unknown' : lastRun?.state;
  const last = lastRun
    ? `${momentText(lastRun.startedAt.getTime(), now)}, ${state}${error}`
    : 'never';
  const isBad = lastRun?.state === 'failed' || lastRun?.state === 'unknown';
  return html`<p class=${isBad ? 'fault' : 'quiet'}>Last run: ${last}</p><p class="quiet">Next run: ${next}</p>`;
}

/** Links to the key of the client. */
function client({ key, identity, process = '', lease }: LockClient): TemplateResult {
  const bytes = bytesFromText(key);
  const name = textOf(clientText(identity || process, lease));
  return html`<a class="name" href=${bytes ? fragmentOf(keyAddress(bytes, true)) : nothing} title="Lease ${lease}">${name}</a>`;
}

function since(
  { now }: Console,
  verb: 'waiting' | 'leading' | 'holding' | 'asked',
  one: LockClient,
): TemplateResult | typeof nothing {
  if (one.since === undefined) return nothing;
  const time = one.since.getTime();
  const duration = secondsText((now - time) / 1000);
  return html`<span class="quiet" title=${momentText(time, now)}>${verb === 'asked' ? `asked ${duration} ago` : `${verb} for ${duration}`}</span>`;
}

/** Escapes invisible characters, which any client can write into a name. */
function textOf(text: string): string {
  const bytes = bytesFromText(text);
  return bytes === undefined ? text : keyText(bytes);
}
