/** The progress of a group's rollout. */
import { runsBlockedVersion } from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus, HostStatus } from '@lockstep/reboot-coordinator/internal/policy';
import { doubtKinds, firstOf } from '@lockstep/reboot-coordinator/internal/policy';
import { html, nothing, type TemplateResult } from 'lit-html';
import { countText } from '../page/quantities.ts';
import { outageOf } from './failures.ts';

/**
 * The segments of the progress bar: the host state or badge that gives each its color, and its
 * label.
 */
const segments = [
  ['done', 'up to date'],
  ['at-risk', 'at risk'],
  ['rebooting', 'in progress'],
  ['failed', 'failed or overdue'],
  ['waiting', 'waiting'],
  ['absent', 'down or unknown'],
] as const;

function segmentOf(host: HostStatus, status: FleetStatus): (typeof segments)[number][0] {
  const { state, problems } = host;
  if (state !== 'failed' && outageOf(host) !== undefined) return 'absent';
  if (state === 'idle' || state === 'done') {
    if (firstOf(problems, ...doubtKinds)) return 'absent';
    return runsBlockedVersion(host, status) ? 'at-risk' : 'done';
  }
  if (firstOf(problems, 'failed', 'overdue')) return 'failed';
  return state === 'waiting' ? 'waiting' : 'rebooting';
}

export function progress(
  hosts: readonly HostStatus[],
  status: FleetStatus,
): TemplateResult | typeof nothing {
  const counted = segments
    .map(([sign, text]) => ({
      sign,
      text,
      count: hosts.filter((host) => segmentOf(host, status) === sign).length,
    }))
    .filter(({ count, sign }) => count > 0 || sign === 'done');
  const [done, ...others] = counted;
  if (done === undefined || others.length === 0) return nothing;
  return html`
    <div class="rollout">
      <div class="progress" role="progressbar" aria-label="Hosts that are up to date" aria-valuemax=${hosts.length} aria-valuenow=${done.count}>
        ${counted.map(({ sign, count }) => (count === 0 ? nothing : html`<span class=${sign} .style=${`flex:${count}`}></span>`))}
      </div>
      <p><strong>${countText(done.count)} of ${countText(hosts.length)}</strong> ${done.text}${others.map(({ text, count }) => html` <span class="quiet">· ${countText(count)} ${text}</span>`)}</p>
    </div>`;
}
