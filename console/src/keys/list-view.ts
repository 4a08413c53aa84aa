import {
  type ByteString,
  bytesFromText,
  emptyBytes,
  schemaKeyStart,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { folderReaders } from '../clients/clients-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { absenceOf } from '../login/absence.ts';
import { icon } from '../page/icons.ts';
import { keyText } from '../page/key-text.ts';
import { countOf, countText } from '../page/quantities.ts';
import { focus, isNarrow } from '../page/rendering.ts';
import { folderOf, fragmentOf, keyAddress, pathTo, viewAddress } from '../page/url-fragment.ts';
import { checkbox, inputValueOf, readOnlyTag, toolButton, writeButton } from '../page/widgets.ts';
import { startExport, startTransfer } from '../transfer/open-dialogs.ts';
import { folderName, isFolder } from './table-rows.ts';
import { openRow, table } from './table-view.ts';

/** Shows the search field, the path of the folder with its actions, and the table. */
export function listPanel(app: ConsoleState): TemplateResult {
  const { address, search, feed } = app.keys;
  const folder = textFromBytes(address.folder);
  const mayWrite = app.currentUser.mayWriteSome(address.folder);
  const create = () => {
    app.create();
    focus('new-key');
  };
  return html`
    <section class="panel list" aria-label="Keys">
      <div class="toolbar">
        ${searchField(app)}
        ${folder === undefined ? nothing : writeButton(mayWrite, 'import', 'Import', () => startTransfer(app, { kind: 'import', from: folder }))}
        ${folder === undefined ? nothing : toolButton('export', 'Export', () => startExport(app, folder))}
        ${writeButton(mayWrite, 'plus', 'New key', create, 'primary')}
      </div>
      <div class="place">
        ${search.isEmpty ? html`${breadcrumbs(app)}${schemaTag(app)}${mayWrite ? nothing : readOnlyTag()}${folder === undefined ? nothing : folderMenu(app, folder, mayWrite)}` : searchScope(app)}
      </div>
      ${feed.fault === undefined ? nothing : html`<p class="fault">${feed.fault}</p>`}
      ${subfolders(app)}
      ${table(app)}
      ${folderReaders(app)}
      ${footer(app)}
    </section>`;
}

function searchField(app: ConsoleState): TemplateResult {
  const { keys } = app;
  const typed = (event: Event) => {
    const search = inputValueOf(event);
    app.go({ ...keys.address, search }, keys.address.search === '' ? 'push' : 'replace');
  };
  const onKey = (event: KeyboardEvent) => {
    const [first] = keys.listing.rows;
    if (
      (event.key !== 'ArrowDown' && event.key !== 'Enter') ||
      event.isComposing ||
      first === undefined
    )
      return;
    event.preventDefault();
    keys.active = 0;
    keys.scrollTop = 0;
    if (event.key === 'Enter') openRow(app, first);
    else focus('key-rows');
  };
  return html`
    <div class="search" role="search">
      ${icon('search')}
      <input id="search" type="search" placeholder=${isNarrow() ? 'Search' : keys.address.folder === '' ? 'Search keys and values' : 'Search this folder'} aria-label="Search keys and values"
        maxlength="1000" autocomplete="off" autocapitalize="off" spellcheck="false" aria-describedby="key-count"
        aria-keyshortcuts="/" .value=${live(keys.address.search)} @input=${typed} @keydown=${onKey}>
      ${keys.address.search === '' ? html`<kbd aria-hidden="true">/</kbd>` : nothing}
    </div>`;
}

/** Says where the search looks, and offers to widen it. */
function searchScope({ keys: { address, feed } }: ConsoleState): TemplateResult {
  // In a very large store, only part of the folder may be loaded.
  const scope = feed.scope.startsWith(address.folder) ? feed.scope : address.folder;
  if (scope === '') return html`<h2>Results in all folders</h2>`;
  const everywhere = fragmentOf({ ...address, folder: emptyBytes, prefix: undefined });
  return html`<h2>Results in ${keyText(scope)}</h2><a class="button" href=${everywhere}>Search all folders</a>`;
}

function breadcrumbs({ keys }: ConsoleState): TemplateResult {
  const { folder } = keys.address;
  const step = (one: ByteString) => html`
    <li><a href=${fragmentOf(keys.folderAddress(one))} aria-current=${one === folder ? 'location' : 'false'}
      >${one === '' ? 'All keys' : folderName(one)}</a></li>`;
  return html`<nav aria-label="Path"><ol class="path">${[emptyBytes, ...pathTo(folder)].map(step)}</ol></nav>`;
}

/** A small folder's table has no rows for subfolders, and narrow screens have no tree. */
function subfolders({ keys }: ConsoleState): TemplateResult | typeof nothing {
  if (!keys.isFlat) return nothing;
  const folders = keys.contentOf(keys.address.folder).rows.filter(isFolder);
  const link = ({ key }: { readonly key: ByteString }) =>
    html`<a class="button plain" href=${fragmentOf(keys.folderAddress(key))}>${icon('folder')}${folderName(key)}</a>`;
  return html`<nav class="subfolders" aria-label="Subfolders">${folders.map(link)}</nav>`;
}

/** Links to the innermost schema that applies to the folder. */
function schemaTag({ keys: { address, feed } }: ConsoleState): TemplateResult | typeof nothing {
  const keyOf = (folder: ByteString) => (schemaKeyStart + folder) as ByteString;
  const folder = pathTo(address.folder).findLast((one) => feed.index.get(keyOf(one)));
  if (folder === undefined) return nothing;
  return html`<a class="tag good" href=${fragmentOf(keyAddress(keyOf(folder), true))}
    title="Values must match the schema for ${keyText(folder)}">schema</a>`;
}

/**
 * Renders the folder's actions in a menu, so that they aren't mistaken for those of the open key.
 */
function folderMenu(app: ConsoleState, from: string, mayWrite: boolean): TemplateResult {
  const start = (kind: 'copy' | 'rename' | 'restore' | 'delete') => () =>
    startTransfer(app, { kind, from });
  const close = ({ currentTarget }: Event) => {
    const menu = (currentTarget as HTMLElement).closest('details');
    menu?.removeAttribute('open');
    menu?.querySelector('summary')?.focus();
  };
  return html`
    <details class="menu">
      <summary class="button">${icon('folder')}Folder${icon('forward')}</summary>
      <div role="group" aria-label="Folder" @click=${close}>
        ${from === '' ? nothing : writeButton(app.currentUser.mayWriteSome(emptyBytes), 'copy', 'Copy folder…', start('copy'))}
        ${from === '' ? nothing : writeButton(mayWrite, 'rename', 'Rename folder…', start('rename'))}
        ${writeButton(mayWrite, 'undo', 'Restore to a point in time…', start('restore'))}
        ${from === '' ? nothing : writeButton(mayWrite, 'delete', 'Delete folder…', start('delete'), 'danger')}
      </div>
    </details>`;
}

function footer(app: ConsoleState): TemplateResult {
  const { address, listing, feed } = app.keys;
  const isReading = !feed.isLive && feed.fault === undefined;
  const count = countOf(listing.count, 'key');
  const searched = { prefixes: [address.folder], fault: feed.fault };
  const total =
    listing.count > 0
      ? count
      : absenceOf(app.currentUser, searched, { all: count, some: count, none: 'No access' });
  const label = `Show ${countOf(listing.internal, 'internal key')}`;
  const showInternal = (internal: boolean) => app.go({ ...address, internal });
  return html`
    <div class="footer">
      <p id="key-count" role="status">${isReading ? 'Loading…' : total}</p>
      ${omissionNotes(app)}
      <a class="button bare changes" href=${fragmentOf({ ...viewAddress('events'), folder: address.folder })}>Recent changes</a>
      <span title="Keys used by locks, leases and reboots">
        ${listing.internal > 0 || address.internal ? checkbox(label, address.internal, showInternal) : nothing}
      </span>
    </div>`;
}

/** Says what the list and the search leave out. */
function omissionNotes(app: ConsoleState): TemplateResult {
  const { address, search, feed } = app.keys;
  const { more, withoutValue } = feed.index;
  const typed = address.search.trim().replace(/\*$/, '');
  const prefix = bytesFromText(
    typed.includes('/') ? typed : (textFromBytes(address.folder) ?? '') + typed,
  );
  const narrower = prefix && fragmentOf({ ...address, folder: folderOf(prefix), prefix });
  return html`
    <p class="gaps">
      ${app.currentUser.isLimitedIn(address.folder) ? 'Only the keys you have permission to read are listed.' : nothing}
      ${more === 0 ? nothing : `${countText(more)} keys are not loaded. Open a folder or type a key prefix to see them.`}
      ${search.isEmpty || withoutValue === 0 ? nothing : `The search skipped ${countOf(withoutValue, 'value')} because there is too much data to load.`}
      ${feed.isPartial && !search.isEmpty && prefix ? html`<a href=${narrower}>Load the keys that start with ${keyText(prefix)}</a>` : nothing}
    </p>`;
}
