/** Processes of the latest release meet those of this version in locks, fences, elections and jobs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contendForLeadership } from '../../recipes/election/test/support/election-contest.ts';
import { contendForJobs } from '../../recipes/election/test/support/job-contest.ts';
import { present } from '../support/versions.ts';
import { testElections } from './contests/elections.ts';
import { testFences } from './contests/fences.ts';
import { testJobSchedules, testPausesAndRetries, testRequestedRuns } from './contests/jobs.ts';
import { testLockNames, testLockQueues } from './contests/lock-queues.ts';
import { eitherWay } from './contests/pairs.ts';
import { withRelease } from './with-release.ts';

await withRelease((released) => {
  testLockNames(released);
  testFences(released);
  testJobSchedules(released);
  testRequestedRuns(released);
  for (const [first, second] of eitherWay(released)) {
    testLockQueues(first, second);
    testElections(first, second);
    testPausesAndRetries(first, second);
  }

  const versions = [present, released];

  test('an election has one leader when candidates of both versions compete', async (t) => {
    const { terms, transfers } = await contendForLeadership(t, 1, true, { steps: 12, versions });
    assert.ok(terms > 2 && transfers > 0, `${terms} terms, ${transfers} handed over`);
  });

  test('jobs keep their promises when replicas of both versions compete', async (t) => {
    const { runs } = await contendForJobs(t, 2, { versions });
    assert.ok(runs > 20, `${runs} runs`);
  });
});
