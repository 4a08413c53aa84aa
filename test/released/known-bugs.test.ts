/** The fleet simulations must find the bugs that earlier releases are known to have. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { badDays } from '../../recipes/reboot-coordinator/test/support/application/bad-days.ts';
import { rules as applicationRules } from '../../recipes/reboot-coordinator/test/support/application/checker.ts';
import { rules as monthsRules } from '../../recipes/reboot-coordinator/test/support/months/checker.ts';
import { months } from '../../recipes/reboot-coordinator/test/support/months/months.ts';
import { rules as rolloutRules } from '../../recipes/reboot-coordinator/test/support/updates/checker.ts';
import { liveness } from '../../recipes/reboot-coordinator/test/support/updates/liveness.ts';
import { rules as livenessRules } from '../../recipes/reboot-coordinator/test/support/updates/liveness-checker.ts';
import { rollouts } from '../../recipes/reboot-coordinator/test/support/updates/rollouts.ts';
import { Random } from '../support/random.ts';
import { noHistory } from './history.ts';
import { versionOf } from './version.ts';

const withHistory = { skip: noHistory };

test(
  'with seeds 2 and 11, version 1.0 breaks each rule but that of progress',
  withHistory,
  async () => {
    const released = [await versionOf('1.0.0')];
    const broken = new Set();
    for (const seed of [2, 11]) {
      const { violations } = await badDays(seed, new Random(seed), released);
      for (const rule of violations.keys()) broken.add(rule);
    }
    assert.deepEqual(broken, new Set(applicationRules.slice(0, -1)));
  },
);

test('with seed 8, version 1.1 breaks each rule', withHistory, async () => {
  const { violations } = await months(8, new Random(8), await versionOf('1.1.0'));
  assert.deepEqual(new Set(violations.keys()), new Set(Object.keys(monthsRules)));
});

for (const [seed, rule, what] of [
  [3, 'stops', 'lets an update stop sshd on every host'],
  [12, 'limit', 'takes a host that is rebooted by hand for gone'],
  [59, 'ordered', 'follows no order after a failed trial'],
  [26, 'corrected', 'takes no corrected kernel without a command'],
] as const) {
  test(`with seed ${seed}, version 1.2 ${what}`, withHistory, async () => {
    const { violations } = await rollouts(seed, new Random(seed), await versionOf('1.2.0'));
    assert.ok(
      violations.some((how) => how.startsWith(rolloutRules[rule])),
      violations.join('\n'),
    );
  });
}

test(
  'with seed 1, version 1.3 never finishes a canary period under daily deploys',
  withHistory,
  async () => {
    const version = await versionOf('1.3.0');
    const { violations } = await liveness(1, new Random(1), { version });
    assert.ok(violations[0]?.startsWith(livenessRules.arrives), violations.join('\n'));
  },
);
