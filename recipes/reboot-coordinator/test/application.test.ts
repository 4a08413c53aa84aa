import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noHistory } from '../../../test/released/history.ts';
import { versionOf } from '../../../test/released/version.ts';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { badDays } from './support/application/bad-days.ts';
import { rules } from './support/application/checker.ts';

const seeds = [2, 11];

for (const seed of seedsToRun(seeds)) {
  test(`an application keeps serving, and is patched (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    const { violations } = await badDays(seed, new Random(seed));
    assert.deepEqual([...violations.values()], []);
  });
}

test('with the same seeds, version 1.0 breaks each rule but that of progress', {
  skip: noHistory,
}, async () => {
  const released = [await versionOf('1.0.0')];
  const broken = new Set();
  for (const seed of seeds) {
    const { violations } = await badDays(seed, new Random(seed), released);
    for (const rule of violations.keys()) broken.add(rule);
  }
  assert.deepEqual(broken, new Set(rules.slice(0, -1)));
});
