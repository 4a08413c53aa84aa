import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contendForJobs } from './support/job-contest.ts';

// More seeds: npm run sim -- --world elections.
test('jobs keep their promises while replicas are suspended, killed and replaced', async (t) => {
  const { runs, states } = await contendForJobs(t, 2, { steps: 10 });
  assert.ok(runs > 30 && states > 4, `${runs} runs, ${states} states`);
});
