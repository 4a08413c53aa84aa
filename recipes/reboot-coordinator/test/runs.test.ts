/** `lockstep reboot run` in simulated fleets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { patchReport } from '@lockstep/reboot-coordinator/internal/description';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { startFleet } from './support/fleet.ts';
import { deploys } from './support/runs/deploys.ts';

const minuteMs = 60_000;
const notReady = () => ({ isGreen: false, why: 'connection refused' });

for (const seed of seedsToRun([1, 2, 3, 4])) {
  test(`deploys roll through a kernel rollout, and a bad one stops (seed ${seed})`, async () => {
    assert.deepEqual((await deploys(seed, new Random(seed))).violations, []);
  });
}

async function start(t, policy = {}) {
  const fleet = await startFleet(t, { heartbeatMs: 5_000 });
  await fleet.group('web', { limit: { count: 1 }, ...policy });
  const machines = fleet.addGroup('web', 3, { verifyWithinMs: minuteMs });
  await fleet.pass(30_000);
  return { fleet, machines, first: machines[0], second: machines[1] };
}

test('rules for reboots do not delay a run, and the reboot request survives it', async (t) => {
  const policy = {
    windows: ['2099-01-01 00:00-01:00'],
    conditions: ['key:a'],
    gapMs: 60 * minuteMs,
  };
  const { fleet, first, second } = await start(t, policy);
  fleet.unmet = 'an alert is firing';
  for (const scope of ['fleet', { group: 'web' }, { host: 'web-1' }])
    await fleet.run(fleet.operator.pause(scope, 'a sale'));
  first.habits.installed = 'v2';
  const before = await fleet.inState('web-1', 'waiting');
  const callers = [first.runs.start(), second.runs.start()];
  await fleet.pass(5_000);
  assert.deepEqual(
    patchReport(await fleet.status()).waiting.map(({ id }) => id),
    ['web-1'],
  );
  assert.ok(callers.some(({ reply }) => reply.why === 'group "web" has 1 of 1 slots in use'));
  await fleet.pass(minuteMs);
  assert.deepEqual(
    callers.map(({ reply }) => reply.kind),
    ['done', 'done'],
  );
  const { request, since } = await fleet.host('web-1');
  assert.deepEqual(
    [request.at, request.target, since, first.boots],
    [before.request.at, 'v2', before.since, 1],
  );
});

test('the pause after a restore delays a run', async (t) => {
  const { fleet, first } = await start(t);
  await fleet.run(fleet.client.put('reboot/store', '{"clusterId":"another"}'));
  fleet.addCoordinator();
  await fleet.until(({ paused }) => paused !== undefined);
  const caller = first.runs.start();
  await fleet.pass(minuteMs);
  assert.match(caller.reply.why, /the store was restored/);
});

test('a run pauses the canary period', async (t) => {
  const { fleet, first, second } = await start(t, { canary: 'web', canaryForMs: 5 * minuteMs });
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'done');
  second.habits.installed = 'v2';
  await fleet.pass(3 * minuteMs);
  first.runs.start({ ms: 4 * minuteMs });
  await fleet.pass(5.5 * minuteMs);
  assert.equal(second.boots, 1);
  await fleet.pass(1.5 * minuteMs);
  assert.equal(second.running, 'v2');
});

for (const [state, how, expected] of [
  ['unhealthy', 'one at a time', [1, 1, 1]],
  ['out of rotation', 'all at once', [3, 3, 3]],
]) {
  test(`hotfixes go ${how} when all hosts are ${state}`, async (t) => {
    const { fleet, machines } = await start(t);
    const { isReady } = machines[0].habits;
    for (const machine of machines) {
      machine.failChecks('expired certificate');
      if (state === 'out of rotation') machine.habits.isReady = notReady;
    }
    await fleet.pass(30_000);
    const holders = [];
    const callers = machines.map((machine) =>
      machine.runs.start({
        does() {
          holders.push(fleet.monitor.holders.length);
          machine.failChecks(undefined);
          machine.habits.isReady = isReady;
        },
      }),
    );
    await fleet.pass(2 * minuteMs);
    assert.deepEqual(
      [holders, callers.map(({ reply }) => reply.kind)],
      [expected, ['done', 'done', 'done']],
    );
  });
}

test('behind a load balancer that may fail open, hotfixes wait until one host is healthy', async (t) => {
  const fleet = await startFleet(t, { heartbeatMs: 5_000 });
  await fleet.group('web', { limit: { count: 1 } });
  const abilities = async () => ({ knowsTarget: true, hasChecks: true, askedBy: 'http' });
  const machines = ['web-1', 'web-2', 'web-3', 'web-4'].map((id) =>
    Object.assign(fleet.add(id, { group: 'web', verifyWithinMs: minuteMs }), { abilities }),
  );
  await fleet.pass(30_000);
  const { isReady } = machines[0].habits;
  for (const machine of machines) {
    machine.failChecks('the database is down');
    machine.habits.isReady = notReady;
  }
  await fleet.pass(30_000);
  const holders = [];
  const callers = machines.map((machine) =>
    machine.runs.start({
      ms: minuteMs,
      does() {
        holders.push(fleet.monitor.holders.length);
        machine.failChecks(undefined);
        machine.habits.isReady = isReady;
      },
    }),
  );
  await fleet.pass(50_000);
  assert.deepEqual(holders, [1]);
  await fleet.pass(2 * minuteMs);
  assert.deepEqual(
    [holders.at(-1), callers.map(({ reply }) => reply.kind)],
    [3, Array(4).fill('done')],
  );
});

test("behind a load balancer that may fail open, a group's only host gets its hotfix immediately", async (t) => {
  const { fleet, first } = await start(t);
  await fleet.run(fleet.operator.setFleet({ limit: { count: 1 } }));
  await fleet.group('db', { limit: { count: 1 } });
  const abilities = async () => ({ knowsTarget: true, hasChecks: true, askedBy: 'http' });
  const only = Object.assign(fleet.add('db-1', { group: 'db' }), { abilities });
  await fleet.pass(minuteMs);
  first.runs.start({ ms: 10 * minuteMs });
  await fleet.pass(10_000);
  only.failChecks('the database is down');
  only.habits.isReady = notReady;
  await fleet.pass(30_000);
  let holders = 0;
  only.runs.start({ does: () => (holders = fleet.monitor.holders.length) });
  await fleet.pass(30_000);
  assert.equal(holders, 2);
});

test('a run that is withdrawn at the last moment is not recorded as a deploy, or as a failure', async (t) => {
  const { fleet, first, second } = await start(t);
  const caller = first.runs.start();
  const { reply } = first.runs;
  first.runs.reply = (id, answer) => {
    caller.isAbandoned ||= answer.kind === 'start';
    return reply.call(first.runs, id, answer);
  };
  await fleet.pass(1_000);
  const other = second.runs.start();
  await fleet.pass(2 * minuteMs);
  const done = (await fleet.history()).filter(({ kind }) => kind === 'done');
  assert.deepEqual(done.map(({ reason }) => reason).sort(), [
    'reboot run: ./deploy.sh (ann)',
    'reboot run: ./deploy.sh (ann); the command was not run',
  ]);
  assert.deepEqual([caller.startedAt, other.reply.kind], [undefined, 'done']);
});

test('only a host that is out of rotation runs beside a slot in progress', async (t) => {
  const {
    fleet,
    machines: [first, second, third],
  } = await start(t);
  first.runs.start({ ms: 10 * minuteMs });
  await fleet.pass(10_000);
  for (const machine of [second, third]) machine.failChecks('the cluster is degraded');
  third.habits.isReady = notReady;
  await fleet.pass(30_000);
  const callers = [second.runs.start(), third.runs.start()];
  await fleet.pass(30_000);
  assert.deepEqual(
    callers.map(({ stage }) => stage),
    ['waiting', 'exited'],
  );
});

test('a host that an update has broken is drained for a fix in the slot that it holds', async (t) => {
  const { fleet, first } = await start(t);
  Object.assign(first.habits, { installed: 'v2', comesUp: () => first.failChecks('broken') });
  await fleet.inState('web-1', 'failed');
  const useless = first.runs.start();
  await fleet.pass(5_000);
  assert.deepEqual([useless.stage, (await first.machine()).isDrained], ['started', true]);
  await fleet.pass(2 * minuteMs);
  const fix = first.runs.start({ does: () => first.failChecks(undefined) });
  await fleet.pass(minuteMs);
  assert.deepEqual(
    [useless.reply.kind, fix.reply.kind, fleet.monitor.released],
    ['failed', 'done', ['1']],
  );
});

test('a forgotten shell raises an alert, and stays drained even if its slot is released', async (t) => {
  const { fleet, first } = await start(t, { overdueAfterMs: 2 * minuteMs, canary: 'web' });
  const shell = first.runs.start({ ms: 60 * minuteMs });
  await fleet.inState('web-1', 'overdue');
  const { incidents, groups } = await fleet.status();
  assert.match(incidents[0].problems[0].why, /running a command since/);
  assert.equal(groups[0].isHalted, false);
  fleet.monitor.stop();
  await fleet.run(fleet.operator.release('web-1', 'stuck'));
  first.killAgent();
  first.startAgent();
  await fleet.pass(2 * minuteMs);
  assert.equal((await first.machine()).isDrained, true);
  shell.exit();
  await fleet.pass(minuteMs);
  assert.deepEqual([(await first.machine()).isDrained, shell.reply.kind], [false, 'failed']);
});

test('without a store, or if the drain fails, nothing runs', async (t) => {
  const { fleet, first, second } = await start(t);
  first.habits.drains = () => ({ isDone: false, why: 'no route' });
  second.cutOff(true);
  const callers = [first.runs.start(), second.runs.start()];
  await fleet.pass(25_000);
  second.cutOff(false);
  await fleet.pass(2 * minuteMs);
  assert.deepEqual(
    callers.map(({ stage, reply }) => [stage, reply.kind, reply.why.split(':')[0]]),
    [
      ['waiting', 'rejected', 'draining failed'],
      ['waiting', 'rejected', 'the store is unavailable'],
    ],
  );
  assert.deepEqual(
    (await fleet.status()).hosts.map(({ state }) => state),
    ['idle', 'idle', 'idle'],
  );
});

test('runs on one host take turns, and never quarantine it', async (t) => {
  const { fleet, first } = await start(t);
  const callers = Array.from({ length: 5 }, () => first.runs.start({ ms: 0 }));
  await fleet.pass(2 * minuteMs);
  assert.deepEqual(new Set(callers.map(({ reply }) => reply.kind)), new Set(['done']));
  first.need({ needed: 'yes', reason: 'libc' });
  await fleet.inState('web-1', 'rebooting');
});

test('a host that has finished its run does not reboot ahead of waiting runs', async (t) => {
  const { fleet, machines } = await start(t);
  await fleet.run(fleet.operator.pause('fleet', 'until the runs are waiting'));
  for (const machine of machines) machine.habits.installed = 'v2';
  for (const id of ['web-1', 'web-2', 'web-3']) await fleet.inState(id, 'waiting');
  const boots = [];
  for (const { runs, habits } of machines) {
    const { checks } = habits;
    const does = () => {
      boots.push(machines.map((machine) => machine.boots));
      // This host is now the last to respond when the coordinator asks for fresh results.
      habits.checks = () =>
        new Promise((resolve) => fleet.cluster.clock.after(1_000, resolve)).then(checks);
    };
    runs.start({ ms: 20_000, does });
  }
  await fleet.pass(5_000);
  await fleet.run(fleet.operator.resume('fleet'));
  await fleet.pass(8 * minuteMs);
  assert.deepEqual(boots, Array(3).fill([1, 1, 1]));
  assert.ok(machines.every(({ running }) => running === 'v2'));
});

test('a reboot follows a run without giving back its slot', async (t) => {
  const { fleet, first } = await start(t);
  first.runs.start({ ms: 20_300, does: () => Object.assign(first.habits, { installed: 'v2' }) });
  await fleet.pass(2 * minuteMs);
  assert.equal(first.running, 'v2');
  assert.deepEqual(
    first.said.filter((line) => line.includes('returning the slot')),
    [],
  );
});

test('runs that keep interrupting a drain raise no problem and cause no backoff', async (t) => {
  const { fleet, first } = await start(t);
  const { drains } = first.habits;
  first.habits.drains = (...args) =>
    new Promise((resolve) => fleet.cluster.clock.after(5_300, resolve)).then(() => drains(...args));
  first.habits.installed = 'v2';
  for (let round = 0; round < 3; round++) {
    await fleet.inState('web-1', 'draining');
    const caller = first.runs.start();
    await fleet.until(() => caller.reply?.kind === 'done');
    assert.deepEqual([first.boots, (await fleet.host('web-1')).problems], [1, []]);
  }
  await fleet.pass(minuteMs);
  assert.equal(first.running, 'v2');
});
