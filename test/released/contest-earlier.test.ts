/** The contests of the releases before the latest, and the searches for faults of elections and jobs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeriodicJob } from '@lockstep/election';
import { freeLock, inspectMutex } from '@lockstep/locks';
import { contendForLeadership } from '../../recipes/election/test/support/election-contest.ts';
import { contendForJobs } from '../../recipes/election/test/support/job-contest.ts';
import { startCluster } from '../support/contests/contenders.ts';
import { clientOf, present } from '../support/versions.ts';
import { testLocksAndElections } from './contests/every-release.ts';
import {
  testIgnoredRequest,
  testJobSchedules,
  testPausesAndRetries,
  testRequestedRuns,
} from './contests/jobs.ts';
import { eitherWay } from './contests/pairs.ts';
import { earlierReleases, releases, releasesSince } from './releases.ts';
import { withVersions } from './with-versions.ts';

const minuteMs = 60_000;

await withVersions(earlierReleases, (versions) => {
  for (const released of versions) testLocksAndElections(released);
});

await withVersions(releases, (versions) => {
  test('an election has one leader when candidates of all versions compete', async (t) => {
    const size = { steps: 12, versions: [present, ...versions] };
    const { terms, transfers } = await contendForLeadership(t, 1, true, size);
    assert.ok(terms > 2 && transfers > 0, `${terms} terms, ${transfers} handed over`);
  });
});

await withVersions(['0.1.0'], ([early]) => {
  testJobSchedules(early);
  testIgnoredRequest(early);

  test('the checks of jobs find that version 0.1 starts each missed run', async (t) => {
    await assert.rejects(contendForJobs(t, 2, { versions: [early] }), /when a later one was due/);
  });
});

await withVersions(['1.0.0'], ([old]) => {
  testJobSchedules(old);
  testRequestedRuns(old);

  test('the checks of jobs find that version 1.0 drops runs without a report', async (t) => {
    await assert.rejects(
      contendForJobs(t, 2, { versions: [old] }),
      /has neither run nor been reported/,
    );
  });

  test('a pause names the replicas of version 1.0, and holds a job with a period', async (t) => {
    const cluster = await startCluster(t, 1);
    let runs = 0;
    const options = { everyMs: 1_000, task: () => void runs++ };
    const job = new PeriodicJob(cluster.client(), 'job', options);
    const running = job.run();
    await cluster.advance(500);
    const other = new old.election.PeriodicJob(clientOf(cluster, old), 'job', {
      ...options,
      identity: 'web-2',
    });
    const waiting = other.run();
    await cluster.advance(100);
    assert.deepEqual(
      (await job.pause()).ignoredBy.map(({ identity }) => identity),
      ['web-2'],
    );
    await cluster.advance(minuteMs);
    assert.equal(runs, 1);
    await job.resume();
    await cluster.advance(100);
    assert.equal(runs, 2);
    await Promise.all([other.stop(), waiting, job.stop(), running]);
  });

  test('a 1.0 holder is removed immediately, and notices it', async (t) => {
    const cluster = await startCluster(t, 1);
    const lock = await new old.locks.Mutex(clientOf(cluster, old), 'a').acquire();
    const client = cluster.client();
    assert.equal(
      await freeLock(client, (await inspectMutex(client, 'a')).holder ?? assert.fail()),
      'removed',
    );
    await cluster.advanceUntil(() => lock.lost.aborted, 1_000);
  });
});

await withVersions(['1.1.0', '1.2.0', '1.3.0', '1.4.0', '1.5.0', '1.6.0'], (versions) => {
  for (const released of versions) {
    testJobSchedules(released);
    testRequestedRuns(released);
    for (const [first, second] of eitherWay(released)) testPausesAndRetries(first, second);
  }
});

await withVersions(releasesSince('1.1.0'), (versions) => {
  for (const released of versions) {
    test(`jobs keep their promises when replicas of ${released.name} and this version compete`, async (t) => {
      const { runs } = await contendForJobs(t, 2, { versions: [present, released] });
      assert.ok(runs > 20, `${runs} runs`);
    });
  }
});
