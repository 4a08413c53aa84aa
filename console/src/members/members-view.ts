import type { MemberInfo, RequestRate, RequestSample, StatusResult } from '@lockstep/client';
import { html, nothing, svg, type TemplateResult } from 'lit-html';
import type { ConsoleState } from '../console-state.ts';
import { failureText } from '../page/failure-text.ts';
import { bytesText, countText } from '../page/quantities.ts';
import { agoText, clockText, formatTime, millisecondsText } from '../page/times.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { axisMax, type ChartPoint, chartPath } from './chart-path.ts';
import { type DownMember, faultToleranceText } from './down-members.ts';
import { originOf } from './notices-view.ts';
import type { RequestRatesModel } from './request-rates-model.ts';

export function membersPanel(app: ConsoleState): TemplateResult {
  const { cluster, rates } = app;
  const { status, members, down, fault } = cluster;
  return html`
    <section class="panel wide" aria-label="Members">
      <div class="bar"><h2>Members <span class="quiet">${members.length === 0 || down.length > 0 ? nothing : faultToleranceText(members, down)}</span></h2>
        <a class="button plain" href=${fragmentOf(viewAddress('clients'))}>Clients</a></div>
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      <ul class="cards" data-rows>${members.map((member) => card(app, member))}</ul>
      <div class="bar"><h2>Requests <span class="quiet">for keys, leases and watches over the last 10 minutes</span></h2></div>
      ${rates.fault === undefined ? nothing : html`<p class="fault">${rates.fault}</p>`}
      <div class="card large">${rateCharts(rates.samples)}</div>
      ${status === undefined ? html`<p class="quiet">Loading…</p>` : storageDetails(status)}
    </section>`;
}

function card({ cluster, rates, now }: ConsoleState, member: MemberInfo): TemplateResult {
  const { status, leader, members } = cluster;
  const down = cluster.down.find((one) => one.member === member);
  const isConnectedMember = member.memberId === status?.header.memberId;
  const isLeader = member.memberId === leader?.memberId;
  const role = down ? down.state : isLeader ? 'leader' : member.isLearner ? 'learner' : 'follower';
  const alarms = status?.alarms.filter(({ memberId }) => memberId === member.memberId) ?? [];
  const origin = isConnectedMember || down ? undefined : originOf(member);
  const address = member.clientAddress || '–';
  return html`
    <li class="card ${down ? 'down' : ''}">
      <div class="bar">
        <h3 title="ID ${member.memberId}">${member.name || 'not started yet'}${isConnectedMember ? html` <span class="quiet">this member</span>` : nothing}</h3>
        <span class="tag ${down ? 'bad' : isLeader ? 'good' : ''}">${role}</span>
      </div>
      <dl class="pairs">
        <dt>Clients</dt>
        <dd>${origin === undefined ? address : html`<a data-row href="${origin}/${fragmentOf(viewAddress('members'))}" rel="noreferrer">${address}</a>`}</dd>
        <dt>Peers</dt><dd>${member.peerAddress}</dd>
        ${alarms.length === 0 ? nothing : html`<dt>Alarms</dt><dd>${alarms.map(({ alarm }) => alarm).join(', ')}</dd>`}
      </dl>
      ${down ? outageNotice(down, status?.name ?? '', now) : members.length > 1 ? memberRequestRate(member, rates) : nothing}
    </li>`;
}

function outageNotice(
  { state, since, reason }: DownMember,
  seenFrom: string,
  now: number,
): TemplateResult {
  if (state === 'unhealthy') return html`<p class="fault">${failureText(reason)}</p>`;
  // Omit the seconds, which would jitter because the time is recalculated on each poll.
  const when =
    since === undefined
      ? nothing
      : html` since ${formatTime(since, now).slice(0, -3)} (${agoText(now - since)})`;
  return html`
    <p class="fault"><strong>Unreachable${since === undefined ? nothing : ` from ${seenFrom}`}</strong>${when}</p>
    ${reason === undefined ? nothing : html`<p class="quiet">${failureText(reason)}</p>`}`;
}

function memberRequestRate(
  { memberId }: MemberInfo,
  { samples }: RequestRatesModel,
): TemplateResult {
  const rate = samples.at(-1)?.members.find((one) => one.memberId === memberId);
  if (rate === undefined)
    return html`<p class="quiet">No request statistics, because the member has just started.</p>`;
  const median = rate.medianMs === undefined ? '' : `, median ${millisecondsText(rate.medianMs)}`;
  return html`<p class="quiet">${countText(rate.perSecond)} requests per second${median}</p>`;
}

function storageDetails(status: StatusResult): TemplateResult {
  const row = (name: string, text: string | TemplateResult) =>
    html`<dt>${name}</dt><dd>${text}</dd>`;
  const { stateBytes, quotaBytes, liveBytes } = status;
  // A gateway in front of etcd has no state of its own.
  if (status.clusterVersion === 0) return html``;
  return html`
    <div class="bar"><h2>${status.name} <span class="quiet">details, updated every 2 seconds</span></h2></div>
    <div class="card">
      <dl class="pairs columns">
        ${row('ID', status.header.memberId)}
        ${row('Version', status.version)}
        ${row('Cluster version', String(status.clusterVersion ?? 1))}
        ${row('Role', status.isLeader ? 'leader' : status.isLearner ? 'learner' : 'follower')}
        ${row('Term', String(status.raftTerm))}
        ${row('Revision', countText(status.header.revision))}
        ${row('Compacted', status.compactRevision <= 0 ? 'nothing yet' : `before revision ${countText(status.compactRevision)}`)}
        ${row('Log index', countText(status.raftIndex))}
        ${row('Committed', countText(status.committedIndex))}
        ${row('Applied', countText(status.appliedIndex))}
        ${row('Keys', countText(status.keys))}
        ${row('Leases', countText(status.leases))}
        ${row('Watches', countText(status.watchers))}
        ${row('Current data', bytesText(liveBytes))}
        ${row('History', bytesText(Math.max(0, stateBytes - liveBytes)))}
        ${row('Total size', `${bytesText(stateBytes)} of ${bytesText(quotaBytes)}`)}
      </dl>
      <meter min="0" max=${quotaBytes} high=${quotaBytes * 0.8} .value=${stateBytes} aria-label="Quota usage"></meter>
    </div>`;
}

const chartWindowMs = 600_000;
/**
 * A chart's line breaks where samples are further apart than this, meaning that two are missing.
 */
const gapMs = 12_000;
const [width, height] = [300, 40];

interface Line {
  readonly kind: 'rate' | 'median' | 'p99';
  readonly points: readonly ChartPoint[];
}

/**
 * Charts the request rate and latency. The captions give the current values, which screen readers
 * can read too.
 */
function rateCharts(samples: readonly RequestSample[]): TemplateResult {
  const last = samples.at(-1);
  const now = last?.cluster;
  const line = (kind: Line['kind'], read: (rate: RequestRate) => number | undefined): Line => {
    const points = samples.map(({ timeMs, cluster }) => ({
      timeMs,
      value: cluster && read(cluster),
    }));
    return { kind, points };
  };
  const rates = line('rate', ({ perSecond }) => perSecond);
  const medians = line('median', ({ medianMs }) => medianMs);
  const p99s = line('p99', ({ p99Ms }) => p99Ms);
  const ms = (value: number | undefined) =>
    html`<strong>${value === undefined ? '–' : millisecondsText(value)}</strong>`;
  return html`
    <div class="charts">
      <figure>
        <figcaption>
          <span><strong>${now === undefined ? '–' : countText(now.perSecond)}</strong> requests per second</span>
        </figcaption>
        ${chart([rates], last, countText)}
      </figure>
      <figure>
        <figcaption>
          <span class="median">median ${ms(now?.medianMs)}</span>
          <span class="p99">p99 ${ms(now?.p99Ms)}</span>
        </figcaption>
        ${chart([p99s, medians], last, millisecondsText)}
      </figure>
    </div>`;
}

function chart(
  lines: readonly Line[],
  last: RequestSample | undefined,
  valueText: (value: number) => string,
): TemplateResult {
  const toMs = last?.timeMs ?? Date.now();
  const valueMax = axisMax(highest(lines));
  const area = { fromMs: toMs - chartWindowMs, toMs, valueMax, width, height };
  const times = [1, 0.5, 0].map((part) =>
    clockText(new Date(toMs - part * chartWindowMs)).slice(0, 5),
  );
  return html`
    <div class="chart">
      <div class="axis values">${[1, 0.5, 0].map((part) => html`<span>${valueText(part * valueMax)}</span>`)}</div>
      <svg viewBox="0 0 ${width} ${height}" preserveAspectRatio="none" aria-hidden="true">
        <path class="grid" d="M0 0H${width}M0 ${height / 2}H${width}M0 ${height}H${width}"></path>
        ${lines.map(({ kind, points }) => svg`<path class=${kind} d=${chartPath(points, area, gapMs)}></path>`)}
      </svg>
      <div class="axis times">${times.map((time) => html`<span>${time}</span>`)}</div>
    </div>`;
}

function highest(lines: readonly Line[]): number {
  return Math.max(0, ...lines.flatMap(({ points }) => points.map(({ value = 0 }) => value)));
}
