/** The timeline of the whole fleet's reboots. */
import { namesPackages } from '@lockstep/reboot-coordinator/internal/description';
import type { HistoryKind, HostStatus } from '@lockstep/reboot-coordinator/internal/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { nameText } from '../page/previews.ts';
import { countOf } from '../page/quantities.ts';
import { clockText, formatTime, secondsText } from '../page/times.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { isOut } from './failures.ts';
import { type FleetSign, type FleetViewModel, stateTimeText } from './fleet-view-model.ts';
import { type Reboot, type Step, stepKinds, type TimeAxis, timeAxisOf } from './timeline.ts';

/** @param waiting the hosts whose reboots are still to come, for which room is kept. */
export function timeline(
  reboots: readonly Reboot[],
  waiting: readonly HostStatus[],
  picture: FleetViewModel,
): TemplateResult {
  const now = picture.status.at;
  const axis = timeAxisOf(reboots, now);
  const rows = reboots
    .map((reboot) => ({ reboot, setback: setbackOf(reboot, picture) }))
    .sort((a, b) => rankOf(a) - rankOf(b) || b.reboot.from - a.reboot.from);
  const row = ({ reboot, setback }: Row): TemplateResult => html`
    <li>
      <a class="name cut" href=${fragmentOf(viewAddress('fleet', reboot.host))} title=${nameText(reboot.name)} tabindex="-1">${reboot.name}</a>
      <span class="in-group quiet cut">${reboot.group}</span>
      <span class="version cut ${setback?.sign ?? ''}" title=${nameText(reboot.version ?? '')}>${nameText(reboot.version ?? '')}</span>
      ${lane(reboot, axis, now)}
      ${setback ? html`<span class="result ${setback.sign}">${setback.text}${reboot.hasFailed ? nothing : html` <span class="quiet">took ${durationOf(reboot)}</span>`}</span>` : outcome(reboot, now)}
    </li>`;
  const hosts = new Set(reboots.map(({ host }) => host));
  const rowCount = reboots.length + waiting.filter(({ id }) => !hosts.has(id)).length;
  const kinds = new Set(reboots.flatMap(({ steps }) => steps.map(({ kind }) => kind)));
  // An empty timeline is hidden instead of removed, so that it remembers whether it was collapsed.
  return html`
    <details class="timeline" open ?hidden=${reboots.length === 0}>
      <summary>Timeline <span class="quiet">${countOf(reboots.length, 'reboot')}</span>
        <span class="key" aria-hidden="true">${stepKinds.map((kind) => (kinds.has(kind) ? html`<span class=${kind}>${kind}</span>` : nothing))}</span></summary>
      <ol aria-label="Reboots" .style=${`--rows:${rowCount}`}>${rows.map(row)}</ol>
      <div class="axis-row">${axisLabels(axis, now)}</div>
    </details>`;
}

interface Setback {
  readonly sign: FleetSign;
  readonly text: string;
}

interface Row {
  readonly reboot: Reboot;
  readonly setback: Setback | undefined;
}

/** Returns why a completed reboot is no success. */
function setbackOf(reboot: Reboot, { hosts, status }: FleetViewModel): Setback | undefined {
  const { version, steps, end, hasFailed } = reboot;
  if (end === undefined) return undefined;
  const host = hosts.get(reboot.host);
  const running = host?.version ?? end.version;
  const isReplaced = version !== undefined && running !== undefined && running !== version;
  if (hasFailed) {
    const isOlder = isReplaced && running.localeCompare(version, 'en', { numeric: true }) < 0;
    const hasBooted = end.kind === 'done' || steps.some(({ kind }) => kind === 'verifying');
    if (isOlder && hasBooted && !namesPackages(version))
      return { sign: 'failed', text: 'failed, rolled back' };
    if (end.kind === 'failed') return undefined;
    if (end.kind !== 'done') return { sign: 'failed', text: `failed, ${endText(end.kind)}` };
    return { sign: 'failed', text: host && isOut(host) ? 'failed' : 'failed, recovered' };
  }
  if (end.kind !== 'done') return undefined;
  if (!status.blockedVersions?.some((one) => one.version === version)) return undefined;
  if (host === undefined || isReplaced) return { sign: 'idle', text: 'now blocked' };
  return isOut(host) ? { sign: 'down', text: 'down' } : { sign: 'at-risk', text: 'at risk' };
}

/** A large rollout scrolls, so the reboots that need attention must be at the top. */
function rankOf({ reboot: { steps, end }, setback }: Row): number {
  if (setback !== undefined) return 2;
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
  return html`<span class="result ${style}">${end.kind === 'done' ? 'took' : `${endText(end.kind)} after`} <span class="quiet">${durationOf(reboot)}</span></span>`;
}

function endText(kind: HistoryKind): string {
  return kind === 'decommissioned' ? 'removed' : kind;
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
