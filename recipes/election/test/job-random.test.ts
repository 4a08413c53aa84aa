import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { contendForJobs } from './support/job-contest.ts';
import { jobDays } from './support/job-days.ts';

// More seeds: npm run sim -- --world elections.
test('jobs keep their promises while replicas are suspended, killed and replaced', async (t) => {
  const { runs, states } = await contendForJobs(t, 2, { steps: 10 });
  assert.ok(runs > 30 && states > 4, `${runs} runs, ${states} states`);
});

test('runs that a hung task blocks after its host wakes from sleep are reported as missed', async (t) => {
  const { missed } = await contendForJobs(t, 455_879_212);
  assert.ok(missed > 0);
});

test('the status of a job may show a skipped run just before the leader reports it', async (t) => {
  const { missed, states } = await contendForJobs(t, 455_879_547);
  assert.ok(missed > 0 && states > 0, `${missed} missed, ${states} states`);
});

test('a slow run and a manual run each cause a periodic job to skip one period', async (t) => {
  const { missed } = await contendForJobs(t, 465_879_293);
  assert.ok(missed >= 2, `${missed} missed`);
});

// More seeds: npm run sim -- --world jobs.
test('each scheduled time has one true result through deploys, crashes and restores', async () => {
  for (const seed of seedsToRun([1, 2, 3])) assert.ok(((await jobDays(seed)).succeeded ?? 0) > 0);
});
