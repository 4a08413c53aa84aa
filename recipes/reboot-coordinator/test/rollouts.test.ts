/** Fleets as `init` and `join` set them up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noHistory } from '../../../test/released/history.ts';
import { versionOf } from '../../../test/released/version.ts';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { rules } from './support/updates/checker.ts';
import { rollouts } from './support/updates/rollouts.ts';

for (const seed of seedsToRun([12, 5, 199, 414])) {
  test(`a bad update is blocked at its canary, and a good one reaches every host (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual((await rollouts(seed, new Random(seed))).violations, []);
  });
}

for (const [seed, rule, what] of [
  [3, 'stops', 'lets an update stop sshd on every host'],
  [12, 'limit', 'takes a host that is rebooted by hand for gone'],
  [59, 'ordered', 'follows no order after a failed trial'],
  [26, 'corrected', 'takes no corrected kernel without a command'],
] as const) {
  test(`with seed ${seed}, version 1.2 ${what}`, { skip: noHistory }, async () => {
    const { violations } = await rollouts(seed, new Random(seed), await versionOf('1.2.0'));
    assert.ok(
      violations.some((how) => how.startsWith(rules[rule])),
      violations.join('\n'),
    );
  });
}

for (const seed of seedsToRun([3, 6, 93])) {
  test(`in a whole fleet, one host tests each kernel first (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual((await rollouts(seed, new Random(seed), undefined, true)).violations, []);
  });
}
