/** Requests that load shedding must leave alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Mutex, Semaphore } from '@lockstep/locks';
import { startSlowCluster, writeMs } from './matrix.ts';
import { OpenLoop } from './open-loop.ts';
import { kinds, methods } from './workloads.ts';

const timeoutMs = 200;

/** Overloads a mutex from one client, and returns that client's mutex. */
async function overloaded(cluster, method) {
  let mutex: Mutex;
  const request = (locks, client) => {
    mutex = new locks.Mutex(client, 'hot');
    return { lock: mutex, weight: 1 };
  };
  const kind = { ...kinds.mutex, request };
  const loop = new OpenLoop(cluster, { kind, method, taskMs: 1, timeoutMs, clients: 1, seed: 1 });
  const keepLoading = () => loop.run({ ms: 1_000, perSecond: 350 });
  await keepLoading();
  return { mutex, keepLoading };
}

async function assertGrantedAtLastMoment(cluster, lock, handoverMs) {
  for (let round = 0; round < 5; round++) {
    const held = await cluster.advanceUntil(lock.acquire());
    cluster.clock.after(timeoutMs - handoverMs - 1, () => held.release());
    assert.equal(await cluster.advanceUntil(lock.run(() => 'ran', { timeoutMs })), 'ran');
  }
}

for (const [kind, lockOf, handoverMs] of [
  ['mutex', (client) => new Mutex(client, 'a'), writeMs],
  ['semaphore', (client) => new Semaphore(client, 'a', { limit: 1 }), 2 * writeMs],
]) {
  test(`many timeouts behind a slow holder don't shorten later waits for a ${kind}`, async () => {
    await using cluster = await startSlowCluster();
    const lock = lockOf(cluster.client());
    const held = await cluster.advanceUntil(lock.acquire());
    const waits = [];
    for (let at = 0; at < 100; at++) {
      waits.push(assert.rejects(lock.acquire({ timeoutMs }), { waitedFor: 'lock' }));
      await cluster.advance(2);
    }
    await cluster.advanceUntil(Promise.all(waits).then(() => held.release()));
    await assertGrantedAtLastMoment(cluster, lock, handoverMs);
  });
}

test('shedding stops after the overload', async () => {
  await using cluster = await startSlowCluster();
  const { mutex } = await overloaded(cluster, methods.run);
  await cluster.advance(5_500);
  await assertGrantedAtLastMoment(cluster, mutex, writeMs);
});

test('patient requests get the lock while the signals of others time out', async () => {
  await using cluster = await startSlowCluster();
  const { mutex, keepLoading } = await overloaded(cluster, methods.signal);
  const waitMs = (options) => {
    const beganAt = cluster.now;
    return mutex.run(() => cluster.now - beganAt, options);
  };
  const { signal } = new AbortController();
  const waits = [{ signal }, { signal }, { signal }, {}, { timeoutMs: 5_000 }].map(waitMs);
  await keepLoading();
  const [newSignal, ...others] = await cluster.advanceUntil(Promise.all(waits));
  assert.ok(newSignal < 3 * timeoutMs, 'it rejoins the queue at most once');
  for (const ms of others) assert.ok(ms < 1.5 * timeoutMs, `${others} ms: they keep their places`);
});
