/** A bad deploy beside processes of the latest release. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet } from '../../recipes/reboot-coordinator/test/support/fleet.ts';
import { deploys } from '../../recipes/reboot-coordinator/test/support/runs/deploys.ts';
import { Random } from '../support/random.ts';
import { eitherWay } from './contests/pairs.ts';
import { withRelease } from './with-release.ts';

const minuteMs = 60_000;

await withRelease((released) => {
  test('one command recovers from a bad deploy under a released coordinator', async () => {
    for (const seed of [1, 2, 3])
      assert.deepEqual((await deploys(seed, new Random(seed), released)).violations, []);
  });

  for (const versions of eitherWay(released)) {
    test(`a bad deploy and a bad fix stop at a host of the ${versions[0].name} version, with mixed agents`, async (t) => {
      const fleet = await startFleet(t, { heartbeatMs: 5_000 });
      await fleet.group('web', { limit: { count: 1 } });
      const options = { group: 'web', verifyWithinMs: minuteMs };
      const machines = versions.map((version, at) => fleet.add(`web-${at + 1}`, options, version));
      const deploy = (machine, why) => machine.runs.start({ does: () => machine.failChecks(why) });
      await fleet.pass(30_000);
      const bad = [deploy(machines[0], 'broken')];
      await fleet.inState('web-1', 'draining');
      bad.push(deploy(machines[1], 'broken'));
      await fleet.inState('web-1', 'verifying');
      bad.push(...machines.map((machine) => deploy(machine, 'still broken')));
      await fleet.pass(5 * minuteMs);
      assert.deepEqual([bad.every(({ isOver }) => isOver), machines[1].isInService], [true, true]);
      for (const machine of machines) {
        const fix = deploy(machine, undefined);
        await fleet.until(() => fix.isOver);
        assert.equal(fix.reply.kind, 'done');
      }
    });
  }
});
