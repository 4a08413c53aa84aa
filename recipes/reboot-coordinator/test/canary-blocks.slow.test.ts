/**
 * An update is blocked fleet-wide if its canary fails, stays unhealthy, is written off or is rolled
 * back.
 */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import type { GroupPolicy } from '@lockstep/reboot-coordinator';
import { type Machine, startFleet, type TestFleet } from './support/fleet.ts';

const minuteMs = 60_000;
const canaryForMs = 6 * minuteMs;
const verifyWithinMs = 2 * minuteMs;
const times = { verifyWithinMs, pollMs: 30_000, ttl: 60, checkEveryMs: 10_000 };

function add(fleet: TestFleet, id: string, group: string): Machine {
  const machine = fleet.add(id, { group, ...times, decommissionOnStop: true });
  return Object.assign(machine, {
    nextVersion: async () => ({ target: machine.habits.installed }),
  });
}

/** `a` is the canary of `b`. */
async function start(t: TestContext, canary: string, policy: Partial<GroupPolicy> = {}) {
  const fleet = await startFleet(t, { members: 1, heartbeatMs: 1_000 });
  const shared = { limit: { count: 1 }, overdueAfterMs: 4 * minuteMs };
  if (canary !== 'web') await fleet.group(canary, shared);
  await fleet.group('web', { ...shared, canary, canaryForMs, ...policy });
  const [a, b] = [add(fleet, 'a', canary), add(fleet, 'b', 'web')];
  await fleet.pass(minuteMs);
  return { fleet, a, b };
}

async function passV2(fleet: TestFleet, a: Machine, b: Machine): Promise<void> {
  a.habits.installed = 'v2';
  await fleet.inState('a', 'done');
  b.habits.installed = 'v2';
}

async function failV2(fleet: TestFleet, a: Machine): Promise<void> {
  a.habits.installed = 'v2';
  a.habits.checks = () =>
    a.running === 'v2' ? { isGreen: false, why: 'no network' } : { isGreen: true };
  await fleet.inState('a', 'failed');
  await fleet.pass(5_000);
}

async function blocksAndHaltsOf(fleet: TestFleet): Promise<string[]> {
  const { groups, blockedVersions = [] } = await fleet.status();
  const halted = groups.filter(({ isHalted }) => isHalted).map(({ name }) => name);
  return [...halted, ...blockedVersions.map(({ version }) => version)];
}

for (const canary of ['web', 'early']) {
  describe(
    canary === 'web' ? 'a group that is its own canary' : 'a group with another canary',
    () => {
      test('a failure blocks the update without halting the group, and only resuming that update unblocks it', async (t) => {
        const { fleet, a, b } = await start(t, canary);
        await failV2(fleet, a);
        assert.deepEqual(await blocksAndHaltsOf(fleet), ['v2']);
        b.habits.installed = 'v2';
        await fleet.run(fleet.operator.decommission('a', 'replaced'));
        await fleet.pass(2 * minuteMs);
        assert.equal(b.running, 'v1');
        await fleet.run(fleet.operator.resume({ version: 'v2' }));
        await fleet.pass(5_000);
        assert.deepEqual(await blocksAndHaltsOf(fleet), []);
      });

      test('a canary that stays unhealthy blocks the update, once', async (t) => {
        const { fleet, a, b } = await start(t, canary);
        await passV2(fleet, a, b);
        a.failChecks('slow');
        await fleet.pass(verifyWithinMs - 10_000);
        assert.deepEqual(await blocksAndHaltsOf(fleet), []);
        await fleet.pass(minuteMs);
        await fleet.run(fleet.operator.resume({ group: canary }));
        assert.deepEqual(await blocksAndHaltsOf(fleet), ['v2']);
        await fleet.run(fleet.operator.resume({ version: 'v2' }));
        await fleet.pass(2 * verifyWithinMs);
        assert.deepEqual(await blocksAndHaltsOf(fleet), []);
      });

      test('a canary that leaves while unhealthy blocks the update', async (t) => {
        const { fleet, a, b } = await start(t, canary);
        await passV2(fleet, a, b);
        a.failChecks('slow');
        await fleet.pass(50_000);
        a.stopAgent();
        await fleet.pass(3 * minuteMs);
        assert.equal((await fleet.status()).hosts.length, 2, 'the host may only be rebooting');
        await fleet.pass(3 * minuteMs);
        assert.deepEqual(
          [(await fleet.status()).hosts.length, await blocksAndHaltsOf(fleet), b.running],
          [1, ['v2'], 'v1'],
        );
      });

      test('a rollback with a slot blocks the update, and its return blocks nothing', async (t) => {
        const { fleet, a, b } = await start(t, canary);
        await passV2(fleet, a, b);
        a.habits.installed = 'v1';
        await fleet.run(fleet.operator.now('a'));
        await fleet.inState('a', 'verifying');
        await fleet.inState('a', 'done');
        await fleet.pass(minuteMs);
        assert.deepEqual(
          [a.running, b.running, await blocksAndHaltsOf(fleet)],
          ['v1', 'v1', ['v2']],
        );
        b.habits.installed = 'v1';
        await fleet.run(fleet.operator.resume({ version: 'v2' }));
        a.habits.installed = 'v2';
        await fleet.run(fleet.operator.now('a'));
        await fleet.inState('a', 'verifying');
        await fleet.inState('a', 'done');
        assert.deepEqual([a.running, await blocksAndHaltsOf(fleet)], ['v2', []]);
      });
    },
  );
}

const freeze = async (fleet, a, b) => {
  await passV2(fleet, a, b);
  a.killAgent();
};
const neverBoot = async (fleet, a, b) => {
  Object.assign(a.habits, { installed: 'v2', returns: false });
  await fleet.inState('a', 'rebooting');
  b.habits.installed = 'v2';
};
for (const [how, die, action] of [
  ['freezes in its canary time', freeze, 'decommission'],
  ['is not back from its reboot', neverBoot, 'decommission'],
  ['is not back from its reboot', neverBoot, 'release'],
]) {
  test(`${action} of a canary that ${how} blocks the update`, async (t) => {
    const { fleet, a, b } = await start(t, 'web', { limit: { count: 2 } });
    await die(fleet, a, b);
    await fleet.pass(2 * minuteMs);
    assert.deepEqual(await blocksAndHaltsOf(fleet), []);
    await fleet.run(fleet.operator[action]('a', 'it is dead'));
    await fleet.pass(2 * minuteMs);
    assert.deepEqual([await blocksAndHaltsOf(fleet), b.running], [['v2'], 'v1']);
  });
}

for (const [when, waitMs, isReleased] of [
  ['once it is overdue', 6 * minuteMs, false],
  ['once it is overdue and released', 6 * minuteMs, true],
  ['after an early release', 2 * minuteMs, true],
]) {
  for (const [reboot, version] of [
    ['into a newer update', 'v3'],
    ['without an update', 'v2'],
  ]) {
    test(`removing a canary lost in a reboot ${reboot} ${when} blocks only ${version}`, async (t) => {
      const { fleet, a, b } = await start(t, 'early');
      await passV2(fleet, a, b);
      Object.assign(a.habits, { installed: version, returns: false });
      if (version === 'v2') await fleet.run(fleet.operator.now('a'));
      await fleet.inState('a', 'rebooting');
      await fleet.pass(waitMs);
      if (isReleased) await fleet.run(fleet.operator.release('a', 'it is dead'));
      await fleet.run(fleet.operator.decommission('a', 'replaced'));
      await fleet.pass(minuteMs);
      const { blockedVersions = [] } = await fleet.status();
      assert.deepEqual(
        blockedVersions.map((stopped) => stopped.version),
        [version],
      );
    });
  }
}

test('a healthy canary that leaves gracefully blames no update', async (t) => {
  const { fleet, a, b } = await start(t, 'web');
  await passV2(fleet, a, b);
  a.stopAgent();
  await fleet.until(({ hosts }) => hosts.length === 1);
  assert.deepEqual(await blocksAndHaltsOf(fleet), []);
});

test('a brief check failure restarts the canary period, and one after that period blames nothing', async (t) => {
  const { fleet, a, b } = await start(t, 'early');
  await passV2(fleet, a, b);
  await fleet.pass(4 * minuteMs);
  a.failChecks('a hiccup');
  await fleet.pass(minuteMs);
  a.failChecks(undefined);
  await fleet.pass(4 * minuteMs);
  assert.deepEqual([b.running, await blocksAndHaltsOf(fleet)], ['v1', []]);
  await fleet.inState('b', 'done');
  a.failChecks('a broken disk');
  await fleet.pass(2 * verifyWithinMs);
  await fleet.run(fleet.operator.decommission('a', 'replaced'));
  assert.deepEqual(await blocksAndHaltsOf(fleet), []);
});

for (const [how, takeOut] of [
  [
    'is paused',
    (fleet, a) => fleet.run(fleet.operator.pause({ host: 'a' })).then(() => a.failChecks('repair')),
  ],
  [
    'is left out by its balancer',
    (_, a) => Object.assign(a, { inRotation: async () => ({ isGreen: false, why: 'maint' }) }),
  ],
]) {
  test(`a canary that ${how} blames no update, even if it is removed`, async (t) => {
    const { fleet, a, b } = await start(t, 'early');
    await passV2(fleet, a, b);
    await takeOut(fleet, a);
    await fleet.pass(2 * verifyWithinMs);
    assert.notEqual((await fleet.host('a')).whyUnhealthy, undefined);
    await fleet.run(fleet.operator.decommission('a', 'replaced'));
    assert.deepEqual(await blocksAndHaltsOf(fleet), []);
  });
}

test('after a block, the group takes a newer update automatically', async (t) => {
  const { fleet, a, b } = await start(t, 'web');
  await passV2(fleet, a, b);
  a.failChecks('slow');
  await fleet.pass(2 * verifyWithinMs);
  a.failChecks(undefined);
  for (const machine of [a, b]) machine.habits.installed = 'v3';
  await fleet.until(({ hosts }) => hosts.every(({ version }) => version === 'v3'), 20 * minuteMs);
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['v2']);
});

test('a threshold that a user has set stays', async (t) => {
  const { fleet, a } = await start(t, 'web', { breakAfter: 2 });
  await failV2(fleet, a);
  assert.deepEqual(await blocksAndHaltsOf(fleet), []);
});

test('the rollout is also halted if a host does not know its next version', async (t) => {
  const { fleet, a } = await start(t, 'web');
  fleet.add('blind', { group: 'web', ...times });
  await failV2(fleet, a);
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['web', 'v2']);
});

test('a manual reboot held up by a block hides no update, and the host learns what is blocked', async (t) => {
  const { fleet, a } = await start(t, 'web');
  const told = [];
  let pending = [];
  const install = async () => {
    [pending, a.habits.installed] = [[], 'v3'];
    return { isDone: true };
  };
  const installer = {
    pending: async () => ({ packages: pending }),
    install,
    isRunning: async () => false,
  };
  Object.assign(a, { installer, holdBack: ({ versions }) => told.push(...versions) });
  await fleet.run(fleet.operator.pause({ version: 'v2' }));
  a.habits.installed = 'v2';
  await fleet.run(fleet.operator.now('a'));
  await fleet.pass(2 * minuteMs);
  assert.deepEqual([a.boots, [...new Set(told)]], [1, ['v2']]);
  pending = ['linux=v3'];
  await fleet.inState('a', 'done');
  assert.deepEqual([a.boots, a.running], [2, 'v3']);
});

test('a service that ran before must run after, also beside the checks of the group', async (t) => {
  const { fleet, a } = await start(t, 'web', { checks: ['tcp:127.0.0.1:80'] });
  Object.assign(a.habits, { installed: 'v2', services: ['nginx', 'ssh'] });
  a.habits.goesDown = () => Object.assign(a.habits, { services: ['nginx'] });
  assert.equal((await fleet.inState('a', 'failed')).failure?.reason, 'dead: ssh');
});

/** Gives a machine an installer, with these packages on offer. */
function offer(machine: Machine, packages: string[]): { pending: string[] } {
  const state = { pending: packages };
  const install = async () => {
    state.pending = [];
    return { isDone: true };
  };
  const pending = async () => ({ packages: state.pending });
  Object.assign(machine, { installer: { pending, install, isRunning: async () => false } });
  return state;
}

for (const [what, happen] of [
  ['a crash', (a) => a.crash()],
  ['a downgrade', (_, state) => state.pending.push('libc=2')],
  ['the end of a service that no check looks at', (a) => a.habits.services.pop()],
]) {
  test(`${what} in the canary period blocks the packages, but not the kernel`, async (t) => {
    const { fleet, a, b } = await start(t, 'web');
    a.habits.services = ['ssh'];
    const state = offer(a, ['libc=2']);
    await fleet.inState('a', 'done');
    const ofB = offer(b, ['libc=2']);
    await fleet.pass(minuteMs);
    happen(a, state);
    await fleet.pass(2 * canaryForMs);
    assert.deepEqual([await blocksAndHaltsOf(fleet), ofB.pending], [['libc=2'], ['libc=2']]);
  });
}

test('a manual rollback blocks the kernel even in a group that is not a canary', async (t) => {
  const { fleet, a, b } = await start(t, 'early');
  await passV2(fleet, a, b);
  await fleet.inState('b', 'done');
  b.habits.installed = 'v1';
  b.crash();
  await fleet.pass(minuteMs);
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['v2']);
});

test('a host that does not return from a manual reboot halts its group, but blocks no kernel', async (t) => {
  const { fleet, a } = await start(t, 'web');
  a.habits.returns = false;
  await fleet.run(fleet.operator.now('a'));
  await fleet.inState('a', 'overdue');
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['web']);
});

test('a package that is downgraded before the checks have passed is blocked', async (t) => {
  const { fleet, a, b } = await start(t, 'web');
  const state = offer(a, ['libc=2']);
  await fleet.inState('a', 'verifying');
  state.pending = ['libc=2'];
  const ofB = offer(b, ['libc=2']);
  await fleet.pass(canaryForMs + 2 * minuteMs);
  assert.deepEqual([await blocksAndHaltsOf(fleet), ofB.pending], [['libc=2'], ['libc=2']]);
});

test('a canary whose service has died counts as down until that service runs', async (t) => {
  const { fleet, a, b } = await start(t, 'web');
  a.habits.services = ['nginx', 'worker'];
  await passV2(fleet, a, b);
  a.habits.services = ['nginx'];
  await fleet.pass(3 * verifyWithinMs);
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['v2']);
  assert.match((await fleet.host('a')).whyUnhealthy, /worker/);
  a.habits.services = ['nginx', 'worker'];
  await fleet.pass(2 * minuteMs);
  const { whyUnhealthy, canaryPeriod, services } = await fleet.host('a');
  assert.deepEqual([whyUnhealthy, canaryPeriod, services], [undefined, undefined, undefined]);
});

test('an undrain that fails blames the update only if a check fails too', async (t) => {
  for (const isUnhealthy of [false, true]) {
    const { fleet, a } = await start(t, 'web');
    const isBroken = () => a.running === 'v2';
    Object.assign(a.habits, {
      installed: 'v2',
      isReady: () => ({ isGreen: true }),
      undrains: () => (isBroken() ? { isDone: false, why: 'no start' } : { isDone: true }),
      checks: () =>
        isBroken() && isUnhealthy ? { isGreen: false, why: 'dead' } : { isGreen: true },
    });
    await fleet.inState('a', 'failed');
    await fleet.pass(5_000);
    assert.deepEqual(await blocksAndHaltsOf(fleet), isUnhealthy ? ['v2'] : []);
  }
});

for (const [how, goDown] of [
  ['dies', (machine) => machine.killAgent()],
  ['becomes unhealthy', (machine) => machine.failChecks('a broken disk')],
]) {
  test(`a written-off host that ${how} after its canary period holds up no later update`, async (t) => {
    const { fleet, a, b } = await start(t, 'web', { writeOff: 1 });
    offer(a, ['nginx=2']);
    await fleet.inState('a', 'done');
    offer(b, ['nginx=2']);
    await fleet.inState('b', 'done');
    await fleet.pass(canaryForMs + minuteMs);
    goDown(b);
    await fleet.pass(2 * minuteMs);
    const ofA = offer(a, ['libc=2']);
    await fleet.pass(3 * minuteMs);
    assert.deepEqual(ofA.pending, []);
  });
}

const updatesWithoutVersion = {
  packages(machine) {
    const state = offer(machine, ['libc=2']);
    return () => state.pending.length === 0;
  },
  'a reboot for libc'(machine) {
    machine.need({ needed: 'yes', reason: 'libc6', target: 'v1' });
    machine.habits.goesDown = () => machine.need(undefined);
    return () => machine.boots > 1;
  },
};

for (const [what, update] of Object.entries(updatesWithoutVersion)) {
  test(`the canary group goes first with ${what}, although it gets the update later`, async (t) => {
    const { fleet, a, b } = await start(t, 'early');
    const hasB = update(b);
    await fleet.pass(canaryForMs - 2 * minuteMs);
    const hasA = update(a);
    await fleet.pass(canaryForMs - minuteMs);
    assert.deepEqual([hasA(), hasB()], [true, false]);
    await fleet.inState('b', 'done');
  });

  test(`a host waits with ${what} for a frozen canary, although a later one has passed`, async (t) => {
    const { fleet, a, b } = await start(t, 'early');
    const c = add(fleet, 'c', 'early');
    for (const machine of [a, c]) {
      update(machine);
      await fleet.inState(machine.id, 'done');
    }
    a.killAgent();
    const hasB = update(b);
    await fleet.pass(2 * canaryForMs);
    assert.equal(hasB(), false);
  });

  test(`a host goes first with ${what} if its canary group does not get the update`, async (t) => {
    const { fleet, b } = await start(t, 'early');
    const hasB = update(b);
    await fleet.pass(canaryForMs + 2 * minuteMs);
    assert.equal(hasB(), true);
  });
}

test('a host whose agent shut down gracefully blames no update, unless it freezes after a restart', async (t) => {
  for (const freezes of [false, true]) {
    const { fleet } = await start(t, 'web');
    const c = fleet.add('c', { group: 'web', ...times });
    c.habits.installed = 'v2';
    await fleet.inState('c', 'done');
    c.stopAgent();
    await fleet.pass(5_000);
    if (freezes) c.startAgent();
    await fleet.pass(30_000);
    c.killAgent();
    await fleet.pass(2 * minuteMs);
    await fleet.run(fleet.operator.decommission('c', 'scaled in'));
    assert.deepEqual(await blocksAndHaltsOf(fleet), freezes ? ['v2'] : []);
  }
});

test('removing a canary that a libc update has frozen blocks that update', async (t) => {
  const { fleet, a } = await start(t, 'web');
  updatesWithoutVersion['a reboot for libc'](a);
  await fleet.inState('a', 'done');
  a.killAgent();
  await fleet.pass(2 * minuteMs);
  await fleet.run(fleet.operator.decommission('a', 'it is dead'));
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['v1']);
});

test('removing a frozen canary blocks a kernel that another canary also runs', async (t) => {
  const { fleet, a } = await start(t, 'early');
  const c = add(fleet, 'c', 'early');
  for (const { habits } of [a, c]) habits.installed = 'v2';
  for (const id of ['a', 'c']) await fleet.inState(id, 'done');
  a.killAgent();
  await fleet.pass(2 * minuteMs);
  await fleet.run(fleet.operator.decommission('a', 'it is dead'));
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['v2']);
});

/** Lets the installer of a machine report these packages once. */
function takeBack({ installer }: Machine, found): void {
  installer.reportRollbacks = async (report) => {
    if (await report({ downgraded: [], removed: [], ...found })) delete installer.reportRollbacks;
  };
}

test('a downgraded package that is on hold is blocked, even while the host may not reboot', async (t) => {
  const { fleet, a } = await start(t, 'web');
  offer(a, ['libc=2']);
  await fleet.inState('a', 'done');
  Object.assign(a, { obstacle: async () => ({ cause: 'booting', why: 'a job hangs' }) });
  takeBack(a, { downgraded: ['libc=2'] });
  await fleet.pass(2 * minuteMs);
  assert.deepEqual(await blocksAndHaltsOf(fleet), ['libc=2']);
});

test('a package that the canary no longer has goes to one more host alone', async (t) => {
  const { fleet, a, b } = await start(t, 'web', { limit: { count: 2 } });
  const c = add(fleet, 'c', 'web');
  offer(a, ['nginx=2']);
  await fleet.inState('a', 'done');
  const others = [b, c].map((machine) => offer(machine, ['nginx=2']));
  takeBack(a, { removed: ['nginx=2'] });
  await fleet.pass(canaryForMs);
  assert.deepEqual(
    [others.flatMap(({ pending }) => pending), await blocksAndHaltsOf(fleet)],
    [['nginx=2'], []],
  );
});

test('a package that an installation skips counts as neither tested nor downgraded', async (t) => {
  const { fleet, a } = await start(t, 'web');
  const state = offer(a, ['kept=2', 'libc=2']);
  a.installer.install = async () => {
    state.pending = ['kept=2'];
    return { isDone: true };
  };
  const { hosts } = await fleet.until(({ hosts }) => hosts[0].installed !== undefined);
  await fleet.pass(2 * minuteMs);
  assert.deepEqual([hosts[0].installed.packages, await blocksAndHaltsOf(fleet)], [['libc=2'], []]);
});

test('a service that an update has killed must run after the next reboot too', async (t) => {
  const { fleet, a, b } = await start(t, 'web');
  a.habits.services = ['nginx', 'worker'];
  await passV2(fleet, a, b);
  a.habits.services = ['nginx'];
  await fleet.pass(3 * verifyWithinMs);
  a.habits.installed = 'v3';
  await fleet.run(fleet.operator.now('a'));
  await fleet.inState('a', 'failed');
  assert.match((await fleet.host('a')).failure.reason, /worker/);
});

for (const canary of ['web', undefined]) {
  test(`downgrading a failed host leaves one block, ${canary ? 'with' : 'without'} a canary`, async (t) => {
    const { fleet, a } = await start(t, 'web', { canary });
    const state = offer(a, ['curl=2', 'libc=2']);
    await fleet.inState('a', 'verifying');
    a.failChecks('dead');
    await fleet.inState('a', 'failed');
    state.pending = ['libc=2'];
    takeBack(a, { downgraded: ['libc=2'] });
    a.failChecks(undefined);
    await fleet.pass(2 * canaryForMs);
    const stop = canary ? 'curl=2+1more' : 'libc=2';
    assert.deepEqual([await blocksAndHaltsOf(fleet), state.pending], [[stop], ['libc=2']]);
  });
}
