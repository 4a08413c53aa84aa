import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { Agent } from '@lockstep/reboot-coordinator';
import { delayText, hostLines } from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus } from '@lockstep/reboot-coordinator/internal/policy';
import { startFleet, type TestFleet } from './support/fleet.ts';

const hourMs = 3_600_000;

async function ready(fleet: TestFleet, count: number): Promise<void> {
  await fleet.until(({ hosts }) => hosts.filter(({ isAlive }) => isAlive).length === count);
}

test('a host keeps its place in the queue and its grant when it repeats its request', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [first, second, third] = fleet.addGroup('web', 3);
  assert.ok(first && second && third);
  await ready(fleet, 3);
  first.habits.drains = () => new Promise(() => {});
  first.habits.installed = 'v2';
  const { slot } = await fleet.inState('web-1', 'draining');
  second.habits.installed = 'v2';
  await fleet.inState('web-2', 'waiting');
  third.habits.installed = 'v2';
  await fleet.inState('web-3', 'waiting');
  // Repeat the request with another reason, and after a restart of the agent.
  second.habits.installed = 'v3';
  second.killAgent();
  second.startAgent();
  first.killAgent();
  first.startAgent();
  await fleet.until(({ hosts }) => hosts.some(({ request }) => request?.target === 'v3'));
  await fleet.pass(60_000);
  assert.equal((await fleet.host('web-1')).slot?.id, slot?.id);
  assert.equal((await fleet.host('web-2')).position, 1);
  assert.equal((await fleet.host('web-3')).position, 2);
});

test('a host returns its slot when its drain command fails, and the next host gets the slot', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [first, second] = fleet.addGroup('web', 2);
  assert.ok(first && second);
  await ready(fleet, 2);
  let undrained = 0;
  first.habits.undrains = () => {
    undrained++;
    return { isDone: true };
  };
  first.habits.drains = () => ({ isDone: false, why: 'a migration is stuck' });
  first.habits.installed = 'v2';
  const back = await fleet.until(({ hosts }) =>
    hosts.some(
      ({ id, whyNot = [] }) => id === 'web-1' && whyNot.some(({ kind }) => kind === 'later'),
    ),
  );
  const why = back.hosts.find(({ id }) => id === 'web-1')?.whyNot ?? [];
  assert.match(why[0]?.message ?? '', /a migration is stuck/);
  assert.ok(undrained >= 1, 'it was left drained');
  second.habits.installed = 'v2';
  await fleet.inState('web-2', 'done');
  first.habits.drains = () => ({ isDone: true });
  await fleet.inState('web-1', 'done');
});

test('a host waits longer after each failed drain, until an operator request or another cause', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [host] = fleet.addGroup('web', 1);
  assert.ok(host);
  await ready(fleet, 1);
  let drains = 0;
  host.habits.drains = () => {
    drains++;
    return { isDone: false, why: 'a pod is protected' };
  };
  const pauseAfter = async (count: number): Promise<number> => {
    await fleet.until(
      ({ hosts }) => drains === count && hosts[0]?.whyNot?.[0]?.kind === 'later',
      hourMs,
    );
    const { request, since } = await fleet.host('web-1');
    return ((request?.notBefore ?? 0) - since) / 60_000;
  };
  host.need({ needed: 'yes', reason: 'kernel' });
  assert.equal(await pauseAfter(1), 5);
  assert.equal(await pauseAfter(2), 10);
  assert.ok(host.said.includes('retrying in 10 min'));
  // The record keeps the pause for the next run of the agent.
  host.killAgent();
  host.startAgent();
  assert.equal(await pauseAfter(3), 20);
  await fleet.run(fleet.operator.now('web-1', 'the budget was corrected'));
  assert.equal(await pauseAfter(4), 5);
  assert.equal(await pauseAfter(5), 10);
  host.need({ needed: 'yes', reason: 'libc' });
  await fleet.until(({ hosts }) => hosts[0]?.request?.reason === 'libc');
  assert.equal(await pauseAfter(5), 5);
});

test('a host also waits longer if its checks fail after each failed drain', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [host] = fleet.addGroup('web', 1);
  assert.ok(host);
  await ready(fleet, 1);
  const drainedAt: number[] = [];
  host.habits.drains = () => {
    drainedAt.push(fleet.cluster.now);
    host.failChecks('the service starts');
    fleet.cluster.clock.after(20_000, () => host.failChecks(undefined));
    return { isDone: false, why: 'a pod is protected' };
  };
  host.need({ needed: 'yes', reason: 'kernel' });
  await fleet.until(() => drainedAt.length === 3, hourMs);
  const [first = 0, second = 0, third = 0] = drainedAt;
  assert.ok(second - first < 6 * 60_000);
  assert.ok(third - second >= 10 * 60_000);
});

test('a grant is released when the host does not use it in time', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, startWithinMs: 30_000, writeOff: 1 });
  const [first, second] = fleet.addGroup('web', 2, { ttl: 120 });
  assert.ok(first && second);
  await ready(fleet, 2);
  await fleet.run(fleet.operator.pause('fleet', 'until both are waiting'));
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'waiting');
  second.habits.installed = 'v2';
  await fleet.inState('web-2', 'waiting');
  // The agent is disconnected, but its session has not expired.
  first.cutOff(true);
  await fleet.run(fleet.operator.resume('fleet'));
  await fleet.inState('web-1', 'granted');
  await fleet.inState('web-2', 'done');
  const row = (await fleet.history()).find(({ kind }) => kind === 'given back');
  assert.equal(row?.host, 'web-1');
  assert.match(row?.reason ?? '', /did not start draining in time/);
  assert.equal(first.boots, 1);
});

test('a host returns its slot while its reboot command fails, and other hosts continue', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [first, second] = fleet.addGroup('web', 2);
  assert.ok(first && second);
  await ready(fleet, 2);
  first.habits.reboots = { refused: 'an inhibitor of backup blocks it' };
  first.habits.installed = 'v2';
  await fleet.pass(3_600_000);
  const rows = (await fleet.history()).filter(({ host }) => host === 'web-1');
  assert.ok(rows.filter(({ kind }) => kind === 'given back').length >= 2);
  assert.ok(!rows.some(({ kind }) => kind === 'failed'));
  const { whyNot = [] } = await fleet.host('web-1');
  assert.match(whyNot[0]?.message ?? '', /an inhibitor of backup blocks it/);
  second.habits.installed = 'v2';
  await fleet.inState('web-2', 'done');
  first.habits.reboots = 'does';
  await fleet.inState('web-1', 'done', hourMs);
});

test('a host returns its slot when it does not go down after the reboot command', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, breakAfter: 1 });
  const [first] = fleet.addGroup('web', 1, { leaveWithinMs: 60_000 });
  assert.ok(first);
  await ready(fleet, 1);
  first.habits.reboots = 'ignores';
  first.habits.installed = 'v2';
  await fleet.pass(300_000);
  const row = (await fleet.history()).find(({ kind }) => kind === 'given back');
  assert.match(row?.reason ?? '', /did not go down within/);
  assert.ok(!(await fleet.status()).groups.some(({ isHalted }) => isHalted));
});

test('a host is quarantined after repeated reboots for the same cause, and other hosts continue', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, bootsMax: 3 });
  const [first, second] = fleet.addGroup('web', 2);
  assert.ok(first && second);
  await ready(fleet, 2);
  first.need({ needed: 'yes', reason: 'a missing binary' });
  await fleet.until(({ hosts }) =>
    hosts.some(({ id, isQuarantined }) => id === 'web-1' && isQuarantined),
  );
  await fleet.pass(600_000);
  assert.equal(first.boots, 4, 'three reboots, and no more');
  const { whyNot = [] } = await fleet.host('web-1');
  assert.deepEqual(
    whyNot.map(({ kind }) => kind),
    ['quarantined'],
  );
  second.habits.installed = 'v2';
  await fleet.inState('web-2', 'done');
  first.need(undefined);
  await fleet.inState('web-1', 'idle');
});

test('a reboot fails but the slot is released when the host boots into its old version', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, breakAfter: 1 });
  const machines = fleet.addGroup('web', 3);
  await ready(fleet, 3);
  for (const { habits } of machines) {
    habits.boots = (installed) => (installed === 'v2' ? 'v1' : installed);
    habits.installed = 'v2';
  }
  await fleet.until(({ groups }) => groups.some(({ isHalted }) => isHalted));
  await fleet.pass(600_000);
  const failures = (await fleet.history()).filter(({ kind }) => kind === 'failed');
  assert.equal(failures.length, 1);
  assert.match(failures[0]?.reason ?? '', /running v1 instead of v2/);
  assert.equal(machines.filter(({ boots }) => boots > 1).length, 1);
  assert.equal((await fleet.status()).groups[0]?.taken, 0, 'it serves, so it takes no slot');
});

test('a host keeps its slot until its checks have passed for the soak period', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, soakMs: 60_000 });
  const [first, second] = fleet.addGroup('web', 2, { verifyWithinMs: 120_000 });
  assert.ok(first && second);
  await ready(fleet, 2);
  first.habits.installed = 'v2';
  first.habits.comesUp = () => {
    first.habits.checks = () => ({ isGreen: false, why: 'GET /health answers 500' });
  };
  await fleet.inState('web-1', 'verifying');
  second.habits.installed = 'v2';
  const failed = await fleet.inState('web-1', 'failed');
  assert.match(failed.failure?.reason ?? '', /answers 500/);
  assert.ok(failed.slot !== undefined, 'a host that does not serve takes a slot');
  assert.equal((await fleet.host('web-2')).state, 'waiting');
  let flaps = 0;
  first.habits.checks = () =>
    flaps++ < 20 && flaps % 5 === 0 ? { isGreen: false, why: 'flapping' } : { isGreen: true };
  const healthyAt = fleet.cluster.now;
  await fleet.inState('web-1', 'done');
  assert.ok(
    fleet.cluster.now - healthyAt >= 60_000,
    'it was let go before it was healthy for a minute',
  );
  await fleet.inState('web-2', 'done');
});

test('a second machine with the same id is refused, and recorded in the history', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 2 } });
  const first = fleet.add('web-1', { group: 'web' });
  await ready(fleet, 1);
  const clone = fleet.twin('web-1', { group: 'web' });
  await fleet.pass(120_000);
  assert.match(String(clone.agentEnd), /another running machine has ID/);
  assert.ok((await fleet.history()).some(({ kind }) => kind === 'id in use twice'));
  first.habits.installed = 'v2';
  clone.habits.installed = 'v2';
  await fleet.inState('web-1', 'done');
  assert.equal(clone.boots, 1, 'the clone rebooted with the slot of the other');
});

test('a cloned machine is refused while the original is down', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const first = fleet.add('web-1', { group: 'web', credential: 'one' });
  await ready(fleet, 1);
  first.habits.downMs = 300_000;
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'rebooting');
  const clone = fleet.twin('web-1', { group: 'web', credential: 'another' });
  await fleet.pass(100_000);
  assert.match(String(clone.agentEnd), /belongs to another machine/);
  const rebooting = await fleet.host('web-1');
  assert.equal(rebooting.state, 'rebooting');
  assert.match(hostLines(rebooting, 0).join('\n'), /another machine .*decommission web-1$/m);
  clone.startAgent();
  await fleet.pass(100_000);
  const { refusedAt } = await fleet.inState('web-1', 'done');
  assert.equal(refusedAt, undefined);
  const told = (await fleet.history()).filter(({ kind }) => kind === 'id in use twice');
  assert.deepEqual(told.length, 1, 'once for each machine');
  assert.match(
    told[0]?.reason ?? '',
    /its secret is different.*confirm web-1;.*decommission web-1$/,
  );
});

test('an operator confirms a host that returns on other hardware and without its state directory', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const first = fleet.add('web-1', { group: 'web', credential: 'one' });
  const second = fleet.add('web-2', { group: 'web' });
  await ready(fleet, 2);
  await assert.rejects(fleet.run(fleet.operator.confirm('web-1')), /no other machine claims to be/);
  first.habits.comesUp = () => {
    first.credential = 'two';
    first.machine = async () => ({ hardware: 'new board', uptimeMs: 1_000_000 });
  };
  first.habits.installed = 'v2';
  const { slot, running } = await fleet.inState('web-1', 'rebooting');
  await fleet.run(fleet.operator.pause({ host: 'web-1' }, 'the board is new'));
  second.habits.installed = 'v2';
  await fleet.until(({ hosts }) => hosts.some(({ refused = [] }) => refused.length === 1));
  const refused = await fleet.host('web-1');
  assert.match(
    hostLines(refused, fleet.cluster.now).join('\n'),
    /another machine \(boot web-1 boot 2\) claims to be this host: its secret is different, its hardware is different, it was already running before the reboot \(first seen \d+ s ago\); .*confirm web-1; /,
  );
  const { why } = await fleet.run(fleet.operator.confirm('web-1', 'new mainboard'));
  assert.match(why, /secret/);
  const known = await fleet.host('web-1');
  assert.deepEqual([known.state, known.slot, known.running], ['rebooting', slot, running]);
  first.superviseAgent();
  const done = await fleet.inState('web-1', 'done');
  assert.deepEqual([done.credential, done.hardware], ['two', 'new board']);
  assert.deepEqual([done.refusedAt, done.refused], [undefined, undefined]);
  assert.equal(done.earlier?.[0]?.version, 'v1');
  assert.ok(done.paused !== undefined);
  await fleet.inState('web-2', 'done');
  const row = (await fleet.history()).find(({ kind }) => kind === 'confirmed');
  assert.deepEqual([row?.by, row?.grant], ['tester', slot?.id]);
  assert.match(row?.reason ?? '', /boot ID web-1 boot 2 \(its secret.*\): new mainboard$/);
});

test('an operator chooses one of several refused machines, and the others stay refused', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const first = fleet.add('web-1', { group: 'web', credential: 'one' });
  await ready(fleet, 1);
  first.crash(1_000_000);
  const [one, other] = ['two', 'three'].map((credential) =>
    fleet.twin('web-1', { group: 'web', credential }),
  );
  assert.ok(one && other);
  const refusedTwice = async (): Promise<void> => {
    for (const twin of [one, other, one, other]) {
      twin.superviseAgent();
      await fleet.pass(60_000);
    }
  };
  await refusedTwice();
  // After a reboot it is the same machine.
  one.crash(1_000);
  await refusedTwice();
  const { confirm } = fleet.operator;
  const choose = (bootId?: string) =>
    fleet.run(confirm.call(fleet.operator, 'web-1', '', { bootId }));
  const { refused = [] } = await fleet.host('web-1');
  assert.deepEqual(
    refused.map(({ bootId }) => bootId),
    [one.currentBoot, other.currentBoot],
  );
  const shown = hostLines(await fleet.host('web-1'), fleet.cluster.now).join('\n');
  assert.match(shown, /confirm web-1 --boot-id twin 1 of web-1 boot 2;/);
  await assert.rejects(choose(), /several machines claim.*--boot-id twin 1 .*--boot-id twin 2 /);
  await assert.rejects(choose('twin 1 of web-1 boot 1'), /no machine with boot ID/);
  assert.equal((await choose(one.currentBoot)).bootId, one.currentBoot);
  other.superviseAgent();
  await fleet.pass(60_000);
  assert.match(String(other.agentEnd), /its secret is different/);
  one.superviseAgent();
  await fleet.until(({ hosts }) => hosts[0]?.credential === 'two' && hosts[0].isAlive);
  one.remove();
  await fleet.pass(60_000);
  first.boot();
  await fleet.pass(60_000);
  assert.match(String(first.agentEnd), /its secret is different/);
});

test('a machine that was cloned with its state directory does not prove that the original is back', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const first = fleet.add('web-1', { group: 'web', credential: 'one' });
  const second = fleet.add('web-2', { group: 'web' });
  await ready(fleet, 2);
  first.habits.downMs = 600_000;
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'rebooting');
  const clone = fleet.twin('web-1', { group: 'web', credential: 'one' });
  second.habits.installed = 'v2';
  await fleet.pass(300_000);
  assert.match(String(clone.agentEnd), /belongs to another machine: its hardware is different/);
  assert.equal((await fleet.host('web-1')).state, 'rebooting');
  assert.equal(second.boots, 1);
  await fleet.inState('web-1', 'done');
  await fleet.inState('web-2', 'done');
});

test('a host returns with another mainboard, while a copy of its earlier disk is refused', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const first = fleet.add('web-1', { group: 'web', credential: 'one' });
  await ready(fleet, 1);
  first.habits.downMs = 600_000;
  first.habits.installed = 'v2';
  const { slot } = await fleet.inState('web-1', 'rebooting');
  assert.ok(slot?.bootId !== undefined);
  const { id, bootId } = slot;
  const clone = fleet.twin('web-1', { group: 'web', credential: 'one' }, 'new board');
  for (const lastReboot of [
    undefined,
    { grant: 'earlier', bootId },
    { grant: id, bootId: 'other' },
  ]) {
    clone.machine = async () => ({ hardware: 'new board', lastReboot });
    clone.startAgent();
    await fleet.pass(90_000);
    assert.match(String(clone.agentEnd), /its hardware is different/);
  }
  clone.crash();
  const hardware = 'new board';
  first.machine = async () => ({ hardware, lastReboot: { grant: id, bootId } });
  await fleet.inState('web-1', 'done');
  const replaced = ({ hosts }: FleetStatus) => hosts.some((host) => host.hardware === hardware);
  await fleet.until(replaced);
});

test('a host returns when its hardware id reads differently', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const first = fleet.add('web-1', { group: 'web' });
  await ready(fleet, 1);
  const { hardware } = await fleet.host('web-1');
  assert.ok(hardware !== undefined);
  first.habits.comesUp = () => {
    first.machine = async () => ({ hardware: 'in another order', hardwareAliases: [hardware] });
  };
  first.habits.installed = 'v2';
  assert.equal((await fleet.inState('web-1', 'done')).hardware, hardware);
});

test('a boot that began before the reboot does not prove that the host is back', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const first = fleet.add('web-1', { group: 'web' });
  first.habits.hasHardwareId = false;
  await ready(fleet, 1);
  const clone = fleet.twin('web-1', { group: 'web' });
  clone.habits.hasHardwareId = false;
  await fleet.pass(120_000);
  assert.match(String(clone.agentEnd), /another running machine has ID/);
  first.habits.downMs = 600_000;
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'rebooting');
  clone.startAgent();
  await fleet.pass(120_000);
  assert.match(String(clone.agentEnd), /it was already running before the reboot/);
  assert.equal((await fleet.host('web-1')).state, 'rebooting');
  await fleet.inState('web-1', 'done');
});

test('an unhealthy host uses up a slot, and reboots only on request', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [first, second] = fleet.addGroup('web', 2);
  assert.ok(first && second);
  await ready(fleet, 2);
  first.habits.checks = () => ({ isGreen: false, why: 'nginx is down' });
  await fleet.until(({ groups }) => groups.some(({ taken }) => taken === 1));
  assert.equal((await fleet.host('web-1')).whyUnhealthy, 'nginx is down');
  second.habits.installed = 'v2';
  const { whyNot = [] } = await fleet.inState('web-2', 'waiting');
  assert.ok(whyNot.some(({ kind }) => kind === 'full'));
  await fleet.pass(300_000);
  assert.equal(second.boots, 1);
  // The reboot of the first host corrects the fault.
  first.habits.comesUp = () => {
    first.habits.checks = () => ({ isGreen: true });
  };
  first.habits.installed = 'v2';
  await fleet.pass(300_000);
  assert.match(
    (await fleet.host('web-1')).whyNot?.[0]?.message ?? '',
    /nginx is down.*reboot now web-1$/,
  );
  await fleet.run(fleet.operator.now('web-1'));
  await fleet.inState('web-1', 'done');
  await fleet.inState('web-2', 'done');
  assert.equal((await fleet.host('web-1')).whyUnhealthy, undefined);
});

test('a host that returns from a crash uses up a slot until its checks have passed for the soak period', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, soakMs: 60_000 });
  const [first, second] = fleet.addGroup('web', 2);
  assert.ok(first && second);
  await ready(fleet, 2);
  first.habits.downMs = 60_000;
  first.habits.comesUp = () => first.failChecks('the database replays its log');
  first.crash();
  await fleet.until(({ hosts }) => hosts.some(({ id, isAlive }) => id === 'web-1' && !isAlive));
  second.habits.installed = 'v2';
  await fleet.inState('web-2', 'waiting');
  await fleet.until(({ hosts }) => hosts.every(({ isAlive }) => isAlive));
  await fleet.pass(300_000);
  assert.equal(second.boots, 1, 'the service of the other host does not run yet');
  first.failChecks(undefined);
  await fleet.pass(50_000);
  assert.equal(second.boots, 1, 'the soak time has not passed');
  await fleet.inState('web-2', 'done');
});

test('a crashed host uses up a slot until it is back', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [first, second] = fleet.addGroup('web', 2);
  assert.ok(first && second);
  await ready(fleet, 2);
  first.habits.downMs = 300_000;
  first.crash();
  await fleet.until(({ hosts }) => hosts.some(({ id, isAlive }) => id === 'web-1' && !isAlive));
  second.habits.installed = 'v2';
  const waiting = await fleet.inState('web-2', 'waiting');
  assert.deepEqual(
    waiting.whyNot?.map(({ kind }) => kind),
    ['full'],
  );
  await fleet.pass(120_000);
  assert.equal(second.boots, 1);
  await fleet.inState('web-2', 'done');
  const unplanned = (await fleet.history()).filter(({ kind }) => kind === 'unplanned reboot');
  assert.deepEqual(
    unplanned.map(({ host }) => host),
    ['web-1'],
  );
});

test('a drained host is undrained when an operator releases its slot', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, overdueAfterMs: 60_000 });
  const [first] = fleet.addGroup('web', 1);
  assert.ok(first);
  await ready(fleet, 1);
  let undrained = 0;
  first.habits.undrains = () => {
    undrained++;
    return { isDone: true };
  };
  first.habits.drains = () => new Promise(() => {});
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'draining');
  first.killAgent();
  await fleet.inState('web-1', 'overdue');
  await fleet.run(fleet.operator.release('web-1', 'its drain hangs'));
  assert.equal(undrained, 0);
  first.habits.drains = () => ({ isDone: true });
  first.startAgent();
  await fleet.until(({ hosts }) => hosts[0]?.isAlive === true && hosts[0].isDrained !== true);
  assert.equal(undrained, 1);
  await fleet.inState('web-1', 'done');
});

test('a host reboots after a drain that takes longer than overdueAfterMs', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, overdueAfterMs: 60_000 });
  const [first] = fleet.addGroup('web', 1);
  assert.ok(first);
  await ready(fleet, 1);
  first.habits.drains = async () => {
    await pause(fleet.cluster.clock, 300_000);
    return { isDone: true };
  };
  first.habits.installed = 'v2';
  await fleet.inState('web-1', 'done');
  const kinds = (await fleet.history()).map(({ kind }) => kind);
  assert.deepEqual(kinds.slice(1), ['granted', 'draining', 'rebooting', 'verifying', 'done']);
});

test('an agent keeps its poll interval when the reason of the reboot changes in each poll', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [first] = fleet.addGroup('web', 1);
  assert.ok(first);
  await ready(fleet, 1);
  await fleet.run(fleet.operator.pause('fleet', 'to look at it'));
  let looks = 0;
  first.needsReboot = async () => ({ needed: 'yes', reason: `up ${++looks} s` });
  await fleet.inState('web-1', 'waiting');
  const before = looks;
  await fleet.pass(60_000);
  assert.ok(looks - before <= 7, `${looks - before} looks in a minute, of one every 10 s`);
});

test('status says why a host is stuck after its reboot, and that its agent is gone', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, soakMs: 5_000 });
  const [machine] = fleet.addGroup('web', 1);
  assert.ok(machine);
  await ready(fleet, 1);
  machine.habits.comesUp = () => machine.failChecks('the port is closed');
  machine.habits.installed = 'v2';
  await fleet.inState('web-1', 'verifying');
  await fleet.pass(10_000);
  assert.equal(delayText(await fleet.host('web-1')), 'a check is failing: the port is closed');
  machine.killAgent();
  await fleet.pass(100_000);
  assert.equal(
    delayText(await fleet.host('web-1')),
    'its agent is not responding; start the agent',
  );
  machine.failChecks(undefined);
  machine.startAgent();
  const { whyUnhealthy } = await fleet.inState('web-1', 'done');
  assert.equal(whyUnhealthy, undefined);
});

test('a custom host that gives no reasons gets its slot back, and the fleet continues', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, soakMs: 1_000 });
  const [silent, other] = fleet.addGroup('web', 2, { verifyWithinMs: 20_000 });
  assert.ok(silent && other);
  await ready(fleet, 2);
  silent.habits.comesUp = () => {
    silent.habits.checks = () => ({ isGreen: false }) as never;
  };
  silent.habits.installed = 'v2';
  const { failure } = await fleet.inState('web-1', 'failed');
  assert.equal(failure?.reason, 'no reason given');
  silent.habits.checks = () => ({ isGreen: true });
  await fleet.inState('web-1', 'done');
  silent.habits.checks = () => ({ isGreen: false }) as never;
  await fleet.until(({ hosts }) =>
    hosts.some(({ whyUnhealthy }) => whyUnhealthy === 'no reason given'),
  );
  silent.habits.checks = () => ({ isGreen: true });
  other.habits.installed = 'v2';
  await fleet.inState('web-2', 'done');
});

test('a custom host that returns empty versions does not halt the fleet', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  const [silent, other] = fleet.addGroup('web', 2);
  await ready(fleet, 2);
  silent.running = '';
  silent.habits.boots = () => '';
  silent.need({ needed: 'yes', reason: 'a new image', target: '' });
  silent.habits.comesUp = () => silent.need(undefined);
  silent.habits.installed = '';
  const { version } = await fleet.inState('web-1', 'done');
  assert.equal(version, 'unknown');
  other.habits.installed = 'v2';
  await fleet.inState('web-2', 'done');
});

test('an agent refuses texts that would make its record unreadable', async (t) => {
  const fleet = await startFleet(t);
  const [machine] = fleet.addGroup('web', 1);
  assert.ok(machine);
  const options = { id: 'a', group: 'web', host: machine };
  assert.throws(
    () => new Agent(fleet.client, { ...options, zone: '' }),
    /zone is ""; it must be a non-empty string/,
  );
  const bootless = {
    ...options,
    host: Object.assign(Object.create(machine), { bootId: () => '' }),
  };
  await assert.rejects(
    fleet.run(new Agent(fleet.client, bootless).run(new AbortController().signal)),
    /the host has no boot ID/,
  );
});

test('an agent rejects a host that names its next version only with target()', async (t) => {
  const fleet = await startFleet(t);
  const agentOf = (host: object): Agent => new Agent(fleet.client, { id: 'a', group: 'web', host });
  const target = async (): Promise<string> => 'v2';
  assert.throws(() => agentOf({ target }), {
    name: 'InvalidError',
    message: /rename it to nextVersion\(\)/,
  });
  agentOf({ target, nextVersion: async () => ({ target: 'v2' }) });
  agentOf({ target: 'web-1.example.com' });
  agentOf({});
});

test('a version that is installed between the request and the reboot is no failure', async (t) => {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 }, breakAfter: 1 });
  const [machine] = fleet.addGroup('web', 1);
  assert.ok(machine);
  const { habits } = machine;
  Object.assign(machine, { nextVersion: async () => ({ target: habits.installed }) });
  await ready(fleet, 1);
  habits.goesDown = () => {
    habits.installed = 'v3';
  };
  habits.installed = 'v2';
  const done = await fleet.inState('web-1', 'done');
  assert.deepEqual([done.version, done.failure], ['v3', undefined]);
  habits.goesDown = () => {};
  habits.boots = () => 'v3';
  habits.installed = 'v4';
  await fleet.until(({ groups }) => groups[0]?.isHalted === true, 600_000);
  const failed = (await fleet.history()).filter(({ kind }) => kind === 'failed');
  assert.deepEqual(
    failed.map(({ reason }) => reason),
    ['it is back in service, but running v3 instead of v4'],
  );
});
