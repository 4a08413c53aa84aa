import type { JobSchedule, JobStatus } from '@lockstep/election';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { actionButtons } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import { locksShown, type ShownLock } from '../locks/locks-model.ts';
import { clientLink } from '../locks/locks-view.ts';
import { emptyPage } from '../page/empty-states.ts';
import { agoText, countOf, countText, formatTime, nameText, secondsText } from '../page/format.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { tableHeader } from '../page/widgets.ts';
import { formatProblem, jobActions, problemsOf } from './job-actions.ts';
import { formatDuration, historyView, stateTag } from './job-history-view.ts';

/** Shows each scheduled job with its last and its next run. */
export function jobsPanel(app: ConsoleState): TemplateResult {
  const { jobs, jobTotal, fault } = app.locks;
  const { name: chosen } = app.address;
  const more = jobTotal > locksShown ? `, ${countText(jobTotal - locksShown)} not shown` : '';
  const isHidden = app.currentUser.isLimited && jobs?.length === 0;
  const isUnknown = chosen !== undefined && jobs?.every(({ name }) => name !== chosen) === true;
  return html`
    <section class="panel wide" aria-label="Jobs">
      <div class="bar"><h2>Jobs <span class="quiet">${jobs === undefined ? 'Loading…' : isHidden ? 'none visible to you' : `${countText(jobs.length)} scheduled${more}`}</span></h2></div>
      ${isUnknown ? html`<p class="notice">There is no job named ${nameText(chosen)}.</p>` : nothing}
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${app.currentUser.isLimited ? html`<p class="quiet">Only the jobs you have permission to read are listed.</p>` : nothing}
      ${jobs?.length === 0 && !isHidden ? html`<div class="empty">${emptyPage('jobs', 'There are no jobs.')}</div>` : nothing}
      ${
        jobs?.length
          ? html`<table class="sheet jobs">
              ${tableHeader('Name', 'Last run', 'Next run', 'Runs on')}
              ${repeat(
                jobs,
                ({ name }) => name,
                (job) => jobRow(app, job),
              )}
            </table>
            <p class="quiet">Select a job to see its recent results.</p>`
          : nothing
      }
    </section>`;
}

function jobRow(app: ConsoleState, { name, state, fault }: ShownLock): TemplateResult {
  const { job, waiting = [] } = state ?? {};
  const cells =
    job === undefined
      ? html`<td colspan="4" class="fault">${fault}</td>`
      : html`
        <td data-label="Last run">${lastRun(app, job)}</td>
        <td data-label="Next run">${nextRun(job, app.now)}</td>
        <td data-label="Runs on">
          ${host(job)}
          ${waiting.length === 0 ? nothing : html`<span class="sub">${countOf(waiting.length, 'standby', 'standbys')}</span>`}
        </td>
        <td class="end">${actionButtons(app, jobActions(job))}</td>`;
  return html`
    <tbody ?data-reveal=${app.address.name === name}><tr>
      <th scope="row"><a class="name" href=${fragmentOf(viewAddress('jobs', name))}>${nameText(name)}</a>
        ${job?.schedule && html`<span class="sub">${scheduleText(job.schedule)}</span>`}</th>
      ${cells}
    </tr>
    ${job !== undefined && app.address.name === name ? html`<tr><td colspan="5">${historyView(app, job)}</td></tr>` : nothing}</tbody>`;
}

function scheduleText(schedule: JobSchedule): string {
  if (schedule.kind === 'command') return 'crontab command';
  if (schedule.kind === 'cron') return `${schedule.cron} (${schedule.timeZone})`;
  const { everyMs } = schedule;
  const [ms, unit] = units.find(([ms]) => everyMs % ms === 0) ?? [1, 'ms'];
  return `every ${countText(everyMs / ms)} ${unit}`;
}

const units = [
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
] as const;

function host({ leader, schedule, lastRun: run }: JobStatus): TemplateResult {
  if (schedule?.kind === 'command')
    return html`any host <span class="sub">last ran on ${nameText(run?.host ?? '')}</span>`;
  return leader === undefined ? html`<span class="tag warn">no process</span>` : clientLink(leader);
}

function lastRun(app: ConsoleState, job: JobStatus): TemplateResult {
  const { lastRun: run } = job;
  // Skip the problems that other columns show. If none are left, show the last run's error, so that
  // a pause doesn't hide it.
  const problems = problemsOf(job, app.now).filter(
    ({ kind }) => kind !== 'late' && kind !== 'no-process',
  );
  const fault = problems.map(formatProblem).join(' ') || run?.error;
  const faultView = fault ? html`<span class="fault">${app.shownText(fault)}</span>` : nothing;
  if (run === undefined) return html`<span class="quiet">never</span>${faultView}`;
  const { number, state, startedAt, endedAt, attempt, isRequested } = run;
  const start = startedAt.getTime();
  const facts = [
    `run ${countText(number)}`,
    attempt && `attempt ${attempt}`,
    isRequested && 'on request',
    formatTime(start, app.now),
    endedAt && `took ${formatDuration(endedAt.getTime() - start)}`,
  ];
  return html`
    ${stateTag(run.wasStopped ? 'interrupted' : state)} ${agoText(app.now - start)}
    ${faultView}
    <span class="sub">${facts.filter(Boolean).join(' · ')}</span>`;
}

function nextRun(job: JobStatus, now: number): TemplateResult {
  const { pause, lastRun: run, nextAt, blockedBy } = job;
  if (pause !== undefined) {
    return html`<span class="tag warn">paused</span> ${pause.at && agoText(now - pause.at.getTime())}
      <span class="sub">${pause.by && `by ${nameText(pause.by)}`}</span>`;
  }
  const time = (run?.retryAt ?? nextAt)?.getTime();
  const kinds = problemsOf(job, now).map(({ kind }) => kind);
  if (blockedBy !== undefined)
    return html`<span class="tag warn">blocked</span> <span class="sub">until the task on ${nameText(blockedBy)} finishes</span>`;
  if (kinds.includes('overdue'))
    return html`<span class="tag warn">blocked</span> <span class="sub">until run ${run?.number} finishes</span>`;
  if (time === undefined)
    return html`<span class="quiet">${job.schedule?.kind === 'command' ? 'when cron starts it' : 'unknown'}</span>`;
  const span = secondsText(Math.abs(time - now) / 1000);
  return html`
    ${kinds.includes('late') ? html`<span class="tag warn">late</span> by ${span}` : time <= now ? 'now' : `${run?.retryAt ? 'retry ' : ''}in ${span}`}
    <span class="sub">${formatTime(time, now)}</span>`;
}
