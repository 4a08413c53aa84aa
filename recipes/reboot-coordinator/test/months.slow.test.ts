import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { months } from './support/months/months.ts';

for (const seed of seedsToRun([8, 3])) {
  test(`bad versions are blocked, and good ones reach every host (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    const { violations } = await months(seed, new Random(seed));
    assert.deepEqual([...violations.values()], []);
  });
}
