import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import type { Console } from '../console.ts';
import { focus } from '../page/drawing.ts';
import { fault, typedIn, written } from '../page/parts.ts';
import { preview } from '../page/wording.ts';
import { formLabels } from '../values/value-form.ts';
import { formChoice } from '../values/value-view.ts';
import { type Draft, type OpenKey, valueIn } from './open-key.ts';

/** Handles `keydown` of a form. */
export function submitOnCtrlEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  (event.currentTarget as HTMLFormElement).requestSubmit();
}

export function draftForm(console: Console, open: OpenKey, draft: Draft): TemplateResult {
  const save = async (event: Event) => {
    event.preventDefault();
    await open.save();
    if (open.draft === undefined) focus('key-title');
  };
  const cancel = () => {
    open.cancel();
    focus('key-title');
  };
  return html`
    <form class="value" @submit=${save} @keydown=${submitOnCtrlEnter}>
      <div class="bar">
        <h3><label for="draft">New value</label></h3>
        ${formChoice('draft-form', draft.form, (chosen) => open.chooseDraft(chosen))}
      </div>
      <textarea id="draft" class="box" rows="12" spellcheck="false" autocomplete="off" autocapitalize="off"
        aria-describedby="draft-fault" aria-label="New value, as ${formLabels[draft.form]}"
        .value=${live(draft.text)} @input=${(event: Event) => open.type(typedIn(event))}></textarea>
      <div class="actions">
        <button class="primary" type="submit" ?disabled=${open.isBusy || open.isOvertaken}
          aria-keyshortcuts="Control+Enter">${open.isBusy ? 'Saving…' : 'Save'}</button>
        <button type="button" @click=${cancel}>Cancel</button>
        <span class="quiet hint"><kbd>Ctrl</kbd> <kbd>Enter</kbd> saves</span>
      </div>
      ${fault('draft-fault', open.refusal)}
      <div role="alert">${open.isOvertaken ? conflict(console, open) : nothing}</div>
    </form>`;
}

/** Warns that another client has written the key since the edit began. The user must decide whether to overwrite it. */
function conflict({ now }: Console, open: OpenKey): TemplateResult {
  const { kv } = open;
  const choose = (act: () => void) => () => {
    act();
    focus('draft');
  };
  const keep = (text: string) =>
    html`<button type="button" @click=${choose(() => open.keepDraft())}>${text}</button>`;
  if (kv === undefined) {
    return html`
      <div class="notice" id="conflict">
        <p><strong>This key was deleted while you edited.</strong> Your text is not saved.</p>
        <div class="actions">${keep('Keep my text; saving then creates the key again')}</div>
      </div>`;
  }
  return html`
    <div class="notice" id="conflict">
      <p><strong>This key was changed while you edited,</strong> ${written(kv, now)}</p>
      <p>Your text is not saved. The value is now:</p>
      <pre class="theirs">${preview(valueIn(kv), 400)}</pre>
      <div class="actions">
        <button type="button" @click=${choose(() => open.edit())}>Discard my text and edit this value</button>
        ${keep('Keep my text; saving then overwrites this value')}
      </div>
    </div>`;
}
