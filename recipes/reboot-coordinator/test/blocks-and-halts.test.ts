/**
 * A block or halt stays until an operator lifts that specific one, and only a bad update causes
 * one.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipTime } from '../../../test/support/time/skip-time.ts';
import { FleetKeys } from '../src/policy/records/keys.ts';
import { startFleet, type TestFleet } from './support/fleet.ts';
import { failWithV2, startTwoGroups } from './support/two-groups.ts';

const minuteMs = 60_000;

async function blocksAndHaltsOf(fleet: TestFleet): Promise<string[]> {
  const { groups, blockedVersions = [] } = await fleet.status();
  const halted = groups.filter(({ isHalted }) => isHalted).map(({ name }) => name);
  return [...halted, ...blockedVersions.map(({ version }) => version)];
}

for (const scope of ['fleet', { group: 'web' }] as const) {
  test(`resuming ${JSON.stringify(scope)} ends a pause, or else a halt, but never unblocks a version`, async (t) => {
    const { fleet, web } = await startTwoGroups(t);
    await failWithV2(fleet, web);
    await fleet.run(fleet.operator.pause(scope, 'a reload'));
    await fleet.run(fleet.operator.resume(scope));
    assert.deepEqual(await blocksAndHaltsOf(fleet), ['web', 'v2']);
    await fleet.run(fleet.operator.resume(scope));
    assert.deepEqual(await blocksAndHaltsOf(fleet), ['v2']);
    await fleet.run(fleet.operator.resume({ version: 'v2' }));
    assert.deepEqual(await blocksAndHaltsOf(fleet), []);
  });
}

test('a block outlasts its failures and a timed pause of its version, and keeps its evidence', async (t) => {
  const { fleet, web, db } = await startTwoGroups(t);
  await failWithV2(fleet, web);
  await fleet.run(fleet.operator.pause({ version: 'v2' }, 'to look', { forMs: minuteMs }));
  skipTime(fleet.cluster, 30 * 24 * 60 * minuteMs);
  await fleet.pass(2 * minuteMs);
  db.habits.installed = 'v2';
  await fleet.pass(2 * minuteMs);
  const failures = await fleet.run(fleet.client.range({ prefix: 'reboot/failures/' }));
  const [stop] = (await fleet.status()).blockedVersions ?? [];
  assert.deepEqual(
    [failures.kvs.length, db.boots, await blocksAndHaltsOf(fleet)],
    [0, 1, ['web', 'v2']],
  );
  assert.deepEqual([stop?.failures?.[0]?.reason, stop?.paused], ['no network', undefined]);
});

test('a host that does not return from an unknown version blames none', async (t) => {
  const { fleet, web } = await startTwoGroups(t);
  web.habits.returns = false;
  web.need({ needed: 'yes', reason: 'an update' });
  await fleet.inState('web-1', 'overdue');
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['web']);
});

test('each crash after an update counts, but not the reboot of a paused host', async (t) => {
  const { fleet, db } = await startTwoGroups(t);
  await fleet.run(fleet.operator.setFleet({ breakAfter: 3 }));
  const crash = async (): Promise<string[]> => {
    db.crash();
    await fleet.pass(minuteMs);
    return blocksAndHaltsOf(fleet);
  };
  await crash();
  db.habits.installed = 'v2';
  await fleet.inState('db-1', 'done');
  await fleet.run(fleet.operator.pause({ host: 'db-1' }, 'a new disk'));
  await crash();
  await fleet.run(fleet.operator.resume({ host: 'db-1' }));
  assert.deepEqual([await crash(), await crash(), await crash()], [[], ['db'], ['db', 'v2']]);
});

test("below the fleet's threshold, a failure does not halt a group that is its own canary", async (t) => {
  const fleet = await startFleet(t);
  await fleet.run(fleet.operator.setFleet({ breakAfter: 2 }));
  await fleet.group('web', { limit: { count: 2 }, canary: 'web', canaryForMs: minuteMs });
  const abilities = async () => ({ hasChecks: true, knowsTarget: true });
  const [first, second] = ['web-1', 'web-2', 'web-3'].map((id) =>
    Object.assign(fleet.add(id, { group: 'web', verifyWithinMs: minuteMs }), { abilities }),
  );
  await fleet.pass(10_000);
  await failWithV2(fleet, first);
  assert.deepEqual(await blocksAndHaltsOf(fleet), []);
  second.habits.installed = 'v3';
  await fleet.inState(second.id, 'done');
});

test('an unavailable balancer is waited for, and causes no halt or block', async (t) => {
  const { fleet, web } = await startTwoGroups(t);
  Object.assign(web.habits, {
    installed: 'v2',
    undrains: () => ({ isDone: false, why: 'refused' }),
  });
  await fleet.inState('web-1', 'verifying');
  await fleet.pass(30_000);
  const { state, whyUnhealthy } = await fleet.host('web-1');
  assert.deepEqual([state, whyUnhealthy], ['verifying', 'undraining failed: refused']);
  await fleet.inState('web-1', 'failed');
  web.habits.undrains = () => ({ isDone: true });
  await fleet.inState('web-1', 'done');
  assert.deepEqual(await blocksAndHaltsOf(fleet), []);
});

test('the failure of a host that was unhealthy before its reboot causes no halt or block', async (t) => {
  const { fleet, web } = await startTwoGroups(t);
  web.failChecks('it is under maintenance');
  await fleet.pass(30_000);
  web.habits.installed = 'v2';
  await fleet.inState('web-1', 'waiting');
  await fleet.run(fleet.operator.now('web-1'));
  await fleet.inState('web-1', 'failed');
  assert.deepEqual(await blocksAndHaltsOf(fleet), []);
});

test('a soak period longer than the other deadlines fails no host, even if a check fails during it', async (t) => {
  const { fleet, web } = await startTwoGroups(t);
  await fleet.group('web', { soakMs: 5 * minuteMs });
  web.habits.installed = 'v2';
  await fleet.inState('web-1', 'verifying');
  await fleet.pass(2 * minuteMs);
  web.failChecks('a hiccup');
  await fleet.pass(5_000);
  web.failChecks(undefined);
  assert.equal((await fleet.inState('web-1', 'done')).failure, undefined);
});

test('a host that was rolled back in order is not blamed for a later halt', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('db', { limit: { count: 1 }, breakAfter: 1 });
  const [failing, healthy] = fleet.addGroup('db', 2, { verifyWithinMs: minuteMs });
  for (const version of ['v2', 'v1']) {
    healthy.habits.installed = version;
    if (version === 'v1') healthy.shutDown(5_000);
    await fleet.pass(2 * minuteMs);
  }
  Object.assign(failing.habits, { installed: 'v3', comesUp: () => failing.failChecks('HTTP 500') });
  await fleet.inState('db-1', 'failed');
  await fleet.pass(5_000);
  const blamed = async (): Promise<string[]> => {
    const { groups } = await fleet.status();
    return [
      ...new Set(groups[0].waitReasons.flatMap(({ message }) => message.match(/db-\d/g) ?? [])),
    ];
  };
  const [alert] = (await fleet.history()).filter(({ kind }) => kind === 'breaker open');
  assert.deepEqual([await blocksAndHaltsOf(fleet), await blamed()], [['db', 'v2'], ['db-1']]);
  assert.doesNotMatch(alert.reason, /db-2/);

  // 2.0 recorded every failure of the group with the halt.
  const { kvs } = await fleet.run(fleet.client.range({ prefix: 'reboot/failures/' }));
  const failures = kvs.map(({ value }) => JSON.parse(value));
  assert.equal(failures.length, 2);
  const halt = JSON.stringify({ at: 1, reason: '2 failures', failures });
  await fleet.run(fleet.client.put(new FleetKeys().halt('db'), halt));
  assert.deepEqual(await blamed(), ['db-1']);
});
