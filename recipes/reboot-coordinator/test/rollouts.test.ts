/** Fleets as `init` and `join` set them up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { rollouts } from './support/updates/rollouts.ts';

for (const seed of seedsToRun([12, 5, 199, 414])) {
  test(`a bad update is blocked at its canary, and a good one reaches every host (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual((await rollouts(seed, new Random(seed))).violations, []);
  });
}

for (const seed of seedsToRun([3, 6, 12, 27, 93, 147])) {
  test(`in a whole fleet, one host tests each kernel first (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual((await rollouts(seed, new Random(seed), true)).violations, []);
  });
}
