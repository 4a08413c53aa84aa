import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { inspectJob, runJobNow } from '@lockstep/election';
import type { TestCluster } from '@lockstep/server/testing';
import { contendForJobs } from '../../recipes/election/test/support/job-contest.ts';
import { startCluster } from '../support/contenders.ts';
import { clientOf, present, type Version } from '../support/versions.ts';
import { releasesSince } from './command.ts';
import { versionOf } from './version.ts';

const minuteMs = 60_000;
/** Version 0.1 records neither the result of a run nor its period, and ignores requests for a run. */
const early = await versionOf('75970e6');
const withResults = await Promise.all(releasesSince('a5d7deb').map(versionOf));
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
    task: (_, { number }) => void runs.push(`${version.name} ${number}`),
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

const cases = [early, ...withResults].flatMap((released) =>
  schedules.map((schedule) => ({ released, schedule })),
);

for (const { released, schedule } of cases) {
  const { cron } = { cron: undefined, ...schedule };
  const of = cron === undefined ? 'a period' : 'a cron expression';
  test(`leaders of ${released.name} and this version continue a job with ${of}, and its status is that of the last one`, async (t) => {
    const cluster = await startCluster(t, 1);
    await cluster.advance(5_000);
    const runs: string[] = [];
    for (const version of [released, present, released, present]) {
      const before = runs.length;
      const { lastRun, nextAt } = await lead(t, cluster, { version, schedule, runs });
      const hasResult = version !== early;
      assert.equal(lastRun?.number, runs.length);
      assert.equal(lastRun.state, hasResult ? 'succeeded' : 'unknown');
      const knowsNext = hasResult || cron !== undefined;
      const untilNext = knowsNext ? minuteMs : Number.NaN;
      const sinceLast = Number(nextAt) - lastRun.scheduledAt.getTime();
      assert.ok(Object.is(Math.round(sinceLast / 1_000) * 1_000, untilNext), `${sinceLast}`);
      assert.ok(runs.length - before >= 2, runs.join());
    }
    assert.deepEqual(
      runs.map((run) => Number(run.split(' ')[1])),
      runs.map((_, at) => at + 1),
    );
  });
}

test('runNow says that a leader of version 0.1 did not respond, and the job continues', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  for (const schedule of schedules) {
    const runs: string[] = [];
    const leading = lead(t, cluster, { version: early, schedule, runs });
    const isExpected = /the leader did not respond; leaders with an earlier version/;
    await assert.rejects(runJobNow(client, 'nightly'), isExpected);
    await leading;
    assert.ok(runs.length === 2 || runs.length === 3, runs.join());
    assert.equal((await client.range({ prefix: 'nightly.run-now' })).kvs.length, 0);
  }
});

for (const released of withResults) {
  test(`a leader of ${released.name} starts a run that this version requests, and the reverse`, async (t) => {
    const cluster = await startCluster(t, 1);
    for (const [version, caller] of [
      [released, present],
      [present, released],
    ] as const) {
      const runs: string[] = [];
      const leading = lead(t, cluster, { version, schedule: { cron: '0 3 1 1 *' }, runs });
      const { number } = await caller.election.runJobNow(clientOf(cluster, caller), 'nightly');
      await leading;
      assert.deepEqual(runs, [`${version.name} ${number}`]);
    }
  });
}

test('the checks of jobs find that version 0.1 starts each missed run', async (t) => {
  await assert.rejects(contendForJobs(t, 2, { versions: [early] }), /when a later one was due/);
});

test('the checks of jobs find that version 1.0 drops runs without a report', async (t) => {
  const versions = [await versionOf('a5d7deb')];
  await assert.rejects(contendForJobs(t, 2, { versions }), /has neither run nor been reported/);
});
