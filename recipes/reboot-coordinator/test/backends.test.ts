/** Rollouts behind simulated HAProxy instances. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { backends } from './support/backends/backends.ts';
import { topologies } from './support/backends/topologies.ts';

for (const seed of seedsToRun(Object.keys(topologies).map((_, at) => at))) {
  test(`every backend keeps serving, and the rollout finishes (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual((await backends(seed, new Random(seed))).violations, []);
  });
}
