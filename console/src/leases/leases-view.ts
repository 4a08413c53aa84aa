import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { confirmAction } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { countText, shortId } from '../page/format.ts';
import { keyText } from '../page/key-text.ts';
import { fragmentOf, keyAddress, viewAddress } from '../page/url-fragment.ts';
import { readOnlyText, tableHeader, timeLeft } from '../page/widgets.ts';
import { leasesShown, nameOfKey, type ShownLease } from './leases-model.ts';
import { revokeAction } from './revoke-action.ts';

const keysShown = 8;

export function leasesPanel(app: ConsoleState): TemplateResult {
  const { leases, total, fault: failure } = app.leases;
  const { name: chosen } = app.address;
  const more = total > leasesShown ? `, ${countText(total - leasesShown)} not shown` : '';
  const isGone = chosen !== undefined && leases?.every(({ id }) => id !== chosen) === true;
  return html`
    <section class="panel wide" aria-label="Leases">
      <div class="bar"><h2>Leases <span class="quiet">${leases === undefined ? (failure === undefined ? 'Loading…' : '') : `${countText(total)} in use${more}`}</span></h2></div>
      ${failure === undefined ? nothing : html`<p class="fault">${failure}</p>`}
      ${isGone ? html`<p class="notice">Lease ${shortId(chosen)} has expired or was revoked.</p>` : nothing}
      ${leases?.length === 0 ? html`<p class="empty">No leases. To create one, open a session or run <code>lockstep lease grant</code>.</p>` : nothing}
      ${
        leases?.length
          ? html`<table class="sheet leases" data-rows>
              ${tableHeader('Name', 'Keys', 'Time left')}
              ${repeat(
                leases,
                ({ id }) => id,
                (lease, at) => row(app, lease, at),
              )}
            </table>`
          : nothing
      }
    </section>`;
}

function row(app: ConsoleState, lease: ShownLease, at: number): TemplateResult {
  const { id, name, keys } = lease;
  const isChosen = app.address.name === id;
  const mayWrite = keys?.every((key) => app.currentUser.mayWrite(key)) ?? false;
  const ask = () => confirmAction(app, revokeAction(lease, keys ?? []));
  return html`
    <tbody class="lease" ?data-reveal=${isChosen}>
      <tr>
        <th scope="row"><a class="name" href=${fragmentOf(viewAddress('leases', id))} title="Lease ${id}"><span class="full-name">${name}</span></a></th>
        <td><p class="keys-of">${keysOf(lease)}${isChosen ? html`<span class="quiet mono">id ${id}</span>` : nothing}</p></td>
        <td>${timeLeft(lease)}</td>
        <td class="end"><button data-row tabindex=${at === 0 ? 0 : -1} aria-label="Revoke ${name}" ?disabled=${!mayWrite} title=${mayWrite ? nothing : readOnlyText} @click=${ask}>Revoke…</button></td>
      </tr>
    </tbody>`;
}

function keysOf({ id, keys }: ShownLease): unknown {
  if (keys === undefined)
    return html`<span class="quiet">has keys you do not have permission to read</span>`;
  if (keys.length === 0) return html`<span class="quiet">no keys</span>`;
  const links = keys
    .slice(0, keysShown)
    .map(
      (key) =>
        html`<a href=${fragmentOf(keyAddress(key, true))} title=${keyText(key)}>${nameOfKey(key, id)}</a>`,
    );
  return html`${links}${keys.length > keysShown ? html`<span class="quiet">${countText(keys.length - keysShown)} more</span>` : nothing}`;
}
