import type { KeyValue } from '@lockstep/client';
import {
  type ByteString,
  emptyBytes,
  noLease,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { queueOfEntry } from '@lockstep/locks/internal/name';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { keyed } from 'lit-html/directives/keyed.js';
import type { ConsoleState } from '../console-state.ts';
import { historySection } from '../history/history-view.ts';
import { changeKindOf } from '../history/key-change.ts';
import { lockWarning } from '../locks/delete-warning.ts';
import { icon } from '../page/icons.ts';
import { keyText } from '../page/key-text.ts';
import { bytesText, countText } from '../page/quantities.ts';
import { focus } from '../page/rendering.ts';
import {
  type Address,
  folderOf,
  fragmentOf,
  keyAddress,
  viewAddress,
} from '../page/url-fragment.ts';
import { fault, readOnlyTag, toolButton, writeButton, writeInfo } from '../page/widgets.ts';
import { startRestore, startTransfer } from '../transfer/open-dialogs.ts';
import { maskedValue } from '../values/mask-secrets.ts';
import { detectFormat } from '../values/value-format.ts';
import {
  booleanToggle,
  differenceBox,
  formatPicker,
  hasToggle,
  typeTag,
  valueBox,
} from '../values/value-view.ts';
import { draftForm } from './draft-view.ts';
import { type OpenKey, valueIn } from './open-key.ts';

const comparedLinesMax = 200;

/**
 * Renders the open key's side panel. Each key gets a new element, which resets the scroll position.
 */
export function keyPanel(app: ConsoleState, open: OpenKey): TemplateResult {
  const { draft, shown, kv } = open;
  const panel = html`
    <section class="panel side detail" aria-label="Key">
      ${title(app, open)}
      ${open.fault === undefined ? nothing : html`<p class="fault">${open.fault}</p>`}
      ${draft === undefined ? html`${keyControls(app, open)}${fault('key-fault', open.refusal)}` : nothing}
      ${draft !== undefined ? draftForm(app, open, draft) : shown && value(app, open, shown)}
      ${historySection(app, open)}
      ${kv && details(kv)}
    </section>`;
  return html`${keyed(open, panel)}`;
}

export function closeButton(app: ConsoleState): TemplateResult {
  const close = () => {
    app.closeKey();
    if (app.open === undefined) focus('key-rows');
  };
  return toolButton('close', 'Close', close, 'bare');
}

function title(app: ConsoleState, { key, history }: OpenKey): TemplateResult {
  const folder = folderOf(key);
  const { latest } = history;
  return html`
    <div class="title">
      <div class="names">
        ${folder === '' ? nothing : html`<a class="parent" href=${fragmentOf(app.keys.keyAddress(key))}>${keyText(folder)}</a>`}
        <h2 id="key-title" tabindex="-1" aria-label=${keyText(key)}>${keyText((key.slice(folder.length) || key) as ByteString)}</h2>
      </div>
      ${toolButton('link', 'Copy link', () => copyLink(app, keyAddress(key)), 'plain')}
      ${closeButton(app)}
    </div>
    <p id="last-change" class="change">${latest && html`<span class="verb">${changeKindOf(latest)}</span> ${writeInfo(latest.kv, app.now)}`}</p>`;
}

/** Shows what the user can do with the key in its present state. */
function keyControls(app: ConsoleState, open: OpenKey): TemplateResult {
  const { state, shown, shownVersion } = open;
  if (open.isAskingToDelete) return deleteConfirmation(open);
  if (state === 'reading') return html`<div class="actions"></div>`;
  const edit = () => {
    open.edit();
    focus('draft');
  };
  if (state === 'present' && shownVersion === undefined) return actions(app, open, edit);
  const mayWrite = app.currentUser.mayWrite(open.key);
  if (shown === undefined) {
    if (open.history.state === 'reading') return html`<div class="actions"></div>`;
    return html`<div class="notice" role="status"><p><strong>This key does not exist.</strong></p>
      <div class="actions"><button ?disabled=${!mayWrite} @click=${edit}>Create it</button></div></div>`;
  }
  const restore = () => {
    startRestore(app, open, shown);
    focus('key-title');
  };
  return html`
    <div class="notice" role="status">
      ${
        shownVersion === undefined
          ? html`<p><strong>This key does not exist.</strong> Its last value is shown below.</p>`
          : html`<p><strong>An earlier version,</strong> written ${writeInfo(shown, app.now)}</p>`
      }
      <div class="actions">
        ${
          open.canRestore(shown)
            ? html`<button class="primary" ?disabled=${!mayWrite} @click=${restore}>${icon('undo')}Restore</button>
                <button ?disabled=${!mayWrite} @click=${edit}>Edit this version</button>`
            : html`<span>It was attached to a lease, so only the program that owned it can recreate it.</span>`
        }
        ${shownVersion && html`<button @click=${() => open.showVersion(undefined)}>Back</button>`}
      </div>
    </div>`;
}

function actions(app: ConsoleState, open: OpenKey, edit: () => void): TemplateResult {
  const from = textFromBytes(open.key);
  const mayWrite = app.currentUser.mayWrite(open.key);
  const ask = () => {
    open.askToDelete();
    focus('delete-no');
  };
  const moves =
    from !== undefined && open.kv?.lease === noLease
      ? html`
        ${writeButton(app.currentUser.mayWriteSome(emptyBytes), 'copy', 'Duplicate', () => startTransfer(app, { kind: 'copy', from, exact: true }))}
        ${writeButton(mayWrite, 'rename', 'Rename', () => startTransfer(app, { kind: 'rename', from, exact: true }))}`
      : nothing;
  return html`
    <div class="actions">
      <button id="edit" class="primary" ?disabled=${!mayWrite} @click=${edit}>${icon('edit')}Edit</button>
      ${moves}
      ${writeButton(mayWrite, 'delete', 'Delete', ask, 'danger')}
      ${mayWrite ? nothing : readOnlyTag()}
    </div>`;
}

function deleteConfirmation(open: OpenKey): TemplateResult {
  const answer = (act: () => unknown) => () => {
    act();
    focus('key-title');
  };
  const queue = open.kv && queueOfEntry(open.kv);
  const effect = queue
    ? lockWarning(queue.name)
    : 'Programs watching it will see the deletion immediately.';
  return html`
    <div class="notice" role="group" aria-label="Delete this key?">
      <p><strong>Delete this key?</strong> ${effect}</p>
      <div class="actions">
        <button class="danger" @click=${answer(() => open.delete())}>Delete</button>
        <button id="delete-no" @click=${answer(() => open.cancel())}>Keep it</button>
      </div>
    </div>`;
}

function value(app: ConsoleState, open: OpenKey, shown: KeyValue): TemplateResult {
  const { key, form, kv, shownVersion } = open;
  // Show the type only for the current version, because an earlier one may have had another.
  const type = shown === kv ? app.types.of(kv) : undefined;
  const isFlag = shown === kv && form === 'text' && hasToggle(kv, type);
  const isReadOnly = !app.currentUser.mayWrite(key);
  const hiddenKey = app.hidesSecretsOf(open) ? key : undefined;
  const reveal = () => {
    open.showsSecrets = true;
    focus('key-title');
  };
  const content = () => {
    if (isFlag) {
      const flip = () => app.writer.flip(kv);
      return html`<div id="value" class="box flag">${booleanToggle(kv, { name: 'Value', tabIndex: 0, isReadOnly, flip })}</div>`;
    }
    const masked = hiddenKey && maskedValue(valueIn(shown), hiddenKey);
    if (!masked || masked.secrets.length === 0) return valueBox(valueIn(shown), form);
    return html`
      ${valueBox(masked.value, detectFormat(masked.value))}
      <div class="actions">${toolButton('eye', 'Show the secret', reveal)}</div>`;
  };
  const comparison = () => html`
    <h3>What a restore would change</h3>
    ${differenceBox(kv && valueIn(kv), valueIn(shown), { hiddenKey, linesMax: comparedLinesMax })}`;
  return html`
    ${shownVersion && html`<div id="comparison" class="value">${guard([shown, kv, hiddenKey], comparison)}</div>`}
    <div class="value">
      <div class="bar">
        <h3>Value</h3>
        ${typeTag(type)}
        ${formatPicker('form', form, (chosen) => open.choose(chosen))}
      </div>
      ${guard([shown, form, isFlag, isReadOnly, hiddenKey], content)}
    </div>`;
}

function details(kv: KeyValue): unknown {
  const lease = html`<a href=${fragmentOf(viewAddress('leases', kv.lease))}>attached to a lease</a>`;
  return guard(
    [kv],
    () => html`
      <p class="details">
        <span>${bytesText(valueIn(kv).length)}</span>
        <span>version ${countText(kv.version)}</span>
        <span>revision ${countText(kv.modRevision)}</span>
        <span>created at revision ${countText(kv.createRevision)}</span>
        ${kv.lease === noLease ? nothing : lease}
      </p>`,
  );
}

/** Copies a console link to the clipboard, or displays it if the browser doesn't allow copying. */
function copyLink(app: ConsoleState, address: Address): void {
  const link = app.base + fragmentOf(address);
  const fill = (event: ClipboardEvent): void => {
    event.preventDefault();
    event.clipboardData?.setData('text/plain', link);
  };
  document.addEventListener('copy', fill);
  // A page without TLS has no `navigator.clipboard`.
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', fill);
  app.toast.show({ text: isCopied ? 'Link copied.' : `Copy this link: ${link}` });
}
