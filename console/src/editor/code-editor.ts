/** The CodeMirror editor for a key's value. */
import { history, historyKeymap, insertNewline, standardKeymap } from '@codemirror/commands';
import { json, jsonParseLinter } from '@codemirror/lang-json';
import {
  bracketMatching,
  HighlightStyle,
  indentOnInput,
  syntaxHighlighting,
} from '@codemirror/language';
import { linter } from '@codemirror/lint';
import { Compartment, EditorState, type Extension } from '@codemirror/state';
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';

export interface FieldState {
  readonly text: string;
  readonly isJson: boolean;
  readonly isReadOnly: boolean;
  /** The field's label for screen readers. */
  readonly label: string;
}

const colors = HighlightStyle.define([
  { tag: tags.string, color: 'var(--good)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--focus)' },
]);

const theme = EditorView.theme({
  '&': { height: '100%' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { font: 'inherit', fontVariantLigatures: 'none' },
  '.cm-content': { caretColor: 'var(--text)', padding: '10px 0' },
  '.cm-line': { padding: '0 12px 0 8px' },
  '.cm-gutters': { background: 'var(--ground)', border: '0', color: 'var(--quiet)' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '34px', padding: '0 8px' },
  // Highlight brackets with an outline. Chromium would copy a background color to text typed over
  // the bracket as an inline style, which the content security policy forbids.
  '&.cm-focused .cm-matchingBracket, &.cm-focused .cm-nonmatchingBracket': {
    backgroundColor: 'transparent',
    outline: '1px solid var(--field-line)',
  },
  '.cm-tooltip': { background: 'var(--panel)', border: '1px solid var(--field-line)' },
});

export class CodeEditor {
  readonly #view: EditorView;
  readonly #mode = new Compartment();
  readonly #history = new Compartment();
  #state: FieldState;

  /**
   * @param root a shadow root. CodeMirror adds its styles to that in a way that the content
   * security policy allows.
   */
  constructor(root: ShadowRoot, state: FieldState, edited: (text: string) => void) {
    this.#state = state;
    const report = EditorView.updateListener.of(({ docChanged, state: { doc } }) => {
      const text = docChanged ? doc.toString() : this.#state.text;
      if (text === this.#state.text) return;
      this.#state = { ...this.#state, text };
      edited(text);
    });
    this.#view = new EditorView({
      root,
      parent: root,
      doc: state.text,
      extensions: [
        this.#mode.of(modeOf(state)),
        keymap.of([...standardKeymap, ...historyKeymap]),
        [
          this.#history.of(history()),
          lineNumbers(),
          highlightSpecialChars(),
          EditorView.lineWrapping,
        ],
        [syntaxHighlighting(colors), theme, report],
      ],
    });
  }

  show(state: FieldState): void {
    const before = this.#state;
    this.#state = state;
    if (state.text !== before.text) {
      this.#view.dispatch({
        changes: { from: 0, to: this.#view.state.doc.length, insert: state.text },
        effects: this.#history.reconfigure([]),
      });
      // Reset the undo history: undoing past a merge would drop someone else's change.
      this.#view.dispatch({ effects: this.#history.reconfigure(history()) });
    }
    if ((['isJson', 'isReadOnly', 'label'] as const).some((name) => state[name] !== before[name])) {
      this.#view.dispatch({ effects: this.#mode.reconfigure(modeOf(state)) });
    }
  }

  select(anchor: number, head: number): void {
    this.#view.dispatch({ selection: { anchor, head } });
  }

  focus(): void {
    this.#view.focus();
  }

  destroy(): void {
    this.#view.destroy();
  }
}

function modeOf({ isJson, isReadOnly, label }: FieldState): Extension {
  return [
    EditorState.readOnly.of(isReadOnly),
    EditorView.contentAttributes.of({ 'aria-label': label }),
    isJson
      ? [json(), indentOnInput(), bracketMatching(), linter(jsonParseLinter(), { delay: 300 })]
      : // In plain text, white space is part of the value.
        keymap.of([{ key: 'Enter', run: insertNewline }]),
  ];
}
