import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { inspectJob, type JobRunStatus, PeriodicJob } from '@lockstep/election';
import type { TestCluster } from '@lockstep/server/testing';
import { cuttableClient, startCluster } from '../../../test/support/contests/contenders.ts';
import type { ContextTask } from '../src/jobs/task-types.ts';
import { gate } from './support/elections.ts';
import { join } from './support/periodic-jobs.ts';

const startMs = Date.UTC(2030, 0, 1); // The wall clock of a new test cluster.
const minuteMs = 60_000;

/** Returns a time in whole seconds since the start of the cluster. */
function seconds(time: Date | undefined): number | undefined {
  return time === undefined ? undefined : Math.round((time.getTime() - startMs) / 1_000);
}

function shown(run: JobRunStatus | undefined): unknown[] {
  if (run === undefined) return [];
  const { number, state, scheduledAt, startedAt, endedAt, error } = run;
  return [number, state, seconds(scheduledAt), seconds(startedAt), seconds(endedAt), error];
}

async function statusIn(cluster: TestCluster, name = 'nightly') {
  const { nextAt, lastRun, leader } = await inspectJob(cluster.client(), name);
  return { next: seconds(nextAt), last: shown(lastRun), leader: leader?.identity };
}

test('any process can read the next time, the last run and the leader of a cron job', async (t) => {
  const cluster = await startCluster(t, 1);
  assert.deepEqual(await statusIn(cluster), { next: undefined, last: [], leader: undefined });
  const { clock } = cluster.clientOptions();
  const end = new AbortController();
  const task: ContextTask = async ({ number }) => {
    await pause(clock, 10_000);
    if (number === 2) throw new Error('smtp is down');
  };
  const options = { cron: '* * * * *', identity: 'a', task };
  const job = new PeriodicJob(cluster.client(), 'nightly', options);
  const running = job.run({ signal: end.signal, onError: () => {} });
  await cluster.advance(1_000);
  assert.deepEqual(await statusIn(cluster), { next: 60, last: [], leader: 'a' });
  await cluster.advance(minuteMs);
  const first = [1, 'running', 60, 60, undefined, undefined];
  assert.deepEqual(await statusIn(cluster), { next: 120, last: first, leader: 'a' });
  await cluster.advance(10_000);
  assert.deepEqual((await statusIn(cluster)).last, [1, 'succeeded', 60, 60, 70, undefined]);
  await cluster.advance(minuteMs);
  const second = [2, 'failed', 120, 120, 130, 'smtp is down'];
  assert.deepEqual(await statusIn(cluster), { next: 180, last: second, leader: 'a' });
  end.abort();
  await cluster.advanceUntil(running);
  const elsewhere = new PeriodicJob(cluster.client(), 'nightly', options);
  const { leader, lastRun } = await elsewhere.status();
  assert.deepEqual([leader, shown(lastRun)], [undefined, second]);
});

test('the status of a job with a period has the next time, and an end that is unknown', async (t) => {
  const cluster = await startCluster(t, 1);
  const { client, cutOff } = cuttableClient(cluster);
  const { opened } = gate();
  join(t, cluster, { by: 'a', starts: [], client, task: () => opened });
  await cluster.advance(1_000);
  const [first, unknown] = ['running', 'unknown'].map((state) => [
    1,
    state,
    0,
    0,
    undefined,
    undefined,
  ]);
  assert.deepEqual(await statusIn(cluster), { next: 60, last: first, leader: 'a' });
  cutOff(true);
  join(t, cluster, { by: 'b', starts: [] });
  await cluster.advance(30_000);
  assert.deepEqual(await statusIn(cluster), { next: 60, last: unknown, leader: 'b' });
  await cluster.advance(40_000);
  assert.deepEqual((await statusIn(cluster)).last, [2, 'succeeded', 60, 60, 60, undefined]);
});

test('a run that finishes after the job was stopped has a known end', async (t) => {
  const cluster = await startCluster(t, 1);
  const work = gate();
  const { running, stop } = join(t, cluster, { by: 'a', starts: [], task: () => work.opened });
  await cluster.advance(1_000);
  stop();
  await cluster.advance(4_000);
  work.open();
  await running;
  assert.deepEqual((await statusIn(cluster)).last, [1, 'succeeded', 0, 0, 5, undefined]);
});
