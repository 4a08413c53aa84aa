import { html, nothing, type TemplateResult } from 'lit-html';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { icon } from '../page/icons.ts';
import { nameText } from '../page/previews.ts';
import { countOf, countText } from '../page/quantities.ts';
import { formatTime, secondsText } from '../page/times.ts';
import { fragmentOf } from '../page/url-fragment.ts';
import type { Concern, ConcernNote, RawOutput } from './concern.ts';

const outputsShown = 3;
const linksShown = 8;
/** Longer output is collapsed. */
const shortOutputMax = 120;

interface RowOptions {
  readonly now?: number;
  /** Makes the card a target for links, which move the focus to it. */
  readonly id?: string;
}

export function concernRow(
  app: ConsoleState,
  concern: Concern,
  { now = app.now, id }: RowOptions = {},
): TemplateResult {
  const { level, title, address, detail, since, actions, outputs = [], notes, override } = concern;
  const href = fragmentOf(address);
  const leadsElsewhere = address.view !== app.view || address.name !== undefined;
  const link = leadsElsewhere
    ? html`<a class="button" href=${href}>${concern.link ?? 'Show'}</a>`
    : nothing;
  const rest = outputs.slice(outputsShown);
  return html`
    <li class="concern ${level} ${notes ? 'detailed' : ''}" id=${id ?? nothing} tabindex=${id === undefined ? nothing : -1}>
      ${icon(level === 'bad' ? 'alert' : 'clock')}
      <div>
        <h3>${leadsElsewhere ? html`<a class="name" href=${href}>${nameText(title)}</a>` : nameText(title)}
          ${since === undefined ? nothing : html`<span class="quiet" title=${formatTime(since, now)}>${secondsText((now - since) / 1000)} ago</span>`}</h3>
        ${detail === '' ? nothing : html`<p>${app.shownText(detail)}</p>`}
        ${outputs.slice(0, outputsShown).map((one) => rawOutput(app, one))}
        ${rest.length > 0 ? html`<details><summary>${countOf(rest.length, 'other error')}</summary>${rest.map((one) => rawOutput(app, one))}</details>` : nothing}
      </div>
      ${notes ? html`<dl class="pairs">${notes.map(note)}</dl>` : nothing}
      <div class="actions">${actions.length === 0 ? link : actionButtons(app, actions)}</div>
      ${override ? html`<p class="override">${actionButtons(app, [override.action], 'danger')}<span>${override.warning}</span></p>` : nothing}
    </li>`;
}

function rawOutput(app: ConsoleState, { caption, text }: RawOutput): TemplateResult {
  const shown = app.shownText(text);
  const content =
    shown.length <= shortOutputMax
      ? html`<code class="output">${shown}</code>`
      : html`<details class="output"><summary><code class="cut">${shown.slice(0, shortOutputMax)}…</code></summary><code>${shown}</code></details>`;
  return html`${caption === undefined ? nothing : html`<p>${nameText(caption)}</p>`}${content}`;
}

function note({ label, isUrgent, links = [], text }: ConcernNote): TemplateResult {
  const names: unknown[] = links
    .slice(0, linksShown)
    .map((one) => html`<a href=${fragmentOf(one.address)}>${nameText(one.text)}</a>`);
  if (links.length > linksShown) names.push(`${countText(links.length - linksShown)} more`);
  const separator = (at: number): string =>
    at === names.length - 1 ? ' ' : at === names.length - 2 ? ' and ' : ', ';
  return html`
    <dt class=${isUrgent ? 'urgent' : ''}>${label}</dt>
    <dd>${names.map((name, at) => html`${name}${separator(at)}`)}${nameText(text)}</dd>`;
}
