/** Loads far beyond those of the matrix. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Mutex } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { capacityOf, startSlowCluster } from './matrix.ts';
import { OpenLoop } from './open-loop.ts';
import { kinds, methods } from './workloads.ts';

for (const [name, method, taskMs, roundTripMs, timeoutMs, clients] of [
  ['mutex', 'run', 1, 8, 200, 4],
  ['mutex', 'signal', 1, 8, 200, 1],
  ['mutex', 'run', 150, 400, 2_000, 3],
  ['weighted semaphore', 'run', 30, 8, 900, 2],
  ['semaphore of 10', 'run', 1, 40, 500, 1],
]) {
  test(`a ${name} keeps granting at twenty times its capacity: ${method}, ${roundTripMs} ms round trips`, async (t) => {
    await using cluster = await startSlowCluster(1, createTestCluster, roundTripMs);
    const load = { kind: kinds[name], method: methods[method], taskMs, timeoutMs, clients };
    const capacity = await capacityOf(cluster, { ...load, seed: 1 }, roundTripMs);
    const loop = new OpenLoop(cluster, { ...load, seed: 1 });
    const run = (timeouts) => loop.run({ ms: timeouts * timeoutMs, perSecond: 20 * capacity });
    await loop.warmUp();
    await run(3);
    const shares = [(await run(5)) / capacity, (await run(5)) / capacity];
    await loop.finish();
    t.diagnostic(`${shares.map((share) => share.toFixed(2))} of the capacity`);
    assert.ok(Math.min(...shares) > 0.25, `${shares}`);
    assert.deepEqual([...loop.violations], []);
  });
}

test('an overloaded mutex recovers after a stall, while the load continues', async () => {
  await using cluster = await startSlowCluster();
  const load = { kind: kinds.mutex, method: methods.run, taskMs: 1, timeoutMs: 400, clients: 3 };
  const capacity = await capacityOf(cluster, { ...load, seed: 1 });
  const loop = new OpenLoop(cluster, { ...load, seed: 1 });
  const run = (ms) => loop.run({ ms, perSecond: 3 * capacity });
  await run(1_000);
  const staller = new Mutex(cluster.client(), 'hot').acquire();
  await run(1_000);
  assert.equal(await run(7_000), 0);
  void (await staller).release();
  await run(3 * load.timeoutMs);
  const share = (await run(2_000)) / capacity;
  assert.ok(share >= 0.5, `${share}`);
});

test('a batch with no timeout, or a long one, finishes while the overload lasts', async () => {
  await using cluster = await startSlowCluster();
  let mutex: Mutex;
  const request = (_, client) => {
    mutex = new Mutex(client, 'hot');
    return { lock: mutex, weight: 1 };
  };
  const load = { method: methods.run, taskMs: 1, timeoutMs: 200, clients: 1, seed: 1 };
  const loop = new OpenLoop(cluster, { ...load, kind: { ...kinds.mutex, request } });
  await loop.run({ ms: 1_000, perSecond: 350 });
  let finished = 0;
  for (let at = 0; at < 150; at++)
    void mutex.run(() => finished++, at % 2 === 0 ? {} : { timeoutMs: 10_000 });
  await loop.run({ ms: 3_000, perSecond: 350 });
  assert.equal(finished, 150);
});
