import { bytesFromText, emptyBytes } from '@lockstep/client/internal/protocol';
import { html, type TemplateResult } from 'lit-html';
import type { ConsoleState } from '../console-state.ts';
import { focus, hasLeft } from '../page/rendering.ts';
import { fault, inputValueOf } from '../page/widgets.ts';
import { formatPicker, typeTag } from '../values/value-view.ts';
import { submitOnCtrlEnter } from './draft-view.ts';
import { lineBreakWarning } from './line-break-warning.ts';
import type { NewKey } from './new-key.ts';
import { approval, objections, schemaBoxes } from './schema-view.ts';
import { valueField } from './value-field.ts';

export function newKeyPanel(app: ConsoleState, made: NewKey): TemplateResult {
  const create = async (event: Event) => {
    event.preventDefault();
    const element = event.currentTarget as HTMLElement;
    const created = await made.create();
    if (created === undefined) return;
    if (app.view === 'keys' && hasLeft(element)) return app.go({ ...app.address, key: created });
    app.closeKey();
    app.go(app.keys.keyAddress(created));
    focus('key-title');
  };
  const cancel = () => {
    made.type({ text: '' });
    app.closeKey();
    focus('key-rows');
  };
  const { text, form } = made;
  const key = bytesFromText(made.key) ?? emptyBytes;
  const validation = app.schemaCheck.validate({ key, text, form });
  const isTyped = text !== '' && (form === 'text' || form === 'json');
  const type = isTyped ? app.types.of({ wireKey: made.key, wireValue: text }) : undefined;
  const edited = (typed: string): void => made.type({ text: typed });
  const refusal = made.valueFault ?? made.fault;
  const verdict = refusal === undefined ? validation : undefined;
  return html`
    <section class="panel side detail" aria-label="New key">
      <div class="title"><h2>New key</h2></div>
      <form class="value" @submit=${create} @keydown=${submitOnCtrlEnter}>
        <p class="field">
          <label for="new-key">Key</label>
          <input id="new-key" class="mono" type="text" autocomplete="off" autocapitalize="off" spellcheck="false"
            aria-describedby="new-key-fault" ?readonly=${made.isBusy} .value=${made.key} @input=${(event: Event) => made.type({ key: inputValueOf(event) })}>
        </p>
        ${fault('new-key-fault', made.keyFault)}
        <div class="bar">
          <h3>Value</h3>
          ${typeTag(type)}
          ${formatPicker('new-form', form, (chosenForm) => made.type({ chosenForm }))}
        </div>
        ${valueField('new-value', { text, isJson: form === 'json', isReadOnly: made.isBusy, label: 'Value', edited })}
        <div role="alert">${lineBreakWarning({ id: 'new-value', text, form, original: '', edited })}</div>
        ${fault('new-value-fault', refusal)}
        ${objections(verdict)}
        <div class="actions">
          <button class="primary" type="submit" ?disabled=${made.isBusy}>${made.isBusy ? 'Creating…' : 'Create'}</button>
          <button type="button" ?disabled=${made.isBusy} @click=${cancel}>Cancel</button>
          <span class="quiet hint">An existing key will not be overwritten.</span>
        </div>
        ${approval(verdict)}
      </form>
      ${schemaBoxes(validation)}
    </section>`;
}
