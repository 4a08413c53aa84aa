import type { JobSchedule, JobStatus } from '@lockstep/election';
import type { Observation, ObservedJob } from '@lockstep/election/internal';
import { html, nothing, type TemplateResult } from 'lit-html';
import { repeat } from 'lit-html/directives/repeat.js';
import { rowActions } from '../actions/action-view.ts';
import type { ConsoleState } from '../console-state.ts';
import type { LockListing } from '../locks/lock-search.ts';
import { clientLink, emptyList, totalText, unreadText } from '../locks/locks-view.ts';
import { absenceOf } from '../login/absence.ts';
import { emptyPage } from '../page/empty-states.ts';
import { bytesOf, nameText } from '../page/previews.ts';
import { countOf, countText } from '../page/quantities.ts';
import { searchBar } from '../page/search-view.ts';
import { agoText, formatTime, secondsText } from '../page/times.ts';
import { fragmentOf, viewAddress } from '../page/url-fragment.ts';
import { tableHeader } from '../page/widgets.ts';
import { formatProblem, jobActions, problemsOf } from './job-actions.ts';
import { formatDuration, historyView, stateTag } from './job-history-view.ts';

/** Shows each scheduled job with its last and its next run. */
export function jobsPanel(app: ConsoleState): TemplateResult {
  const { fault } = app.locks;
  const listing = app.locks.list('jobs', app.address);
  const { isLimited } = app.currentUser;
  return html`
    <section class="panel wide" aria-label="Jobs">
      <div class="bar"><h2>Jobs <span class="quiet">${totalText(app, listing, 'scheduled')}</span></h2></div>
      ${searchBar(app, 'jobs', listing)}
      ${listing && noJobNotice(app, listing)}
      ${fault === undefined ? nothing : html`<p class="fault">${fault}</p>`}
      ${isLimited ? html`<p class="quiet">Only the jobs you have permission to read are listed.</p>` : nothing}
      ${listing?.total === 0 ? emptyList(app, emptyPage('jobs', 'There are no jobs.')) : nothing}
      ${
        listing?.rows.length
          ? html`<table class="sheet jobs">
              ${tableHeader('Name', 'Last run', 'Next run', 'Runs on')}
              ${repeat(
                listing.rows,
                (one) => `${isCronJob(one)} ${one.name}`,
                (one) => jobRow(app, one),
              )}
            </table>
            <p class="quiet">Select a job to see its recent results.</p>`
          : nothing
      }
    </section>`;
}

function isCronJob(one: Observation): boolean {
  return one.type === 'job' && one.job.schedule?.kind === 'command';
}

function noJobNotice(
  { locks, currentUser, address: { name } }: ConsoleState,
  { rows }: LockListing,
): TemplateResult | typeof nothing {
  if (name === undefined || rows.some((job) => job.name === name)) return nothing;
  const denied = `You are not allowed to read the job ${nameText(name)}.`;
  const text = absenceOf(
    currentUser,
    { prefixes: [bytesOf(`${name}/`), bytesOf(`${name}.`)], fault: locks.fault },
    { all: `There is no job named ${nameText(name)}.`, some: denied, none: denied },
  );
  return text === undefined ? nothing : html`<p class="notice">${text}</p>`;
}

function jobRow(app: ConsoleState, one: Observation): TemplateResult {
  const { name } = one;
  const job = one.type === 'job' ? one.job : undefined;
  const isChosen = app.address.name === name;
  return html`
    <tbody ?data-reveal=${isChosen}><tr>
      <th scope="row"><a class="name" href=${fragmentOf({ ...app.address, name })}>${nameText(name)}</a>
        ${job?.schedule && html`<span class="sub">${scheduleText(job.schedule)}</span>`}</th>
      ${one.type === 'job' ? jobCells(app, one) : nothing}
      ${one.type === 'unreadable' ? html`<td colspan="4" class="fault">${unreadText(one)}</td>` : nothing}
    </tr>
    ${job !== undefined && isChosen ? html`<tr><td colspan="5">${historyView(app, job)}</td></tr>` : nothing}</tbody>`;
}

function jobCells(app: ConsoleState, one: ObservedJob): TemplateResult {
  const { name, job, clients } = one;
  const standbys = job.leader === undefined ? 0 : clients - 1;
  // If a program's job has the same name as a crontab's, the actions apply to the former.
  const isShadowed =
    isCronJob(one) && app.locks.checked?.jobs.some((other) => other.name === name && other !== one);
  return html`
    <td data-label="Last run">${lastRun(app, job)}</td>
    <td data-label="Next run">${nextRun(job, app.now)}</td>
    <td data-label="Runs on">
      ${host(job)}
      ${standbys > 0 ? html`<span class="sub">${countOf(standbys, 'standby', 'standbys')}</span>` : nothing}
    </td>
    <td class="end">${isShadowed ? nothing : rowActions(app, jobActions(job))}</td>`;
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
  const wasInterrupted =
    run.wasStopped ||
    job.history?.some((one) => one.state === 'interrupted' && one.number === number);
  const facts = [
    `run ${countText(number)}`,
    attempt && `attempt ${attempt}`,
    isRequested && 'on request',
    formatTime(start, app.now),
    endedAt && `took ${formatDuration(endedAt.getTime() - start)}`,
  ];
  return html`
    ${stateTag(wasInterrupted ? 'interrupted' : state)} ${agoText(app.now - start)}
    ${faultView}
    <span class="sub">${facts.filter(Boolean).join(' · ')}</span>`;
}

function nextRun(job: JobStatus, now: number): TemplateResult {
  const { pause, lastRun: run, nextAt, blockedBy } = job;
  if (pause !== undefined) {
    return html`<span class="tag warn">paused</span> ${pause.at && agoText(now - pause.at.getTime())}
      <span class="sub">${pause.by && `by ${nameText(pause.by)}`}${pause.reason && ` “${nameText(pause.reason)}”`}</span>`;
  }
  const time = (run?.retryAt ?? nextAt)?.getTime();
  const kinds = problemsOf(job, now).map(({ kind }) => kind);
  if (blockedBy !== undefined)
    return html`<span class="tag warn">blocked</span> <span class="sub">until the task on ${nameText(blockedBy)} finishes</span>`;
  if (kinds.includes('overdue'))
    return html`<span class="tag warn">blocked</span> <span class="sub">until run ${run?.number} finishes${job.schedule?.kind === 'command' ? html` or <a href=${fragmentOf(viewAddress('locks', job.name))}>its lock</a> is released` : nothing}</span>`;
  if (time === undefined)
    return html`<span class="quiet">${job.schedule?.kind === 'command' ? 'when cron starts it' : 'unknown'}</span>`;
  const span = secondsText(Math.abs(time - now) / 1000);
  return html`
    ${kinds.includes('late') ? html`<span class="tag warn">late</span> by ${span}` : time <= now ? 'now' : `${run?.retryAt ? 'retry ' : ''}in ${span}`}
    <span class="sub">${formatTime(time, now)}</span>`;
}
