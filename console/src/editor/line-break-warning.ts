import { html, nothing, type TemplateResult } from 'lit-html';
import { focus } from '../page/rendering.ts';
import { addsLineBreak } from '../values/line-breaks.ts';
import type { ValueFormat } from '../values/value-format.ts';

interface EditedValue {
  /** The ID of the value's field. */
  readonly id: string;
  readonly text: string;
  readonly form: ValueFormat;
  /** The value before the edit; empty for a new key. */
  readonly original: string;
  edited(text: string): void;
}

/** Warns about a line break in a one-line value, which is easy to add by pressing Enter to save. */
export function lineBreakWarning({
  id,
  text,
  form,
  original,
  edited,
}: EditedValue): TemplateResult | typeof nothing {
  if (form !== 'text' || !addsLineBreak(text, original)) return nothing;
  const remove = (): void => {
    edited(text.replaceAll('\n', ''));
    focus(id);
  };
  return html`
    <div class="notice" id="line-break">
      <p><strong>This value now contains a line break,</strong> which will be saved as part of it.</p>
      <div class="actions"><button type="button" @click=${remove}>Remove line break</button></div>
    </div>`;
}
