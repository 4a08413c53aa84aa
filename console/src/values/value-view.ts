import type { KeyValue } from '@lockstep/client';
import type { ByteString } from '@lockstep/client/protocol';
import { typeOf, valueIn } from '@lockstep/config/internal';
import { html, nothing, type TemplateResult } from 'lit-html';
import { flagOf } from '../editor/key-writer.ts';
import { countOf, countText } from '../page/quantities.ts';
import { radioGroup, readOnlyText } from '../page/widgets.ts';
import { changedLines, type DiffLine } from './line-diff.ts';
import { maskedValue } from './mask-secrets.ts';
import { formatValue, formLabels, type ValueFormat } from './value-format.ts';

/** Displayed values are truncated to this length, to keep the page fast. */
const shownCharactersMax = 200_000;
const coloredCharactersMax = 20_000;

export function formatPicker(
  name: string,
  chosen: ValueFormat,
  choose: (form: ValueFormat) => void,
): TemplateResult {
  return radioGroup({ name, legend: 'Show as' }, formLabels, chosen, choose);
}

export function valueBox(bytes: ByteString, form: ValueFormat, label = 'Value'): TemplateResult {
  const shown = formatValue(bytes, form);
  if ('fault' in shown) return html`<p class="quiet box">${shown.fault}</p>`;
  if (bytes.length === 0) return html`<p class="quiet box">The value is empty.</p>`;
  const { text } = shown;
  const isColored = form === 'json' && text.length <= coloredCharactersMax;
  return html`
    <pre id=${label === 'Value' ? 'value' : nothing} class="box" tabindex="0" role="group" aria-label=${label}>${isColored ? highlightJson(text) : text.slice(0, shownCharactersMax)}</pre>
    ${
      text.length > shownCharactersMax
        ? html`<p class="quiet">Showing the first ${countText(shownCharactersMax)} of ${countText(text.length)} characters.</p>`
        : nothing
    }`;
}

function highlightJson(json: string): unknown[] {
  const parts = json.split(/("(?:[^"\\]|\\.)*"|[\w.+-]+)/);
  return parts.map((part, at) => {
    const isName = /^\s*:/.test(parts[at + 1] ?? '');
    if (at % 2 === 0 || isName) return part;
    return html`<span class=${part.startsWith('"') ? 'json-text' : 'json-literal'}>${part}</span>`;
  });
}

/** Returns true for a string that looks like another type, such as `false` or `1.10`. */
export function isAmbiguousString(
  { wireValue }: Pick<KeyValue, 'wireValue'>,
  type: string | undefined,
): boolean {
  return type === 'text' && typeof wireValue === 'string' && typeOf(valueIn(wireValue)) !== 'text';
}

/**
 * Returns whether to show a value as a toggle. The string "false" gets none, because a program
 * would treat it as truthy.
 */
export function hasToggle(kv: KeyValue, type: string | undefined): boolean {
  return flagOf(kv) !== undefined && !isAmbiguousString(kv, type);
}

export function typeTag(type: string | undefined): TemplateResult | typeof nothing {
  return type === undefined
    ? nothing
    : html`<span class="tag type" title="The type that programs and exports see when they read this value as part of a document">${type}</span>`;
}

interface ToggleOptions {
  readonly name: string;
  readonly tabIndex: number;
  readonly isReadOnly: boolean;
  flip(): void;
}

export function booleanToggle(
  kv: KeyValue,
  { name, tabIndex, isReadOnly, flip }: ToggleOptions,
): TemplateResult {
  return html`
    <button class="switch" role="switch" aria-checked=${flagOf(kv)?.isOn === true} aria-label=${name} tabindex=${tabIndex}
      ?disabled=${isReadOnly} title=${isReadOnly ? readOnlyText : nothing} @click=${flip}><span class="track"></span></button><code class="flag-text">${kv.value}</code>`;
}

export interface DifferenceOptions {
  /** To mask secrets, the key that the values belong to. Undefined shows them unmasked. */
  readonly hiddenKey: ByteString | undefined;
  readonly linesMax?: number;
}

/** Renders a line diff of two values. `before` or `after` is undefined if the key doesn't exist. */
export function differenceBox(
  before: ByteString | undefined,
  after: ByteString | undefined,
  { hiddenKey, linesMax = 14 }: DifferenceOptions,
): TemplateResult {
  if (hiddenKey === undefined) return linesBox(before, after, linesMax);
  const [old, recent] = [before, after].map((one) =>
    one === undefined ? undefined : maskedValue(one, hiddenKey),
  );
  const lines = linesBox(old?.value, recent?.value, linesMax);
  if (!old || !recent || old.secrets.join('\n') === recent.secrets.join('\n')) return lines;
  return html`<div>${old.value === recent.value ? nothing : lines}<p class="quiet">A hidden secret has changed.</p></div>`;
}

function linesBox(
  before: ByteString | undefined,
  after: ByteString | undefined,
  linesMax: number,
): TemplateResult {
  const lines = changedLines(before, after);
  if (lines.length === 0) {
    return html`<p class="quiet">${before === after ? 'The value is unchanged.' : 'Only formatting or line endings differ.'}</p>`;
  }
  // If removed lines alone would fill the box, split the space between removed and added lines.
  const [removed, added] = ['removed', 'added'].map((kind) =>
    lines.filter((line) => line.kind === kind),
  );
  const isBlock =
    lines.length > linesMax && !lines.slice(0, linesMax).some(({ kind }) => kind === 'added');
  const half = added?.length === 0 ? linesMax : linesMax / 2;
  const shown = isBlock
    ? [...(removed ?? []).slice(0, half), ...(added ?? []).slice(0, half)]
    : lines.slice(0, linesMax);
  const rest = lines.length - shown.length;
  return html`
    <div class="difference">${shown.map(lineOf)}${rest > 0 ? html`<div class="gap">${countOf(rest, 'more line')}</div>` : nothing}</div>`;
}

function lineOf({ kind, parts: [lead, changed, rest] }: DiffLine): TemplateResult {
  const text = html`${lead}${changed === '' ? nothing : html`<mark>${changed}</mark>`}${rest}`;
  if (kind === 'added') return html`<ins>${text}</ins>`;
  return kind === 'removed' ? html`<del>${text}</del>` : html`<div class=${kind}>${text}</div>`;
}
