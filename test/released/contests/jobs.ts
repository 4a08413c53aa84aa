import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { inspectJob } from '@lockstep/election';
import type { TestCluster } from '@lockstep/server/testing';
import { startCluster } from '../../support/contests/contenders.ts';
import { NodeProcess } from '../../support/contests/node-process.ts';
import { clientOf, present, type Version } from '../../support/versions.ts';
import { eitherWay } from './pairs.ts';

const minuteMs = 60_000;
const schedules = [{ cron: '* * * * *' }, { everyMs: minuteMs }];

/** Runs the job in one process for some minutes. Returns the status of the last run. */
async function lead(
  t: TestContext,
  cluster: TestCluster,
  { version, schedule, runs }: { version: Version; schedule: object; runs: string[] },
) {
  const end = new AbortController();
  t.after(() => end.abort());
  const client = clientOf(cluster, version);
  const job = new version.election.PeriodicJob(client, 'nightly', {
    ...(schedule as { everyMs: number }),
    task: ({ number }) => void runs.push(`${version.name} ${number}`),
  });
  const errors: unknown[] = [];
  const running = job.run({ signal: end.signal, onError: (error) => errors.push(error) });
  await cluster.advance(2 * minuteMs);
  const status = await inspectJob(cluster.client(), 'nightly');
  assert.ok(status.leader !== undefined && status.lastRun !== undefined);
  end.abort();
  await cluster.advanceUntil(running);
  assert.deepEqual(errors, []);
  return status;
}

export function testJobSchedules(released: Version): void {
  for (const schedule of schedules) testSchedule(released, schedule);
}

function testSchedule(released: Version, schedule: (typeof schedules)[number]): void {
  const { cron } = { cron: undefined, ...schedule };
  const of = cron === undefined ? 'a period' : 'a cron expression';
  test(`leaders of ${released.name} and this version continue a job with ${of}, and its status is that of the last one`, async (t) => {
    const cluster = await startCluster(t, 1);
    await cluster.advance(5_000);
    const runs: string[] = [];
    for (const version of [released, present, released, present]) {
      const before = runs.length;
      const { lastRun, nextAt } = await lead(t, cluster, { version, schedule, runs });
      assert.equal(lastRun?.number, runs.length);
      assert.equal(lastRun.state, 'succeeded');
      const sinceLast = Number(nextAt) - lastRun.scheduledAt.getTime();
      assert.equal(Math.round(sinceLast / 1_000) * 1_000, minuteMs);
      assert.ok(runs.length - before >= 2, runs.join());
    }
    const { history = [] } = await inspectJob(cluster.client(), 'nightly');
    assert.deepEqual(
      history.map(({ state }) => state),
      runs.map(() => 'succeeded'),
    );
    assert.deepEqual(
      runs.map((run) => Number(run.split(' ')[1])),
      runs.map((_, at) => at + 1),
    );
  });
}

export function testRequestedRuns(released: Version): void {
  test(`a leader of ${released.name} starts a run that this version requests, and the reverse`, async (t) => {
    const cluster = await startCluster(t, 1);
    for (const [version, caller] of eitherWay(released)) {
      const runs: string[] = [];
      const leading = lead(t, cluster, { version, schedule: { cron: '0 3 1 1 *' }, runs });
      const { number } = await caller.election.runJobNow(clientOf(cluster, caller), 'nightly');
      await leading;
      assert.deepEqual(runs, [`${version.name} ${number}`]);
    }
  });
}

export function testPausesAndRetries(first: Version, second: Version): void {
  test(`a leader of the ${second.name} version obeys a pause that the ${first.name} version sets and ends`, async (t) => {
    const cluster = await startCluster(t, 1);
    let runs = 0;
    const options = { everyMs: 1_000, task: () => void runs++ };
    const job = new second.election.PeriodicJob(clientOf(cluster, second), 'job', options);
    const running = job.run();
    await cluster.advance(500);
    const client = clientOf(cluster, first);
    await first.election.pauseJob(client, 'job', { by: 'ann' });
    await cluster.advance(minuteMs);
    assert.deepEqual([runs, (await job.status()).pause?.by], [1, 'ann']);
    await first.election.resumeJob(client, 'job');
    await cluster.advance(100);
    assert.equal(runs, 2);
    await Promise.all([job.stop(), running]);
  });

  test(`a leader of the ${second.name} version retries a run whose leader of the ${first.name} version has crashed`, async (t) => {
    const cluster = await startCluster(t, 1);
    const attempts: number[] = [];
    for (const version of [first, second]) {
      const process = new NodeProcess(cluster, { version });
      const job = new version.election.PeriodicJob(process.client, 'job', {
        everyMs: 60 * minuteMs,
        retries: 1,
        task: ({ attempt }) => new Promise(() => attempts.push(attempt)),
      });
      job.run({ onError: () => {} }).catch(() => {});
      await cluster.advance(20_000);
      process.kill();
    }
    assert.deepEqual(attempts, [1, 2]);
  });

  test(`a leader of the ${second.name} version makes the retries that a leader of the ${first.name} version has left`, async (t) => {
    const cluster = await startCluster(t, 1);
    const calls: string[] = [];
    for (const version of [first, second]) {
      const job = new version.election.PeriodicJob(clientOf(cluster, version), 'job', {
        everyMs: 60 * minuteMs,
        retries: 2,
        retryDelayMs: minuteMs,
        task: ({ number, attempt }) => {
          calls.push(`${version.name} ${number}.${attempt}`);
          throw new Error('the printer is off');
        },
      });
      const running = job.run({ onError: () => {} });
      await cluster.advance(version === first ? 1.5 * minuteMs : 5 * minuteMs);
      await Promise.all([job.stop(), running]);
    }
    assert.deepEqual(calls, [`${first.name} 1.1`, `${first.name} 1.2`, `${second.name} 1.3`]);
  });
}
