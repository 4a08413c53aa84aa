import { html, nothing, type TemplateResult } from 'lit-html';
import { guard } from 'lit-html/directives/guard.js';
import type { ConsoleState } from '../console-state.ts';
import { countOf } from '../page/quantities.ts';
import { focus, hasLeft } from '../page/rendering.ts';
import { fault, writeInfo } from '../page/widgets.ts';
import type { Conflict } from '../values/three-way-merge.ts';
import { formLabels } from '../values/value-format.ts';
import { differenceBox, formatPicker } from '../values/value-view.ts';
import { lineBreakWarning } from './line-break-warning.ts';
import { type Draft, type OpenKey, valueIn } from './open-key.ts';
import { approval, objections, schemaBoxes } from './schema-view.ts';
import { valueField } from './value-field.ts';

const conflictLinesMax = 200;

/** Handles `keydown` of a form. */
export function submitOnCtrlEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  (event.currentTarget as HTMLFormElement).requestSubmit();
}

export function draftForm(app: ConsoleState, open: OpenKey, draft: Draft): TemplateResult {
  const save = async (event: Event) => {
    event.preventDefault();
    const element = event.currentTarget as HTMLElement;
    await open.save();
    if (open.draft === undefined && !hasLeft(element)) focus('key-title');
  };
  const cancel = () => {
    open.cancel();
    focus('key-title');
  };
  const { text, form } = draft;
  const validation = app.schemaCheck.validate({ key: open.key, text, form });
  const verdict = open.refusal === undefined ? validation : undefined;
  const type = open.kv && app.types.of(open.kv);
  const isScalar = type === 'boolean' || type === 'number';
  const edited = (typed: string): void => open.type(typed);
  const label = `New value, as ${formLabels[form]}`;
  return html`
    <form class="value ${isScalar && !text.includes('\n') ? 'scalar' : ''}" @submit=${save} @keydown=${submitOnCtrlEnter}>
      <div role="alert">${open.hasConflict ? conflictNotice(app, open, draft) : nothing}</div>
      <div class="bar">
        <h3>New value</h3>
        ${type === 'boolean' && form === 'text' ? nothing : formatPicker('draft-form', draft.form, (chosen) => open.chooseDraft(chosen))}
      </div>
      ${valueField('draft', { text, isJson: form === 'json', isReadOnly: open.isBusy, label, edited })}
      <div role="alert">${lineBreakWarning({ id: 'draft', text, form, original: draft.model, edited })}</div>
      ${fault('draft-fault', open.refusal)}
      ${objections(verdict)}
      <div role="status">${validation?.problems?.length ? nothing : typeChangeWarning(app, open, draft)}</div>
      <div class="actions">
        <button class="primary" type="submit" ?disabled=${open.isBusy || open.hasConflict}
          aria-keyshortcuts="Control+Enter">${open.isBusy ? 'Saving…' : 'Save'}</button>
        <button type="button" ?disabled=${open.isBusy} @click=${cancel}>Cancel</button>
        <span class="quiet hint"><kbd>Ctrl</kbd> <kbd>Enter</kbd> to save</span>
      </div>
      ${approval(verdict)}
    </form>
    ${schemaBoxes(validation)}`;
}

/**
 * Warns if the edit changes the value's type. For example, a program treats the string "False" as
 * true, and the number 1.10 as 1.1.
 */
function typeChangeWarning(
  { types }: ConsoleState,
  { kv }: OpenKey,
  { text, form, earlier }: Draft,
): unknown {
  const wireKey = (kv ?? earlier)?.wireKey;
  if (wireKey === undefined || (form !== 'text' && form !== 'json')) return nothing;
  const [was, will] = [kv && types.of(kv), types.of({ wireKey, wireValue: text })];
  const had = earlier && types.ofEarlier(earlier);
  if (had !== undefined && will !== undefined && had !== will)
    return html`<p class="notice" id="type-change">This version was <strong>${had}</strong>, but will be saved as <strong>${will}</strong>. To keep its type, restore it first.</p>`;
  if (was === undefined || will === undefined || was === will) return nothing;
  return html`<p class="notice" id="type-change">This changes the type from <strong>${was}</strong> to <strong>${will}</strong>.</p>`;
}

/**
 * Warns that another client has written the key since the edit began. The user must decide whether
 * to overwrite it.
 */
function conflictNotice({ now }: ConsoleState, open: OpenKey, { base }: Draft): TemplateResult {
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
        <p><strong>This key was deleted while you were editing.</strong> Your changes have not been saved.</p>
        <div class="actions">${keep('Keep my changes (saving will recreate the key)')}</div>
      </div>`;
  }
  const { merged } = open;
  const { conflicts = [], taken = 0 } = merged ?? {};
  const difference = () =>
    differenceBox(base && valueIn(base), valueIn(kv), {
      hiddenKey: undefined,
      linesMax: conflictLinesMax,
    });
  const mergeButton = html`<button type="button" class="primary" @click=${choose(() => open.mergeDraft())}
    >${conflicts.length === 0 ? 'Merge both changes' : 'Merge the rest'}</button>`;
  return html`
    <div class="notice" id="conflict">
      <p><strong>This key was changed while you were editing,</strong> ${writeInfo(kv, now)}</p>
      <div class="theirs" tabindex="0" role="group" aria-label="The other change">${guard([base, kv], difference)}</div>
      ${taken === 0 ? html`<p>Only changes to different fields of a JSON object can be merged.</p>` : mergeNote(conflicts)}
      <div class="actions">
        ${taken === 0 ? nothing : mergeButton}
        <button type="button" @click=${choose(() => open.edit())}>Discard my changes</button>
        ${keep('Keep my changes (saving will overwrite theirs)')}
      </div>
    </div>`;
}

function mergeNote(conflicts: readonly Conflict[]): TemplateResult {
  if (conflicts.length === 0) return html`<p>That change does not conflict with yours.</p>`;
  const lines = conflicts.map(({ path, theirs = '(removed)' }) => `${path.join('.')}: ${theirs}`);
  return html`
    <p>You have both changed ${countOf(conflicts.length, 'field')}, where merging will keep your version instead of theirs:</p>
    <pre class="theirs lost">${lines.join('\n')}</pre>`;
}
