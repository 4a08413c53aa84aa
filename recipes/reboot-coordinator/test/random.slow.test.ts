import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { storm } from './support/fleet-storm.ts';

const reached = new Map<string, number>();

const seeds = [2, 8];
const run = seedsToRun(seeds);

for (const seed of run) {
  test(`a fleet keeps its limits and loses no slot under random faults (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    const report = await storm(seed, new Random(seed));
    for (const [what, count] of report.reached) reached.set(what, (reached.get(what) ?? 0) + count);
  });
}

const covers = run.length === seeds.length ? test : () => {};

covers('the random faults of these seeds include each kind of fault and event', () => {
  const expected = [
    'an agent killed',
    'a crash',
    'a coordinator killed',
    'a member killed',
    'a partition',
  ];
  const kinds = ['granted', 'done', 'failed', 'given back', 'released', 'unplanned reboot'];
  assert.deepEqual(
    [...expected, ...kinds].filter((what) => (reached.get(what) ?? 0) === 0),
    [],
  );
});
