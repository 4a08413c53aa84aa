/** One more deploy to all hosts fixes a bad one, and nothing else does. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { startFleet } from './support/fleet.ts';

const minuteMs = 60_000;
const breaks = (machine) => ({ ms: 2_000, does: () => machine.failChecks('broken') });
const fixes = (machine) => ({ ms: 2_000, does: () => machine.failChecks(undefined) });
const outcomesOf = (callers) => callers.map(({ reply }) => reply.kind);

/** The checks get their default of ten minutes to pass. */
async function start(t, policy = {}) {
  const fleet = await startFleet(t, { heartbeatMs: 5_000 });
  await fleet.group('web', { limit: { count: 1 }, ...policy });
  const machines = fleet.addGroup('web', 3, { checkEveryMs: 5_000 });
  await fleet.pass(30_000);
  const deploy = (commandFor, some = machines) =>
    some.map((one) => one.runs.start(commandFor(one)));
  const finish = async (callers, maxMs = 3 * minuteMs) => {
    await fleet.cluster.advanceUntil(() => callers.every(({ isOver }) => isOver), maxMs);
    return outcomesOf(callers);
  };
  /** Resolves a second after a bad command has exited on web-1. */
  const breakFirst = async (command = breaks(machines[0])) => {
    const bad = machines[0].runs.start(command);
    await fleet.cluster.advanceUntil(() => bad.stage === 'exited', minuteMs);
    await fleet.pass(1_000);
    return bad;
  };
  return { fleet, machines, healthy: machines.slice(1), deploy, finish, breakFirst };
}

test('a fix takes over the slot, fails the earlier run and rejects those that waited for it', async (t) => {
  const { fleet, machines, healthy, deploy, finish } = await start(t);
  const bad = [...deploy(breaks, [machines[0]])];
  await fleet.inState('web-1', 'draining');
  bad.push(...deploy(breaks, healthy));
  await fleet.inState('web-1', 'verifying');
  const fix = deploy(fixes);
  assert.deepEqual(await finish(fix), ['done', 'done', 'done']);
  assert.deepEqual(outcomesOf(bad), ['failed', 'rejected', 'rejected']);
});

test('with free slots, a bad fix still reaches only the broken host', async (t) => {
  const { deploy, finish, breakFirst } = await start(t, { limit: { count: 2 } });
  await breakFirst();
  const fix = deploy(breaks);
  assert.deepEqual(await finish(fix, 13 * minuteMs), ['failed', 'rejected', 'rejected']);
});

test('a late run of the bad deploy is not mistaken for part of a later fix', async (t) => {
  const { fleet, machines, deploy, finish, breakFirst } = await start(t);
  await breakFirst();
  const [late] = deploy(breaks, [machines[1]]);
  await fleet.pass(2 * minuteMs);
  assert.deepEqual(await finish(deploy(fixes)), ['done', 'done', 'done']);
  assert.equal(late.reply.kind, 'rejected');
});

for (const [what, command, settleMs] of [
  ['is broken', undefined, 11 * minuteMs],
  ['is healthy after a failed command', { error: 'exit code 1' }, 0],
]) {
  test(`healthy hosts give up after a minute if no run arrives on a host that ${what}`, async (t) => {
    const { fleet, healthy, deploy, finish, breakFirst } = await start(t);
    await breakFirst(command);
    await fleet.pass(settleMs);
    const others = deploy(fixes, healthy);
    await fleet.pass(50_000);
    for (const { reply } of others) assert.match(reply.why, /web-1, which must get the fix first/);
    assert.deepEqual(await finish(others, minuteMs), ['rejected', 'rejected']);
  });
}

test('a second deploy does not fail a service that is slow to start', async (t) => {
  const { fleet, machines, deploy, finish, breakFirst } = await start(t);
  const first = await breakFirst();
  const second = deploy(fixes);
  await fleet.pass(45_000);
  machines[0].failChecks(undefined);
  assert.deepEqual(await finish([first, ...second]), ['done', 'done', 'done', 'done']);
});

for (const [failingMs, blocked] of [
  [9 * minuteMs, []],
  [Number.POSITIVE_INFINITY, ['v2']],
]) {
  test(`a run after a reboot waits for the normal result, which ${blocked.length > 0 ? 'blocks a bad update' : 'lets a slow boot finish'}`, async (t) => {
    const { fleet, machines, deploy, finish } = await start(t, { canary: 'web' });
    const [first] = machines;
    Object.assign(first.habits, { installed: 'v2', comesUp: () => first.failChecks('broken') });
    await fleet.inState('web-1', 'verifying');
    const fix = deploy(fixes, [first]);
    if (Number.isFinite(failingMs))
      fleet.cluster.clock.after(failingMs, () => first.failChecks(undefined));
    assert.deepEqual(await finish(fix, 12 * minuteMs), ['done']);
    const { blockedVersions } = await fleet.status();
    assert.deepEqual(
      blockedVersions.map(({ version }) => version),
      blocked,
    );
  });
}

const alarmsIn = async (fleet) =>
  (await fleet.history()).map(({ kind }) => kind).filter((kind) => /fail|still|block/.test(kind));

test('a bad deploy that keeps being retried becomes an incident, and stays one until it is fixed', async (t) => {
  const { fleet, machines, deploy, finish, breakFirst } = await start(t);
  await breakFirst();
  const incidents = [];
  for (let retry = 0; retry < 8; retry++) {
    deploy(breaks, [machines[0]]);
    await fleet.pass(2 * minuteMs);
    incidents.push((await fleet.status()).incidents.length);
  }
  assert.deepEqual(incidents, [0, 0, 0, 0, 0, 0, 1, 1]);
  assert.deepEqual(await alarmsIn(fleet), ['failed']);
  assert.deepEqual(await finish(deploy(fixes)), ['done', 'done', 'done']);
  assert.deepEqual((await fleet.status()).incidents, []);
});

test('a takeover is an incident only if the newer run fails too', async (t) => {
  const { fleet, deploy, finish, breakFirst } = await start(t);
  const first = await breakFirst();
  const second = deploy(breaks);
  assert.deepEqual(await finish([first], 90_000), ['failed']);
  await fleet.pass(9 * minuteMs);
  assert.deepEqual([await alarmsIn(fleet), (await fleet.status()).incidents], [[], []]);
  assert.deepEqual(await finish(second), ['failed', 'rejected', 'rejected']);
  assert.deepEqual(await alarmsIn(fleet), ['failed']);
  assert.equal((await fleet.status()).incidents[0].kind, 'failed');
});

test('a takeover does not blame the update of a canary that was failing before', async (t) => {
  const { fleet, machines, deploy, finish, breakFirst } = await start(t, { canary: 'web' });
  machines[0].habits.installed = 'v2';
  await fleet.inState('web-1', 'done');
  machines[0].failChecks('the database is down');
  await fleet.pass(minuteMs);
  await breakFirst();
  assert.deepEqual(await finish(deploy(fixes, [machines[0]])), ['done']);
  assert.deepEqual((await fleet.status()).blockedVersions, []);
});

test('a host that is out of service gets its hotfix despite an unreachable load balancer', async (t) => {
  const { fleet, machines, deploy, finish } = await start(t);
  const [first, second] = machines;
  const { isReady } = first.habits;
  for (const machine of [first, second]) {
    Object.assign(machine, { backends: async () => ({ fault: 'no stats page' }) });
    machine.habits.drains = () => ({ isDone: false, why: 'no confirmation' });
  }
  first.failChecks('broken');
  first.habits.isReady = () => ({ isGreen: false, why: 'connection refused' });
  await fleet.pass(30_000);
  const does = () => {
    first.failChecks(undefined);
    first.habits.isReady = isReady;
  };
  assert.deepEqual(await finish([first.runs.start({ does })], minuteMs), ['done']);
  assert.deepEqual(await finish(deploy(fixes, [second]), 6 * minuteMs), ['rejected']);
});

test('a drain stops waiting for a load balancer whose host is decommissioned meanwhile', async (t) => {
  const { fleet, machines, deploy, finish } = await start(t);
  await fleet.group('lb', { limit: { count: 1 } });
  const [balancer] = fleet.addGroup('lb', 1);
  await fleet.pass(30_000);
  const confirmed = new EventEmitter();
  const [confirmation, drain] = [once(confirmed, 'drain'), machines[0].drain.bind(machines[0])];
  Object.assign(machines[0], {
    drain: (...args) => confirmation.then(() => drain(...args)),
    retireBalancers: async (isInFleet) => (await isInFleet('lb-1')) || confirmed.emit('drain'),
  });
  const callers = deploy(fixes, [machines[0]]);
  await fleet.pass(minuteMs);
  assert.equal(callers[0].stage, 'waiting');
  balancer.shutDown(0);
  balancer.remove();
  await fleet.run(fleet.operator.decommission('lb-1', 'it was replaced'));
  assert.deepEqual(await finish(callers, minuteMs), ['done']);
});
