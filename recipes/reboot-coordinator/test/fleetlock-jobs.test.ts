/** Jobs that take a FleetLock slot in a group of agents that is its own canary. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FleetLock } from '../src/fleetlock/fleet-lock.ts';
import { startFleet } from './support/fleet.ts';

const minuteMs = 60_000;

async function start(t, agents = 2) {
  const fleet = await startFleet(t, { heartbeatMs: 5_000 });
  const times = { canaryForMs: 5 * minuteMs, overdueAfterMs: 2 * minuteMs };
  await fleet.group('web', { limit: { count: 1 }, canary: 'web', ...times });
  const machines = fleet.addGroup('web', agents, { verifyWithinMs: 30_000 });
  for (const machine of machines)
    machine.nextVersion = async () => ({ target: machine.habits.installed });
  await fleet.pass(minuteMs);
  const lock = new FleetLock(fleet.cluster.client());
  const job = async (ms = 0, id = 'deploy') => {
    const call = { id, group: 'web', signal: new AbortController().signal };
    const { status } = await fleet.run(lock.preReboot(call));
    await fleet.pass(ms);
    if (status === 200) await fleet.run(lock.steadyState(call));
    return status;
  };
  const updateLibc = () => {
    for (const machine of machines) {
      machine.need({ needed: 'yes', reason: 'libc', target: 'v1' });
      machine.habits.comesUp = () => machine.need(undefined);
    }
  };
  const rebooted = () => machines.filter(({ boots }) => boots > 1).length;
  return { fleet, machines, job, updateLibc, rebooted };
}

test('a job delays neither its next run nor a reboot, even after it was overdue', async (t) => {
  const { fleet, job, updateLibc, rebooted } = await start(t);
  assert.deepEqual([await job(), await job(3 * minuteMs)], [200, 200]);
  updateLibc();
  await fleet.pass(minuteMs);
  assert.equal(rebooted(), 1);
  await fleet.pass(6 * minuteMs);
  assert.equal(rebooted(), 2);
});

test('a job does not pass a canary period for the hosts', async (t) => {
  const { fleet, machines, job, updateLibc, rebooted } = await start(t);
  for (const { id } of machines) await fleet.run(fleet.operator.pause({ host: id }, 'not yet'));
  updateLibc();
  await fleet.pass(minuteMs);
  assert.equal(await job(), 200);
  await fleet.pass(6 * minuteMs);
  for (const { id } of machines) await fleet.run(fleet.operator.resume({ host: id }));
  await fleet.pass(3 * minuteMs);
  assert.equal(rebooted(), 1);
});

test('a job does not turn a blocked version into a halted rollout', async (t) => {
  const {
    fleet,
    machines: [first],
    job,
  } = await start(t);
  Object.assign(first.habits, { installed: 'v2', comesUp: () => first.failChecks('broken') });
  await fleet.inState(first.id, 'failed');
  first.failChecks(undefined);
  await fleet.inState(first.id, 'done');
  assert.equal(await job(), 200);
  assert.equal((await fleet.status()).groups[0].isHalted, false);
});

test('without agents, a FleetLock canary that asks again still finishes its period', async (t) => {
  const { fleet, job } = await start(t, 0);
  assert.deepEqual([await job(0, 'a'), await job(0, 'a'), await job(0, 'b')], [200, 423, 423]);
  await fleet.pass(5 * minuteMs);
  assert.equal(await job(0, 'b'), 200);
});
