import { html, type TemplateResult } from 'lit-html';
import { LazyModule } from '../page/lazy-module.ts';
import type { CodeEditor, FieldState } from './code-editor.ts';

const codeEditor = new LazyModule(() => import('./code-editor.ts'));

interface Field extends FieldState {
  edited(text: string): void;
}

/**
 * A field for a value. It is a text area until the editor has loaded, and stays one if the editor
 * cannot be loaded.
 */
class ValueField extends HTMLElement {
  readonly #area = document.createElement('textarea');
  #editor: CodeEditor | undefined;
  #field: Field | undefined;

  set field(field: Field) {
    this.#field = field;
    if (this.#editor !== undefined) this.#editor.show(field);
    else if (this.#area.value !== field.text) this.#area.value = field.text;
    this.#area.ariaLabel = field.label;
    this.#area.readOnly = field.isReadOnly;
  }

  connectedCallback(): void {
    Object.assign(this.#area, { spellcheck: false, autocomplete: 'off', autocapitalize: 'off' });
    this.#area.oninput = () => this.#field?.edited(this.#area.value);
    this.append(this.#area);
    codeEditor.load().then(
      (module) => this.#upgrade(module.CodeEditor),
      () => {},
    );
  }

  disconnectedCallback(): void {
    this.#editor?.destroy();
  }

  override focus(): void {
    (this.#editor ?? this.#area).focus();
  }

  #upgrade(Editor: typeof CodeEditor): void {
    if (!this.isConnected || this.#field === undefined || this.#editor !== undefined) return;
    const { value: text, selectionStart, selectionEnd } = this.#area;
    const hasFocus = document.activeElement === this.#area;
    this.#area.remove();
    const root = this.attachShadow({ mode: 'open' });
    this.#editor = new Editor(root, { ...this.#field, text }, (typed) =>
      this.#field?.edited(typed),
    );
    this.#editor.select(selectionStart, selectionEnd);
    if (hasFocus) this.#editor.focus();
  }
}

customElements.define('value-field', ValueField);

export function valueField(id: string, field: Field): TemplateResult {
  return html`<value-field id=${id} ?readonly=${field.isReadOnly} .field=${field}></value-field>`;
}
