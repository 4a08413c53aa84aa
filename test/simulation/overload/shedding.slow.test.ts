import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, pause } from '@lockstep/client';
import { PeriodicJob } from '@lockstep/election';
import { Mutex, Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { startSlowCluster, writeMs } from './matrix.ts';
import { OpenLoop } from './open-loop.ts';
import { kinds, methods } from './workloads.ts';

const timeoutMs = 200;

/** Overloads a mutex from one client, and returns that client's mutex. */
async function overloaded(cluster, method, perSecond = 350, options = {}) {
  let mutex: Mutex;
  let ownClient: Client;
  const request = (locks, client) => {
    ownClient = client;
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
  return { mutex, loop, keepLoading, client: ownClient };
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

const wide = (client) => new Semaphore(client, 'a', { limit: 30 });
const mutexOf = (client) => new Mutex(client, 'a');
for (const [kind, lockOf, batch, taskMs, timeoutMs, everyMs] of [
  ['semaphore', wide, 25, 1_000, 200, 2_000],
  ['semaphore', wide, 25, 300, 200, 500],
  ['mutex', mutexOf, 14, 1, 400, 2_000],
  ['mutex', mutexOf, 14, 1, 400, 700],
]) {
  test(`after a spike, a ${kind} again serves batches that arrive every ${everyMs} ms`, async () => {
    await using cluster = await startSlowCluster(1, createTestCluster, 20);
    const lock = lockOf(cluster.client());
    await cluster.advanceUntil(lock.run(() => {}));
    let granted = 0;
    const send = async (count, thenWaitMs) => {
      granted = 0;
      const task = () => {
        granted++;
        return pause(cluster.clock, taskMs);
      };
      for (let at = 0; at < count; at++) lock.run(task, { timeoutMs }).catch(() => {});
      await cluster.advance(thenWaitMs);
      return granted;
    };
    assert.equal(await send(batch, 2_000), batch);
    for (let at = 0; at < 100; at++) await send(5, 40);
    await cluster.advance(everyMs);
    const after = [];
    for (let at = 0; at < 20; at++) after.push(await send(batch, everyMs));
    assert.deepEqual(after.slice(1), Array(19).fill(batch), `${after}`);
  });
}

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

test('at twelve times capacity, a client serves its waiters with under 20 writes each', async () => {
  await using cluster = await startSlowCluster();
  const { loop, keepLoading } = await overloaded(cluster, methods.run, 1_300);
  for (let second = 0; second < 7; second++) {
    const { revision } = cluster.leader;
    const grants = await keepLoading();
    const writes = cluster.leader.revision - revision;
    assert.ok(grants > 70 && writes < 20 * grants, `${grants} grants took ${writes} writes`);
  }
  await loop.finish();
  assert.deepEqual([...loop.violations], []);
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

/** Makes a request every `gapMs`, and returns the numbers of those that ran, in order. */
async function grantOrder(cluster, count, gapMs, optionsOf) {
  const [locks, order] = [
    [cluster.client(), cluster.client()].map((one) => new Mutex(one, 'a')),
    [],
  ];
  await cluster.advanceUntil(Promise.all(locks.map((lock) => lock.run(() => {}))));
  const requests = [];
  for (let at = 0; at < count; at++) {
    const { taskMs, ...options } = optionsOf(at);
    const task = () => order.push(at) && pause(cluster.clock, taskMs);
    // One client is busier, so that taking turns between them would change the order.
    requests.push(locks[Number(at % 4 === 0)].run(task, options).catch(() => {}));
    await cluster.advance(gapMs);
  }
  await cluster.advanceUntil(Promise.all(requests));
  return order;
}

const sorted = (numbers) => numbers.toSorted((one, other) => one - other);

test('a lock stays FIFO after a slow holder has caused timeouts', async () => {
  await using cluster = await startSlowCluster();
  const optionsOf = (at) => ({ timeoutMs: 1_000, taskMs: at === 5 ? 3_000 : 10 });
  const order = await grantOrder(cluster, 200, 40, optionsOf);
  assert.deepEqual(order, sorted(order));
  assert.ok(order.length >= 148 && order.length < 160, `${order.length} requests ran`);
});

test('a busy lock stays FIFO when callers cancel at random times', async () => {
  await using cluster = await startSlowCluster();
  const optionsOf = (at) => {
    const caller = new AbortController();
    if (at % 3 === 2) cluster.clock.after(10 + ((at * 97) % 400), () => caller.abort());
    return { signal: caller.signal, taskMs: at === 0 ? 500 : 22 };
  };
  const order = await grantOrder(cluster, 300, 20, optionsOf);
  assert.deepEqual(order, sorted(order));
  assert.equal(order.filter((at) => at % 3 !== 2).length, 200);
  assert.ok(order.length < 230, `${order.length} requests ran`);
});

test('a burst that just meets its timeout is served in order', async () => {
  await using cluster = await startSlowCluster();
  const [lock, order] = [new Mutex(cluster.client(), 'a'), []];
  const numbers = Array.from({ length: 300 }, (_, at) => at);
  const timeoutMs = 310 * writeMs;
  await cluster.advanceUntil(
    Promise.all(numbers.map((at) => lock.run(() => order.push(at), { timeoutMs }))),
  );
  assert.deepEqual(order, numbers);
});

test('a replica that starts during an overload soon gets no more than its share', async () => {
  await using cluster = await startSlowCluster();
  const load = { kind: kinds.mutex, method: methods.run, taskMs: 40, timeoutMs: 2_000 };
  const early = new OpenLoop(cluster, { ...load, clients: 3, seed: 1 });
  const late = new OpenLoop(cluster, { ...load, clients: 1, seed: 2 });
  await early.run({ ms: 10_000, perSecond: 60 });
  const run = async (ms) => {
    late.schedule({ ms, perSecond: 15 });
    const from = cluster.now;
    const rate = await early.run({ ms, perSecond: 45 });
    return [
      rate / 3,
      (late.requests.filter(({ grantedAt }) => grantedAt > from).length * 1_000) / ms,
    ];
  };
  await run(12_000);
  const [earlyRate, lateRate] = await run(16_000);
  assert.ok(lateRate < 2 * earlyRate && earlyRate < 2 * lateRate, `${earlyRate} and ${lateRate}`);
});

test("a job's requests without a timeout or a signal are never shed", async () => {
  await using cluster = await startSlowCluster();
  const { mutex, keepLoading, client } = await overloaded(cluster, methods.signal);
  const [end, waitsMs] = [new AbortController(), []];
  const task = async () => {
    while (waitsMs.length < 8) {
      const beganAt = cluster.now;
      await mutex.run(() => waitsMs.push(cluster.now - beganAt));
    }
  };
  const job = new PeriodicJob(client, 'job', { everyMs: 60_000, keepAlive: 'loop', task });
  const running = job.run({ signal: end.signal });
  for (let second = 0; second < 3; second++) await keepLoading();
  end.abort();
  await cluster.advanceUntil(running);
  assert.equal(waitsMs.length, 8);
  // A request that was shed would only rejoin the queue after this long.
  assert.ok(Math.max(...waitsMs) < 1.25 * timeoutMs, `${waitsMs}`);
});

test('closing the client ends the requests that were shed', async () => {
  await using cluster = await startSlowCluster();
  const { loop, client } = await overloaded(cluster, methods.run);
  await cluster.advance(timeoutMs - 60);
  await cluster.advanceUntil(client.close());
  await cluster.advance(1);
  assert.deepEqual(
    loop.requests.filter(({ grantedAt, failedAt }) => !grantedAt && !failedAt),
    [],
  );
});
