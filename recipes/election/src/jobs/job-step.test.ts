import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CronSchedule } from './cron-schedule.ts';
import { CronScheduler } from './cron-scheduler.ts';
import { IntervalScheduler } from './interval-scheduler.ts';
import { type Attempt, type AttemptEnd, interrupted, type JobRecord } from './job-record.ts';
import { encodeJobRecord, jobRecordIn } from './job-record-format.ts';
import { type JobRules, type JobView, nextStep, type Step } from './job-step.ts';

// The job is due each minute. Run 1 has started at 60 s, under the token 1.
const schedule = new CronSchedule('* * * * *', 'UTC');
const startWithinMs = 600_000;
const plan = new CronScheduler({ schedule, startWithinMs, missed: 'latest' });
const rules: JobRules = { plan, retries: 1, retryDelayMs: 5_000, startWithinMs, host: 'b' };
const run: Attempt = {
  number: 1,
  attempt: 1,
  stops: 0,
  scheduledAt: 60_000,
  startedAt: 60_000,
  lastStartedAt: undefined,
  isRequested: false,
  host: 'a',
};
const succeeded: AttemptEnd = { state: 'succeeded', endedAt: 70_000, wasStopped: true };
const failed: AttemptEnd = {
  state: 'failed',
  endedAt: 70_000,
  error: 'no mail',
  cause: 'no route',
};
const record: JobRecord = {
  ...jobRecordIn(undefined),
  progress: { kind: 'cron', schedule: schedule.text, until: 60_000 },
  phase: { kind: 'ended', run, end: succeeded },
  clusterId: '7',
};
const idle: JobView = {
  rules,
  record,
  pausedAt: undefined,
  isRequested: false,
  isClaimed: false,
  clusterId: '7',
  token: 2,
  call: { kind: 'none' },
  restoredAt: undefined,
  retryInMs: 0,
  pauseReportInMs: 0,
};

type Fact = (view: JobView) => JobView;
const seen =
  (part: Partial<JobView>): Fact =>
  (view) => ({ ...view, ...part });
const stored =
  (part: Partial<JobRecord>): Fact =>
  (view) => ({ ...view, record: { ...view.record, ...part } });
const ended = (end: AttemptEnd, isDone = end === succeeded): Fact =>
  seen({ call: { kind: 'ended', run, end, at: 70_000, isDone, isCleanStop: false } });
const running = stored({ phase: { kind: 'running', run, token: 1, hasRetry: true } });
const retrying = stored({ phase: { kind: 'retrying', run, end: interrupted, retryAt: 75_000 } });
const slow = stored({ phase: { kind: 'ended', run, end: { ...failed, endedAt: 130_000 } } });
const second: Attempt = { ...run, attempt: 2, startedAt: 75_000 };
const retried = stored({ phase: { kind: 'running', run: second, token: 1, hasRetry: false } });
/** A clean stop of the last attempt, after so many earlier stops. */
const stopped =
  (stops: number, at = 80_000, end = interrupted): Fact =>
  (view) => {
    const last = { ...second, attempt: 1 + view.rules.retries + stops, stops };
    const call = { kind: 'ended', run: last, end, at, isDone: false, isCleanStop: true } as const;
    return stored({ phase: { kind: 'running', run: last, token: 2, hasRetry: false } })({
      ...view,
      call,
    });
  };
const noRetries = seen({ rules: { ...rules, retries: 0 } });
const busy = seen({ token: 1, call: { kind: 'running' } });
const paused = [seen({ pausedAt: 65_000 }), stored({ pause: { kind: 'open', since: 65_000 } })];
const resumed = (at: number, since = 65_000): Fact =>
  stored({ pause: { kind: 'over', since, at } });
const requested = seen({ isRequested: true });
const restored = seen({ clusterId: '8' });
const period = [
  seen({ rules: { ...rules, plan: new IntervalScheduler({ everyMs: 60_000, missed: 'latest' }) } }),
  stored({ progress: { kind: 'period', everyMs: 60_000, startedAt: 60_000, skipped: 0 } }),
];
const skipping = seen({
  rules: { ...rules, plan: new IntervalScheduler({ everyMs: 60_000, missed: 'skip' }) },
});

const table: readonly (readonly [string, readonly Fact[], seconds: number, step: string])[] = [
  ['a new job', [stored(jobRecordIn(undefined))], 80, 'adopt'],
  ['a record of an earlier version', [stored({ clusterId: undefined })], 80, 'adopt'],
  ['nothing due', [], 80, 'wait 40'],
  ['one time due', [], 120, 'start 2.1'],
  ['three times due', [], 240, 'miss: 2 late'],
  ['a miss that nobody knows of', [stored({ unreported: [0] })], 120, 'report'],
  ['its own start', [running, seen({ token: 1 })], 61, 'call 1.1'],
  ['a task that delays a run', [running, busy], 130, 'wait Infinity'],
  ['a task that costs a run', [running, busy], 190, 'miss: 1 busy'],
  ['a success', [running, ended(succeeded)], 70, 'end 1.1: succeeded'],
  ['a failure', [running, ended(failed)], 70, 'end 1.1: retry at 75'],
  ['the last failure', [running, ended(failed), noRetries], 70, 'end 1.1: failed'],
  ['work that was done late', [running, ended(failed, true)], 70, 'end 1.1: failed'],
  ['a deploy', [running, ended(interrupted)], 70, 'end 1.1: retry at 75'],
  ['a stop of the last attempt', [stopped(0)], 80, 'end 1.2: retry at 85'],
  ['a failure in a stop', [stopped(0, 80_000, failed)], 80, 'end 1.2: retry at 85'],
  ['the tenth stop', [stopped(9)], 80, 'end 1.11: retry at 85'],
  ['the eleventh stop', [stopped(10)], 80, 'end 1.12: interrupted'],
  ['a stop at the next time', [stopped(0, 120_000)], 120, 'end 1.2: interrupted'],
  ['a stop in the next period', [...period, stopped(0, 120_000)], 120, 'end 1.2: interrupted'],
  ['a stop without retries', [noRetries, stopped(0)], 80, 'end 1.1: interrupted'],
  [
    'a stop that nobody knows of',
    [stored({ phase: { kind: 'stopped', run, token: 1 } })],
    80,
    'give up 1.1: interrupted',
  ],
  [
    'a crash after a stop',
    [
      stored({
        phase: { kind: 'running', run: { ...second, stops: 1 }, token: 1, hasRetry: true },
      }),
    ],
    80,
    'plan retry 1.2: retry at 85',
  ],
  ['a crash', [running], 80, 'plan retry 1.1: retry at 85'],
  ['a crash without retries', [running, noRetries], 80, 'give up 1.1: interrupted'],
  ['a success during an outage', [retrying, ended(succeeded)], 74, 'end 1.1: succeeded'],
  ['a success during its retry', [retried, ended(succeeded)], 78, 'end 1.1: succeeded'],
  ['a failure during its retry', [retried, ended(failed)], 78, 'give up 1.2: interrupted'],
  ['a retry and a claim', [retrying, seen({ isClaimed: true })], 80, 'wait Infinity'],
  [
    'a failure long after the plan of its retry',
    [
      stored({ phase: { kind: 'retrying', run, end: interrupted, retryAt: 65_000 } }),
      ended(failed),
    ],
    70,
    'end 1.1: retry at 75',
  ],
  ['an early retry', [retrying], 72, 'wait 3'],
  ['a retry and a time due', [retrying], 120, 'start 1.2'],
  ['a late retry', [retrying], 676, 'drop retry 1.1: interrupted'],
  ['a request', [requested], 80, 'start on request 2.1'],
  ['a request and a time due', [requested], 120, 'start 2.1'],
  ['a request after a slow run', [slow, requested], 130, 'start on request 2.1'],
  ['a request after a slow period', [...period, slow, requested], 130, 'start on request 2.1'],
  ['a request and a retry', [requested, retrying], 72, 'start on request 1.2'],
  ['a request in a pause', [requested, ...paused], 80, 'start on request 2.1'],
  ['a new pause', [seen({ pausedAt: 65_000 })], 120, 'begin pause'],
  ['times in a pause', paused, 180, 'pass pause: 2 paused'],
  ['a pause just reported', [...paused, seen({ pauseReportInMs: 9_000 })], 180, 'wait 9'],
  ['a retry in a pause', [...paused, retrying], 80, 'wait 40'],
  ['times around a resume', [resumed(150_000)], 180, 'pass pause: 1 paused'],
  ['a time after a resume', [resumed(90_000)], 120, 'end pause'],
  ['times missed before a pause', [resumed(310_000, 250_000)], 320, 'miss: 2 late'],
  ['a run that waited before a pause', [resumed(140_000, 130_000)], 150, 'pass pause: 1 paused'],
  ['a task that runs in a pause', [...paused, running, busy], 190, 'pass pause: 2 paused'],
  [
    'periods skipped in a pause',
    [...period, skipping, resumed(190_000)],
    190,
    'pass pause: 2 paused',
  ],
  ['a restore', [restored], 180, 'pass restore: 2 restored'],
  ['a disk set back', [seen({ restoredAt: 150_000 })], 180, 'pass restore: 1 restored'],
  ['a restored run', [restored, running], 180, 'give up 1.1: interrupted'],
  ['a restored retry', [restored, retrying], 180, 'drop retry 1.1: interrupted'],
  ['a period that lasts', period, 80, 'wait 40'],
  ['three periods over', period, 240, 'start 2.1'],
  ['a paused period', [...period, ...paused], 240, 'wait Infinity'],
  ['a restored period', [...period, restored], 240, 'pass restore: 3 restored'],
];

function shown(step: Step): string {
  if (step.kind === 'wait') return `wait ${step.ms / 1_000}`;
  const name = 'run' in step ? `${step.kind} ${step.run.number}.${step.run.attempt}` : step.kind;
  if (step.kind === 'call') return name;
  const { phase, results } = step.record;
  const [result] = results;
  if (phase.kind === 'retrying') return `${name}: retry at ${phase.retryAt / 1_000}`;
  if (result === undefined) return name;
  return `${name}: ${'count' in result ? `${result.count} ${result.reason}` : result.state}`;
}

for (const [what, facts, seconds, expected] of table) {
  test(`the step of a leader for ${what} is "${expected}"`, () => {
    const view = facts.reduce((before, fact) => fact(before), {
      ...idle,
      retryInMs: 75_000 - seconds * 1_000,
    });
    const step = nextStep(view, { wallMs: seconds * 1_000, sinceStartMs: (seconds - 60) * 1_000 });
    assert.equal(shown(step), expected);
    if ('record' in step)
      assert.deepEqual(jobRecordIn({ wireValue: encodeJobRecord(step.record) }), step.record);
  });
}
