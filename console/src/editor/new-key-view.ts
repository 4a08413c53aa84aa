import { html, type TemplateResult } from 'lit-html';
import type { Console } from '../console.ts';
import { focus } from '../page/drawing.ts';
import { fault, typedIn } from '../page/parts.ts';
import { formChoice } from '../values/value-view.ts';
import { submitOnCtrlEnter } from './draft-view.ts';
import type { NewKey } from './new-key.ts';

export function newKeyPanel(console: Console, made: NewKey): TemplateResult {
  const create = async (event: Event) => {
    event.preventDefault();
    const key = await made.create();
    if (key === undefined) return;
    console.closeKey();
    console.go(console.keys.keyAddress(key));
    focus('key-title');
  };
  const cancel = () => {
    console.closeKey();
    focus('key-rows');
  };
  const take = (field: 'key' | 'text') => (event: Event) => {
    made[field] = typedIn(event);
  };
  return html`
    <section class="panel side detail" aria-label="New key">
      <div class="title"><h2>New key</h2></div>
      <form class="value" @submit=${create} @keydown=${submitOnCtrlEnter}>
        <p class="field">
          <label for="new-key">Key</label>
          <input id="new-key" class="mono" type="text" autocomplete="off" autocapitalize="off" spellcheck="false"
            aria-describedby="new-key-fault" .value=${made.key} @input=${take('key')}>
        </p>
        ${fault('new-key-fault', made.keyFault)}
        <div class="bar">
          <h3><label for="new-value">Value</label></h3>
          ${formChoice('new-form', made.form, (form) => {
            made.form = form;
            console.changed();
          })}
        </div>
        <textarea id="new-value" class="box" rows="12" spellcheck="false" autocomplete="off" autocapitalize="off"
          aria-describedby="new-value-fault" .value=${made.text} @input=${take('text')}></textarea>
        <div class="actions">
          <button class="primary" type="submit" ?disabled=${made.isBusy}>${made.isBusy ? 'Creating…' : 'Create'}</button>
          <button type="button" @click=${cancel}>Cancel</button>
          <span class="quiet hint">An existing key is not overwritten.</span>
        </div>
        ${fault('new-value-fault', made.valueFault ?? made.fault)}
      </form>
    </section>`;
}
