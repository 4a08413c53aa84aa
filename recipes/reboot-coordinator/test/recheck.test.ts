import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { skipTime } from '../../../test/support/time/skip-time.ts';
import { nearEndOfDrain, reasonsOf, startDatabases } from './support/databases.ts';
import type { Machine, TestFleet } from './support/fleet.ts';

const failing = { isGreen: false, why: 'a database is missing' } as const;

const troubles: Record<string, [RegExp, (fleet: TestFleet, other: Machine) => unknown]> = {
  'the service of a neighbor dies': [
    /db-2 is failing its checks$/,
    (_, other) => other.failChecks('refused'),
  ],
  'a neighbor loses power': [/db-2 has not yet rerun its checks/, (_, other) => other.remove()],
  'a condition fails': [
    /a backup runs$/,
    (fleet) => Object.assign(fleet, { unmet: 'a backup runs' }),
  ],
  'a blackout is set': [
    /blackout/,
    (fleet) => fleet.group('db', { blackouts: ['daily 00:00-24:00'] }),
  ],
  'the coordinator is killed': [
    /no coordinator made a decision/,
    (fleet) => fleet.killCoordinator(0),
  ],
};

for (const [what, [reason, happen]] of Object.entries(troubles)) {
  test(`a host undrains and waits if ${what} at the end of its drain`, async (t) => {
    const { fleet, machines, drained } = await startDatabases(t, { conditions: ['key:idle'] });
    const [first, second] = machines;
    await nearEndOfDrain(fleet, first);
    await happen(fleet, second);
    await fleet.pass(300_000);
    assert.deepEqual(
      [first.boots, drained.size, (await fleet.host('db-1')).state],
      [1, 0, 'waiting'],
    );
    assert.match((await reasonsOf(fleet, 'given back')).join('\n'), reason);
  });
}

test('a host waits for the recheck even if its slot does not ask for one', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  const [first] = machines;
  first.habits.installed = 'v2';
  await fleet.inState('db-1', 'draining');
  fleet.killCoordinator(0);
  const key = 'reboot/hosts/db-1';
  const { value } = await fleet.run(fleet.client.get(key));
  assert.match(value, /"needsVerdict":true/);
  await fleet.run(fleet.client.put(key, value.replace('"needsVerdict":true', '"other":true')));
  // A new agent knows only the stored slot.
  first.killAgent();
  first.startAgent();
  await fleet.pass(400_000);
  assert.equal(first.boots, 1);
  assert.match((await reasonsOf(fleet, 'given back')).join(), /no coordinator made a decision/);
});

test('a host undrains and waits if its canary becomes unhealthy during the drain', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  await fleet.group('early', { limit: { count: 1 } });
  await fleet.group('db', { canary: 'early', canaryForMs: 1_000 });
  const canary = fleet.add('early-1', { group: 'early' });
  canary.habits.installed = 'v2';
  machines[0].habits.installed = 'v2';
  await fleet.inState('db-1', 'draining');
  canary.failChecks('it answers 500');
  await fleet.pass(60_000);
  assert.match(
    (await reasonsOf(fleet, 'given back')).join(),
    /canary early-1 is failing its checks/,
  );
});

test('a host does not reboot into a paused version that was installed during its drain', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  const [first] = machines;
  Object.assign(first, { nextVersion: async () => ({ target: first.habits.installed }) });
  await fleet.run(fleet.operator.pause({ version: 'v3' }, 'it is broken'));
  await nearEndOfDrain(fleet, first);
  first.habits.installed = 'v3';
  await fleet.pass(300_000);
  assert.equal(first.boots, 1);
  assert.match((await reasonsOf(fleet, 'given back')).join(), /version v3 is paused/);
});

test('a host that cannot tell its target after the drain waits while a version is paused', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  const [first] = machines;
  Object.assign(first, { nextVersion: async () => ({ targetFault: 'exit code 1' }) });
  await fleet.run(fleet.operator.pause({ version: 'v3' }, 'it is broken'));
  await nearEndOfDrain(fleet, first);
  await fleet.pass(30_000);
  assert.equal(first.boots, 1);
  assert.match((await reasonsOf(fleet, 'given back')).join(), /could be v3.*exit code 1$/);
});

test('a host keeps its slot while its shutdown is scheduled, also when it is overdue', async (t) => {
  const { fleet, machines, drained } = await startDatabases(t, { overdueAfterMs: 600_000 });
  const [first, second] = machines;
  let isScheduled = true;
  Object.assign(first, { isGoingDown: async () => isScheduled });
  Object.assign(first.habits, { installed: 'v2', reboots: 'ignores' });
  await fleet.inState('db-1', 'rebooting');
  second.habits.installed = 'v2';
  await fleet.pass(900_000);
  assert.deepEqual([(await fleet.host('db-1')).state, [...drained]], ['overdue', [first]]);
  isScheduled = false;
  await fleet.pass(30_000);
  assert.equal(drained.has(first), false);
});

test('a neighbor that is unhealthy because of the drain must still be alive', async (t) => {
  const { fleet, machines, drained } = await startDatabases(t);
  const [first, second] = machines;
  for (const { habits } of machines)
    habits.checks = () => (drained.size === 0 ? { isGreen: true } : failing);
  await nearEndOfDrain(fleet, first);
  await fleet.until(({ hosts }) => hosts.some(({ request }) => request?.suspects !== undefined));
  await nearEndOfDrain(fleet, first);
  second.remove();
  await fleet.pass(300_000);
  assert.deepEqual([first.boots, (await reasonsOf(fleet, 'given back')).length], [1, 2]);
});

test('no host is drained while a neighbor has died unnoticed', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  machines[2].remove();
  await fleet.run(fleet.operator.now('db-1', 'a test'));
  await fleet.pass(5_000);
  assert.match((await fleet.host('db-1')).whyNot?.[0]?.message ?? '', /db-3 has not yet rerun/);
  await fleet.pass(300_000);
  assert.deepEqual(await reasonsOf(fleet, 'granted'), []);
});

test('a cluster-wide check lets no host reboot while one database is dead, except on request', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  await fleet.run(fleet.operator.pause('fleet', 'not yet'));
  await fleet.run(fleet.operator.now('db-1', 'while all is well'));
  for (const { habits } of machines)
    Object.assign(habits, { installed: 'v2', checks: () => failing });
  await fleet.run(fleet.operator.resume('fleet'));
  await fleet.pass(600_000);
  assert.deepEqual(await reasonsOf(fleet, 'granted'), []);
  assert.deepEqual(await reasonsOf(fleet, 'stands still'), [
    'db-2 and db-3 are failing their checks, so db-1 is waiting',
  ]);
  const [incident] = (await fleet.status()).incidents;
  assert.match(
    incident.problems.map(({ why }) => why).join('\n'),
    /^db-2 is waiting because a check is failing .* now db-2$/m,
  );
  await fleet.run(fleet.operator.now('db-3', 'it serves nothing'));
  await fleet.inState('db-3', 'verifying');
  assert.deepEqual(
    machines.map(({ boots }) => boots),
    [1, 1, 2],
  );
});

test('checks and conditions that fail because of the drain delay each host once, even for a manual reboot', async (t) => {
  const { fleet, machines, drained } = await startDatabases(t, { conditions: ['key:whole'] });
  fleet.checkConditions = () => (drained.size === 0 ? undefined : failing.why);
  for (const { habits } of machines)
    habits.checks = () => (drained.size === 0 ? { isGreen: true } : failing);
  await fleet.run(fleet.operator.nowInGroup('db', 'a test'));
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'));
  await fleet.pass(300_000);
  assert.deepEqual(
    machines.map(({ boots }) => boots),
    [2, 2, 2],
  );
  assert.equal((await reasonsOf(fleet, 'given back')).length, 3);
});

test('a neighbor that fails whenever it gets the load of a drained host always cancels the reboot', async (t) => {
  const { fleet, machines, drained } = await startDatabases(t);
  const [first, second] = machines;
  for (const { habits } of [first, second])
    habits.checks = () => (drained.size === 0 ? { isGreen: true } : failing);
  await fleet.run(fleet.operator.now('db-1', 'a test'));
  await fleet.pass(600_000);
  assert.deepEqual([first.boots, (await reasonsOf(fleet, 'given back')).length], [1, 3]);
});

test('an agent that starts long after the decision does not run the reboot command', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  const [first] = machines;
  Object.assign(first.habits, { installed: 'v2', reboots: 'ignores' });
  await fleet.inState('db-1', 'rebooting');
  first.killAgent();
  first.habits.reboots = 'does';
  await fleet.pass(60_000);
  first.startAgent();
  await fleet.inState('db-1', 'waiting');
  assert.equal(first.boots, 1);
});

test('a host answers while its source is slow', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  const [first, second] = machines;
  second.needsReboot = () => pause(fleet.cluster.clock, 3_600_000).then(() => ({ needed: 'no' }));
  await fleet.pass(60_000);
  first.habits.installed = 'v2';
  await fleet.inState('db-1', 'done', 150_000);
});

test('a host that was removed during its reboot counts as down until it is undrained', async (t) => {
  const { fleet, machines, drained } = await startDatabases(t);
  const [first, second] = machines;
  const { undrains } = first.habits;
  Object.assign(first.habits, {
    installed: 'v2',
    undrains: () => ({ isDone: false, why: 'refused' }),
  });
  await fleet.inState('db-1', 'rebooting');
  await fleet.run(fleet.operator.decommission('db-1', 'it seems gone'));
  await fleet.pass(60_000);
  second.habits.installed = 'v2';
  await fleet.pass(300_000);
  assert.match((await reasonsOf(fleet, 'stands still')).join(), /^db-1 is failing its checks, so /);
  first.habits.undrains = undrains;
  await fleet.inState('db-2', 'done');
  assert.equal(drained.size, 0);
});

test('a condition that fails differently during the second drain cancels the reboot again', async (t) => {
  const { fleet, machines, drained } = await startDatabases(t, { conditions: ['key:alerts'] });
  fleet.checkConditions = () => (drained.size === 0 ? undefined : firing);
  let firing = 'firing: DatabaseDown';
  await fleet.run(fleet.operator.now('db-1', 'a test'));
  await fleet.until(({ hosts }) => hosts.some(({ request }) => request?.gaveBack !== undefined));
  firing = 'firing: DatabaseDown, DiskFull';
  await fleet.pass(240_000);
  assert.equal(machines[0].boots, 1);
  assert.match((await reasonsOf(fleet, 'given back')).at(-1) ?? '', /DiskFull$/);
});

test('a backup that starts during two drains, hours apart, cancels both reboots', async (t) => {
  const { fleet, machines } = await startDatabases(t, { conditions: ['key:idle'] });
  await nearEndOfDrain(fleet, machines[0]);
  fleet.unmet = 'a backup runs';
  await fleet.inState('db-1', 'waiting');
  skipTime(fleet.cluster, 3 * 3_600_000);
  fleet.unmet = undefined;
  await nearEndOfDrain(fleet, machines[0]);
  fleet.unmet = 'a backup runs';
  await fleet.pass(120_000);
  assert.deepEqual([machines[0].boots, (await reasonsOf(fleet, 'given back')).length], [1, 2]);
});

test('a host whose drain may have broken a condition tries again before the others, and the history says why it went', async (t) => {
  const { fleet, machines, drained } = await startDatabases(t, { conditions: ['key:whole'] });
  await fleet.group('db', { gapMs: 400_000 });
  fleet.checkConditions = () => (drained.size === 0 ? undefined : failing.why);
  await nearEndOfDrain(fleet, machines[0]);
  for (const { habits } of machines) habits.installed = 'v2';
  await fleet.inState('db-1', 'done');
  assert.equal((await reasonsOf(fleet, 'given back')).length, 1);
  assert.match(
    (await reasonsOf(fleet, 'rebooting')).join(),
    /while the host was drained: .*is missing$/,
  );
});

test('a request for an unhealthy host does not bypass the limit after that host has recovered', async (t) => {
  const { fleet, machines } = await startDatabases(t);
  const [first, second] = machines;
  await fleet.run(fleet.operator.pause('fleet', 'not yet'));
  first.failChecks('refused');
  await fleet.pass(30_000);
  await fleet.run(fleet.operator.now('db-1', 'it serves nothing'));
  first.failChecks(undefined);
  await fleet.pass(60_000);
  await fleet.run(fleet.operator.resume('fleet'));
  await nearEndOfDrain(fleet, first);
  second.remove();
  await fleet.pass(120_000);
  assert.equal(first.boots, 1);
});
