import type { JobRunStatus, JobStatus } from '@lockstep/election';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { actionButtons } from '../actions/action-view.ts';
import type { Console } from '../console.ts';
import { locksShown, type ShownLock } from '../locks/lock-board.ts';
import { clientLink } from '../locks/locks-view.ts';
import { fragmentOf, viewAddress } from '../page/address.ts';
import { columnHeads } from '../page/parts.ts';
import {
  agoText,
  countOf,
  countText,
  millisecondsText,
  momentText,
  nameText,
  secondsText,
} from '../page/wording.ts';
import { isLate, jobActions } from './job-actions.ts';

const results: Readonly<Record<JobRunStatus['state'], readonly [level: string, text: string]>> = {
  succeeded: ['good', 'succeeded'],
  failed: ['bad', 'failed'],
  running: ['', 'running'],
  unknown: ['warn', 'end unknown'],
};

/** Shows each scheduled job with its last and its next run. */
export function jobsPanel(console: Console): TemplateResult {
  const { jobs, jobTotal, fault } = console.locks;
  const { name: chosen } = console.address;
  const more =
    jobTotal > locksShown ? `, ${countText(jobTotal - locksShown)} more than listed` : '';
  const isUnknown = chosen !== undefined && jobs?.every(({ name }) => name !== chosen) === true;
  return html`
    <section class="panel wide" aria-label="Jobs">
      <div class="bar"><h2>Jobs <span class="quiet">${jobs === undefined ? 'Reading…' : `${countText(jobs.length)} scheduled${more}`}</span></h2></div>
      ${isUnknown ? html`<p class="notice">There is no job ${nameText(chosen)}.</p>` : nothing}
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${console.currentUser.isLimited ? html`<p class="quiet">Your roles permit you to read some keys only: other jobs are not listed.</p>` : nothing}
      ${jobs?.length === 0 ? html`<div class="empty"><p><strong>There are no jobs.</strong></p><p>A <code>PeriodicJob</code> of a Node service appears here. A command that cron starts under a lock does not.</p></div>` : nothing}
      ${
        jobs?.length
          ? html`<table class="sheet jobs">
              ${columnHeads('Name', 'Last run', 'Next run', 'Runs on')}
              ${repeat(
                jobs,
                ({ name }) => name,
                (job) => jobRow(console, job),
              )}
            </table>`
          : nothing
      }
    </section>`;
}

function jobRow(console: Console, { name, state, fault, earlierError }: ShownLock): TemplateResult {
  const { job, waiting = [] } = state ?? {};
  const cells =
    job === undefined
      ? html`<td colspan="4" class="fault">${fault}</td>`
      : html`
        <td data-label="Last run">${lastRun(console, job, earlierError)}</td>
        <td data-label="Next run">${nextRun(job, console.now)}</td>
        <td data-label="Runs on">
          ${job.leader === undefined ? html`<span class="tag warn">no process</span>` : clientLink(job.leader)}
          ${waiting.length === 0 ? nothing : html`<span class="sub">${countOf(waiting.length, 'standby', 'standbys')}</span>`}
        </td>
        <td class="end">${actionButtons(console, jobActions(job))}</td>`;
  return html`
    <tbody ?data-reveal=${console.address.name === name}><tr>
      <th scope="row"><a class="name" href=${fragmentOf(viewAddress('jobs', name))}>${nameText(name)}</a></th>
      ${cells}
    </tr></tbody>`;
}

function lastRun(
  console: Console,
  { lastRun: run }: JobStatus,
  earlierError: string | undefined,
): TemplateResult {
  if (run === undefined) return html`<span class="quiet">never</span>`;
  const { number, state, startedAt, endedAt, attempt, isRequested } = run;
  const [level, text] = results[state];
  const start = startedAt.getTime();
  const error = run.error ?? (earlierError && `The run before: ${earlierError}`);
  const facts = [
    `run ${countText(number)}`,
    attempt && `attempt ${attempt}`,
    isRequested && 'on request',
    momentText(start, console.now),
    endedAt && `took ${lengthText(endedAt.getTime() - start)}`,
  ];
  return html`
    <span class="tag ${level}">${text}</span> ${agoText(console.now - start)}
    ${error && state !== 'unknown' ? html`<span class="fault">${console.shownText(error)}</span>` : nothing}
    <span class="sub">${facts.filter(Boolean).join(' · ')}</span>`;
}

function lengthText(ms: number): string {
  return ms < 10_000 ? millisecondsText(Math.round(ms)) : secondsText(ms / 1000);
}

function nextRun(job: JobStatus, now: number): TemplateResult {
  const { pause, lastRun: run, nextAt } = job;
  if (pause !== undefined) {
    const ignored =
      pause.ignoredBy.length === 0 ? '' : '; replicas of version 1.0 ignore the pause';
    return html`<span class="tag warn">paused</span> ${pause.at && agoText(now - pause.at.getTime())}
      <span class="sub">${pause.by && `by ${nameText(pause.by)}`}${ignored}</span>`;
  }
  const time = (run?.retryAt ?? nextAt)?.getTime();
  if (time === undefined) return html`<span class="quiet">unknown</span>`;
  const span = secondsText(Math.abs(time - now) / 1000);
  return html`
    ${isLate(job, now) ? html`<span class="tag warn">late</span> by ${span}` : time <= now ? 'now' : `${run?.retryAt ? 'a retry ' : ''}in ${span}`}
    <span class="sub">${momentText(time, now)}</span>`;
}
