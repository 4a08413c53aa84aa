import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noHistory } from '../../../test/released/history.ts';
import { versionOf } from '../../../test/released/version.ts';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { rules } from './support/months/checker.ts';
import { months } from './support/months/months.ts';

for (const seed of seedsToRun([8, 3])) {
  test(`bad versions are blocked, and good ones reach every host (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    const { violations } = await months(seed, new Random(seed));
    assert.deepEqual([...violations.values()], []);
  });
}

test('with seed 8, version 1.1 breaks each rule', { skip: noHistory }, async () => {
  const { violations } = await months(8, new Random(8), await versionOf('1.1.0'));
  assert.deepEqual(new Set(violations.keys()), new Set(Object.keys(rules)));
});
