/** Alerts follow incidents, and only evidence blocks an update. More seeds: --world incidents. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { incidents } from './support/alerts/incidents.ts';

for (const seed of seedsToRun([1, 2, 3, 4, 5, 6, 7, 8, 10, 11, 13, 23], 6)) {
  test(`every lasting incident has an open alert (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual((await incidents(seed, new Random(seed))).violations, []);
  });
}

for (const [seed, what] of [
  [4, 'a new coordinator does not restart the grace period'],
  [6, 'no alert is resolved too early'],
]) {
  test(`when 25 hosts are down and recover in batches, ${what}`, async () => {
    const options = { story: 'an outage', size: 25 };
    assert.deepEqual((await incidents(seed, new Random(seed), options)).violations, []);
  });
}
