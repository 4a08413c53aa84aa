import type { ByteString } from '@lockstep/client/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import { repeat } from 'lit-html/directives/repeat.js';
import type { ConsoleState } from '../console-state.ts';
import { absenceOf, unreadableFolderText } from '../login/absence.ts';
import { emptyPage } from '../page/empty-states.ts';
import { icon } from '../page/icons.ts';
import { fullName, keyName } from '../page/key-name.ts';
import { keyText } from '../page/key-text.ts';
import { bytesOf, preview, textPreview, valuePreview } from '../page/previews.ts';
import { countOf } from '../page/quantities.ts';
import { drawNow, focus } from '../page/rendering.ts';
import { fragmentOf, parentOf } from '../page/url-fragment.ts';
import { readOnlyText, writeInfo } from '../page/widgets.ts';
import { maskedText, maskedValue } from '../values/mask-secrets.ts';
import { booleanToggle, hasToggle, isAmbiguousString, typeTag } from '../values/value-view.ts';
import type { Entry } from './key-index.ts';
import { folderName, isFolder, type Row, type Search } from './table-rows.ts';
import { followScroll, rowsPerPage, selectRow } from './table-scroll.ts';

/** Number of rows to draw above and below the visible ones. */
const overscanRows = 3;
/** Characters of a value to show before the word that a search has found. */
const contextChars = 12;

/** Draws only the visible rows, so that long lists stay fast. */
export function table(app: ConsoleState): TemplateResult {
  const { keys } = app;
  const { rows } = keys.listing;
  const { layout } = keys;
  const seen = Math.ceil(innerHeight / layout.minHeight);
  const begin = Math.max(
    0,
    Math.min(layout.indexAt(keys.scrollTop), rows.length - seen) - overscanRows,
  );
  const shown = rows.slice(begin, begin + seen + 2 * overscanRows);
  const isDrawn = keys.active >= begin && keys.active < begin + shown.length;
  const below = layout.topOf(rows.length) - layout.topOf(begin + shown.length);
  const scrolled = (event: Event) => followScroll(keys, event.currentTarget as HTMLElement);
  return html`
    <div id="key-rows" class="table ${!keys.search.isEmpty ? 'found' : keys.isFlat ? 'flat' : ''}" role="grid" tabindex="0" aria-label="Keys" aria-rowcount=${rows.length + 1}
      aria-activedescendant=${isDrawn ? `row-${keys.active}` : nothing} data-scroll-top=${keys.scrollTop}
      @pointermove=${() => keys.hold()} @pointerleave=${() => keys.release()} @scroll=${scrolled} @keydown=${(event: KeyboardEvent) => onKey(event, app)}>
      <div class="row head" role="row" aria-rowindex="1">
        <span role="columnheader">Key</span><span role="columnheader">Value</span><span role="columnheader">Last change</span>
      </div>
      <div class="canvas" role="rowgroup"
        .style=${`--row:${layout.minHeight}px;padding:${layout.topOf(begin)}px 0 ${below}px`}>
        ${repeat(
          shown,
          (_, at) => begin + at,
          (row, at) => tableRow(app, row, begin + at),
        )}
      </div>
      ${rows.length === 0 && keys.feed.isLive ? emptyState(app) : nothing}
    </div>`;
}

function emptyState({
  keys: { search, address, listing, feed },
  currentUser,
}: ConsoleState): TemplateResult {
  const lines = (what: string, advice: string) =>
    html`<p><strong>${what}</strong></p><p>${advice}</p>`;
  const isTop = address.folder === '';
  const here = isTop ? '' : 'in this folder ';
  const contains = `contains “${address.search.trim()}”.`;
  const searchHint = 'Each word can appear anywhere in a key or its value.';
  const restoreHint =
    'Create a key, or import a JSON, YAML or .env file. To bring back deleted keys, open the Folder menu and select Restore.';
  const texts = search.isEmpty
    ? {
        all: isTop
          ? emptyPage('keys', 'There are no keys yet.')
          : lines('This folder is empty.', restoreHint),
        some: lines('This folder has no keys that you can read.', restoreHint),
      }
    : {
        all: lines(`No key or value ${here}${contains}`, searchHint),
        some: lines(`Nothing ${here}that you can read ${contains}`, searchHint),
      };
  const content = absenceOf(
    currentUser,
    { prefixes: [address.folder], fault: feed.fault },
    { ...texts, none: lines(unreadableFolderText, 'Ask an administrator for access.') },
  );
  const hidden = `${countOf(listing.internal, 'internal key')} (for locks, leases or reboots) ${listing.internal === 1 ? 'is' : 'are'} hidden.`;
  return html`<div class="empty" role="row"><div role="gridcell">
    ${listing.internal > 0 ? html`<p>${hidden}</p>` : content}
  </div></div>`;
}

function tableRow(app: ConsoleState, row: Row, at: number): TemplateResult {
  const { keys, open, now, currentUser } = app;
  const kv = isFolder(row) ? row.latest : row.kv;
  const kinds = `${isFolder(row) ? 'folder' : 'key'} ${at === keys.active ? 'active' : ''}`;
  const mayWrite = isFolder(row)
    ? currentUser.mayWriteSome(row.key)
    : currentUser.mayWrite(row.key);
  const choose = () => {
    keys.active = at;
    keys.wasClicked = true;
  };
  return html`
    <div id="row-${at}" class="row ${kinds}" role="row" aria-rowindex=${at + 2} data-index=${at}
      aria-selected=${!isFolder(row) && open?.key === row.key} @mousedown=${keepFocus} @click=${choose}>
      <span class="name" role="gridcell">
        ${icon(isFolder(row) ? 'folder' : 'key')}
        <a href=${fragmentOf(keys.addressOf(row))} tabindex="-1" title=${keyText(row.key)}>${nameOf(row, keys.search, keys.address.folder)}</a>
        ${mayWrite ? nothing : html`<span class="locked" role="img" aria-label="read-only" title=${readOnlyText}>${icon('lock')}</span>`}
      </span>
      <span class="content" role="gridcell">${isFolder(row) ? countOf(row.count, 'key') : valueCell(app, row)}</span>
      <span class="change" role="gridcell">${kv && writeInfo(kv, now)}</span>
    </div>`;
}

/**
 * Focuses the table rather than a link or toggle, which would belong to another key once the rows
 * change.
 */
function keepFocus(event: Event): void {
  event.preventDefault();
  document.getElementById('key-rows')?.focus({ preventScroll: true });
}

function nameOf(row: Row, search: Search, folder: ByteString): TemplateResult {
  if (isFolder(row)) return fullName([folderName(row.key)]);
  return search.isEmpty ? keyName(row.key, folder) : fullName(search.split(row.name));
}

function valueCell({ keys, writer, currentUser, types }: ConsoleState, entry: Entry): unknown {
  const { feed, search, showsSecrets } = keys;
  const { key, kv, hasValue, name } = entry;
  const bytesCell = (value: ByteString) =>
    html`<code class="cut">${preview(showsSecrets ? value : maskedValue(value, key).value)}</code>`;
  if (!hasValue) {
    const start = feed.startOf(entry);
    return start === undefined ? '…' : bytesCell(start);
  }
  const isReadOnly = !currentUser.mayWrite(key);
  const type = types.of(kv);
  return guard([kv, type, search, showsSecrets, isReadOnly], () => {
    if (hasToggle(kv, type)) {
      const flip = (): void => writer.flip(kv);
      return html`${booleanToggle(kv, { name, tabIndex: -1, isReadOnly, flip })}${typeTag(type === 'text' ? type : undefined)}`;
    }
    const { wireValue } = kv;
    if (wireValue === '') return html`<span class="quiet">empty</span>`;
    if (typeof wireValue !== 'string') return bytesCell(bytesOf(wireValue));
    const value = showsSecrets ? wireValue : maskedText(wireValue, name).text;
    const start = Math.max(0, search.positionIn(value) - contextChars);
    const text = start > 0 ? `…${textPreview(value.slice(start), 200)}` : valuePreview(value, 200);
    const parts = search
      .split(text)
      .map((part, at) => (at % 2 === 1 ? html`<mark>${part}</mark>` : part));
    return html`<code class="cut">${parts}</code>${typeTag(isAmbiguousString(kv, type) ? type : undefined)}`;
  });
}

export function openRow(app: ConsoleState, row: Row): void {
  app.go(app.keys.addressOf(row));
  focus(isFolder(row) ? 'key-rows' : 'key-title');
}

function onKey(event: KeyboardEvent, app: ConsoleState): void {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target !== event.currentTarget)
    return;
  const { keys } = app;
  const { rows } = keys.listing;
  const row = rows[keys.active];
  const { folder } = keys.address;
  const box = event.currentTarget as HTMLElement;
  const perPage = rowsPerPage(keys, box);
  const steps: Readonly<Record<string, number>> = {
    ArrowDown: 1,
    ArrowUp: -1,
    PageDown: perPage,
    PageUp: -perPage,
    Home: -rows.length,
    End: rows.length,
  };
  const step = steps[event.key];
  if (step !== undefined) selectRow(keys, box, keys.active + step);
  else if (event.key === 'Enter' || event.key === 'ArrowRight') {
    if (row !== undefined) openRow(app, row);
  } else if (event.key === ' ' && !keys.wasClicked) {
    if (row !== undefined && !isFolder(row) && hasToggle(row.kv, app.types.of(row.kv)))
      app.writer.flip(row.kv);
  } else if ((event.key === 'ArrowLeft' || event.key === 'Backspace') && folder !== '') {
    app.go(keys.folderAddress(parentOf(folder)));
    drawNow();
    selectRow(
      keys,
      box,
      keys.listing.rows.findIndex(({ key }) => key.startsWith(folder)),
    );
  } else return;
  event.preventDefault();
}
