import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet, type TestFleet } from './support/fleet.ts';

const hourMs = 3_600_000;
/** Makes simulated hours pass quickly. */
const slow = { pollMs: 600_000, ttl: 600 };

async function ready(fleet: TestFleet, count: number): Promise<void> {
  await fleet.until(({ hosts }) => hosts.filter(({ isAlive }) => isAlive).length === count);
}

async function idsIn(fleet: TestFleet): Promise<string[]> {
  return (await fleet.status()).hosts.map(({ id }) => id);
}

test('a host whose agent is stopped permanently counts as down at first, and then leaves the fleet', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, overdueAfterMs: 180_000 });
  const [gone, next] = fleet.addGroup('web', 2, { decommissionOnStop: true });
  assert.ok(gone && next);
  await ready(fleet, 2);
  gone.stopAgent();
  next.habits.installed = 'v2';
  await fleet.pass(170_000);
  assert.deepEqual([(await idsIn(fleet)).sort(), next.boots], [['web-1', 'web-2'], 1]);
  await fleet.inState('web-2', 'done');
  assert.deepEqual(await idsIn(fleet), ['web-2']);
  const row = (await fleet.history()).find(({ kind }) => kind === 'decommissioned');
  assert.deepEqual(
    [row?.host, row?.by, row?.reason],
    ['web-1', 'coordinator', 'its agent was stopped permanently'],
  );
});

test('a host that is rebooted by hand stays in the fleet', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [machine] = fleet.addGroup('web', 1, { decommissionOnStop: true });
  await ready(fleet, 1);
  machine.shutDown(30_000);
  await fleet.pass(60_000);
  assert.equal((await fleet.host('web-1')).leftAt, undefined);
  const kinds = (await fleet.history()).map(({ kind }) => kind);
  assert.ok(kinds.includes('unplanned reboot') && !kinds.includes('decommissioned'), kinds.join());
});

test('a host that reboots with its slot does not leave the fleet', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [machine] = fleet.addGroup('web', 1, { decommissionOnStop: true });
  assert.ok(machine);
  await ready(fleet, 1);
  // The shutdown stops the agent gracefully.
  machine.habits.goesDown = () => machine.stopAgent();
  machine.habits.installed = 'v2';
  await fleet.inState('web-1', 'rebooting');
  await fleet.inState('web-1', 'done');
  const kinds = (await fleet.history()).map(({ kind }) => kind);
  assert.ok(!kinds.includes('decommissioned'), kinds.join());
});

test('a disconnected host is removed after the time that its group sets, but not one with a slot', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 3 }, decommissionAfterMs: 6 * hourMs });
  await fleet.group('db', { limit: { count: 1 } });
  const [lost, rebooting, back] = fleet.addGroup('web', 3, slow);
  const [other] = fleet.addGroup('db', 1, slow);
  assert.ok(lost && rebooting && back && other);
  await ready(fleet, 4);
  rebooting.habits.returns = false;
  rebooting.habits.installed = 'v2';
  rebooting.killAgent();
  rebooting.startAgent();
  await fleet.inState('web-2', 'rebooting');
  for (const machine of [lost, back, other]) machine.killAgent();
  await fleet.pass(4 * hourMs);
  back.startAgent();
  await fleet.pass(hourMs);
  back.killAgent();
  await fleet.pass(1.5 * hourMs);
  assert.deepEqual(await idsIn(fleet), ['db-1', 'web-2', 'web-3']);
  // The time of a host begins again when its agent was connected.
  await fleet.pass(5 * hourMs);
  assert.deepEqual(await idsIn(fleet), ['db-1', 'web-2']);
  const removed = (await fleet.history()).filter(({ kind }) => kind === 'decommissioned');
  assert.equal(removed[0]?.reason, 'its agent was disconnected for 6h');
});

test('the pause of a host lasts although the host is removed, until an operator ends it', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, decommissionAfterMs: hourMs });
  const [machine] = fleet.addGroup('web', 1, slow);
  assert.ok(machine);
  await ready(fleet, 1);
  await fleet.run(fleet.operator.pause({ host: 'web-1' }, 'its disk is being replaced'));
  machine.killAgent();
  await fleet.pass(3 * hourMs);
  assert.deepEqual(await idsIn(fleet), []);
  const [removed] = (await fleet.history()).filter(({ kind }) => kind === 'decommissioned');
  assert.match(removed?.reason ?? '', /; it stays paused until .*reboot resume --host web-1$/);
  machine.habits.installed = 'v2';
  machine.startAgent();
  await fleet.inState('web-1', 'waiting');
  await fleet.pass(hourMs);
  assert.equal(machine.running, 'v1');
  machine.killAgent();
  await fleet.pass(3 * hourMs);
  assert.deepEqual(await idsIn(fleet), []);
  const id = await fleet.run(fleet.operator.idOf('web-1'));
  await fleet.run(fleet.operator.resume({ host: id }));
  machine.startAgent();
  await fleet.inState('web-1', 'done');
});

test('a decommissioned host that was paused for a repair does not reboot when it returns', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [machine] = fleet.addGroup('web', 1);
  assert.ok(machine);
  await ready(fleet, 1);
  await fleet.run(fleet.operator.pause({ host: 'web-1' }, 'its disk is being replaced'));
  machine.killAgent();
  // The new disk has another secret.
  await fleet.run(fleet.operator.decommission('web-1', ''));
  const removed = (await fleet.history()).at(-1);
  assert.equal(
    removed?.reason,
    'it stays paused until you run: lockstep reboot resume --host web-1',
  );
  machine.habits.installed = 'v2';
  machine.startAgent();
  const { whyNot } = await fleet.inState('web-1', 'waiting');
  assert.equal(whyNot?.[0]?.kind, 'paused');
  await fleet.pass(60_000);
  assert.equal(machine.running, 'v1');
});
