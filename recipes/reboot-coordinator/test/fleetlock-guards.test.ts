import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FleetLock, Operator } from '@lockstep/reboot-coordinator';
import { skipTime } from '../../../test/support/skip-time.ts';
import { startFleet } from './support/fleet.ts';

const { signal } = new AbortController();
const ids = Array.from({ length: 16 }, (_, at) => `host-${at}`);

test('a percentage counts only the FleetLock hosts that have sent a request within a day', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { percent: 25 } });
  const slotsAfter = async (hours: number, present: string[]): Promise<unknown> => {
    skipTime(fleet.cluster, hours * 3_600_000);
    const operator = new Operator(fleet.client, { by: 'ann' });
    const lock = new FleetLock(fleet.client);
    for (const id of present) await fleet.run(lock.steadyState({ id, group: 'web', signal }));
    await fleet.pass(61_000);
    return (await fleet.run(operator.status())).groups[0]?.slots;
  };
  assert.equal(await slotsAfter(0, ids), 4);
  assert.equal(await slotsAfter(25, ids.slice(0, 8)), 2);
  await slotsAfter(25, []);
  const lock = new FleetLock(fleet.client);
  const answers = await fleet.run(
    Promise.all(ids.slice(0, 4).map((id) => lock.preReboot({ id, group: 'web', signal }))),
  );
  assert.deepEqual(answers.map(({ status }) => status).sort(), [200, 423, 423, 423]);
});

test('a FleetLock host that has a slot and asks again during a pause must wait, and keeps the slot', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const ask = async () =>
    (await fleet.run(new FleetLock(fleet.client).preReboot({ id: 'a', group: 'web', signal })))
      .status;
  assert.equal(await ask(), 200);
  await fleet.run(fleet.operator.pause({ group: 'web' }));
  assert.deepEqual([await ask(), (await fleet.host('a')).state], [423, 'rebooting']);
  await fleet.run(fleet.operator.resume({ group: 'web' }));
  assert.equal(await ask(), 200);
});

test('a FleetLock host that has not used its permission in time must wait for a window again', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, overdueAfterMs: 60_000 });
  const ask = () =>
    fleet.run(new FleetLock(fleet.client).preReboot({ id: 'a', group: 'web', signal }));
  assert.equal((await ask()).status, 200);
  await fleet.run(fleet.operator.setFleet({ blackouts: ['daily 00:00-24:00'] }));
  assert.equal((await ask()).status, 200);
  await fleet.inState('a', 'overdue');
  assert.equal((await ask()).kind, 'failed_lock_window_closed');
  await fleet.run(fleet.operator.openGroup('web', 'urgent'));
  assert.equal((await ask()).status, 200);
  await fleet.run(fleet.operator.closeGroup('web'));
  await fleet.run(fleet.operator.now('a', 'urgent', { ignoresWindows: true }));
  assert.equal((await ask()).status, 200);
});
