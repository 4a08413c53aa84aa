/** A host that isn't ready can't be undrained, which must not hold up the run that repairs it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { startFleet } from './support/fleet.ts';

const minuteMs = 60_000;

async function start(t) {
  const fleet = await startFleet(t, { heartbeatMs: 5_000 });
  await fleet.group('web', { limit: { count: 1 } });
  const machines = fleet.addGroup('web', 3);
  for (const { habits } of machines)
    habits.drains = () => pause(fleet.client.clock, 10_000).then(() => ({ isDone: true }));
  await fleet.pass(minuteMs);
  return { fleet, first: machines[0], second: machines[1] };
}

/** Returns a command that repairs the host. */
function breakService(machine, { isServing = false } = {}) {
  const { isReady } = machine.habits;
  machine.failChecks('the database is down');
  if (!isServing) machine.habits.isReady = () => ({ isGreen: false, why: 'HTTP 503' });
  return {
    does() {
      machine.failChecks(undefined);
      machine.habits.isReady = isReady;
    },
  };
}

test('a hotfix for a host that is out of rotation does not cancel one that is draining', async (t) => {
  const { fleet, first, second } = await start(t);
  const fixes = [breakService(first, { isServing: true }), breakService(second)];
  await fleet.pass(30_000);
  const callers = [first.runs.start(fixes[0])];
  await fleet.inState('web-1', 'draining');
  callers.push(second.runs.start(fixes[1]));
  await fleet.pass(3 * minuteMs);
  const returned = (await fleet.history()).filter(({ kind }) => kind === 'given back');
  assert.deepEqual([returned, callers.map(({ reply }) => reply.kind)], [[], ['done', 'done']]);
});

const interruptions = {
  async 'a hotfix is canceled during its drain'(fleet, machine) {
    const caller = machine.runs.start();
    await fleet.inState('web-1', 'draining');
    caller.isAbandoned = true;
  },
  async 'the slot of a hotfix is released during its drain'(fleet, machine) {
    const caller = machine.runs.start();
    await fleet.inState('web-1', 'draining');
    caller.isAbandoned = true;
    await fleet.run(fleet.operator.release('web-1', 'wrong command'));
  },
};

for (const [name, interrupt] of Object.entries(interruptions)) {
  test(`the next run repairs the host promptly after ${name}`, async (t) => {
    const { fleet, first } = await start(t);
    const fix = breakService(first);
    await fleet.pass(30_000);
    await interrupt(fleet, first);
    await fleet.pass(30_000);
    const caller = first.runs.start(fix);
    await fleet.pass(3 * minuteMs);
    assert.deepEqual([caller.reply.kind, (await fleet.host('web-1')).state], ['done', 'done']);
  });
}

test('a waiting run leaves a healthy host time to become ready after a canceled drain', async (t) => {
  const { fleet, first } = await start(t);
  const { isReady } = first.habits;
  const canceled = first.runs.start();
  await fleet.inState('web-1', 'draining');
  first.habits.isReady = () => ({ isGreen: false, why: 'starting' });
  canceled.isAbandoned = true;
  const caller = first.runs.start();
  await fleet.pass(45_000);
  first.habits.isReady = isReady;
  await fleet.pass(3 * minuteMs);
  const failures = (await fleet.history()).filter(({ kind }) => kind === 'failed');
  assert.deepEqual([failures, caller.reply.kind], [[], 'done']);
});

test('a waiting run still completes if a healthy host is slow to become ready after a canceled drain', async (t) => {
  const { fleet, first, second } = await start(t);
  const { isReady } = first.habits;
  const canceled = first.runs.start();
  await fleet.inState('web-1', 'draining');
  first.habits.isReady = () => ({ isGreen: false, why: 'starting' });
  canceled.isAbandoned = true;
  const callers = [first.runs.start()];
  await fleet.pass(10_000);
  callers.push(second.runs.start());
  await fleet.pass(4 * minuteMs);
  first.habits.isReady = isReady;
  await fleet.pass(3 * minuteMs);
  const results = callers.map(({ reply }) => reply.kind);
  assert.deepEqual([results, (await fleet.host('web-1')).state], [['done', 'done'], 'done']);
});

test('lowering the limit does not cancel a hotfix that is draining', async (t) => {
  const { fleet, first, second } = await start(t);
  await fleet.group('web', { limit: { count: 2 } });
  await fleet.pass(20 * minuteMs);
  const callers = [second.runs.start({ ms: 2 * minuteMs })];
  await fleet.pass(30_000);
  const fix = breakService(first, { isServing: true });
  await fleet.pass(30_000);
  callers.push(first.runs.start(fix));
  await fleet.inState('web-1', 'draining');
  await fleet.group('web', { limit: { count: 1 } });
  await fleet.pass(3 * minuteMs);
  const returned = (await fleet.history()).filter(({ kind }) => kind === 'given back');
  assert.deepEqual([returned, callers.map(({ reply }) => reply.kind)], [[], ['done', 'done']]);
});
