/** A drain stops waiting as soon as its reason is gone, and the host serves again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { startFleet } from './support/fleet.ts';

const waitMs = 600_000;
const failing = { isGreen: false, why: 'a host is missing' } as const;

/** The drain of `a` waits for a download. */
async function startDrain(t, prepare = (_scene) => {}) {
  const fleet = await startFleet(t, { members: 1, heartbeatMs: 1_000 });
  await fleet.group('web', { limit: { count: 1 } });
  const [a, b] = ['a', 'b'].map((id) => fleet.add(id, { group: 'web' }));
  const scene = { fleet, a, b, isDrained: false, calledOff: undefined };
  a.drain = async (_facts, _signal, onWait, calledOff) => {
    Object.assign(scene, { isDrained: true, calledOff });
    await onWait({ what: 'a download', ms: waitMs });
    await pause(fleet.cluster.clock, waitMs, calledOff);
    return calledOff.aborted ? { isDone: false, why: 'aborted' } : { isDone: true };
  };
  a.habits.undrains = () => {
    scene.isDrained = false;
    return { isDone: true };
  };
  prepare(scene);
  await fleet.pass(60_000);
  await fleet.run(fleet.operator.now('a', 'a test'));
  await fleet.inState('a', 'draining');
  await fleet.pass(3_000);
  return scene;
}

const reasons = {
  'a release': ({ fleet }) => fleet.run(fleet.operator.release('a', 'the site is down')),
  'a pause of the fleet': ({ fleet }) => fleet.run(fleet.operator.pause('fleet')),
  'a pause of the group': ({ fleet }) => fleet.run(fleet.operator.pause({ group: 'web' })),
  'a pause of the host': ({ fleet }) => fleet.run(fleet.operator.pause({ host: 'a' })),
  'the end of the request': ({ fleet }) => fleet.run(fleet.operator.resume({ host: 'a' })),
  'a blackout': ({ fleet }) => fleet.group('web', { blackouts: ['daily 00:00-24:00'] }),
  'the failure of a neighbor': async ({ fleet, b }) => {
    b.failChecks('too much load');
    await fleet.until(({ hosts }) => hosts.some(({ whyUnhealthy }) => whyUnhealthy !== undefined));
  },
};

for (const [reason, happen] of Object.entries(reasons)) {
  test(`${reason} ends the wait of a drain, and no reboot follows`, async (t) => {
    const scene = await startDrain(t);
    const { fleet, a } = scene;
    await happen(scene);
    await fleet.pass(2_000);
    assert.deepEqual([scene.isDrained, (await fleet.host('a')).slot], [false, undefined]);
    await fleet.pass(2 * waitMs);
    assert.equal(a.boots, 1);
  });
}

test('a drain that is not canceled runs to completion, and stays in effect when the host goes down', async (t) => {
  const scene = await startDrain(t);
  await scene.fleet.pass(waitMs - 10_000);
  assert.deepEqual([scene.isDrained, scene.a.boots], [true, 1]);
  await scene.fleet.inState('a', 'done');
  assert.deepEqual([scene.a.boots, scene.calledOff.aborted], [2, false]);
});

test('a group-wide check that fails because of the drain does not cancel every drain', async (t) => {
  const { fleet, a } = await startDrain(t, (scene) => {
    for (const { habits } of [scene.a, scene.b])
      habits.checks = () => (scene.isDrained ? failing : { isGreen: true });
  });
  await fleet.until(() => a.boots === 2, 4 * waitMs);
  assert.equal(a.boots, 2);
});

test('a host keeps its slot while its balancer cannot be seen, and that blames no update', async (t) => {
  const fleet = await startFleet(t, { members: 1, heartbeatMs: 1_000 });
  const times = { canary: 'web', canaryForMs: 60_000, overdueAfterMs: 300_000 };
  await fleet.group('web', { limit: { count: 1 }, ...times });
  const a = fleet.add('a', { group: 'web', verifyWithinMs: 60_000, checkEveryMs: 10_000 });
  let isAway = true;
  a.inRotation = async () =>
    isAway && a.boots > 1 ? { isGreen: false, why: 'the page is away' } : { isGreen: true };
  a.habits.installed = 'v2';
  await fleet.inState('a', 'verifying');
  await fleet.pass(400_000);
  const { groups, blockedVersions, hosts } = await fleet.status();
  assert.deepEqual(
    [hosts[0].state, hosts[0].whyUnhealthy, groups[0].isHalted, blockedVersions],
    ['overdue', 'the page is away', false, []],
  );
  isAway = false;
  await fleet.inState('a', 'done');
});
