import { html, nothing, type TemplateResult } from 'lit-html';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { formatTime, nameText, secondsText } from '../page/format.ts';
import { icon } from '../page/icons.ts';
import { fragmentOf } from '../page/url-fragment.ts';
import type { Concern } from './concern.ts';

export function concernRow(
  app: ConsoleState,
  concern: Concern,
  now: number = app.now,
): TemplateResult {
  const { level, title, address, detail, since, actions } = concern;
  return html`
    <li class="concern ${level}">
      ${icon(level === 'bad' ? 'alert' : 'clock')}
      <div>
        <h3><a class="name" href=${fragmentOf(address)}>${nameText(title)}</a>
          ${since === undefined ? nothing : html`<span class="quiet" title=${formatTime(since, now)}>${secondsText((now - since) / 1000)} ago</span>`}</h3>
        <p>${app.shownText(detail)}</p>
      </div>
      <div class="actions">
        ${actions.length === 0 ? html`<a class="button" href=${fragmentOf(address)}>${concern.link ?? 'Show'}</a>` : actionButtons(app, actions)}
      </div>
    </li>`;
}
