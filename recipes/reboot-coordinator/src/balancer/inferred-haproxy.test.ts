import assert from 'node:assert/strict';
import { test } from 'node:test';
import { virtualTime } from '../../test/support/virtual-time.ts';
import { InferredHaproxy } from './inferred-haproxy.ts';

const { signal } = new AbortController();
const onWait = async () => {};

/**
 * Each balancer hears of a change at its own time, and each connection is open from one time to
 * another.
 */
function hostWith(hearsAt: Record<string, number>, { isDrained = false, notes = [] } = {}) {
  const time = virtualTime();
  const world = { time, hearsAt, connections: [], notes: new Set<string>(notes) };
  const check = {
    ownAddresses: ['0.0.0.0', '127.0.0.1', '::1', '::'],
    get balancers() {
      return Object.keys(world.hearsAt);
    },
    get informed() {
      return this.balancers.filter((one) => time.ms >= world.hearsAt[one]);
    },
  };
  const guesses = new InferredHaproxy({
    ...{ check, agentPort: 2382, port: 1, isDrained, time },
    notes: {
      has: (name) => world.notes.has(name),
      keep: async (name, is) => void world.notes[is ? 'add' : 'delete'](name),
    },
    connections: async () =>
      world.connections
        .filter(([from, to]) => from <= time.ms && time.ms < to)
        .map((times) => ({ id: String(times), from: 'a', port: 1 })),
  });
  return { world, guesses };
}

test('a drain waits for the slowest balancer', async () => {
  const { world, guesses } = hostWith({ a: 2_000, b: 20_000 });
  assert.equal(await guesses.awaitDrain(signal, onWait), undefined);
  assert.equal(world.time.ms, 23_000);
});

test('a host that gets no health checks is not drained, and needs no balancer to undrain', async () => {
  const { guesses } = hostWith({});
  assert.match(await guesses.whyUndrainable(), /no agent checks received on port 2382/);
  assert.deepEqual(await guesses.rotation(), { isHealthy: true });
  assert.match(await guesses.awaitDrain(signal, onWait), /no agent checks received on port 2382/);
  assert.equal(await guesses.awaitReturn(signal), undefined);
});

test('a host that no longer gets health checks is out of rotation', async () => {
  const { world, guesses } = hostWith({ a: 0 });
  assert.deepEqual(await guesses.rotation(), { isHealthy: true });
  world.hearsAt = {};
  assert.match((await guesses.rotation()).why, /no longer uses this server/);
});

test('a host stays out of rotation after a restart, once its balancers have had time to check it', async () => {
  const { world, guesses } = hostWith({}, { notes: ['asked-on-2382'] });
  assert.equal((await guesses.rotation()).isHealthy, true);
  world.time.ms = 30_000;
  assert.equal((await guesses.rotation()).isHealthy, false);
  world.hearsAt = { a: 0 };
  assert.equal((await guesses.rotation()).isHealthy, true);
});

test('after its reboot, a host is undrained only when a balancer has heard it', async () => {
  const { world, guesses } = hostWith({}, { isDrained: true });
  assert.match(await guesses.awaitReturn(signal), /no agent checks received/);
  world.hearsAt = { a: 0 };
  assert.equal(await guesses.awaitReturn(signal), undefined);
});

test('one connection, which HAProxy keeps to an idle server, does not count as traffic', async () => {
  const idle = [0, Number.POSITIVE_INFINITY];
  for (const connections of [[], [idle], [idle, [1_000, 1_100]]]) {
    const { world, guesses } = hostWith({ a: 0 });
    world.connections = connections;
    await guesses.noteTraffic(signal);
    assert.equal(world.notes.has('had-requests'), connections.length === 2);
  }
});

test('a host that had requests before its reboot is undrained only when it gets one again', async () => {
  const { world, guesses } = hostWith({ a: 0 }, { isDrained: true, notes: ['had-requests'] });
  assert.match(await guesses.awaitReturn(signal), /HAProxy marks this server as down/);
  world.connections.push([world.time.ms + 9_000, world.time.ms + 9_100]);
  assert.equal(await guesses.awaitReturn(signal), undefined);
});

test('the same holds after an installation', async () => {
  const { world, guesses } = hostWith({ a: 0 });
  world.connections.push([0, 100], [1_000, 1_100]);
  await guesses.noteTraffic(signal);
  await guesses.awaitDrain(signal, onWait);
  guesses.prepareInstallation();
  assert.match(await guesses.awaitReturn(signal), /HAProxy marks this server as down/);
});

test('the port is checked at each address by which a balancer knows the host, except loopback', async () => {
  const { why } = await hostWith({}).guesses.check({ env: {}, timeoutMs: 5_000, signal });
  assert.match(why, /^tcp:0\.0\.0\.0:1: [^;]*; tcp:\[::\]:1: [^;]*$/);
});
