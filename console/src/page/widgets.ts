/** Small templates that several views use. */
import { html, nothing, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { type Icon, icon } from './icons.ts';
import { clusterLabel } from './page-origin.ts';
import { agoText, formatTime, secondsText } from './times.ts';

export function radioGroup<Value extends string>(
  { name, legend }: { readonly name: string; readonly legend: string },
  labels: Readonly<Record<Value, string>>,
  chosen: Value | undefined,
  choose: (value: Value) => void,
): TemplateResult {
  const option = (value: Value) => html`
    <label><input type="radio" name=${name} value=${value} .checked=${live(value === chosen)}
      @change=${() => choose(value)}><span>${labels[value]}</span></label>`;
  return html`
    <fieldset class="choice">
      <legend class="hidden">${legend}</legend>
      ${(Object.keys(labels) as Value[]).map(option)}
    </fieldset>`;
}

export function checkbox(
  label: string,
  isChecked: boolean,
  set: (isChecked: boolean) => void,
): TemplateResult {
  return html`
    <label class="check"><input type="checkbox" .checked=${live(isChecked)}
      @change=${(event: Event) => set((event.target as HTMLInputElement).checked)}>${label}</label>`;
}

/** A button whose label is visible only to screen readers when space is tight. */
export function toolButton(
  name: Icon,
  label: string,
  click: () => void,
  kind = '',
): TemplateResult {
  return html`
    <button type="button" class="tool ${kind}" title=${label} @click=${click}
      >${icon(name)}<span class="label">${label}</span></button>`;
}

export const readOnlyText = 'Read-only: you do not have permission to change this.';

/** Like {@link toolButton}, but disabled for a user without write permission. */
export function writeButton(
  mayWrite: boolean,
  ...[name, label, click, kind = '']: Parameters<typeof toolButton>
): TemplateResult {
  return mayWrite
    ? toolButton(name, label, click, kind)
    : html`<button type="button" class="tool ${kind}" title=${readOnlyText} disabled
        >${icon(name)}<span class="label">${label}</span></button>`;
}

/** Renders the cluster's label, so that users can see which cluster they are about to change. */
export function clusterTag(): TemplateResult | typeof nothing {
  return clusterLabel === undefined
    ? nothing
    : html` <span class="cluster">${clusterLabel.name}</span>`;
}

export function readOnlyTag(): TemplateResult {
  return html`<span class="tag" title=${readOnlyText}>${icon('lock')}read-only</span>`;
}

/** Returns the head of a table. The last column has the actions. */
export function tableHeader(...names: readonly string[]): TemplateResult {
  return html`<thead><tr>${names.map((name) => html`<th scope="col">${name}</th>`)}<th scope="col"><span class="hidden">Actions</span></th></tr></thead>`;
}

/** Shows a lease's remaining time. `endsAt` is a `performance.now()` timestamp. */
export function timeLeft(lease: {
  readonly grantedSeconds: number;
  readonly endsAt: number;
}): TemplateResult {
  const { grantedSeconds, endsAt } = lease;
  const left = Math.max(0, (endsAt - performance.now()) / 1000);
  return html`
    <div class="time-left">
      <p>${secondsText(left)} <span class="quiet">left of ${secondsText(grantedSeconds)}</span></p>
      <meter min="0" max=${grantedSeconds} .value=${Math.min(left, grantedSeconds)} aria-label="Time left"></meter>
    </div>`;
}

/** Shows an error next to its field. Screen readers announce it. */
export function fault(id: string, text: string | undefined): TemplateResult {
  return html`<div id=${id} role="alert">${text === undefined ? '' : html`<p class="fault">${text}</p>`}</div>`;
}

export interface WriteInfo {
  readonly writtenAt: Date | undefined;
  readonly author: string | undefined;
  readonly modRevision: number;
}

/**
 * Shows when and by whom a version was written. For etcd, which records neither, shows the
 * revision.
 */
export function writeInfo(
  { writtenAt, author, modRevision }: WriteInfo,
  now: number,
): TemplateResult {
  if (writtenAt === undefined) return html`<span class="when">at revision ${modRevision}</span>`;
  const exact = formatTime(writtenAt.getTime(), now);
  return html`
    <span class="when" title=${exact}>${agoText(now - writtenAt.getTime())}${
      author === undefined ? nothing : html` by <span class="author">${author}</span>`
    }</span>
    <time class="exact" datetime=${writtenAt.toISOString()}>${exact}</time>`;
}

/** Returns the text of the field that sent an event. */
export function inputValueOf({ target }: Event): string {
  return (target as HTMLInputElement | HTMLTextAreaElement).value;
}
