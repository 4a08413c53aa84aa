/** `lockstep reboot run` and whole fleets beside processes of the latest release. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backends } from '../../recipes/reboot-coordinator/test/support/backends/backends.ts';
import { startFleet } from '../../recipes/reboot-coordinator/test/support/fleet.ts';
import { Random } from '../support/random.ts';
import { clientOf, present } from '../support/versions.ts';
import { withRelease } from './with-release.ts';

const minuteMs = 60_000;

async function start(t, coordinator) {
  const fleet = await startFleet(t, { heartbeatMs: 5_000, versions: [coordinator] });
  await fleet.group('web', { limit: { count: 1 }, canary: 'web', overdueAfterMs: 2 * minuteMs });
  const [first, second] = ['web-1', 'web-2'].map((id) =>
    fleet.add(id, { group: 'web', verifyWithinMs: minuteMs }, present),
  );
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'done');
  return { fleet, first, second };
}

/** Each brings web-1, which is in its canary period, to one phase of a run. */
const phases = {
  draining: async (fleet, { habits, runs }) => {
    const { drains } = habits;
    habits.drains = () => new Promise(() => Object.assign(habits, { drains }));
    runs.start();
    await fleet.inState('web-1', 'draining');
  },
  running: async (fleet, { runs }) => {
    runs.start({ ms: minuteMs });
    await fleet.until(() => runs.isRunning);
  },
  verifying: async (fleet, { runs }) => {
    runs.start();
    await fleet.inState('web-1', 'verifying');
  },
  failed: async (fleet, machine) => {
    machine.runs.start({ does: () => machine.failChecks('broken') });
    await fleet.inState('web-1', 'failed');
  },
};

await withRelease((released) => {
  const operatorOf = ({ cluster }) =>
    new released.rebootCoordinator.Operator(clientOf(cluster, released), { by: 'ann' });

  for (const [phase, reach] of Object.entries(phases)) {
    test(`a released coordinator counts the slot of a lost host that was ${phase}, and blames nothing`, async (t) => {
      const { fleet, first, second } = await start(t, released);
      await reach(fleet, first);
      first.killAgent();
      await fleet.run(fleet.operator.now('web-2'));
      await fleet.pass(5 * minuteMs);
      const failures = await fleet.run(fleet.client.range({ prefix: 'reboot/failures/' }));
      assert.deepEqual([fleet.monitor.holders, second.boots, failures.count], [['web-1'], 1, 0]);
    });

    test(`the release reads the slot of a host that is ${phase} as one that says nothing about an update`, async (t) => {
      const { fleet, first } = await start(t, present);
      await reach(fleet, first);
      const { hosts } = await fleet.run(operatorOf(fleet).status());
      const { wasRed, rebootBy } = hosts.find(({ id }) => id === 'web-1').grant;
      assert.deepEqual({ wasRed, rebootBy }, { wasRed: true, rebootBy: 0 });
    });

    test(`an agent that is rolled back while ${phase} returns to service without a reboot`, async (t) => {
      const { fleet, first } = await start(t, present);
      // The run must not let this request past the closed window.
      await fleet.group('web', { windows: ['2099-01-01 00:00-01:00'] });
      await fleet.run(fleet.operator.now('web-1'));
      await reach(fleet, first);
      first.killAgent();
      first.failChecks(undefined);
      first.agentVersion = released;
      first.startAgent();
      await fleet.pass(8 * minuteMs);
      const { whyNot } = await fleet.host('web-1');
      assert.deepEqual(
        [first.boots, (await first.machine()).isDrained, whyNot[0].kind],
        [2, false, 'window_closed'],
      );
    });
  }

  test('released agents wait for the first canary', async (t) => {
    const fleet = await startFleet(t, { heartbeatMs: 5_000 });
    for (const group of ['web', 'lb']) {
      await fleet.group(group, { limit: { count: 1 }, canary: group, canaryForMs: 3 * minuteMs });
      fleet.add(group, { group }, released);
    }
    const machines = [...fleet.machines.values()];
    for (const { habits } of machines) habits.installed = 'v2';
    await fleet.pass(3 * minuteMs);
    assert.deepEqual(machines.map(({ running }) => running).sort(), ['v1', 'v2']);
    await fleet.until(() => machines.every(({ running }) => running === 'v2'));
  });

  test("load balancers' hosts reboot safely under a released coordinator and with released agents", async () => {
    for (const topology of ['a pair of load balancers', 'the only load balancer'])
      for (const plan of [{ coordinator: released }, { agents: [released] }])
        assert.deepEqual((await backends(1, new Random(1), { topology, ...plan })).violations, []);
  });

  test('the released CLI keeps the webhook filter', async (t) => {
    const fleet = await startFleet(t);
    await fleet.run(fleet.operator.setFleet({ notifyOn: 'incidents' }));
    await fleet.run(operatorOf(fleet).setFleet({ gapMs: 1_000 }));
    assert.equal((await fleet.status()).policy.notifyOn, 'incidents');
  });
});
