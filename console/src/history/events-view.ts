import { type ByteString, textFromBytes } from '@lockstep/client/protocol';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import type { Console } from '../console.ts';
import { fragmentOf, keyAddress } from '../page/address.ts';
import { countOf, keyText } from '../page/format.ts';
import { icon } from '../page/icons.ts';
import { checkbox, truncateStart, writeInfo } from '../page/widgets.ts';
import { startUndo } from '../transfer/open-dialogs.ts';
import { idOf, type LoggedEvent } from './event-log.ts';

/** Shows the last changes of the folder, or of all keys in a view of its own. */
export function eventsPanel(console: Console): TemplateResult {
  const { address, recent } = console;
  const { log } = recent;
  const pause = (by: 'button' | 'pointer', isPaused: boolean) => () => {
    if (isPaused) log.pause(by);
    else log.resume(by);
    console.changed();
  };
  const showInternal = (internal: boolean) => console.go({ ...address, internal });
  const release = pause('pointer', false);
  return html`
    <section class="panel side events" aria-label="Recent changes">
      <div class="bar">
        <h2>Recent changes</h2>
        <span class="quiet missed" role="status">${log.missedCount === 0 ? nothing : `${countOf(log.missedCount, 'new change')}`}</span>
        ${address.view === 'events' ? checkbox('Show internal keys', address.internal, showInternal) : nothing}
        <button id="pause" class="plain" @click=${pause('button', !log.isPaused)}>${log.isPaused ? 'Resume' : 'Pause'}</button>
      </div>
      ${recent.fault === undefined ? nothing : html`<p class="fault">${recent.fault}</p>`}
      ${log.events.length === 0 && recent.isRead ? html`<p class="empty">No changes yet. They will appear here as they happen.</p>` : nothing}
      <ol class="log" data-rows aria-label="Changes, newest first"
        @pointermove=${pause('pointer', true)} @pointerleave=${release} @click=${release}>
        ${repeat(log.events, idOf, (event, at) => row(console, event, at))}
        ${recent.hasOlder ? html`<li class="older"><button @click=${() => recent.readOlder()}>Older changes</button></li>` : nothing}
      </ol>
    </section>`;
}

function row(console: Console, event: LoggedEvent, at: number): TemplateResult {
  const { address, now, keys, currentUser } = console;
  const { verb, key, masked } = event;
  const [before, after] = masked && !keys.showsSecrets ? masked : [event.before, event.after];
  const canUndo = event.canUndo && currentUser.mayWrite(key) && textFromBytes(key) !== undefined;
  const target = address.view === 'keys' ? { ...address, key } : keyAddress(key, address.internal);
  const name = keyText((key.slice(address.folder.length) || key) as ByteString);
  const value = (text: string) => (text === '' ? 'empty' : text);
  return html`
    <li class=${verb}>
      <a class="name" href=${fragmentOf(target)} data-row tabindex=${at === 0 ? 0 : -1} title=${keyText(key)}>${truncateStart(name)}</a>
      <span class="values">
        ${before === undefined ? nothing : html`<del class="cut">${value(before)}</del>`}
        ${before === undefined || after === undefined ? nothing : html`<span class="quiet" aria-hidden="true">→</span>`}
        ${after === undefined ? nothing : html`<ins class="cut">${value(after)}</ins>`}
      </span>
      <span class="change"><span class="verb">${verb}</span> ${writeInfo(event, now)}</span>
      ${canUndo ? html`<button class="plain undo" aria-label="Undo this change to ${name}" @click=${() => startUndo(console, event)}>${icon('undo')}Undo…</button>` : nothing}
    </li>`;
}
