/** The latest release decides what an agent can do from its session record, so this version must fill it in. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet } from '../../recipes/reboot-coordinator/test/support/fleet.ts';
import { clientOf } from '../support/versions.ts';
import { eitherWay } from './contests/pairs.ts';
import { withRelease } from './with-release.ts';

const minuteMs = 60_000;
const limit = { count: 1 };

await withRelease((released) => {
  for (const [coordinator, agent] of eitherWay(released)) {
    const way = `an agent of the ${agent.name} version under a coordinator of the ${coordinator.name} version`;
    const start = (t) => startFleet(t, { heartbeatMs: 5_000, versions: [coordinator] });

    test(`${way} is not reported as too old`, async (t) => {
      const fleet = await start(t);
      await fleet.group('web', { limit });
      fleet.add('web-1', { group: 'web' }, agent);
      await fleet.pass(minuteMs);
      const { Operator } = coordinator.rebootCoordinator;
      const operator = new Operator(clientOf(fleet.cluster, coordinator), { by: 'ann' });
      const { hosts } = await fleet.run(operator.status());
      assert.deepEqual(
        hosts.map(({ isAlive, problems = [] }) => [isAlive, problems]),
        [[true, []]],
      );
    });

    test(`${way} counts as down until its checks have passed the soak period`, async (t) => {
      const fleet = await start(t);
      await fleet.group('web', { limit, soakMs: 2 * minuteMs });
      const first = fleet.add('web-1', { group: 'web' }, coordinator);
      await fleet.pass(3 * minuteMs);
      fleet.add('web-2', { group: 'web' }, agent);
      await fleet.pass(5_000);
      await fleet.run(fleet.operator.now('web-1'));
      await fleet.pass(minuteMs);
      assert.deepEqual([first.boots, (await fleet.host('web-1')).state], [1, 'waiting']);
      await fleet.until(() => first.boots === 2);
    });

    test(`${way} may reboot into a blocked kernel that it already runs`, async (t) => {
      const fleet = await start(t);
      for (const group of ['web', 'db']) await fleet.group(group, { limit });
      await fleet.group('web', { canary: 'web' });
      const spared = fleet.add('db-1', { group: 'db' }, agent);
      spared.habits.installed = 'v2';
      await fleet.inState('db-1', 'done');
      const broken = fleet.add('web-1', { group: 'web', verifyWithinMs: 20_000 }, coordinator);
      broken.habits.installed = 'v2';
      broken.habits.comesUp = () => broken.failChecks('no network');
      await fleet.until(({ blockedVersions = [] }) => blockedVersions[0]?.version === 'v2');
      spared.needsReboot = async () => ({ needed: 'yes', reason: 'a new libc', target: 'v2' });
      await fleet.until(() => spared.boots === 3, 5 * minuteMs);
    });
  }
});
