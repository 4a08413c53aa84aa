import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openingText } from '../src/description/format-group.ts';
import { startFleet, type TestFleet } from './support/fleet.ts';

async function ready(fleet: TestFleet, count: number): Promise<void> {
  await fleet.until(({ hosts }) => hosts.filter(({ isAlive }) => isAlive).length === count);
}

/** Installs the update on all hosts, and waits until all of them run it. */
async function rolledOut(fleet: TestFleet, version = 'v2', maxMs = 1_200_000): Promise<void> {
  for (const { habits } of fleet.machines.values()) habits.installed = version;
  await fleet.until(
    ({ hosts }) => hosts.every(({ state, version: runs }) => state === 'done' && runs === version),
    maxMs,
  );
}

async function kindsOf(fleet: TestFleet, id: string): Promise<string[]> {
  return ((await fleet.host(id)).whyNot ?? []).map(({ kind }) => kind);
}

test('held slots are kept when the limit is lowered, and no slot is granted until enough are released', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 3 } });
  const machines = fleet.addGroup('web', 5);
  await ready(fleet, 5);
  for (const { habits } of machines) habits.downMs = 60_000;
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.filter(({ state }) => state === 'rebooting').length === 3);
  await fleet.group('web', { limit: { count: 1 } });
  const status = await fleet.status();
  assert.equal(status.groups[0]?.taken, 3);
  const waiting = status.hosts.find(({ state }) => state === 'waiting');
  assert.match(waiting?.whyNot?.[0]?.message ?? '', /3 slots in use, but its limit is 1/);
  // `fleet.monitor` fails the test if a new grant exceeds the lower limit.
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'));
  assert.equal(fleet.monitor.released.length, 5);
});

test('waiting hosts get slots immediately when the limit is raised', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const machines = fleet.addGroup('web', 4);
  await ready(fleet, 4);
  for (const { habits } of machines) habits.downMs = 200_000;
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.filter(({ state }) => state === 'waiting').length === 3);
  await fleet.group('web', { limit: { percent: 75 } });
  await fleet.pass(500);
  assert.equal((await fleet.status()).groups[0]?.taken, 3);
});

test('only one host more than before goes down for some time if the limit is raised with holdBackMs', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const machines = fleet.addGroup('web', 5);
  await ready(fleet, 5);
  for (const { habits } of machines) Object.assign(habits, { downMs: 250_000, installed: 'v2' });
  await fleet.until(({ hosts }) => hosts.filter(({ state }) => state === 'waiting').length === 4);
  const change = { limit: { count: 4 } };
  await fleet.run(fleet.operator.setGroup('web', change, { holdBackMs: 200_000 }));
  await fleet.pass(100_000);
  const { groups, hosts } = await fleet.status();
  assert.equal(groups[0]?.taken, 2);
  assert.match(
    hosts.at(-1)?.whyNot?.[0]?.message ?? '',
    /tester just raised the limit for group "web", .* to let the others start immediately, run: lockstep reboot groups set web --yes/,
  );
  await fleet.pass(110_000);
  assert.equal((await fleet.status()).groups[0]?.taken, 4);
});

test('a further raise is held back for its whole time', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const machines = fleet.addGroup('web', 10);
  await ready(fleet, 10);
  for (const { habits } of machines) Object.assign(habits, { downMs: 400_000, installed: 'v2' });
  await fleet.until(({ hosts }) => hosts.filter(({ state }) => state === 'waiting').length === 9);
  const raise = (count: number): Promise<unknown> =>
    fleet.run(fleet.operator.setGroup('web', { limit: { count } }, { holdBackMs: 100_000 }));
  await raise(4);
  await fleet.pass(90_000);
  await raise(9);
  await fleet.pass(50_000);
  await raise(9);
  assert.equal((await fleet.status()).groups[0]?.taken, 2);
  await fleet.pass(60_000);
  assert.equal((await fleet.status()).groups[0]?.taken, 9);
});

test('the first limit of a group is held back, also if it is set again', async (t) => {
  const fleet = await startFleet(t);
  const machines = fleet.addGroup('web', 4);
  await ready(fleet, 4);
  for (const { habits } of machines) Object.assign(habits, { downMs: 200_000, installed: 'v2' });
  await fleet.until(({ hosts }) => hosts.every(({ position }) => position !== undefined));
  for (const _ of [1, 2]) {
    const change = { limit: { count: 4 } };
    await fleet.run(fleet.operator.setGroup('web', change, { holdBackMs: 100_000 }));
    await fleet.pass(10_000);
    assert.equal((await fleet.status()).groups[0]?.taken, 1);
  }
});

test('raised limits of the fleet and of zones are held back, too', async (t) => {
  const fleet = await startFleet(t);
  const { operator } = fleet;
  await fleet.run(operator.setFleet({ limit: { count: 2 }, zoneLimit: { count: 1 } }));
  await fleet.group('web', { limit: { count: 9 } });
  const machines = [1, 2, 3, 4, 5, 6].map((at) =>
    fleet.add(`web-${at}`, { group: 'web', zone: `rack-${at % 2}` }),
  );
  await ready(fleet, 6);
  for (const { habits } of machines) Object.assign(habits, { downMs: 250_000, installed: 'v2' });
  await fleet.until(({ hosts }) => hosts.filter(({ state }) => state === 'waiting').length === 4);
  const change = { limit: undefined, zoneLimit: { count: 3 } };
  await fleet.run(operator.setFleet(change, { holdBackMs: 100_000 }));
  await fleet.pass(50_000);
  assert.equal((await fleet.status()).groups[0]?.taken, 3);
  await fleet.pass(60_000);
  assert.equal((await fleet.status()).groups[0]?.taken, 6);
});

test('an operator opens a group outside of its windows for some time', async (t) => {
  const fleet = await startFleet(t);
  const { operator } = fleet;
  await fleet.run(operator.setFleet({ blackouts: ['2030-01-01..2030-01-31 00:00-24:00'] }));
  await fleet.group('web', { limit: { count: 1 }, windows: ['Sun 02:00-03:00'] });
  const machines = fleet.addGroup('web', 3);
  await ready(fleet, 3);
  await fleet.run(operator.openGroup('web', 'a mistake'));
  await fleet.run(operator.closeGroup('web'));
  for (const { habits } of machines) Object.assign(habits, { downMs: 100_000, installed: 'v2' });
  await fleet.pass(100_000);
  assert.equal((await fleet.status()).groups[0]?.opening?.isOpen, false);
  await assert.rejects(fleet.run(operator.openGroup('web', '')), /requires a reason/);
  await assert.rejects(fleet.run(operator.closeGroup('web')), /has not been opened/);
  await fleet.run(operator.openGroup('web', 'CVE', { forMs: 200_000 }));
  await fleet.pass(190_000);
  const [group] = (await fleet.status()).groups;
  assert.match(openingText(group ?? {}, fleet.cluster.now), /^open .*\(opened by tester: CVE\)$/);
  await fleet.pass(800_000);
  assert.equal(machines.filter(({ boots }) => boots === 2).length, 2, 'the request has ended');
});

test('repeated failures halt the rollout of a group until an operator resumes it', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, breakAfter: 2, writeOff: 5 });
  const machines = fleet.addGroup('web', 6, { verifyWithinMs: 30_000 });
  await ready(fleet, 6);
  for (const machine of machines) {
    machine.habits.checks = () =>
      machine.running === 'v2'
        ? { isGreen: false, why: 'the app does not start' }
        : { isGreen: true };
  }
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.until(({ groups }) => groups[0]?.isHalted === true);
  await fleet.pass(600_000);
  assert.equal(machines.filter(({ boots }) => boots === 2).length, 2);
  const kinds = (await fleet.history()).map(({ kind }) => kind);
  assert.equal(kinds.filter((kind) => kind === 'breaker open').length, 1, 'it is recorded once');
  const waiting = (await fleet.status()).hosts.find(({ state }) => state === 'waiting');
  assert.match(
    waiting?.whyNot?.[0]?.message ?? '',
    /is halted: \S+ has failed .*does not start.* and \S+ has failed/,
  );
  for (const { habits } of machines) habits.checks = () => ({ isGreen: true });
  await fleet.run(fleet.operator.resume({ group: 'web' }, 'the app is mended'));
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'));
});

test('a version is blocked in all groups after failures in several groups', async (t) => {
  const fleet = await startFleet(t);
  await fleet.run(fleet.operator.setFleet({ breakAfter: 2 }));
  for (const name of ['a', 'b', 'c']) {
    await fleet.group(name, { limit: { count: 1 }, breakAfter: 5 });
    fleet.addGroup(name, 1, { verifyWithinMs: 30_000 });
  }
  await ready(fleet, 3);
  const [first, second, third] = ['a-1', 'b-1', 'c-1'].map((id) => fleet.machines.get(id));
  assert.ok(first && second && third);
  for (const machine of [first, second]) {
    machine.habits.boots = (installed) => (installed === 'v2' ? 'v1' : installed);
    machine.habits.installed = 'v2';
  }
  await fleet.until(
    ({ hosts }) =>
      hosts.filter(({ whyNot = [] }) => whyNot.some(({ kind }) => kind === 'version_blocked'))
        .length === 2,
  );
  third.habits.installed = 'v2';
  await fleet.inState('c-1', 'waiting');
  await fleet.pass(60_000);
  assert.deepEqual(await kindsOf(fleet, 'c-1'), ['version_blocked']);
  third.habits.installed = 'v3';
  await fleet.inState('c-1', 'done');
});

test('a host gets no slot when its group is not declared', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [mistyped] = fleet.addGroup('wbe', 1);
  assert.ok(mistyped);
  await ready(fleet, 1);
  mistyped.habits.installed = 'v2';
  await fleet.inState('wbe-1', 'waiting');
  await fleet.pass(60_000);
  assert.deepEqual(await kindsOf(fleet, 'wbe-1'), ['undeclared_group']);
  assert.equal(mistyped.boots, 1);
  await assert.rejects(
    fleet.run(fleet.operator.pause({ group: 'wbe' }, 'x')),
    /unknown group "wbe"; declared groups are web/,
  );
});

test('a host that changes its group while it holds a slot keeps one slot and one record', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  await fleet.group('api', { limit: { count: 1 } });
  const [first] = fleet.addGroup('web', 1);
  assert.ok(first);
  await ready(fleet, 1);
  first.habits.downMs = 60_000;
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'rebooting');
  first.group = 'api';
  const back = await fleet.inState('web-1', 'verifying');
  assert.equal(back.group, 'web', 'its slot counts where it was granted');
  await fleet.inState('web-1', 'done');
  await fleet.until(({ hosts }) => hosts.length === 1 && hosts[0]?.group === 'api');
  assert.deepEqual(
    (await fleet.status()).groups.map(({ name, taken }) => `${name} ${taken}`),
    ['api 0', 'web 0'],
  );
});

test('hosts with store members reboot one at a time, and only while all members are healthy', async (t) => {
  const fleet = await startFleet(t, { members: 3 });
  await fleet.group('store', { limit: { count: 3 } });
  const machines = fleet.cluster.members.map(({ name }, at) => {
    const machine = fleet.add(`store-${at + 1}`, { group: 'store', member: name });
    machine.habits.goesDown = () => fleet.cluster.kill(name);
    machine.habits.comesUp = () => {
      if (machine.boots > 1) fleet.cluster.restart(name);
    };
    return machine;
  });
  await ready(fleet, 3);
  const [ill] = fleet.cluster.members.filter(({ isLeader }) => !isLeader);
  assert.ok(ill);
  fleet.cluster.kill(ill.name);
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'waiting'));
  await fleet.pass(30_000);
  const { whyNot = [] } = await fleet.host('store-1');
  assert.match(whyNot[0]?.message ?? '', new RegExp(`member ${ill.name} is not responding`));
  fleet.cluster.restart(ill.name);
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'));
  assert.equal(fleet.monitor.most.get('store'), 1);
});

test('the limits of groups, zones and the fleet apply together', async (t) => {
  const fleet = await startFleet(t);
  await fleet.run(fleet.operator.setFleet({ limit: { count: 3 }, zoneLimit: { count: 1 } }));
  const zones = ['x', 'y'];
  for (const name of ['web', 'api']) {
    await fleet.group(name, { limit: { count: 2 } });
    for (const [at, zone] of [...zones, ...zones].entries()) {
      fleet.add(`${name}-${at + 1}`, { group: name, zone });
    }
  }
  await ready(fleet, 8);
  let most = 0;
  let inZone = 0;
  for (const { habits } of fleet.machines.values()) habits.installed = 'v2';
  await fleet.until(({ hosts }) => {
    const held = hosts.filter(({ slot }) => slot !== undefined);
    most = Math.max(most, held.length);
    for (const zone of zones) {
      inZone = Math.max(inZone, held.filter((host) => host.zone === zone).length);
    }
    return hosts.every(({ state }) => state === 'done');
  });
  assert.equal(inZone, 1);
  assert.equal(most, 2, 'both zones were never used at once');
});

test('a grant must be used before the window closes, and no slot is granted during a blackout', async (t) => {
  const fleet = await startFleet(t);
  // The clock starts at 2030-01-01. Timers are limited to 24.8 days.
  await fleet.group('web', {
    limit: { count: 1 },
    windows: ['2030-02-10 01:00 .. 2030-02-10 02:00'],
  });
  const [first] = fleet.addGroup('web', 1, { pollMs: 3_600_000, ttl: 600 });
  assert.ok(first);
  await ready(fleet, 1);
  first.habits.installed = 'v2';
  first.killAgent();
  first.startAgent();
  const { whyNot = [] } = await fleet.inState('web-1', 'waiting');
  assert.ok(whyNot.some(({ message }) => /opens at Sun 2030-02-10 01:00/.test(message)));
  await fleet.group('web', {
    windows: ['daily 00:10-00:20'],
    blackouts: ['2030-01-01 00:00 .. 2030-01-01 00:15'],
  });
  const { slot } = await fleet.inState('web-1', 'rebooting', 1_200_000);
  assert.equal(new Date(slot?.at ?? 0).toISOString().slice(11, 16), '00:15');
  assert.equal(new Date(slot?.rebootBy ?? 0).toISOString().slice(11, 16), '00:20');
});

test('a host returns its slot when the window closes before the host is drained', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, windows: ['daily 00:00-00:05'] });
  const [first] = fleet.addGroup('web', 1);
  assert.ok(first);
  await ready(fleet, 1);
  let drained = (): void => {};
  first.habits.drains = () =>
    new Promise((resolve) => {
      drained = () => resolve({ isDone: true });
    });
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'draining');
  await fleet.pass(400_000);
  drained();
  const back = await fleet.inState('web-1', 'waiting');
  assert.ok(back.whyNot?.some(({ kind }) => kind === 'window_closed'));
  assert.equal(first.boots, 1);
});

test('the coordinator waits for gapMs between two grants of a group', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 2 }, gapMs: 120_000 });
  fleet.addGroup('web', 3);
  await ready(fleet, 3);
  await rolledOut(fleet);
  const grants = (await fleet.history())
    .filter(({ kind }) => kind === 'granted')
    .map(({ at }) => at);
  for (const [at, next] of grants.slice(1).entries()) {
    assert.ok(next - (grants[at] ?? 0) >= 120_000, `${next - (grants[at] ?? 0)} ms between grants`);
  }
});

test('a paused host or group does not reboot until it is resumed, even if the host is already drained', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 2 } });
  const [first, second] = fleet.addGroup('web', 2);
  assert.ok(first && second);
  await ready(fleet, 2);
  await fleet.run(fleet.operator.pause({ host: 'web-2' }, 'under repair'));
  let drained = (): void => {};
  first.habits.drains = () =>
    new Promise((resolve) => {
      drained = () => resolve({ isDone: true });
    });
  first.habits.installed = 'v2';
  second.habits.installed = 'v2';
  await fleet.inState('web-1', 'draining');
  assert.match(
    (await fleet.host('web-2')).whyNot?.[0]?.message ?? '',
    /paused by tester: under repair/,
  );
  await fleet.run(fleet.operator.pause({ group: 'web' }, 'an incident'));
  drained();
  await fleet.inState('web-1', 'waiting');
  assert.equal(first.boots, 1, 'it rebooted into a pause');
  await fleet.run(fleet.operator.resume({ group: 'web' }));
  await fleet.run(fleet.operator.resume({ host: 'web-2' }));
  await fleet.inState('web-2', 'done');
});

test('a host reboots first when an operator requests it, even if no reboot is needed', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const machines = fleet.addGroup('web', 4);
  await ready(fleet, 4);
  for (const { habits } of machines.slice(0, 3)) habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.filter(({ state }) => state === 'waiting').length === 2);
  await fleet.run(fleet.operator.now('web-4', 'it swaps'));
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'));
  const grants = (await fleet.history()).filter(({ kind }) => kind === 'granted');
  assert.equal(grants[1]?.host, 'web-4');
  assert.match(grants[1]?.reason ?? '', /it swaps/);
  assert.equal(machines[3]?.boots, 2);
});

test('a manual reboot does not wait for others even if the host must go last', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('db', { limit: { count: 1 } });
  const [primary] = fleet.addGroup('db', 2);
  Object.assign(primary, { isLast: async () => true });
  await ready(fleet, 2);
  await fleet.run(fleet.operator.now('db-1', 'new kernel arguments'));
  await fleet.inState('db-1', 'done');
  assert.equal(primary.boots, 2);
});

test('no slots are granted when a policy is invalid, and the status has the key of the policy', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [first] = fleet.addGroup('web', 1);
  assert.ok(first);
  await ready(fleet, 1);
  await fleet.run(fleet.client.put('reboot/groups/web', '{"limit":{"percent":150}}'));
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'waiting');
  await fleet.pass(60_000);
  const { waitReasons } = await fleet.status();
  assert.match(waitReasons[0]?.message ?? '', /reboot\/groups\/web cannot be read: .*150/);
  assert.equal(first.boots, 1);
});

test('a halted rollout also applies to hosts that hold a slot but have not rebooted', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 2 }, breakAfter: 1 });
  const [first, second] = fleet.addGroup('web', 2);
  assert.ok(first && second);
  await ready(fleet, 2);
  let drained = (): void => {};
  second.habits.drains = () =>
    new Promise((resolve) => {
      drained = () => resolve({ isDone: true });
    });
  second.habits.installed = 'v2';
  await fleet.inState('web-2', 'draining');
  first.habits.boots = () => 'v1';
  first.habits.installed = 'v2';
  await fleet.until(({ groups }) => groups[0]?.isHalted === true);
  drained();
  const back = await fleet.inState('web-2', 'waiting');
  assert.ok(back.whyNot?.some(({ kind }) => kind === 'halted'));
  assert.equal(second.boots, 1, 'it rebooted into the version that had just failed');
});

test('a host that must go last reboots after the others, also if its role changes while it drains', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('db', { limit: { count: 1 } });
  const machines = fleet.addGroup('db', 3);
  const [first, second] = machines;
  assert.ok(first && second);
  let primary = 'db-1';
  for (const machine of machines) {
    Object.assign(machine, { isLast: async () => machine.id === primary });
  }
  await ready(fleet, 3);
  first.habits.installed = 'v2';
  await fleet.inState('db-1', 'done', 200_000);
  for (const { habits } of machines) habits.installed = 'v3';
  second.habits.drains = () => {
    primary = 'db-2';
    second.habits.drains = () => ({ isDone: true });
    return { isDone: true };
  };
  await fleet.until(({ hosts }) => hosts.every(({ version }) => version === 'v3'), 1_800_000);
  const went = (await fleet.history()).filter(({ kind }) => kind === 'rebooting');
  assert.deepEqual(
    went.map(({ host }) => host),
    ['db-1', 'db-3', 'db-1', 'db-2'],
  );
});

test('hosts that must go last reboot one at a time', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('db', { limit: { count: 2 } });
  const machines = fleet.addGroup('db', 2);
  for (const machine of machines) Object.assign(machine, { isLast: async () => true });
  await ready(fleet, 2);
  await fleet.run(fleet.operator.pause('fleet', 'a test'));
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'waiting'));
  await fleet.run(fleet.operator.resume('fleet'));
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'));
  assert.equal(fleet.monitor.mostDown.get('db'), 1);
});

test('a host that must go last does not wait for others if it is unhealthy and has an operator request', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('db', { limit: { count: 1 } });
  const machines = fleet.addGroup('db', 2);
  const [primary] = machines;
  Object.assign(primary, { isLast: async () => true });
  await ready(fleet, 2);
  primary.habits.checks = () =>
    primary.running === 'v2' ? { isGreen: true } : { isGreen: false, why: 'degraded' };
  await fleet.until(({ hosts }) => hosts.some(({ whyUnhealthy }) => whyUnhealthy !== undefined));
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.inState('db-1', 'waiting');
  await fleet.run(fleet.operator.now('db-1'));
  await fleet.until(({ hosts }) => hosts.every(({ version }) => version === 'v2'));
});

test('a host that must go last does not wait for a host in quarantine', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('db', { limit: { count: 1 }, bootsMax: 1 });
  const [primary, replica] = fleet.addGroup('db', 2);
  Object.assign(primary, { isLast: async () => true });
  await ready(fleet, 2);
  replica.need({ needed: 'yes', reason: 'a file that nothing deletes' });
  await fleet.until(({ hosts }) => hosts.some(({ isQuarantined }) => isQuarantined));
  await fleet.inState('db-2', 'waiting');
  primary.habits.installed = 'v2';
  await fleet.inState('db-1', 'done');
});

test('a host that must go last waits for the requests of others', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('db', { limit: { count: 1 } });
  const machines = fleet.addGroup('db', 3, { pollMs: 60_000 });
  await ready(fleet, 3);
  await fleet.pass(60_000);
  Object.assign(machines[0], { isLast: async () => true });
  // The agent of the primary notices the update first.
  machines[0].habits.installed = 'v2';
  await fleet.inState('db-1', 'waiting');
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.every(({ version }) => version === 'v2'));
  const went = (await fleet.history()).filter(({ kind }) => kind === 'rebooting');
  assert.equal(went.at(-1)?.host, 'db-1');
  assert.equal(went.length, 3);
});

test('a group gets no command as a check while one of its agents would refuse it', async (t) => {
  const fleet = await startFleet(t, { members: 1 });
  for (const name of ['web', 'db']) await fleet.group(name, { limit: { count: 1 } });
  const abilities = async () => ({ knowsTarget: true, hasChecks: true, refusesCommands: true });
  Object.assign(fleet.add('web-1', { group: 'web' }), { abilities });
  await fleet.pass(5_000);
  const checks = ['command:true'];
  await assert.rejects(
    fleet.group('web', { checks }),
    /the agent on web-1 does not run commands from policies; .* --allow-store-commands/,
  );
  await fleet.group('web', { checks: ['tcp:127.0.0.1:80'] });
  await fleet.group('db', { checks });
});

test('the past limit that 2.0 stores with an unconfirmed one is ignored', async (t) => {
  const fleet = await startFleet(t);
  const past = { by: 'nobody', until: Date.UTC(9998, 0), grants: 0, limit: { count: 1 } };
  const stored = { limit: { count: 3 }, past };
  await fleet.run(fleet.client.put('reboot/groups/web', JSON.stringify(stored)));
  const { groups } = await fleet.run(fleet.operator.status());
  assert.deepEqual(groups[0].policy, { limit: { count: 3 } });
});

test('a policy with a misleading time zone is rejected', async (t) => {
  const fleet = await startFleet(t);
  await assert.rejects(fleet.run(fleet.operator.setFleet({ timeZone: 'BST' })), /Asia\/Dhaka/);
});
