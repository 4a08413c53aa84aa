import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidError, op, pause } from '@lockstep/client';
import { MissedRunError, PeriodicJob } from '@lockstep/election';
import { Lock } from '@lockstep/locks';
import { cuttableClient, startCluster } from '../../../test/support/contests/contenders.ts';
import type { ContextTask } from '../src/jobs/task-types.ts';
import { gate } from './support/elections.ts';
import { gaps, join, type Start } from './support/periodic-jobs.ts';

test('PeriodicJob runs the task on one member, once per period, and counts the runs', async (t) => {
  const cluster = await startCluster(t);
  const starts: Start[] = [];
  for (const by of ['a', 'b', 'c']) join(t, cluster, { by, starts });
  await cluster.advance(181_000);
  assert.deepEqual(
    starts.map(({ run }) => run.number),
    [1, 2, 3, 4],
  );
  assert.equal(new Set(starts.map(({ by }) => by)).size, 1);
  for (const gap of gaps(starts)) assert.ok(gap >= 60_000 && gap < 60_200, `${gap} ms`);
  const [first, second] = starts;
  assert.equal(first?.run.lastStartedAt, undefined);
  assert.deepEqual(second?.run.lastStartedAt, first?.run.startedAt);
});

test('a new leader continues the schedule, and runs the task once for all missed periods', async (t) => {
  const cluster = await startCluster(t);
  const starts: Start[] = [];
  const { client, cutOff } = cuttableClient(cluster);
  join(t, cluster, { by: 'a', starts, client });
  await cluster.advance(1_000);
  const second = join(t, cluster, { by: 'b', starts });
  await cluster.advance(500);
  cutOff(true);
  await cluster.advance(65_000);
  assert.deepEqual(
    starts.map(({ by, run }) => [by, run.number]),
    [
      ['a', 1],
      ['b', 2],
    ],
  );
  // Virtual time is a sum of fractions.
  assert.ok(Math.round(gaps(starts)[0] ?? 0) >= 60_000, `after ${gaps(starts)[0]} ms`);
  // There is no leader for ten periods. The next leader runs the task once.
  second.stop();
  await cluster.advance(600_000);
  join(t, cluster, { by: 'c', starts });
  await cluster.advance(60_500);
  assert.deepEqual(
    starts.map(({ by }) => by),
    ['a', 'b', 'c', 'c'],
  );
});

test('the job forgets the listeners that finished runs have left on their signals', async (t) => {
  const warnings: unknown[] = [];
  t.mock.method(process, 'emitWarning', (warning: unknown) => void warnings.push(warning));
  const cluster = await startCluster(t, 1);
  const end = new AbortController();
  let [runs, told] = [0, 0];
  const task: ContextTask = ({ signal, lost }) => {
    runs++;
    for (const one of [signal, lost]) one.addEventListener('abort', () => told++);
  };
  const jobs = [
    new PeriodicJob(cluster.client(), 'a', { everyMs: 60_000, task }),
    new PeriodicJob(cluster.client(), 'b', { cron: '* * * * *', task }),
  ];
  const running = jobs.map((job) => job.run({ signal: end.signal }));
  await cluster.advanceUntil(() => runs === 24, 15 * 60_000);
  end.abort();
  await cluster.advanceUntil(Promise.all(running));
  assert.deepEqual([told, warnings], [0, []]);
});

test('a task gets one argument, so its default parameters apply', async (t) => {
  const cluster = await startCluster(t, 1);
  const seen: unknown[] = [];
  const task = (_: unknown, dryRun = false): number => seen.push(dryRun);
  const job = new PeriodicJob(cluster.client(), 'a', { everyMs: 60_000, task });
  const running = job.run();
  await cluster.advance(1_000);
  await cluster.advanceUntil(Promise.all([job.stop(), running]));
  assert.deepEqual(seen, [false]);
});

test('a task gets one object that works as the term, and whose spread has the facts of the run', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const seen: unknown[] = [];
  const job = new PeriodicJob(client, 'nightly', {
    cron: '1 0 * * *',
    retries: 1,
    async task(context) {
      const { signal, lost, token, txn, scheduledAt, attempt } = { ...context };
      if (attempt === 1) throw new Error('once more');
      await txn()
        .do(op.put('token', `${token}`))
        .commit();
      seen.push(scheduledAt.toISOString(), attempt, context instanceof Lock, lost.aborted);
      seen.push(await context.resign(), context.endedBy, lost.aborted, signal.aborted);
    },
  });
  const running = job.run({ onError: () => {} });
  await cluster.advance(70_000);
  assert.deepEqual(seen, ['2030-01-01T00:01:00.000Z', 2, true, false, true, 'resign', true, true]);
  assert.ok(Number((await client.get('token'))?.value) > 0);
  await cluster.advanceUntil(Promise.all([job.stop(), running]));
});

test('the next leader reports an interrupted run, and does not repeat it', async (t) => {
  const cluster = await startCluster(t);
  const starts: Start[] = [];
  const { client, cutOff } = cuttableClient(cluster);
  const stops: boolean[] = [];
  const task: ContextTask = async ({ signal: stop }) => {
    await new Promise<void>((resolve) => stop.addEventListener('abort', () => resolve()));
    stops.push(stop.aborted);
  };
  join(t, cluster, { by: 'a', starts, client, task });
  await cluster.advance(1_000);
  cutOff(true);
  const errors: unknown[] = [];
  join(t, cluster, { by: 'b', starts, errors });
  await cluster.advance(40_000);
  assert.deepEqual([starts.length, stops], [1, [true]]);
  assert.ok(errors[0] instanceof MissedRunError);
  assert.deepEqual([errors.length, errors[0].wasStarted], [1, true]);
  assert.deepEqual(errors[0].scheduledAt, [starts[0]?.run.startedAt]);
  await cluster.advance(25_000);
  assert.deepEqual(
    starts.map(({ by }) => by),
    ['a', 'b'],
  );
});

test('PeriodicJob delays the next run if the task takes longer than a period', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: Start[] = [];
  const long = gate();
  join(t, cluster, {
    by: 'a',
    starts,
    task: ({ number }) => (number === 1 ? long.opened : undefined),
  });
  await cluster.advance(150_000);
  assert.equal(starts.length, 1);
  long.open();
  await cluster.advance(1_000);
  assert.equal(starts.length, 2, 'the delayed run starts immediately, and only once');
  await cluster.advance(58_000);
  assert.equal(starts.length, 2);
  await cluster.advance(2_000);
  assert.equal(starts.length, 3);
});

for (const everyMs of [1_000, 60_000]) {
  test(`with missed: skip, a job with a period of ${everyMs} ms waits for the next run after a long one`, async (t) => {
    const cluster = await startCluster(t, 1);
    const { clock } = cluster.clientOptions();
    const starts: number[] = [];
    const task: ContextTask = async () => {
      starts.push(Math.floor(cluster.now / 1_000));
      if (starts.length === 2) await pause(clock, 10.5 * everyMs);
    };
    const options = { everyMs, missed: 'skip', task } as const;
    const job = new PeriodicJob(cluster.client(), 'nightly', options);
    const running = job.run();
    await cluster.advance(13.1 * everyMs);
    assert.deepEqual(
      starts,
      [0, 1, 12, 13].map((at) => (at * everyMs) / 1_000),
    );
    await cluster.advanceUntil(Promise.all([job.stop(), running]));
  });
}

test('PeriodicJob calls onError when the task throws, and continues the schedule', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: Start[] = [];
  const errors: unknown[] = [];
  const failure = new Error('the disk is full');
  join(t, cluster, {
    by: 'a',
    starts,
    errors,
    task: ({ number }) => {
      if (number < 3) throw failure;
    },
  });
  await cluster.advance(130_000);
  assert.deepEqual([starts.length, errors], [3, [failure, failure]]);
  for (const gap of gaps(starts)) assert.ok(gap >= 60_000, `${gap} ms`);
});

test('PeriodicJob resolves after an abort when the task has finished, and another member continues the schedule', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: Start[] = [];
  const work = gate();
  const { running, stop, job } = join(t, cluster, { by: 'a', starts, task: () => work.opened });
  join(t, cluster, { by: 'b', starts });
  await cluster.advance(1_000);
  let isOver = false;
  const over = running.then(() => {
    isOver = true;
  });
  stop();
  await cluster.advance(10_000);
  assert.deepEqual([isOver, (await job.election.leader())?.identity], [false, 'a']);
  work.open();
  await over;
  await cluster.advance(60_000);
  assert.deepEqual(
    starts.map(({ by }) => by),
    ['a', 'b'],
  );
});

test('stop ends run when the task has finished, also if the task calls it, and the job can run again', async (t) => {
  const cluster = await startCluster(t, 1);
  const log: string[] = [];
  const work = gate();
  const job = new PeriodicJob(cluster.client(), 'nightly', {
    everyMs: 60_000,
    task: async ({ number, signal: stop }) => {
      if (number === 1) await work.opened;
      else await job.stop();
      log.push(`run ${number}, ${stop.aborted}`);
    },
  });
  await job.stop();
  const running = job.run().then(() => log.push('over'));
  await assert.rejects(job.run(), /run\(\) is already active for the job "nightly"/);
  await cluster.advance(1_000);
  const stopping = job.stop().then(() => log.push('stopped'));
  await cluster.advance(5_000);
  assert.deepEqual(log, []);
  work.open();
  await cluster.advanceUntil(Promise.all([running, stopping]));
  assert.deepEqual(log.sort(), ['over', 'run 1, true', 'stopped']);
  assert.equal(await job.election.leader(), undefined);
  await cluster.advanceUntil(job.run());
  assert.equal(log.at(-1), 'run 2, true');
});

test('the default warning for an error names the job', async (t) => {
  const warnings: unknown[] = [];
  t.mock.method(process, 'emitWarning', (warning: unknown) => void warnings.push(warning));
  const cluster = await startCluster(t, 1);
  const task: ContextTask = ({ number }) => {
    if (number === 1) throw new TypeError('smtp is down');
    throw new Error('the disk of "mails" is full');
  };
  const job = new PeriodicJob(cluster.client(), 'mails', { everyMs: 60_000, task });
  const running = job.run();
  await cluster.advance(61_000);
  await cluster.advanceUntil(Promise.all([job.stop(), running]));
  assert.deepEqual(warnings.map(String), [
    'TypeError: job "mails": smtp is down',
    'Error: the disk of "mails" is full',
  ]);
});

test('the first run of a new leader is delayed by at most one period if its wall clock is wrong', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: Start[] = [];
  const first = join(t, cluster, { by: 'a', starts });
  await cluster.advance(1_000);
  first.stop();
  await first.running;
  cluster.jumpWallClock(-3_600_000);
  join(t, cluster, { by: 'b', starts });
  await cluster.advance(59_000);
  assert.equal(starts.length, 1);
  await cluster.advance(2_000);
  assert.equal(starts.length, 2);
});

test('changes of the wall clock do not affect the schedule within a term', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: Start[] = [];
  join(t, cluster, { by: 'a', starts, task: () => cluster.jumpWallClock(5_000) });
  await cluster.advance(181_000);
  assert.equal(starts.length, 4);
  for (const gap of gaps(starts)) assert.ok(gap >= 60_000 && gap < 60_200, `${gap} ms`);
});

test('PeriodicJob delays a run during an outage of the cluster, and does not repeat it', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: Start[] = [];
  const errors: unknown[] = [];
  join(t, cluster, { by: 'a', starts, errors });
  await cluster.advance(59_000);
  cluster.cutClients();
  await cluster.advance(7_500);
  cluster.restoreClients();
  await cluster.advance(20_000);
  assert.equal(starts.length, 2);
  await cluster.advance(60_000);
  assert.equal(starts.length, 3);
  for (const gap of gaps(starts)) assert.ok(gap >= 60_000, `${gap} ms`);
});

test('PeriodicJob overwrites an invalid record of the last run', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  await client.put('nightly.last-run', 'yesterday');
  const starts: Start[] = [];
  join(t, cluster, { by: 'a', starts, client });
  await cluster.advance(1_000);
  assert.deepEqual(
    starts.map(({ run }) => run.number),
    [1],
  );
});

test('PeriodicJob refuses invalid options', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const task = (): void => {};
  for (const everyMs of [0, -1, Number.NaN, Number.POSITIVE_INFINITY]) {
    const make = (): unknown => new PeriodicJob(client, 'nightly', { everyMs, task });
    assert.throws(
      make,
      (error) => error instanceof InvalidError && /everyMs is/.test(error.message),
    );
  }
  const none = 'echo' as unknown as ContextTask;
  assert.throws(
    () => new PeriodicJob(client, 'n', { everyMs: 1, task: none }),
    /task is "echo"; it must be a function/,
  );
  assert.throws(() => new PeriodicJob(client, '', { everyMs: 1, task }), /is empty/);
});
