import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet } from './support/fleet.ts';

test('no host reboots while a condition is not met, and the status has the reason', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, conditions: ['alerts:http://prometheus:9090'] });
  await fleet.group('db', { limit: { count: 1 } });
  const [web] = fleet.addGroup('web', 1);
  const [db] = fleet.addGroup('db', 1);
  assert.ok(web && db);
  await fleet.until(({ hosts }) => hosts.filter(({ isAlive }) => isAlive).length === 2);
  fleet.unmet = 'firing: DiskFull';
  for (const { habits } of [web, db]) habits.installed = 'v2';
  await fleet.inState('db-1', 'done');
  await fleet.pass(600_000);
  const { whyNot } = await fleet.host('web-1');
  assert.deepEqual(
    whyNot?.map(({ kind, message }) => [kind, message]),
    [['condition', 'a condition is not met: firing: DiskFull']],
  );
  fleet.unmet = undefined;
  await fleet.inState('web-1', 'done', 120_000);
});

test('an unmet condition without a reason does not halt the fleet', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, conditions: ['command:check'] });
  const [machine] = fleet.addGroup('web', 1);
  fleet.unmet = '';
  machine.habits.installed = 'v2';
  await fleet.until(({ groups }) =>
    groups.some(
      ({ waitReasons }) => waitReasons[0]?.message === 'a condition is not met: no reason given',
    ),
  );
  fleet.unmet = undefined;
  await fleet.inState('web-1', 'done');
});

test('a fleet condition applies to all groups, even for a manual reboot', async (t) => {
  const fleet = await startFleet(t);
  await fleet.run(fleet.operator.setFleet({ conditions: ['tcp:gateway:443'] }));
  await fleet.group('web', { limit: { count: 1 } });
  const [machine] = fleet.addGroup('web', 1);
  assert.ok(machine);
  await fleet.until(({ hosts }) => hosts[0]?.isAlive === true);
  fleet.unmet = 'tcp:gateway:443: refused';
  await fleet.run(fleet.operator.now('web-1', 'a try', { ignoresWindows: true }));
  await fleet.pass(200_000);
  assert.equal(machine.boots, 1);
  const [block] = (await fleet.status()).waitReasons;
  assert.equal(block?.message, 'a condition is not met: tcp:gateway:443: refused');
  // Without conditions, the old result does not matter.
  await fleet.run(fleet.operator.setFleet({ conditions: undefined }));
  await fleet.inState('web-1', 'done');
});

test('a condition is checked again after the host before has drained', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('es', { limit: { count: 3 }, conditions: ['http://es:9200/green'] });
  const machines = fleet.addGroup('es', 3);
  await fleet.until(({ hosts }) => hosts.filter(({ isAlive }) => isAlive).length === 3);
  for (const { habits } of machines) {
    habits.drains = () =>
      new Promise((resolve) => {
        fleet.cluster.clock.after(20_000, () => {
          fleet.unmet = 'yellow';
          resolve({ isDone: true });
        });
      });
    habits.undrains = () => {
      fleet.unmet = undefined;
      return { isDone: true };
    };
    habits.installed = 'v2';
  }
  await fleet.inState('es-1', 'draining');
  await fleet.pass(5_000);
  assert.match(
    (await fleet.host('es-2')).whyNot?.[0]?.message ?? '',
    /the conditions will be rechecked once es-1 has drained/,
  );
  await fleet.until(({ hosts }) => hosts.every(({ state }) => state === 'done'), 600_000);
  assert.equal(fleet.monitor.mostDown.get('es'), 1);
});
