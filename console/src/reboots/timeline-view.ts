import { html, nothing, type TemplateResult } from 'lit-html';
import { clockText, countOf, formatTime, secondsText } from '../page/format.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { stateTimeText } from './fleet-view-model.ts';
import type { Reboot, Step, TimeAxis } from './timeline.ts';

const rebootsShown = 10;

/** Returns the reboots that a group's timeline has room for. */
export function shownReboots(all: readonly Reboot[]): readonly Reboot[] {
  return all
    .filter(({ end }, at) => end === undefined || at >= all.length - rebootsShown)
    .slice(-3 * rebootsShown);
}

export function timeline(
  all: readonly Reboot[],
  { from, to }: TimeAxis,
  now: number,
): TemplateResult | typeof nothing {
  const reboots = shownReboots(all);
  if (reboots.length === 0) return nothing;
  const percentAt = (time: number): number =>
    (100 * (Math.min(to, Math.max(from, time)) - from)) / (to - from);
  const bar = ({ kind, from: start, to: end = now }: Step) =>
    end < from
      ? nothing
      : html`<span class=${kind} title="${kind} for ${secondsText((end - start) / 1000)}"
      .style=${`left:${percentAt(start).toFixed(2)}%;width:${(percentAt(end) - percentAt(start)).toFixed(2)}%`}></span>`;
  const lane = ({ from: start, steps, end }: Reboot): TemplateResult =>
    end !== undefined && end.at < from
      ? html`<span class="quiet cut">earlier: ${formatTime(start, now)}</span>`
      : html`<span class="lane" aria-hidden="true">${steps.map(bar)}</span>`;
  const outcome = ({ from: start, steps, end }: Reboot): TemplateResult => {
    const { kind = 'granted', from: since = start } = steps.at(-1) ?? {};
    if (end === undefined)
      return html`<span class="result ${kind}">${kind} <span class="quiet">${stateTimeText(kind, now - since)}</span></span>`;
    const style = end.kind === 'done' || end.kind === 'failed' ? end.kind : 'idle';
    return html`<span class="result ${style}">${end.kind === 'done' ? 'took' : `${end.kind} after`} <span class="quiet">${secondsText((end.at - start) / 1000)}</span></span>`;
  };
  const row = (reboot: Reboot) => html`
    <li>
      <a class="name cut" href=${fragmentOf(viewAddress('fleet', reboot.host))} tabindex="-1">${reboot.name}</a>
      ${lane(reboot)}
      ${outcome(reboot)}
    </li>`;
  const timeText = (time: number): string =>
    now - from > 86_400_000
      ? formatTime(time, now).slice(0, -3)
      : clockText(new Date(time)).slice(0, to - from > 600_000 ? 5 : 8);
  const kinds = new Set(reboots.flatMap(({ steps }) => steps.map(({ kind }) => kind)));
  return html`
    <details class="timeline" open>
      <summary>Timeline <span class="quiet">${reboots.length < all.length ? `${reboots.length} of ` : ''}${countOf(all.length, 'reboot')}</span></summary>
      <ol>${reboots.map(row)}</ol>
      <div class="axis times">${[0, 0.5, 1].map((part) => html`<span>${timeText(from + part * (to - from))}</span>`)}</div>
      <p class="key" aria-hidden="true">${[...kinds].map((kind) => html`<span class=${kind}>${kind}</span>`)}</p>
    </details>`;
}
