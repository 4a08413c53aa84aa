/** A host that needs a reboot gets one, or an operator is told why not. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CoordinatorMonitor } from '../src/coordinator/coordinator-monitor.ts';
import { historySentence } from '../src/description/format-history.ts';
import { hostLines, patchLines, patchReport } from '../src/description/index.ts';
import { FleetLock } from '../src/fleetlock/fleet-lock.ts';
import { fleetMetrics } from '../src/server/metrics.ts';
import { FleetView } from '../src/store/fleet-view.ts';
import { type Machine, startFleet, type TestFleet } from './support/fleet.ts';
import { slowly } from './support/operator-events.ts';

async function startWeb(t: TestContext) {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const machines = fleet.addGroup('web', 3) as [Machine, Machine, Machine];
  await fleet.pass(10_000);
  return { fleet, machines };
}

async function told(fleet: TestFleet, kind: string): Promise<string[]> {
  return (await fleet.history()).filter((row) => row.kind === kind).map(historySentence);
}

async function metricsOf(fleet: TestFleet): Promise<string> {
  return fleetMetrics({ fleet: await fleet.records(), now: fleet.monitor.wallMs });
}

test('a broken source shows in the status, the history, a metric and the report, until it answers', async (t) => {
  const { fleet, machines } = await startWeb(t);
  assert.deepEqual(patchLines(patchReport(await fleet.status()), 10), [
    'patched: 3 hosts, no reboots needed',
    "not checked: updates that are not installed yet, other than apt's security updates and those that --install selects; an agent with --source checks only those sources; to prove a fix, use --package",
  ]);
  machines[0].need({ needed: 'unknown', why: 'exit code 127' });
  await fleet.pass(300_000);
  const sentence = 'cannot tell whether it needs a reboot: exit code 127';
  assert.equal(hostLines(await fleet.host('web-1'), 0).at(-1), sentence);
  assert.deepEqual(await told(fleet, 'cannot tell'), [
    'web-1 (web) may be unpatched: exit code 127',
  ]);
  assert.match(await metricsOf(fleet), /hosts_cannot_tell{group="web"} 1/);
  const { isPatched, unknown } = patchReport(await fleet.status());
  assert.deepEqual([isPatched, unknown.map(({ id }) => id)], [false, ['web-1']]);
  machines[0].need(undefined);
  await fleet.until((status) => patchReport(status).isPatched);
});

test('a host whose source is slow does not count as patched until the answer, and nobody is alarmed', async (t) => {
  const { fleet, machines } = await startWeb(t);
  const [machine] = machines;
  machine.killAgent();
  const ask = machine.needsReboot.bind(machine);
  const slow = t.mock.method(machine, 'needsReboot', async () => {
    await new Promise((resolve) => fleet.cluster.clock.after(400_000, () => resolve(0)));
    return ask();
  });
  machine.startAgent();
  await fleet.pass(200_000);
  const { unknown } = patchReport(await fleet.status());
  assert.deepEqual(
    unknown.map(({ why }) => why),
    ['its sources have not answered yet'],
  );
  slow.mock.restore();
  await fleet.until((status) => patchReport(status).isPatched);
  assert.deepEqual(await told(fleet, 'cannot tell'), []);
});

test('an agent that stays away is reported once', async (t) => {
  const { fleet, machines } = await startWeb(t);
  machines[0].killAgent();
  await fleet.pass(1_200_000);
  assert.match(
    (await told(fleet, 'cannot tell')).join('\n'),
    /^web-1 .* its agent is not responding.*$/,
  );
  assert.equal(patchReport(await fleet.status()).isPatched, false);
});

test('a group without a coordinator stands still in the metric and the history', async (t) => {
  const end = new AbortController();
  t.after(() => end.abort());
  const fleet = await startFleet(t);
  fleet.coordinators[0]?.over.abort();
  await fleet.group('web', { limit: { count: 1 } });
  const [machine] = fleet.addGroup('web', 2);
  const view = new FleetView(fleet.client);
  const vacancy = new CoordinatorMonitor(fleet.client, view);
  for (const part of [view, vacancy]) void part.run(end.signal);
  const metrics = () => fleetMetrics({ fleet: view.fleet, ...vacancy.circumstances });
  await fleet.pass(120_000);
  assert.match(metrics(), /stands_still{group="web"} 0/);
  machine?.need({ needed: 'yes', reason: 'a new kernel' });
  await fleet.pass(300_000);
  assert.match(metrics(), /stands_still{group="web"} 1/);
  assert.match((await told(fleet, 'stands still')).join('\n'), /^.*no coordinator is running.*$/);
  fleet.addCoordinator();
  await fleet.inState('web-1', 'verifying');
  assert.match(metrics(), /stands_still{group="web"} 0/);
});

test('each standstill of a group is reported once, also while its window is closed', async (t) => {
  const { fleet, machines } = await startWeb(t);
  await fleet.group('web', { windows: ['daily 23:00-23:30'] });
  machines[0].habits.installed = 'v2';
  await fleet.pass(120_000);
  assert.deepEqual(await told(fleet, 'stands still'), []);
  for (const times of [1, 2]) {
    machines[1].failChecks('it answers 500');
    await fleet.pass(180_000);
    assert.equal((await told(fleet, 'stands still')).length, times);
    assert.match(await metricsOf(fleet), /stands_still{group="web"} 1/);
    assert.match(
      patchReport(await fleet.status()).standstills[0]?.why ?? '',
      /^web-2 is failing its checks, so web-1 .*(is|are) waiting$/,
    );
    machines[1].failChecks(undefined);
    await fleet.pass(60_000);
    assert.match(await metricsOf(fleet), /stands_still{group="web"} 0/);
  }
});

test('a limit above the number of agents counts as 1 until it is confirmed', async (t) => {
  const fleet = await startFleet(t);
  const set = (change: object, how: object) =>
    fleet.run(fleet.operator.setGroup('db', change, how));
  await set({ limit: { count: 25 }, soakMs: 1_000 }, slowly);
  const machines = fleet.addGroup('db', 3);
  const update = async (version: string): Promise<unknown> => {
    await fleet.pass(10_000);
    for (const { habits } of machines) habits.installed = version;
    await fleet.until(({ hosts }) => hosts.every((host) => host.version === version && !host.slot));
    return fleet.monitor.most.get('db');
  };
  await set({ limit: { count: 25 }, gapMs: 0 }, slowly);
  assert.equal(await update('v2'), 1);
  assert.match(
    (await fleet.status()).groups[0]?.heldBack ?? '',
    /25 is treated as 1.*groups set db --yes$/,
  );
  await set({}, { holdBackMs: 0 });
  await set({ limit: { count: 25 } }, slowly);
  assert.equal(await update('v3'), 3);
});

test('an unconfirmed limit counts as 1 if it would leave no agent up, unless version 1.1 has stored it', async (t) => {
  const { fleet } = await startWeb(t);
  const slotsWith = async (count: number): Promise<unknown> => {
    await fleet.run(fleet.operator.setGroup('web', { limit: { count } }, slowly));
    return (await fleet.status()).groups[0]?.slots;
  };
  assert.deepEqual([await slotsWith(2), await slotsWith(3), await slotsWith(25)], [2, 1, 1]);
  const stored = JSON.stringify({ limit: { count: 3 }, unconfirmedCount: 3 });
  await fleet.run(fleet.client.put('reboot/groups/web', stored));
  assert.equal((await fleet.status()).groups[0]?.slots, 3);
  await fleet.run(
    fleet.operator.importHolders({
      from: 'airlock',
      group: 'web',
      max: 1,
      holders: [{ id: 'coreos-1' }],
    }),
  );
  assert.equal(await slotsWith(25), 1);
  await fleet.run(fleet.operator.setGroup('web', {}, { holdBackMs: 0 }));
  assert.equal((await fleet.status()).groups[0]?.slots, 25);
});

test('ids of FleetLock do not enlarge the percentage of a group with agents', async (t) => {
  const { fleet } = await startWeb(t);
  await fleet.group('web', { limit: { percent: 50 } });
  const job = { id: 'backup-1', group: 'web', signal: new AbortController().signal };
  await fleet.run(new FleetLock(fleet.client).steadyState(job));
  const { hosts, slots } = (await fleet.status()).groups[0] ?? {};
  assert.deepEqual([hosts, slots], [4, 1]);
});

const loops: Record<string, (fleet: TestFleet, machine: Machine) => void> = {
  'returns some seconds after the boot': ({ cluster }, machine) => {
    machine.need({ needed: 'yes', reason: 'an update' });
    machine.habits.comesUp = () => {
      machine.need(undefined);
      cluster.clock.after(30_000, () => machine.need({ needed: 'yes', reason: 'an update' }));
    };
  },
  'has a time in its text': ({ cluster }, machine) => {
    machine.needsReboot = async () => ({ needed: 'yes', reason: `since ${cluster.now}` });
  },
};

for (const [how, begin] of Object.entries(loops)) {
  test(`a host is quarantined whose need ${how}`, async (t) => {
    const { fleet, machines } = await startWeb(t);
    begin(fleet, machines[0]);
    await fleet.pass(600_000);
    assert.deepEqual([machines[0].boots - 1, (await told(fleet, 'quarantined')).length], [3, 1]);
    await fleet.run(fleet.operator.resume({ host: 'web-1' }));
    await fleet.pass(600_000);
    assert.equal(machines[0].boots - 1, 6);
  });
}

test('a request for a group reboots each host once, the primary last, however often it is repeated', async (t) => {
  const { fleet, machines } = await startWeb(t);
  Object.assign(machines[0], { isLast: async () => true });
  for (const round of [1, 2, 3, 4]) {
    await fleet.run(fleet.operator.nowInGroup('web', ''));
    await fleet.pass(240_000);
    assert.deepEqual(
      machines.map(({ boots }) => boots - 1),
      [round, round, round],
    );
    assert.match((await told(fleet, 'done')).at(-1) ?? '', /^web-1/);
  }
});

test('the undrain waits until the host is ready, and the status says why', async (t) => {
  const { fleet, machines } = await startWeb(t);
  const { habits } = machines[0];
  let undrains = 0;
  habits.undrains = () => ({ isDone: ++undrains > 0, why: '' });
  Object.assign(habits, {
    installed: 'v2',
    isReady: () => ({ isGreen: false, why: 'answers 503' }),
  });
  await fleet.inState('web-1', 'verifying');
  await fleet.pass(60_000);
  assert.deepEqual(
    [undrains, (await fleet.host('web-1')).whyUnhealthy],
    [0, 'not ready: answers 503'],
  );
  assert.match(
    (await fleet.inState('web-1', 'failed')).failure?.reason ?? '',
    /not ready: answers 503/,
  );
  habits.isReady = () => ({ isGreen: true });
  const { whyUnhealthy } = await fleet.inState('web-1', 'done');
  assert.deepEqual([undrains, whyUnhealthy], [1, undefined]);
});

test('a host whose target command fails waits while a version is paused, and an operator is notified', async (t) => {
  const { fleet, machines } = await startWeb(t);
  await fleet.run(fleet.operator.pause({ version: 'v2' }, 'it is broken'));
  machines[0].need({ needed: 'yes', reason: 'an update', targetFault: 'exit code 1' });
  await fleet.pass(120_000);
  assert.match((await told(fleet, 'stands still')).join(), /could be v2.*exit code 1$/);
  assert.deepEqual(await told(fleet, 'granted'), []);
  await fleet.run(fleet.operator.resume({ version: 'v2' }));
  await fleet.inState('web-1', 'rebooting');
});

test('a manual reboot of a host with an unknown target waits while a version is paused', async (t) => {
  const { fleet, machines } = await startWeb(t);
  for (const machine of machines)
    Object.assign(machine, { nextVersion: async () => ({ targetFault: 'exit code 1' }) });
  await fleet.run(fleet.operator.pause({ version: 'v2' }, 'it is broken'));
  await fleet.run(fleet.operator.now('web-1', ''));
  await fleet.pass(120_000);
  assert.match((await told(fleet, 'stands still')).join(), /could be v2/);
  assert.deepEqual(await told(fleet, 'granted'), []);
});

test('a manual reboot does not boot a host into a paused version', async (t) => {
  const { fleet, machines } = await startWeb(t);
  for (const machine of machines)
    Object.assign(machine, { nextVersion: async () => ({ target: 'v2' }) });
  await fleet.run(fleet.operator.pause({ version: 'v2' }, 'it is broken'));
  await fleet.run(fleet.operator.now('web-1', ''));
  await fleet.run(fleet.operator.nowInGroup('web', ''));
  await fleet.pass(120_000);
  const { hosts } = await fleet.status();
  assert.deepEqual(
    new Set(hosts.map(({ whyNot }) => whyNot?.[0]?.kind)),
    new Set(['version_blocked']),
  );
  assert.deepEqual(await told(fleet, 'rebooting'), []);
});

test('a host that notices an update asks for its reboot before the next poll', async (t) => {
  const fleet = await startFleet(t);
  const machine = fleet.add('web-1', { group: 'web', pollMs: 3_600_000 });
  let notice = (): void => {};
  Object.assign(machine, {
    watchNeed: async (onChange: () => void) => {
      notice = onChange;
    },
  });
  await fleet.pass(60_000);
  machine.habits.installed = 'v2';
  notice();
  await fleet.pass(500);
  assert.equal(patchReport(await fleet.status()).isPatched, false);
});

test('an unhealthy waiting host does not hide a later cause of a stall', async (t) => {
  const { fleet, machines } = await startWeb(t);
  await fleet.group('web', { limit: { count: 2 }, conditions: ['key:idle'] });
  machines[0].failChecks('refused');
  await fleet.pass(30_000);
  machines[0].habits.installed = 'v2';
  await fleet.pass(120_000);
  fleet.unmet = 'a backup hangs';
  machines[1].habits.installed = 'v2';
  await fleet.pass(240_000);
  assert.match((await told(fleet, 'stands still')).join('\n'), /^.*refused.*\n.*a backup hangs$/);
});
