import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Machine, startFleet, type TestFleet } from './support/fleet.ts';

const minuteMs = 60_000;
/** Makes simulated hours pass quickly. */
const slow = { pollMs: minuteMs, ttl: 300 };

async function startGroups(t: Parameters<typeof startFleet>[0]) {
  const fleet = await startFleet(t);
  await fleet.group('early', { limit: { count: 1 } });
  await fleet.group('web', { limit: { count: 1 }, canary: 'early', canaryForMs: 60 * minuteMs });
  const [canary] = fleet.addGroup('early', 2, { ...slow, verifyWithinMs: 30_000 });
  const [first, second] = fleet.addGroup('web', 2, slow);
  assert.ok(canary && first && second);
  await fleet.until(({ hosts }) => hosts.filter(({ isAlive }) => isAlive).length === 4);
  return { fleet, canary, first, second };
}

async function whyNot(fleet: TestFleet, id: string): Promise<string | undefined> {
  const { whyNot = [] } = await fleet.host(id);
  return whyNot.find(({ kind }) => kind === 'canary')?.message;
}

test('hosts reboot into a version after the canary group has run it for the set time', async (t) => {
  const { fleet, canary, first, second } = await startGroups(t);
  await fleet.pass(20 * minuteMs);
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'waiting');
  assert.equal(await whyNot(fleet, 'web-1'), 'no host in canary group early is running v2 yet');
  canary.habits.installed = 'v2';
  await fleet.inState('early-1', 'done');
  await fleet.pass(50 * minuteMs);
  assert.equal(await whyNot(fleet, 'web-1'), 'canary group early is still testing v2');
  // A host that reboots into the version that it runs does not wait behind it.
  Object.assign(second, { nextVersion: async () => ({ target: 'v1' }) });
  await fleet.run(fleet.operator.now('web-2'));
  await fleet.inState('web-2', 'done');
  assert.equal(first.running, 'v1');
  await fleet.pass(11 * minuteMs);
  await fleet.inState('web-1', 'done');
  assert.equal(first.running, 'v2');
});

test('a version that failed in the canary group reaches no other group until an operator resumes it', async (t) => {
  const { fleet, canary, first } = await startGroups(t);
  canary.habits.checks = () =>
    canary.running === 'v2' ? { isGreen: false, why: 'no network' } : { isGreen: true };
  canary.habits.installed = 'v2';
  first.habits.installed = 'v2';
  await fleet.inState('early-1', 'failed');
  canary.habits.checks = () => ({ isGreen: true });
  await fleet.inState('early-1', 'done');
  await fleet.pass(61 * minuteMs);
  await fleet.run(fleet.operator.resume({ group: 'early' }));
  await fleet.pass(minuteMs);
  assert.equal(
    (await fleet.host('web-1')).whyNot?.[0]?.message,
    'version v2 is blocked: early-1 has failed (no network); a newer version will roll out automatically; to retry this one, run: lockstep reboot resume --os-version v2',
  );
  await fleet.run(fleet.operator.resume({ version: 'v2' }));
  await fleet.inState('web-1', 'done');
});

test('a canary group must exist, must not wait in a circle, and cannot be removed', async (t) => {
  const { fleet } = await startGroups(t);
  const set = (name: string, canary: string) =>
    fleet.run(fleet.operator.setGroup(name, { canary }));
  await assert.rejects(set('web', 'erly'), /unknown group "erly"; declared groups are early, web/);
  await assert.rejects(
    set('early', 'web'),
    /the canary groups would form a cycle for group early: early, web, early/,
  );
  await fleet.group('spare', { limit: { count: 1 } });
  await fleet.group('web', { canary: 'spare' });
  await assert.rejects(
    fleet.run(fleet.operator.removeGroup('spare')),
    /group web uses this group as its canary; first run: lockstep reboot groups set web --no-canary/,
  );
});

test('a dead canary has not tested its version, and its canary period restarts after a crash', async (t) => {
  const { fleet, canary, first } = await startGroups(t);
  await fleet.group('web', { canaryForMs: 10 * minuteMs });
  for (const { habits } of [canary, first]) habits.installed = 'v2';
  await fleet.inState('early-1', 'done');
  canary.crash(12 * minuteMs);
  await fleet.pass(11 * minuteMs);
  assert.equal(await whyNot(fleet, 'web-1'), 'in group early, canary early-1 is not responding');
  await fleet.pass(5 * minuteMs);
  await fleet.run(fleet.operator.resume({ version: 'v2' }));
  assert.equal(await whyNot(fleet, 'web-1'), 'canary group early is still testing v2');
  await fleet.inState('web-1', 'done');
});

test('the time that a canary was unhealthy does not count, even after its rollback', async (t) => {
  const { fleet, canary, first } = await startGroups(t);
  await fleet.group('web', { canaryForMs: 10 * minuteMs });
  for (const { habits } of [canary, first]) habits.installed = 'v2';
  await fleet.inState('early-1', 'done');
  canary.failChecks('it leaks memory');
  await fleet.pass(12 * minuteMs);
  Object.assign(canary.habits, { installed: 'v1', comesUp: () => canary.failChecks(undefined) });
  await fleet.run(fleet.operator.now('early-1'));
  await fleet.pass(15 * minuteMs);
  assert.equal(canary.running, 'v1');
  assert.equal(await whyNot(fleet, 'web-1'), 'no host in canary group early is running v2 yet');
});

test('hosts wait while a canary is down with their version, even if its failure blocked nothing', async (t) => {
  const { fleet, canary, first } = await startGroups(t);
  await fleet.group('web', { canaryForMs: minuteMs });
  canary.habits.installed = 'v2';
  await fleet.inState('early-1', 'done');
  const other = fleet.machines.get('early-2');
  assert.ok(other);
  Object.assign(other.habits, { installed: 'v2', comesUp: () => other.failChecks('no network') });
  await fleet.inState('early-2', 'verifying');
  await fleet.run(fleet.operator.pause({ host: 'early-2' }, 'to look at it'));
  await fleet.inState('early-2', 'failed');
  first.habits.installed = 'v2';
  await fleet.pass(5 * minuteMs);
  assert.match((await whyNot(fleet, 'web-1')) ?? '', /^in group early, canary early-2 has failed/);
});

test('a manual reboot need not wait for a canary that has never run the current version of the host', async (t) => {
  const { fleet, first } = await startGroups(t);
  Object.assign(first, { running: 'v0', nextVersion: async () => ({ target: 'v0' }) });
  first.habits.installed = 'v0';
  first.crash();
  await fleet.pass(2 * minuteMs);
  await fleet.run(fleet.operator.now('web-1'));
  await fleet.inState('web-1', 'done');
  assert.equal(first.boots, 3);
});

async function startOwnCanary(t: Parameters<typeof startFleet>[0], verifyWithinMs = 30_000) {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 2 }, canary: 'web', canaryForMs: 10 * minuteMs });
  const machines = fleet.addGroup('web', 4, { ...slow, verifyWithinMs });
  await fleet.pass(15_000);
  const rebooted = () => machines.filter(({ boots }) => boots > 1).length;
  return { fleet, machines, rebooted };
}

const updates: Record<string, (machine: Machine) => void> = {
  'a kernel': ({ habits }) => {
    habits.installed = 'v2';
  },
  libc: (machine) => {
    machine.need({ needed: 'yes', reason: 'libc6', target: 'v1' });
    machine.habits.goesDown = () => machine.need(undefined);
  },
};

for (const [what, update] of Object.entries(updates)) {
  test(`in a group that is its own canary, the first host tests an update of ${what}`, async (t) => {
    const { fleet, machines, rebooted } = await startOwnCanary(t);
    machines.forEach(update);
    await fleet.pass(10 * minuteMs);
    assert.equal(rebooted(), 1);
    await fleet.pass(6 * minuteMs);
    assert.equal(rebooted(), 4);
  });

  test(`only one host drains for an update of ${what} if all wait when the group opens`, async (t) => {
    const { fleet, machines, rebooted } = await startOwnCanary(t);
    await fleet.group('web', { limit: { percent: 100 } });
    await fleet.run(fleet.operator.pause({ group: 'web' }, 'not yet'));
    machines.forEach(update);
    await fleet.pass(2 * minuteMs);
    await fleet.run(fleet.operator.resume({ group: 'web' }));
    await fleet.pass(3 * minuteMs);
    const grants = (await fleet.history()).filter(({ kind }) => kind === 'granted');
    assert.deepEqual([grants.length, rebooted()], [1, 1]);
  });

  test(`an update of ${what} that fails on the first host halts the group`, async (t) => {
    const { fleet, machines, rebooted } = await startOwnCanary(t);
    for (const machine of machines) {
      update(machine);
      machine.habits.comesUp = () => machine.failChecks('no network');
    }
    await fleet.pass(5 * minuteMs);
    for (const machine of machines) machine.failChecks(undefined);
    await fleet.pass(15 * minuteMs);
    assert.deepEqual([rebooted(), (await fleet.status()).groups[0]?.isHalted], [1, true]);
  });
}

const rollbacks: Record<string, (fleet: TestFleet, machine: Machine) => Promise<void>> = {
  'on request, because it was unhealthy': async (fleet, machine) => {
    machine.failChecks('it leaks memory');
    await fleet.pass(minuteMs);
    await fleet.run(fleet.operator.now(machine.id));
  },
  'by hand': async (fleet, machine) => {
    await fleet.run(fleet.operator.pause({ host: machine.id }));
    machine.shutDown(20_000);
  },
};

for (const [how, reboot] of Object.entries(rollbacks)) {
  test(`no other host tests a version after the first host was rolled back ${how}`, async (t) => {
    // The failing check alone must not block the version yet.
    const { fleet, machines, rebooted } = await startOwnCanary(t, 10 * minuteMs);
    await fleet.pass(10 * minuteMs);
    for (const { habits } of machines) habits.installed = 'v2';
    await fleet.pass(4 * minuteMs);
    const first = machines.find(({ running }) => running === 'v2');
    assert.ok(first);
    first.habits.comesUp = () => {
      first.habits.installed = 'v1';
      first.failChecks(undefined);
    };
    await reboot(fleet, first);
    await fleet.pass(8 * minuteMs);
    assert.deepEqual([first.running, rebooted()], ['v1', 1]);
    await fleet.run(fleet.operator.resume({ version: 'v2' }));
    await fleet.pass(2 * minuteMs);
    assert.equal(rebooted(), 2);
  });
}
