/** Groups that are their own canaries let one host test a new kernel for the whole fleet. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missingCanaryOf } from '@lockstep/reboot-coordinator/internal/policy';
import { startFleet } from './support/fleet.ts';
import { startScene } from './support/scoreboard/scene.ts';

const minuteMs = 60_000;

/** Resolves when web-1 is back in service on v2. */
async function start(t, minutes = { web: 10, lb: 10 }) {
  const fleet = await startFleet(t, { heartbeatMs: 5_000 });
  for (const [name, period] of Object.entries(minutes)) {
    const canary = period && { canary: name, canaryForMs: period * minuteMs };
    await fleet.group(name, { limit: { count: 1 }, ...canary });
  }
  const [[web], [lb]] = [fleet.addGroup('web', 1), fleet.addGroup('lb', 1)];
  await fleet.pass(minuteMs);
  web.habits.installed = 'v2';
  await fleet.inState('web-1', 'done');
  lb.habits.installed = 'v2';
  return { fleet, web, lb };
}

for (const minutes of [
  { web: 5, lb: 60 },
  { web: 60, lb: 5 },
]) {
  test(`another group waits for the shorter period of ${JSON.stringify(minutes)}`, async (t) => {
    const { fleet, lb } = await start(t, minutes);
    await fleet.pass(4.5 * minuteMs);
    assert.equal(
      (await fleet.host('lb-1')).whyNot[0].message,
      'web-1 in group web is testing v2 first',
    );
    await fleet.pass(1.5 * minuteMs);
    assert.equal(lb.running, 'v2');
  });
}

test('a group on a different kernel is not delayed', async (t) => {
  const { fleet, lb } = await start(t);
  lb.habits.installed = 'v2-cloud';
  await fleet.pass(minuteMs);
  assert.equal(lb.running, 'v2-cloud');
});

test('a host that is only waiting for the kernel is not testing it', async (t) => {
  const { fleet, web, lb } = await start(t);
  await fleet.run(fleet.operator.pause({ group: 'web' }, 'a sale'));
  web.habits.installed = 'v3';
  await fleet.inState('web-1', 'waiting');
  lb.habits.installed = 'v3';
  await fleet.pass(minuteMs);
  assert.deepEqual([web.running, lb.running], ['v2', 'v3']);
});

for (const [what, act] of Object.entries({
  paused: (operator) => operator.pause({ host: 'web-1' }, 'a repair'),
  removed: (operator) => operator.decommission('web-1', 'scaled in'),
})) {
  test(`another group takes over once a first host that is down is ${what}`, async (t) => {
    const { fleet, web, lb } = await start(t);
    web.stopAgent();
    await fleet.pass(12 * minuteMs);
    assert.match((await fleet.host('lb-1')).whyNot[0].message, /canary web-1 is not responding/);
    assert.equal((await fleet.status()).incidents.length, 1);
    await fleet.run(act(fleet.operator));
    await fleet.pass(minuteMs);
    assert.equal(lb.running, 'v2');
  });
}

test('a group without a canary is pointed out, but only in a fleet that has one', async (t) => {
  const { fleet, lb } = await start(t, { web: 10, lb: 0 });
  const warned = async () => {
    const { groups } = await fleet.status();
    const policies = groups.map(({ policy }) => policy);
    return groups
      .filter(({ name, policy }) => missingCanaryOf(name, policy, policies))
      .map(({ name }) => name);
  };
  await fleet.pass(minuteMs);
  assert.deepEqual(
    [lb.running, await warned(), (await fleet.status()).incidents],
    ['v2', ['lb'], []],
  );
  await fleet.group('web', { canary: 'lb' });
  assert.deepEqual(await warned(), []);
  await fleet.group('web', { canary: undefined });
  assert.deepEqual(await warned(), []);
});

test("a default canary delays its own group and a group's only host, but no larger group", async (t) => {
  const scene = await startScene(t, 7);
  const policyOf = (name) => ({ canary: name, canaryForMs: 3_600_000, isDefaultCanary: true });
  const hosts = [
    ...(await scene.group('web', policyOf('web'), 3)),
    ...(await scene.group('app', policyOf('app'), 2)),
    ...(await scene.group('db', policyOf('db'))),
  ];
  await scene.install('v2', hosts.slice(0, 3), 10 * 60_000);
  await scene.install('v2', hosts.slice(3), 10 * 60_000);
  const updated = () =>
    hosts.filter(({ running }) => running === 'v2').map(({ id }) => id.slice(0, -2));
  assert.deepEqual(updated(), ['web', 'app']);
  await scene.pass(50 * 60_000);
  assert.deepEqual(updated(), ['web', 'web', 'web', 'app', 'db']);
});

test('a default canary that is down holds no other group back', async (t) => {
  const scene = await startScene(t, 7);
  const [lab] = await scene.group('lab', {
    canary: 'lab',
    canaryForMs: 3_600_000,
    isDefaultCanary: true,
  });
  const [db] = await scene.group('db', { canary: 'db', canaryForMs: 3_600_000 });
  await scene.install('v2', [lab], 6 * 60_000);
  await scene.switchOff(lab, 2 * 60_000);
  await scene.install('v2', [db], 8 * 60_000);
  assert.equal(db.running, 'v2');
});
