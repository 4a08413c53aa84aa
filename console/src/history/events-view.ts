import { type ByteString, textFromBytes } from '@lockstep/client/internal/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { ConsoleState } from '../console-state.ts';
import { absenceOf, unreadableFolderText } from '../login/absence.ts';
import { icon } from '../page/icons.ts';
import { keyName } from '../page/key-name.ts';
import { keyText } from '../page/key-text.ts';
import { countOf } from '../page/quantities.ts';
import { commonFolder, folderOf, fragmentOf, keyAddress } from '../page/url-fragment.ts';
import { checkbox, writeInfo } from '../page/widgets.ts';
import { startUndo } from '../transfer/open-dialogs.ts';
import type { LoggedEvent, Revision } from './event-log.ts';

/** A revision's other keys are collapsed. */
const keysShown = 3;

/** Renders the current folder's recent changes, beside its keys or as the Changes view. */
export function eventsPanel(app: ConsoleState): TemplateResult {
  const { address, recent } = app;
  const { log } = recent;
  const pause = (by: 'button' | 'pointer', isPaused: boolean) => () => {
    if (isPaused) log.pause(by);
    else log.resume(by);
    app.changed();
  };
  const showInternal = (internal: boolean) => app.go({ ...address, internal });
  const release = pause('pointer', false);
  return html`
    <section class="panel side events" aria-label="Recent changes">
      <div class="bar">
        <h2>Recent changes${address.view === 'events' && address.folder !== '' ? html` <span class="quiet">in ${keyText(address.folder)}</span>` : nothing}</h2>
        <span class="quiet missed" role="status">${log.missedCount === 0 ? nothing : `${countOf(log.missedCount, 'new change')}`}</span>
        ${address.view === 'events' ? checkbox('Show internal keys', address.internal, showInternal) : nothing}
        <button id="pause" class="plain" @click=${pause('button', !log.isPaused)}>${log.isPaused ? 'Resume' : 'Pause'}</button>
      </div>
      ${remark(app)}
      <ol class="log" data-rows aria-label="Changes, newest first"
        @pointermove=${pause('pointer', true)} @pointerleave=${release} @click=${release}>
        ${repeat(
          log.revisions,
          ([first]) => first.modRevision,
          (events, at) => row(app, events, at),
        )}
        ${recent.hasOlder ? html`<li class="older"><button @click=${() => recent.readOlder()}>Older changes</button></li>` : nothing}
      </ol>
    </section>`;
}

/** Says why the list is empty or incomplete. */
function remark({ address, recent, keys, currentUser }: ConsoleState): unknown {
  // Beside the keys, their list shows the watch's error.
  const fault = recent.fault ?? (address.view === 'events' ? keys.feed.fault : undefined);
  const searched = { prefixes: [address.folder], fault: fault ?? keys.feed.fault };
  const absence =
    recent.log.events.length === 0 && recent.isRead
      ? absenceOf(currentUser, searched, {
          all: 'No changes yet. They will appear here as they happen.',
          some: 'The keys that you can read have no recent changes.',
          none: unreadableFolderText,
        })
      : undefined;
  if (absence !== undefined) return html`<p class="empty">${absence}</p>`;
  return fault === undefined ? nothing : html`<p class="fault">${fault}</p>`;
}

function row(app: ConsoleState, events: Revision, at: number): TemplateResult {
  const { now, currentUser } = app;
  const [first] = events;
  const isSingle = events.length === 1;
  const verb = events.every((one) => one.verb === first.verb) ? first.verb : 'changed';
  const undoable = events.filter(({ canUndo, key }) => canUndo && textFromBytes(key) !== undefined);
  const undo = undoable.every(({ key }) => currentUser.mayWrite(key)) ? undoable[0] : undefined;
  const name = isSingle ? nameOf(app, first) : keyCount(app, events);
  return html`
    <li class="${verb} ${isSingle ? '' : 'several'}">
      ${isSingle ? keyChange(app, first, at === 0 ? 0 : -1) : html`<strong data-row tabindex=${at === 0 ? 0 : -1}>${name}</strong>${keyList(app, events)}`}
      <span class="change"><span class="verb">${verb}</span> ${writeInfo(first, now)}</span>
      ${undo ? html`<button class="plain undo" aria-label="Undo this change to ${name}" @click=${() => startUndo(app, undo)}>${icon('undo')}Undo…</button>` : nothing}
    </li>`;
}

function keyCount({ recent, address }: ConsoleState, events: Revision): string {
  const [{ key, modRevision }] = events;
  if (!recent.isPartial(modRevision)) return `${events.length} keys`;
  const folder = commonFolder(
    key,
    events.map((one) => one.key),
  );
  return `${events.length} or more keys${folder === address.folder ? '' : ` in ${keyText(folder)}`}`;
}

function keyList(app: ConsoleState, events: Revision): TemplateResult {
  const lines = events.map(
    (one, at) =>
      html`<div class="line">${keyChange(app, one, at < keysShown ? -1 : undefined)}</div>`,
  );
  const rest = lines.splice(keysShown);
  return html`<div>${lines}${rest.length === 0 ? nothing : html`<details><summary>${rest.length} more</summary>${rest}</details>`}</div>`;
}

function nameOf({ address }: ConsoleState, { key, isTypeChange }: LoggedEvent): string {
  if (isTypeChange) return keyText(folderOf(key)) || 'all keys';
  return keyText((key.slice(address.folder.length) || key) as ByteString);
}

/** @param tabIndex undefined for a collapsible line, which the arrow keys skip. */
function keyChange(
  app: ConsoleState,
  event: LoggedEvent,
  tabIndex: number | undefined,
): TemplateResult {
  const { address, keys } = app;
  const { key, masked } = event;
  if (event.isTypeChange) {
    return html`
      <a class="name" href=${fragmentOf(keys.folderAddress(folderOf(key)))} data-row tabindex=${tabIndex ?? nothing}>${nameOf(app, event)}</a>
      <span class="values quiet">types or key order</span>`;
  }
  const [before, after] = masked && !keys.showsSecrets ? masked : [event.before, event.after];
  const target = address.view === 'keys' ? { ...address, key } : keyAddress(key, address.internal);
  const value = (text: string) => (text === '' ? 'empty' : text);
  return html`
    <a class="name" href=${fragmentOf(target)} ?data-row=${tabIndex !== undefined} tabindex=${tabIndex ?? nothing} title=${keyText(key)}>${keyName(key, address.folder)}</a>
    <span class="values">
      ${before === undefined ? nothing : html`<del class="cut">${value(before)}</del>`}
      ${before === undefined || after === undefined ? nothing : html`<span class="quiet" aria-hidden="true">→</span>`}
      ${after === undefined ? nothing : html`<ins class="cut">${value(after)}</ins>`}
    </span>`;
}
