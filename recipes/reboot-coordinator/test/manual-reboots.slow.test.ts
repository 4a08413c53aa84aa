import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startFleet, type TestFleet } from './support/fleet.ts';

const hourMs = 3_600_000;
/** Makes simulated hours pass quickly. */
const slow = { pollMs: 300_000, ttl: 600 };

async function ready(fleet: TestFleet, count: number): Promise<void> {
  await fleet.until(({ hosts }) => hosts.filter(({ isAlive }) => isAlive).length === count);
}

async function kindsOf(fleet: TestFleet, id: string): Promise<string[]> {
  return ((await fleet.host(id)).whyNot ?? []).map(({ kind }) => kind);
}

test('a pause with an end is over at that time, and its group continues', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [machine] = fleet.addGroup('web', 1, slow);
  assert.ok(machine);
  await ready(fleet, 1);
  await fleet.run(fleet.operator.pause({ group: 'web' }, 'the sale', { forMs: 2 * hourMs }));
  await fleet.run(fleet.operator.pause({ host: 'web-1' }, 'a long job', { forMs: hourMs }));
  machine.habits.installed = 'v2';
  await fleet.inState('web-1', 'waiting');
  assert.match(
    (await fleet.status()).groups[0]?.waitReasons[0]?.message ?? '',
    /^group "web" is paused by tester: the sale, until \w+ \S+ \S+ UTC; to continue, run lockstep reboot resume --group web$/,
  );
  await fleet.pass(1.5 * hourMs);
  assert.deepEqual(await kindsOf(fleet, 'web-1'), ['paused'], 'the pause of the host is over');
  assert.equal(machine.boots, 1);
  await fleet.pass(hourMs);
  await fleet.inState('web-1', 'done');
  const resumed = (await fleet.history()).filter(({ kind }) => kind === 'resumed');
  assert.deepEqual(
    resumed.map(({ host, group, by }) => ({ host, group, by })),
    [
      { host: 'web-1', group: undefined, by: 'coordinator' },
      { host: undefined, group: 'web', by: 'coordinator' },
    ],
  );
});

test('a pause does not shorten an earlier one', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [machine = assert.fail()] = fleet.addGroup('web', 1, slow);
  await ready(fleet, 1);
  const longer: string[] = [];
  const onLonger = ({ reason }) => longer.push(reason);
  await fleet.run(fleet.operator.pause('fleet', 'a freeze'));
  await fleet.run(fleet.operator.pause('fleet', 'an upgrade', { forMs: 60_000, onLonger }));
  machine.habits.installed = 'v2';
  await fleet.pass(hourMs);
  assert.deepEqual([machine.boots, longer], [1, ['a freeze']]);
});

test('a manual reboot request survives failed drains, with growing delays, and a pause of its host', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 2 } });
  const [failing = assert.fail(), paused = assert.fail()] = fleet.addGroup('web', 2, slow);
  await ready(fleet, 2);
  let drains = 0;
  failing.habits.drains = () => (++drains > 3 ? { isDone: true } : { isDone: false, why: 'busy' });
  await fleet.run(fleet.operator.pause({ host: 'web-2' }, ''));
  await fleet.run(fleet.operator.now('web-1', 'a test'));
  await fleet.run(fleet.operator.nowInGroup('web', ''));
  await fleet.pass(hourMs / 2);
  assert.equal(drains, 3, 'at once, and after 5 and 10 more minutes');
  await fleet.run(fleet.operator.resume({ host: 'web-2' }));
  await fleet.pass(2 * hourMs);
  assert.deepEqual([failing.boots, paused.boots], [2, 2]);
});

test('a request canceled during the drain causes no reboot, but one that expires then does', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [machine = assert.fail()] = fleet.addGroup('web', 1);
  await ready(fleet, 1);
  machine.habits.drains = async () => {
    await new Promise((resolve) => fleet.cluster.clock.after(120_000, () => resolve(0)));
    return { isDone: true };
  };
  await fleet.run(fleet.operator.now('web-1', 'a mistake'));
  await fleet.inState('web-1', 'draining');
  await fleet.run(fleet.operator.resume({ host: 'web-1' }));
  await fleet.pass(hourMs / 4);
  assert.deepEqual([machine.boots, (await fleet.host('web-1')).state], [1, 'idle']);
  await fleet.run(fleet.operator.now('web-1', 'a test', { forMs: 90_000 }));
  await fleet.inState('web-1', 'done');
  assert.equal(machine.boots, 2);
});

test('a request canceled during the final checks causes no reboot, even with a broken source', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [machine = assert.fail()] = fleet.addGroup('web', 1);
  await ready(fleet, 1);
  machine.need({ needed: 'unknown', why: 'exit code 127' });
  let isDrained = false;
  machine.habits.drains = () => {
    isDrained = true;
    return { isDone: true };
  };
  const check = machine.check.bind(machine);
  machine.check = async (...given) => {
    if (isDrained) await fleet.operator.resume({ host: 'web-1' });
    return check(...given);
  };
  await fleet.run(fleet.operator.now('web-1', 'a mistake'));
  await fleet.pass(hourMs / 4);
  assert.deepEqual(
    [isDrained, machine.boots, (await fleet.host('web-1')).state],
    [true, 1, 'idle'],
  );
});

test('a host that still holds its slot after a reboot rejects a request, which the release would clear', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, soakMs: 60_000 });
  const [machine = assert.fail()] = fleet.addGroup('web', 1);
  await ready(fleet, 1);
  machine.habits.installed = 'v2';
  await fleet.inState('web-1', 'verifying');
  await assert.rejects(fleet.run(fleet.operator.now('web-1', '')), /still holds its slot/);
});

test('a version that an operator has paused is installed on no host until it is resumed', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 3 } });
  const [draining, waiting, other] = fleet.addGroup('web', 3);
  assert.ok(draining && waiting && other);
  await ready(fleet, 3);
  let isPaused = false;
  draining.habits.drains = async () => {
    while (!isPaused)
      await new Promise((resolve) => fleet.cluster.clock.after(100, () => resolve(0)));
    return { isDone: true };
  };
  draining.habits.installed = 'v2';
  await fleet.inState('web-1', 'draining');
  await fleet.run(fleet.operator.pause({ version: 'v2' }, 'breaks the network card'));
  isPaused = true;
  waiting.habits.installed = 'v2';
  other.habits.installed = 'v3';
  await fleet.inState('web-3', 'done');
  assert.equal(draining.running, 'v1', 'a host that had its slot already does not reboot');
  assert.deepEqual(await kindsOf(fleet, 'web-2'), ['version_blocked']);
  assert.deepEqual(
    (await fleet.status()).versionWaitReasons?.map(({ message }) => message),
    [
      'version v2 is paused by tester: breaks the network card; to continue, run lockstep reboot resume --os-version v2',
    ],
  );
  await fleet.run(fleet.operator.resume({ version: 'v2' }));
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'));
});

test('a version that failed is permitted again without closing the breakers', async (t) => {
  const fleet = await startFleet(t);
  await fleet.run(fleet.operator.setFleet({ breakAfter: 1 }));
  await fleet.group('a', { limit: { count: 1 }, breakAfter: 1 });
  await fleet.group('b', { limit: { count: 1 } });
  const [[bad], [good]] = ['a', 'b'].map((name) => fleet.addGroup(name, 1)) as [
    [NonNullable<ReturnType<TestFleet['machines']['get']>>],
    [NonNullable<ReturnType<TestFleet['machines']['get']>>],
  ];
  await ready(fleet, 2);
  bad.habits.boots = () => 'v1';
  bad.habits.installed = 'v2';
  await fleet.until(({ groups }) => groups[0]?.isHalted === true);
  good.habits.installed = 'v2';
  await fleet.inState('b-1', 'waiting');
  assert.deepEqual(await kindsOf(fleet, 'b-1'), ['version_blocked']);
  await fleet.run(fleet.operator.resume({ version: 'v2' }, 'a broken disk was the cause'));
  await fleet.inState('b-1', 'done');
  assert.equal((await fleet.status()).groups[0]?.isHalted, true);
});

test('one host reboots outside the windows on request, within the limit, and no other host does', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, windows: ['2049-01-01 00:00-01:00'] });
  const machines = fleet.addGroup('web', 3, slow);
  await ready(fleet, 3);
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'waiting'));
  await assert.rejects(
    fleet.run(fleet.operator.now('web-2', ' ', { ignoresWindows: true })),
    /requires a reason/,
  );
  await fleet.run(fleet.operator.now('web-3', 'soon'));
  await fleet.run(fleet.operator.now('web-2', 'an exploit', { ignoresWindows: true }));
  await fleet.inState('web-2', 'done');
  await fleet.pass(hourMs);
  assert.deepEqual(
    machines.map(({ running }) => running),
    ['v1', 'v2', 'v1'],
  );
  assert.deepEqual(await kindsOf(fleet, 'web-3'), ['window_closed']);
  const entry = (await fleet.history()).find(
    ({ kind, host }) => kind === 'ordered' && host === 'web-2',
  );
  assert.equal(entry?.reason, 'outside the maintenance windows: an exploit');
});

test('a request to reboot outside the windows expires after an hour', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, windows: ['2049-01-01 00:00-01:00'] });
  const [down, requested] = fleet.addGroup('web', 2, slow);
  assert.ok(down && requested);
  await ready(fleet, 2);
  down.killAgent();
  await fleet.until(({ hosts }) => hosts.some(({ isAlive }) => !isAlive));
  requested.habits.installed = 'v2';
  await fleet.run(fleet.operator.now('web-2', 'an exploit', { ignoresWindows: true }));
  await fleet.pass(1.1 * hourMs);
  down.startAgent();
  await fleet.pass(hourMs);
  assert.deepEqual([requested.running, await kindsOf(fleet, 'web-2')], ['v1', ['window_closed']]);
  const [end] = (await fleet.history()).filter(({ kind }) => kind === 'resumed');
  assert.deepEqual(
    [end?.host, end?.by, end?.reason],
    ['web-2', 'coordinator', 'the reboot request expired'],
  );
});

/** Returns a fleet in which web-1 is up to date and web-2 needs a reboot, and both are off. */
async function startWithHostsOff(t: TestContext): Promise<TestFleet> {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, windows: ['2031-01-01 02:00-06:00'] });
  const machines = fleet.addGroup('web', 2, { name: 'www' });
  machines[1].habits.installed = 'v2';
  await fleet.inState('web-2', 'waiting');
  for (const machine of machines) machine.killAgent();
  await fleet.until(({ hosts }) => hosts.every(({ isAlive }) => !isAlive));
  return fleet;
}

async function statesOf(fleet: TestFleet): Promise<string[]> {
  return [(await fleet.host('web-1')).state, (await fleet.host('web-2')).state];
}

test('a withdrawn request disappears from a disconnected host, but its own request stays', async (t) => {
  const fleet = await startWithHostsOff(t);
  for (const host of ['web-1', 'web-2']) await fleet.run(fleet.operator.now(host));
  assert.deepEqual(await statesOf(fleet), ['waiting', 'waiting']);
  for (const host of ['web-1', 'web-2']) await fleet.run(fleet.operator.resume({ host }));
  assert.deepEqual(await statesOf(fleet), ['idle', 'waiting']);
  const own = (await fleet.history()).filter(({ by, host }) => by === 'tester' && host);
  assert.deepEqual(
    own.map(({ name }) => name),
    Array(4).fill('www'),
  );
});

test('an expired request disappears from a disconnected host', async (t) => {
  const fleet = await startWithHostsOff(t);
  await fleet.run(fleet.operator.now('web-1', 'a test', { forMs: 60_000 }));
  await fleet.pass(90_000);
  assert.deepEqual(await statesOf(fleet), ['idle', 'waiting']);
});
