/** The timeline of the whole fleet's reboots. */
import { runsBlockedVersion } from '@lockstep/reboot-coordinator/internal/description';
import { html, nothing, type TemplateResult } from 'lit-html';
import { clockText, countOf, formatTime, nameText, secondsText } from '../page/format.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { type FleetViewModel, stateTimeText } from './fleet-view-model.ts';
import { type Reboot, type Step, stepKinds, type TimeAxis, timeAxisOf } from './timeline.ts';

export function timeline(reboots: readonly Reboot[], picture: FleetViewModel): TemplateResult {
  const now = picture.status.at;
  const axis = timeAxisOf(reboots, now);
  const rows = reboots
    .map((reboot) => ({ reboot, isAtRisk: leftAtRisk(reboot, picture) }))
    .sort((a, b) => rankOf(a) - rankOf(b) || b.reboot.from - a.reboot.from);
  const row = ({ reboot, isAtRisk }: Row): TemplateResult => html`
    <li>
      <a class="name cut" href=${fragmentOf(viewAddress('fleet', reboot.host))} tabindex="-1">${reboot.name}</a>
      <span class="in-group quiet cut">${reboot.group}</span>
      <span class="version cut ${isAtRisk ? 'at-risk' : ''}" title=${nameText(reboot.version ?? '')}>${nameText(reboot.version ?? '')}</span>
      ${lane(reboot, axis, now)}
      ${isAtRisk ? html`<span class="result at-risk">at risk <span class="quiet">took ${durationOf(reboot)}</span></span>` : outcome(reboot, now)}
    </li>`;
  const kinds = new Set(reboots.flatMap(({ steps }) => steps.map(({ kind }) => kind)));
  // An empty timeline is hidden instead of removed, so that it remembers whether it was collapsed.
  return html`
    <details class="timeline" open ?hidden=${reboots.length === 0}>
      <summary>Timeline <span class="quiet">${countOf(reboots.length, 'reboot')}</span>
        <span class="key" aria-hidden="true">${stepKinds.map((kind) => (kinds.has(kind) ? html`<span class=${kind}>${kind}</span>` : nothing))}</span></summary>
      <ol aria-label="Reboots">${rows.map(row)}</ol>
      <div class="axis-row">${axisLabels(axis, now)}</div>
    </details>`;
}

interface Row {
  readonly reboot: Reboot;
  readonly isAtRisk: boolean;
}

/** Returns whether a reboot succeeded, but left its host on a version that is now blocked. */
function leftAtRisk({ host: id, version, end }: Reboot, picture: FleetViewModel): boolean {
  const host = picture.hosts.get(id);
  if (host === undefined || end?.kind !== 'done' || host.version !== version) return false;
  return runsBlockedVersion(host, picture.status);
}

/** A large rollout scrolls, so the reboots that need attention must be at the top. */
function rankOf({ reboot: { steps, end }, isAtRisk }: Row): number {
  if (isAtRisk) return 2;
  if (end !== undefined) return 3;
  const kind = steps.at(-1)?.kind;
  return kind === 'failed' || kind === 'overdue' ? 0 : 1;
}

function lane(reboot: Reboot, { from, to }: TimeAxis, now: number): TemplateResult {
  if (reboot.end !== undefined && reboot.end.at < from)
    return html`<span class="quiet cut">earlier: ${formatTime(reboot.from, now)}</span>`;
  const percentAt = (time: number): number =>
    (100 * (Math.min(to, Math.max(from, time)) - from)) / (to - from);
  const bar = ({ kind, from: start, to: end = now }: Step): unknown =>
    end < from
      ? nothing
      : html`<span class=${kind} title="${kind} for ${secondsText((end - start) / 1000)}"
      .style=${`left:${percentAt(start).toFixed(2)}%;width:${(percentAt(end) - percentAt(start)).toFixed(2)}%`}></span>`;
  return html`<span class="lane" aria-hidden="true">${reboot.steps.map(bar)}</span>`;
}

function outcome(reboot: Reboot, now: number): TemplateResult {
  const { from, steps, end } = reboot;
  const { kind = 'granted', from: since = from } = steps.at(-1) ?? {};
  if (end === undefined)
    return html`<span class="result ${kind}">${kind} <span class="quiet">${stateTimeText(kind, now - since)}</span></span>`;
  const style = end.kind === 'done' || end.kind === 'failed' ? end.kind : 'idle';
  return html`<span class="result ${style}">${end.kind === 'done' ? 'took' : `${end.kind} after`} <span class="quiet">${durationOf(reboot)}</span></span>`;
}

function durationOf({ from, end }: Reboot): string {
  return secondsText(((end?.at ?? from) - from) / 1000);
}

function axisLabels({ from, to }: TimeAxis, now: number): TemplateResult {
  const timeText = (time: number): string =>
    now - from > 86_400_000
      ? formatTime(time, now).slice(0, -3)
      : clockText(new Date(time)).slice(0, to - from > 600_000 ? 5 : 8);
  return html`<div class="axis times">${[0, 0.5, 1].map((part) => html`<span>${timeText(from + part * (to - from))}</span>`)}</div>`;
}
