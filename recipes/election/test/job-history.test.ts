/** What becomes of each run, and who learns of it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, pause } from '@lockstep/client';
import {
  type CronJobOptions,
  inspectJob,
  listJobs,
  PeriodicJob,
  type PeriodicJobOptions,
  removeJob,
} from '@lockstep/election';
import { CommandRuns, jobProblems, remarkOn } from '@lockstep/election/internal';
import { Mutex } from '@lockstep/locks';
import type { TestCluster } from '@lockstep/server/testing';
import { cuttableClient, startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';
import type { ContextTask } from '../src/jobs/task-types.ts';
import { gate } from './support/elections.ts';

const daily = { everyMs: 86_400_000, retries: 3 };
const nothing = (): void => {};

/** The job ends with its cluster. */
function start(
  client: Client,
  options: PeriodicJobOptions | CronJobOptions,
  errors: unknown[] = [],
): PeriodicJob {
  const job = new PeriodicJob(client, 'job', options);
  job.run({ onError: (error) => errors.push(error) }).catch(nothing);
  return job;
}

async function historyIn(cluster: TestCluster): Promise<string[]> {
  const { history = [] } = await inspectJob(cluster.client(), 'job');
  return history.map((one) => {
    if ('count' in one) return `${one.count} ${one.state}`;
    const mark = one.state === 'succeeded' && one.wasStopped ? ' after stop' : '';
    return `${one.number}.${one.attempt} ${one.state} on ${one.host}${mark}`;
  });
}

async function problemsIn(cluster: TestCluster): Promise<string[]> {
  const job = await inspectJob(cluster.client(), 'job');
  return jobProblems(job, cluster.clock.wall()).map(({ kind }) => kind);
}

for (const [how, retries, result] of [
  ['throws', 3, '1.2 succeeded on b'],
  ['returns', 3, '1.2 succeeded on b'],
  ['returns', 0, '1.1 succeeded on a after stop'],
] as const) {
  test(`with ${retries} retries, a task that ${how} in a deploy has the result "${result}", and alarms nobody`, async (t) => {
    const cluster = await startCluster(t, 1);
    const errors: unknown[] = [];
    const task: ContextTask = async ({ signal }) => {
      await pause(cluster.clock, 10_000, signal);
      if (how === 'throws') signal.throwIfAborted();
    };
    const client = cluster.client();
    start(client, { ...daily, retries, identity: 'a', task }, errors);
    await cluster.advance(1_000);
    start(cluster.client(), { ...daily, retries, identity: 'b', task }, errors);
    await cluster.advanceUntil(client.close({ drainMs: 25_000 }));
    await cluster.advance(1_000);
    assert.deepEqual(await problemsIn(cluster), []);
    await cluster.advance(20_000);
    assert.deepEqual([await historyIn(cluster), errors], [[result], []]);
  });
}

for (const [when, taskMs, result] of [
  ['before its signal aborts is not repeated', 5_000, '1.1 succeeded on a'],
  ['after its signal has aborted is repeated', 12_000, '1.2 succeeded on b'],
] as const) {
  test(`in an outage, a run that returns ${when}`, async (t) => {
    const cluster = await startCluster(t, 1);
    const { client, cutOff } = cuttableClient(cluster);
    const options = { ...daily, retryDelayMs: 40_000, task: () => pause(cluster.clock, taskMs) };
    start(client, { ...options, identity: 'a' });
    await cluster.advance(1_000);
    start(cluster.client(), { ...options, identity: 'b' });
    cutOff(true);
    await cluster.advance(30_000);
    assert.deepEqual(await historyIn(cluster), []);
    cutOff(false);
    await cluster.advance(40_000);
    assert.deepEqual(await historyIn(cluster), [result]);
  });
}

for (const name of ['signal', 'lost'] as const) {
  test(`a task that returns directly from a listener of ${name} is retried`, async (t) => {
    const cluster = await startCluster(t, 1);
    const task: ContextTask = (context) =>
      new Promise((end) => context[name].addEventListener('abort', end));
    const job = start(cluster.client(), { ...daily, identity: 'a', task });
    await cluster.advance(1_000);
    start(cluster.client(), { ...daily, identity: 'b', task: nothing });
    if (name === 'signal') await job.stop();
    else {
      const { leases } = cluster.client();
      await leases.revoke((await leases.list())[0]);
    }
    await cluster.advance(30_000);
    assert.deepEqual(await historyIn(cluster), ['1.2 succeeded on b']);
  });
}

test('a task that overruns maxMs during a shutdown is reported', async (t) => {
  const cluster = await startCluster(t, 1);
  const errors: unknown[] = [];
  const task = (): Promise<void> => pause(cluster.clock, 3_000);
  const job = start(cluster.client(), { ...daily, maxMs: 2_000, task }, errors);
  await cluster.advance(1_000);
  await cluster.advanceUntil(job.stop());
  assert.match(String(errors), /did not finish within 2000 ms/);
});

for (const who of ['the task', 'its closed session', 'code that awaits the end of its work']) {
  test(`a finished run is not repeated if ${who} stops the job`, async (t) => {
    const cluster = await startCluster(t, 1);
    const { opened: done, open } = gate();
    const task: ContextTask = async ({ session }) => {
      await pause(cluster.clock, 2_000);
      if (who === 'the task') await job.stop();
      else if (who === 'its closed session') await session.close();
      else open();
    };
    const job = start(cluster.client(), { ...daily, identity: 'a', task });
    void done.then(() => job.stop());
    await cluster.advance(1_000);
    start(cluster.client(), { ...daily, identity: 'b', task: nothing });
    await cluster.advance(30_000);
    assert.deepEqual(await historyIn(cluster), ['1.1 succeeded on a after stop']);
  });
}

test('the history keeps 20 results with their causes, in a record of bounded size', async (t) => {
  const cluster = await startCluster(t, 1);
  const long = 'x'.repeat(100_000);
  const error = new Error(long);
  error.cause = new AggregateError([new Error('no route'), error, `y${long}`], 'both');
  const job = start(cluster.client(), {
    everyMs: 100,
    identity: 'h'.repeat(500),
    task: () => Promise.reject(error),
  });
  await cluster.advance(2_950);
  const { history = [] } = await job.status();
  const [last] = history;
  assert.ok(last?.state === 'failed');
  assert.deepEqual([history.length, last.number], [20, 30]);
  assert.match(last.cause ?? '', /^both; no route; yx+$/);
  assert.ok(((await cluster.client().get('job.last-run'))?.value.length ?? Infinity) < 15_000);
});

test('a failure needs attention during the next run and after a pause, until a run succeeds', async (t) => {
  const cluster = await startCluster(t, 1);
  const task: ContextTask = async ({ number }) => {
    await pause(cluster.clock, 5_000);
    if (number === 1) throw new Error('timeout');
  };
  const job = start(cluster.client(), { cron: '*/10 * * * * *', identity: 'a', task });
  await cluster.advance(16_000 - cluster.now);
  await job.pause();
  await cluster.advance(30_000);
  assert.deepEqual(await problemsIn(cluster), []);
  await job.resume();
  await cluster.advance(6_000);
  assert.deepEqual(await problemsIn(cluster), ['failed']);
  await cluster.advance(4_000);
  assert.deepEqual(await problemsIn(cluster), []);
  assert.deepEqual(await historyIn(cluster), ['2.1 succeeded on a', '3 paused', '1.1 failed on a']);
  cluster.jumpWallClock(-3_600_000);
  assert.deepEqual(await problemsIn(cluster), ['clock']);
});

test('a run that has cost another needs attention until it ends, although the next is far away', async (t) => {
  const cluster = await startCluster(t, 1);
  const work = gate();
  start(cluster.client(), {
    cron: '5,10 0 0 * * *',
    startWithinMs: 1_000,
    task: () => work.opened,
  });
  await cluster.advance(30_000);
  assert.deepEqual(await problemsIn(cluster), ['overdue']);
  work.open();
  await cluster.advance(100);
  assert.deepEqual(await problemsIn(cluster), []);
});

test('a job is removed with its pause, but only when no process runs it', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const job = start(client, { ...daily, task: nothing });
  await cluster.advance(100);
  await assert.rejects(removeJob(client, 'job'), /a process is still running the job "job"/);
  await job.stop();
  assert.deepEqual(await problemsIn(cluster), ['no-process']);
  await client.put('job.job-pause', '{"pausedAt":1798000000000000000}');
  assert.deepEqual((await listJobs(client))[0]?.pause, { by: '', at: undefined });
  await removeJob(client, 'job');
  assert.deepEqual((await client.range({ prefix: 'job' })).kvs, []);
  await assert.rejects(removeJob(client, 'job'), /there is no job "job"/);
});

test('a command that blocks later ones, or dies, needs attention until one succeeds', async (t) => {
  const cluster = await startCluster(t, 1);
  const runs = new CommandRuns(cluster.client(), 'job', 10_000);
  const first = await new Mutex(cluster.client(), 'job').acquire();
  await runs.start(first.token, 'a', {});
  await runs.miss({});
  assert.deepEqual(await problemsIn(cluster), []);
  const waiting = new Mutex(cluster.client(), 'job').acquire();
  await cluster.advance(61_000);
  assert.deepEqual(await problemsIn(cluster), ['overdue']);
  await Promise.all([runs.miss({}), runs.miss({})]);
  await first.release();
  const { token } = await cluster.advanceUntil(waiting);
  assert.deepEqual(await problemsIn(cluster), ['interrupted']);
  await runs.start(token, 'b', {});
  await runs.end(first.token, { error: 'too late', wasStopped: false }, {});
  await runs.end(token, { error: undefined, wasStopped: true }, {});
  assert.deepEqual(await historyIn(cluster), [
    '1 missed',
    '2.1 succeeded on b after stop',
    '1.1 interrupted on a',
  ]);
  assert.deepEqual(await problemsIn(cluster), []);
});

test('a time that a slow run has cost needs no attention once that run has succeeded', async (t) => {
  const cluster = await startCluster(t, 1);
  const task = () => pause(cluster.clock, 6_000);
  start(cluster.client(), { everyMs: 5_000, missed: 'skip', identity: 'a', task });
  await cluster.advance(7_000);
  assert.deepEqual(await historyIn(cluster), ['1 missed', '1.1 succeeded on a']);
  assert.deepEqual(await problemsIn(cluster), []);
});

test('a run that no process has started is late, and then missed', async (t) => {
  const cluster = await startCluster(t, 1);
  const options = { cron: '0 3 * * *', task: nothing };
  const job = start(cluster.client(), options);
  await cluster.advance(100);
  await job.stop();
  cluster.jumpWallClock(4 * 3_600_000);
  assert.deepEqual(await problemsIn(cluster), ['late', 'no-process']);
  start(cluster.client(), options);
  await cluster.advance(100);
  assert.deepEqual(await problemsIn(cluster), ['missed']);
});

test('the warning for a failed run shows the stack of the task and the causes', async (t) => {
  const warned = t.mock.method(process, 'emitWarning', nothing);
  const cluster = await startCluster(t, 1);
  function sendMail(): never {
    throw new AggregateError([new Error('connect ECONNREFUSED')]);
  }
  new PeriodicJob(cluster.client(), 'job', { ...daily, task: sendMail }).run().catch(nothing);
  await cluster.advance(100);
  const { detail } = Object(warned.mock.calls[0]?.arguments[0]);
  assert.match(detail, /at sendMail .*caused by Error: connect ECONNREFUSED/s);
});

test('a second job of one name on one client is rejected, unless the first is stopping', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const options = { ...daily, task: nothing };
  void start(client, options).stop();
  start(client, options);
  const second = new PeriodicJob(client, 'job', options);
  await assert.rejects(second.run(), /this client is already running a job named "job"/);
});

test('only an expression that a crontab reads differently is rejected', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const jobAt = (cron: string) => new PeriodicJob(client, 'job', { cron, task: nothing });
  const alike = ['0 3 1-7 * 0', '0 3 */2 * *', '0 3 * * */2', '0 3 1-7 * +*/7', '@daily'];
  for (const cron of [...alike, '0 3 1-31/2 * MON', '0 3 1-7 * 0-6/2']) jobAt(cron);
  assert.throws(() => jobAt('0 3 1-7 * */7'), /use "0 3 1-7 \* \+\*\/7"/);
  assert.throws(() => jobAt('0 3 */2 * MON'), /use "0 3 \*\/2 \* \+MON"/);
});

test('a misleading abbreviation of a time zone is rejected, with the zone that it selects', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const jobIn = (timeZone: string) =>
    new PeriodicJob(client, 'job', { cron: '@daily', timeZone, task: nothing });
  for (const timeZone of ['UTC', 'CET', 'Europe/London']) jobIn(timeZone);
  assert.throws(() => jobIn('BST'), /job "job": the time zone BST is interpreted as Asia\/Dhaka/);
});

test('the times that a late command turns away are missed, once for all hosts', async (t) => {
  const cluster = await startCluster(t, 1);
  const runs = new CommandRuns(cluster.client(), 'job', 10_000);
  const acquire = () => new Mutex(cluster.client(), 'job').acquire();
  const first = await acquire();
  const second = acquire();
  for (const ms of [1_000, 29_000, 1_000, 29_000, 1_000]) {
    await cluster.advance(ms);
    acquire().catch(nothing);
  }
  await cluster.advance(25_000);
  await first.release();
  const { token } = await cluster.advanceUntil(second);
  await runs.start(token, 'a', {});
  await runs.end(token, { error: undefined, wasStopped: false }, {});
  assert.deepEqual(await historyIn(cluster), ['2 missed', '1.1 succeeded on a']);
  await cluster.advance(4_000);
  await Promise.all([runs.miss({}), runs.miss({})]);
  assert.deepEqual(await historyIn(cluster), ['1 missed', '2 missed', '1.1 succeeded on a']);
});

for (const isSeen of [true, false]) {
  test(`a pause that ${isSeen ? 'a' : 'no'} leader sees does not hide a run missed before it`, async (t) => {
    const cluster = await startCluster(t, 1);
    const options = { cron: '0 3 * * *', task: nothing };
    const job = start(cluster.client(), options);
    await cluster.advance(100);
    await job.stop();
    cluster.jumpWallClock(4 * 3_600_000);
    await job.pause();
    cluster.jumpWallClock(24 * 3_600_000);
    if (!isSeen) await job.resume();
    start(cluster.client(), options);
    await cluster.advance(100);
    await job.resume();
    assert.deepEqual(await historyIn(cluster), ['1 paused', '1 missed']);
    assert.deepEqual(await problemsIn(cluster), ['missed']);
  });
}

test('synchronous work beyond maxMs has failed, and is not repeated', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const now = client.clock.now.bind(client.clock);
  let blockedMs = 0;
  t.mock.method(client.clock, 'now', () => now() + blockedMs);
  const task = (): void => {
    blockedMs += 500;
  };
  const errors: unknown[] = [];
  start(client, { ...daily, identity: 'a', maxMs: 300, task }, errors);
  await cluster.advance(20_000);
  assert.deepEqual(await historyIn(cluster), ['1.1 failed on a']);
  assert.deepEqual(errors.map(String), [
    'DeadlineError: run 1 of "job" did not finish within 300 ms',
  ]);
});

test('a failed attempt still needs attention after a deploy has interrupted its retry', async (t) => {
  const cluster = await startCluster(t, 1);
  const task: ContextTask = async ({ signal, attempt }) => {
    if (attempt === 1) throw new Error('refused');
    await pause(cluster.clock, 60_000, signal);
    signal.throwIfAborted();
  };
  const job = start(cluster.client(), { ...daily, task });
  await cluster.advance(6_000);
  await cluster.advanceUntil(job.stop());
  start(cluster.client(), { ...daily, task });
  await cluster.advance(6_000);
  assert.equal((await job.status()).lastRun?.attempt, 3);
  assert.deepEqual(await problemsIn(cluster), ['failed']);
});

test('a job that a fast clock has blocked before its first run needs attention', async (t) => {
  const cluster = await startCluster(t, 1);
  start(cluster.client(), { cron: '* * * * *', task: nothing });
  await cluster.advance(100);
  cluster.jumpWallClock(-7_200_000);
  assert.deepEqual(await problemsIn(cluster), ['clock']);
});

test('a task whose process is suspended beyond the TTL ends the retries, and the history shows the overlap', async (t) => {
  const cluster = await startCluster(t, 1);
  const errors: unknown[] = [];
  const calls: string[] = [];
  for (const identity of ['a', 'b']) {
    const replica = new NodeProcess(cluster);
    t.after(() => replica.kill());
    const task = async (): Promise<void> => {
      calls.push(identity);
      replica.suspend('process');
      await pause(cluster.clock, 18_000);
      replica.resume();
    };
    start(replica.client, { ...daily, identity, task }, errors);
    await cluster.advance(1_000);
  }
  await cluster.advance(19_000);
  assert.match(errors.join(), /run 1 of "job" lost leadership: the task was still running when/);
  assert.deepEqual(await problemsIn(cluster), ['overlapped']);
  await cluster.advance(60_000);
  assert.deepEqual(calls, ['a', 'b']);
  assert.match((await historyIn(cluster)).join(), /^1.1 succeeded on a[^,]*$/);
});

test('the history has a text for thrown objects, and for errors without a message', async (t) => {
  const cluster = await startCluster(t, 1);
  const thrown = [
    { code: 42, message: 'db down' },
    { status: 500, request: { token: 'secret' } },
    new AggregateError([new Error('refused'), new Error('no route')]),
  ];
  const job = start(cluster.client(), { everyMs: 1_000, task: () => Promise.reject(thrown.pop()) });
  await cluster.advance(2_500);
  const { history = [] } = await job.status();
  assert.deepEqual(history.map(remarkOn), ['db down', '{"status":500}', 'refused; no route']);
});

test('a command that fails after it was told to stop was interrupted', async (t) => {
  const cluster = await startCluster(t, 1);
  const runs = new CommandRuns(cluster.client(), 'job', 10_000);
  const { token } = await new Mutex(cluster.client(), 'job').acquire();
  await runs.start(token, 'a', {});
  await runs.end(token, { error: 'exit code 143', wasStopped: true }, {});
  assert.deepEqual(await historyIn(cluster), ['1.1 interrupted on a']);
});

test('after a job has moved from a program to a crontab, its status is that of the command', async (t) => {
  const cluster = await startCluster(t, 1);
  const job = start(cluster.client(), { ...daily, task: nothing });
  await cluster.advance(1_000);
  await cluster.advanceUntil(job.stop());
  await new CommandRuns(cluster.client(), 'job', 10_000).refuse('a', 'no such file', {});
  const { schedule, lastRun } = await inspectJob(cluster.client(), 'job');
  assert.deepEqual([schedule?.kind, lastRun?.error], ['command', 'no such file']);
});

test('a command of the same name hides no job that has stopped before its first run', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  await new CommandRuns(client, 'job', 10_000).refuse('a', 'no such file', {});
  const job = start(cluster.client(), { cron: '0 3 1 6 *', task: nothing });
  const problems = async () =>
    (await listJobs(client)).map((one) => [
      one.schedule?.kind,
      ...jobProblems(one, client.clock.wall()).map(({ kind }) => kind),
    ]);
  await cluster.advance(1_000);
  assert.deepEqual(await problems(), [['cron'], ['command', 'failed']]);
  await assert.rejects(removeJob(client, 'job'), /still running.*delete the key job\.once\/runs/);
  await cluster.advanceUntil(job.stop());
  assert.deepEqual(await problems(), [
    ['cron', 'no-process'],
    ['command', 'failed'],
  ]);
  await removeJob(client, 'job');
  assert.deepEqual(await problems(), [['command', 'failed']]);
});

test('a run of a command in the future needs attention', async (t) => {
  const client = (await startCluster(t, 1)).client();
  await new CommandRuns(client, 'job', 10_000).refuse('a', 'no such file', {});
  const status = await inspectJob(client, 'job');
  const kindsAt = (ms) => jobProblems(status, client.clock.wall() + ms).map(({ kind }) => kind);
  assert.deepEqual([kindsAt(0), kindsAt(-86_400_000)], [['failed'], ['failed', 'clock']]);
});

test('an outage does not add to the recorded duration of a command', async (t) => {
  const cluster = await startCluster(t, 1);
  const runs = new CommandRuns(cluster.client(), 'job', 60_000);
  const call = { timeoutMs: 60_000 };
  await cluster.advanceUntil(runs.start(1, 'a', call));
  cluster.kill('a');
  await cluster.advance(2_000);
  const ended = runs.end(1, { error: undefined, wasStopped: false }, call);
  await cluster.advance(20_000);
  cluster.restart('a');
  await cluster.advanceUntil(ended);
  const { history = [] } = await cluster.advanceUntil(inspectJob(cluster.client(), 'job'));
  const seconds = history.map(({ startedAt, endedAt }) =>
    Math.round((endedAt - startedAt) / 1_000),
  );
  assert.deepEqual(seconds, [2]);
});
