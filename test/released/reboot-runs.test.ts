/** `lockstep reboot run` and whole fleets beside processes of version 1.4. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { backends } from '../../recipes/reboot-coordinator/test/support/backends/backends.ts';
import { startFleet } from '../../recipes/reboot-coordinator/test/support/fleet.ts';
import { deploys } from '../../recipes/reboot-coordinator/test/support/runs/deploys.ts';
import { Random } from '../support/random.ts';
import { clientOf, present } from '../support/versions.ts';
import { noHistory } from './history.ts';
import { versionOf } from './version.ts';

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

describe('with version 1.4', { skip: noHistory }, () => {
  for (const [phase, reach] of Object.entries(phases)) {
    test(`its coordinator counts the slot of a lost host that was ${phase}, and blames nothing`, async (t) => {
      const { fleet, first, second } = await start(t, await versionOf('1.4.0'));
      await reach(fleet, first);
      first.killAgent();
      await fleet.run(fleet.operator.now('web-2'));
      await fleet.pass(5 * minuteMs);
      const failures = await fleet.run(fleet.client.range({ prefix: 'reboot/failures/' }));
      assert.deepEqual([fleet.monitor.holders, second.boots, failures.count], [['web-1'], 1, 0]);
    });

    test(`an agent that is rolled back while ${phase} returns to service without a reboot`, async (t) => {
      const { fleet, first } = await start(t, present);
      // The run must not let this request past the closed window.
      await fleet.group('web', { windows: ['2099-01-01 00:00-01:00'] });
      await fleet.run(fleet.operator.now('web-1'));
      await reach(fleet, first);
      first.killAgent();
      first.failChecks(undefined);
      first.agentVersion = await versionOf('1.4.0');
      first.startAgent();
      await fleet.pass(8 * minuteMs);
      const { whyNot } = await fleet.host('web-1');
      assert.deepEqual(
        [first.boots, (await first.machine()).isDrained, whyNot[0].kind],
        [2, false, 'window_closed'],
      );
    });
  }

  test('its coordinator grants runs, and a bad deploy still stops', async () => {
    for (const seed of [1, 2])
      assert.deepEqual(
        (await deploys(seed, new Random(seed), await versionOf('1.4.0'))).violations,
        [],
      );
  });

  test('its agents wait for the first canary', async (t) => {
    const fleet = await startFleet(t, { heartbeatMs: 5_000 });
    const old = await versionOf('1.4.0');
    for (const group of ['web', 'lb']) {
      await fleet.group(group, { limit: { count: 1 }, canary: group, canaryForMs: 3 * minuteMs });
      fleet.add(group, { group }, old);
    }
    const machines = [...fleet.machines.values()];
    for (const { habits } of machines) habits.installed = 'v2';
    await fleet.pass(3 * minuteMs);
    assert.deepEqual(machines.map(({ running }) => running).sort(), ['v1', 'v2']);
    await fleet.until(() => machines.every(({ running }) => running === 'v2'));
  });

  test("load balancers' hosts reboot safely under its coordinator and with its agents", async () => {
    const old = await versionOf('1.4.0');
    for (const topology of ['a pair of load balancers', 'the only load balancer'])
      for (const plan of [{ coordinator: old }, { agents: [old] }])
        assert.deepEqual((await backends(1, new Random(1), { topology, ...plan })).violations, []);
  });

  test('its CLI keeps the webhook filter', async (t) => {
    const fleet = await startFleet(t);
    const old = await versionOf('1.4.0');
    await fleet.run(fleet.operator.setFleet({ notifyOn: 'incidents' }));
    const operator = new old.rebootCoordinator.Operator(clientOf(fleet.cluster, old), {
      by: 'ann',
    });
    await fleet.run(operator.setFleet({ gapMs: 1_000 }));
    assert.equal((await fleet.status()).policy.notifyOn, 'incidents');
  });
});
