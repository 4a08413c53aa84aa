import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noHistory } from '../../../test/released/history.ts';
import { versionOf } from '../../../test/released/version.ts';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { liveness } from './support/updates/liveness.ts';
import { rules } from './support/updates/liveness-checker.ts';

for (const seed of seedsToRun([1, 3])) {
  test(`good updates arrive without a command or an alert (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    assert.deepEqual((await liveness(seed, new Random(seed))).violations, []);
  });
}

for (const [seed, what] of [[1, 'never finishes a canary period under daily deploys']] as const) {
  test(`with seed ${seed}, version 1.3 ${what}`, { skip: noHistory }, async () => {
    const version = await versionOf('1.3.0');
    const { violations } = await liveness(seed, new Random(seed), { version });
    assert.ok(violations[0]?.startsWith(rules.arrives), violations.join('\n'));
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
