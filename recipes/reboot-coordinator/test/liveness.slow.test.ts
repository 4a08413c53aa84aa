import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { liveness } from './support/updates/liveness.ts';

for (const seed of seedsToRun([1, 3])) {
  test(`good updates arrive without a command or an alert (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual((await liveness(seed, new Random(seed))).violations, []);
  });
}

for (const seed of seedsToRun([3, 6])) {
  test(`in a whole fleet, one host tests each kernel first (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual(
      (await liveness(seed, new Random(seed), { isWholeFleet: true })).violations,
      [],
    );
  });
}
