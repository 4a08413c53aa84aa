import type { JobResult, JobRunStatus, JobStatus } from '@lockstep/election';
import { html, nothing, type TemplateResult } from 'lit-html';
import type { ConsoleState } from '../console-state.ts';
import { recipes } from '../locks/lock-state.ts';
import { nameText } from '../page/previews.ts';
import { formatTime, millisecondsText, secondsText } from '../page/times.ts';

type State = JobResult['state'] | JobRunStatus['state'];

const levels: Readonly<Record<State, string>> = {
  succeeded: 'good',
  failed: 'bad',
  interrupted: 'warn',
  missed: 'warn',
  unknown: 'warn',
  paused: '',
  running: '',
};

export function stateTag(state: State): TemplateResult {
  return html`<span class="tag ${levels[state]}">${state === 'unknown' ? 'result unknown' : state}</span>`;
}

export function formatDuration(ms: number): string {
  return ms < 10_000 ? millisecondsText(Math.round(ms)) : secondsText(ms / 1000);
}

/** Shows the last results of a job, newest first. */
export function historyView(
  app: ConsoleState,
  { name, history, lastRun }: JobStatus,
): TemplateResult {
  if (history === undefined)
    return html`<span class="quiet">${lastRun?.retryAt ? `Run ${lastRun.number} will be listed once it succeeds or has no retries left.` : 'No results yet.'}</span>`;
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return html`
    <span class="sub">Recent results, shown in your time zone (${timeZone})</span>
    <ol class="job-history" aria-label="History of ${name}">
      ${history.map((result) => resultView(app, result))}
    </ol>`;
}

function resultView(app: ConsoleState, result: JobResult): TemplateResult {
  const remark = recipes.now?.remarkOn(result);
  const facts = [recipes.now?.subjectOf(result), ...runDetails(result, app.now)];
  return html`
    <li>
      <span>${formatTime(result.scheduledAt.getTime(), app.now)}</span>
      <span>${stateTag(result.state)}</span>
      <span>${facts.filter(Boolean).join(' · ')}
        ${remark ? html`<span class=${result.state === 'failed' ? 'fault' : 'sub'}>${app.shownText(remark)}</span>` : nothing}</span>
    </li>`;
}

function runDetails(result: JobResult, now: number): readonly (string | false)[] {
  if ('count' in result)
    return [result.count > 1 && `until ${formatTime(result.lastScheduledAt.getTime(), now)}`];
  const start = result.startedAt.getTime();
  const lateMs = start - result.scheduledAt.getTime();
  return [
    result.host !== undefined && `on ${nameText(result.host)}`,
    lateMs >= 1_000 && `started ${formatDuration(lateMs)} late`,
    'endedAt' in result && `took ${formatDuration(result.endedAt.getTime() - start)}`,
  ];
}
