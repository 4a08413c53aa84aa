import { bytesFromText } from '@lockstep/client/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import type { Console } from '../console.ts';
import { fragmentOf, keyAddress, viewAddress } from '../page/address.ts';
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
    </li>`;
}

/** Links to the key of the client. */
function client({ key, identity, lease }: LockClient): TemplateResult {
  const bytes = bytesFromText(key);
  const name = textOf(clientText(identity, lease));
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
