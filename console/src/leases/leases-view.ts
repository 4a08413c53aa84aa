import { emptyBytes } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { confirmAction } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { absenceOf, noneVisible } from '../login/absence.ts';
import { keyText } from '../page/key-text.ts';
import type { Listing } from '../page/listing.ts';
import { nameText } from '../page/previews.ts';
import { countText, shortId } from '../page/quantities.ts';
import { searchBar } from '../page/search-view.ts';
import { fragmentOf, keyAddress } from '../page/url-fragment.ts';
import { readOnlyTag, tableHeader, timeLeft } from '../page/widgets.ts';
import { nameOfKey, type ShownLease } from './read-leases.ts';
import { revokeAction } from './revoke-action.ts';

/** How many keys are listed. The chosen lease lists more. */
const keysShown = { usual: 8, chosen: 1_000 };

export function leasesPanel(app: ConsoleState): TemplateResult {
  const { fault, isPartial, unread } = app.leases;
  const listing = app.leases.list(app.address);
  const firstStep = html`<p class="empty">No leases. To create one, open a session or run <code>lockstep lease grant</code>.</p>`;
  return html`
    <section class="panel wide" aria-label="Leases">
      <div class="bar"><h2>Leases <span class="quiet">${totalText(app, listing)}</span></h2></div>
      ${searchBar(app, 'leases', listing, unread === 0 ? undefined : `Reading ${countText(unread)} more…`)}
      ${listing && noLeaseNotice(app, listing)}
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${isPartial ? html`<p class="quiet">Only the leases whose keys you have permission to read are listed.</p>` : nothing}
      ${listing?.total === 0 && unread === 0 ? absence<unknown>(app, firstStep, nothing) : nothing}
      ${
        listing?.rows.length
          ? html`<table class="sheet leases" data-rows>
              ${tableHeader('Name', 'Keys', 'Time left')}
              ${repeat(
                listing.rows,
                ({ id }) => id,
                (lease, at) => row(app, lease, at),
              )}
            </table>`
          : nothing
      }
    </section>`;
}

function absence<Text>(app: ConsoleState, all: Text, limited: Text): Text | undefined {
  const { fault, isPartial } = app.leases;
  const searched = { prefixes: [emptyBytes], fault, isPartial };
  return absenceOf(app.currentUser, searched, { all, some: limited, none: limited });
}

function totalText(
  app: ConsoleState,
  listing: Listing<ShownLease> | undefined,
): string | undefined {
  if (listing === undefined || app.leases.unread > 0)
    return app.leases.fault === undefined ? 'Loading…' : '';
  const total = `${countText(listing.total)} in use`;
  return listing.total > 0 ? total : absence(app, total, noneVisible);
}

function noLeaseNotice(app: ConsoleState, { rows }: Listing<ShownLease>): unknown {
  const { name: chosen } = app.address;
  if (
    chosen === undefined ||
    chosen !== app.leases.checkedName ||
    rows.some(({ id }) => id === chosen)
  )
    return nothing;
  const isId = /^-?\d+$/.test(chosen);
  const text = isId
    ? absence(
        app,
        `Lease ${shortId(chosen)} has expired or was revoked.`,
        `Lease ${shortId(chosen)} is not among those that you can view.`,
      )
    : `${nameText(chosen)} is not a lease ID.`;
  return text === undefined ? nothing : html`<p class="notice">${text}</p>`;
}

function row(app: ConsoleState, lease: ShownLease, at: number): TemplateResult {
  const { id, name, keys } = lease;
  const { address, currentUser } = app;
  const isChosen = address.name === id;
  const href = fragmentOf({ ...address, name: id });
  const mayWrite =
    currentUser.mayWriteSome(emptyBytes) && keys.every((key) => currentUser.mayWrite(key));
  const revoke = html`<button data-row tabindex=${at === 0 ? 0 : -1} aria-label="Revoke ${name}"
    @click=${() => confirmAction(app, revokeAction(lease))}>Revoke…</button>`;
  return html`
    <tbody class="lease" ?data-reveal=${isChosen}>
      <tr>
        <th scope="row"><a class="name" href=${href} title="Lease ${id}"><span class="full-name">${name}</span></a></th>
        <td><p class="keys-of">${keysOf(lease, isChosen, href)}${isChosen ? html`<span class="quiet mono">id ${id}</span>` : nothing}</p></td>
        <td>${timeLeft(lease)}</td>
        <td class="end">${mayWrite ? revoke : readOnlyTag()}</td>
      </tr>
    </tbody>`;
}

function keysOf({ id, keys }: ShownLease, isChosen: boolean, href: string): unknown {
  if (keys.length === 0) return html`<span class="quiet">no keys</span>`;
  const links = keys
    .slice(0, isChosen ? keysShown.chosen : keysShown.usual)
    .map(
      (key) =>
        html`<a href=${fragmentOf(keyAddress(key, true))} title=${keyText(key)}>${nameOfKey(key, id)}</a>`,
    );
  if (links.length === keys.length) return links;
  const more = `${countText(keys.length - links.length)} more`;
  return html`${links}${isChosen ? html`<span class="quiet">${more}</span>` : html`<a href=${href}>${more}</a>`}`;
}
