import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Mutex, Semaphore } from '@lockstep/locks';
import { startSlowCluster, writeMs } from './matrix.ts';
import { OpenLoop } from './open-loop.ts';
import { kinds, methods } from './workloads.ts';

const timeoutMs = 200;

/** Overloads a mutex from one client, and returns that client's mutex. */
async function overloaded(cluster, method, perSecond = 350, options = {}) {
  let mutex: Mutex;
  const request = (locks, client) => {
    mutex = new locks.Mutex(client, 'hot');
    return { lock: mutex, weight: 1 };
  };
  const kind = { ...kinds.mutex, request };
  const loop = new OpenLoop(cluster, {
    kind,
    method,
    taskMs: 1,
    timeoutMs,
    clients: 1,
    seed: 1,
    ...options,
  });
  const keepLoading = () => loop.run({ ms: 1_000, perSecond });
  await keepLoading();
  return { mutex, loop, keepLoading };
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

test('at twelve times capacity, a client serves its waiters in order with few extra writes', async () => {
  await using cluster = await startSlowCluster();
  const { loop, keepLoading } = await overloaded(cluster, methods.run, 1_300);
  for (let second = 0; second < 7; second++) {
    const { revision } = cluster.leader;
    const grants = await keepLoading();
    const writes = cluster.leader.revision - revision;
    assert.ok(grants > 70 && writes < 3 * grants, `${grants} grants took ${writes} writes`);
  }
  await loop.finish();
  assert.deepEqual([...loop.violations], []);
  const grantTimes = loop.requests.flatMap(({ grantedAt }) => grantedAt ?? []);
  assert.deepEqual(
    grantTimes,
    grantTimes.toSorted((one, other) => one - other),
  );
});

test('workers without timeouts do not starve a client that is shedding load', async () => {
  await using cluster = await startSlowCluster();
  const { keepLoading } = await overloaded(cluster, methods.run, 350, { timeoutMs: 500 });
  await keepLoading();
  const mutex = new Mutex(cluster.client(), 'hot');
  let isWorking = true;
  const workers = Array.from({ length: 14 }, async () => {
    while (isWorking) await mutex.run(() => {});
  });
  await keepLoading();
  let grants = 0;
  for (let second = 0; second < 6; second++) grants += await keepLoading();
  isWorking = false;
  await cluster.advanceUntil(Promise.all(workers));
  assert.ok(grants > 0);
});
