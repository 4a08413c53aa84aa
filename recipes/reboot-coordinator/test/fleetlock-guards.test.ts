import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipTime } from '../../../test/support/time/skip-time.ts';
import { FleetLock } from '../src/fleetlock/fleet-lock.ts';
import { startFleet } from './support/fleet.ts';

const { signal } = new AbortController();
const ids = Array.from({ length: 16 }, (_, at) => `host-${at}`);

test('a percentage counts only the FleetLock hosts that ask for a slot', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { percent: 50 } });
  const lock = new FleetLock(fleet.client);
  const grantsFor = async (some: string[]): Promise<number> => {
    const asks = some.map((id) => lock.preReboot({ id, group: 'web', signal }));
    return (await fleet.run(Promise.all(asks))).filter(({ status }) => status === 200).length;
  };
  for (const id of ids) await fleet.run(lock.steadyState({ id, group: 'web', signal }));
  assert.equal(await grantsFor(ids.slice(0, 4)), 2);
  // These hosts are replaced, two of them while they wait.
  for (const host of (await fleet.status()).hosts.filter(({ slot }) => slot !== undefined))
    await fleet.run(lock.steadyState({ id: host.id, group: 'web', signal }));
  skipTime(fleet.cluster, 20 * 60_000);
  await fleet.pass(61_000);
  assert.equal(await grantsFor(ids.slice(4, 6)), 1);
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
