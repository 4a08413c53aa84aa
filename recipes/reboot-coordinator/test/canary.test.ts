import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet, type TestFleet } from './support/fleet.ts';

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
  assert.equal(await whyNot(fleet, 'web-1'), 'no host of the group early runs v2 yet');
  canary.habits.installed = 'v2';
  await fleet.inState('early-1', 'done');
  await fleet.pass(50 * minuteMs);
  assert.equal(await whyNot(fleet, 'web-1'), 'the group early still tries v2');
  // A host with another version does not wait behind it.
  second.need({ needed: 'yes', reason: 'a new driver', target: 'v1' });
  await fleet.inState('web-2', 'rebooting');
  second.need(undefined);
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
  assert.match(
    (await whyNot(fleet, 'web-1')) ?? '',
    /^early-1 of the group early failed: no network; lockstep reboot resume --group early$/,
  );
  await fleet.run(fleet.operator.resume({ group: 'early' }));
  await fleet.inState('web-1', 'done');
});

test('a canary group must exist, must not wait for its own group, and cannot be removed', async (t) => {
  const { fleet } = await startGroups(t);
  const set = (name: string, canary: string) =>
    fleet.run(fleet.operator.setGroup(name, { canary }));
  await assert.rejects(set('web', 'erly'), /unknown group "erly"; declared groups are early, web/);
  await assert.rejects(set('web', 'web'), /the group web would wait for itself: web, web/);
  await assert.rejects(
    set('early', 'web'),
    /the group early would wait for itself: early, web, early/,
  );
  await fleet.group('spare', { limit: { count: 1 } });
  await fleet.group('web', { canary: 'spare' });
  await assert.rejects(
    fleet.run(fleet.operator.removeGroup('spare')),
    /the group web waits for it; first lockstep reboot groups set web --no-canary/,
  );
});

test('a canary that is dead has not tried its version, and after a crash its time begins anew', async (t) => {
  const { fleet, canary, first } = await startGroups(t);
  await fleet.group('web', { canaryForMs: 10 * minuteMs });
  for (const { habits } of [canary, first]) habits.installed = 'v2';
  await fleet.inState('early-1', 'done');
  canary.crash(12 * minuteMs);
  await fleet.pass(11 * minuteMs);
  assert.equal(await whyNot(fleet, 'web-1'), 'early-1 of the group early is down');
  await fleet.pass(5 * minuteMs);
  assert.equal(await whyNot(fleet, 'web-1'), 'the group early still tries v2');
  await fleet.inState('web-1', 'done');
});
