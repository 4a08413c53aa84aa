import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { startSlowCluster, writeMs } from './matrix.ts';
import { play } from './mixed-load.ts';
import { kinds, semaphore } from './workloads.ts';

const deadlineMs = 1_000;

function timeoutSignal(cluster) {
  const caller = new AbortController();
  cluster.clock.after(deadlineMs, () => caller.abort(new Error('too late')));
  return caller.signal;
}

for (const [name, kind, taskMs] of [
  ['mutex', kinds.mutex, 50],
  ['semaphore', semaphore(5), 200],
]) {
  test(`a ${name} recovers from an overload of tasks that share a signal with their wait`, async () => {
    await using cluster = await startSlowCluster();
    const caller = { leavesAfterMs: deadlineMs, task: 'honors' };
    const requests = { limit: 'none', caller, taskMs, size: 1, isRandom: true };
    const load = (ofCapacity, period) =>
      [0, 1, 2].map((client) => {
        const everyMs = (3 * (taskMs + writeMs)) / kind.limit / ofCapacity;
        return { ...requests, client, everyMs, period };
      });
    const sources = [...load(0.6), ...load(1.4, { fromMs: 0, untilMs: 8_000 })];
    const calls = await play(cluster, { kind, sources, ms: 16_000 }, 1);
    const failed = calls.filter(({ isServed }) => !isServed).map(({ arrivedAt }) => arrivedAt);
    assert.ok(failed.length > 0);
    assert.ok(Math.max(...failed) < 8_000 + 3 * deadlineMs, `${Math.max(...failed)} ms`);
  });
}

for (const [outcome, taskMs, finish] of [
  ['outlast the signal of their wait', 98, () => {}],
  ['fail before their signal aborts', 85, () => assert.fail('not found')],
]) {
  test(`a busy lock stays FIFO when tasks ${outcome}`, async () => {
    await using cluster = await startSlowCluster();
    const [lock, order] = [new Mutex(cluster.client(), 'a'), []];
    let next = 0;
    const work = async () => {
      while (next < 100) {
        const [at, signal] = [next++, timeoutSignal(cluster)];
        const run = async () => {
          order.push(at);
          await pause(cluster.clock, taskMs);
          finish();
        };
        await lock.run(run, { signal }).catch(() => {});
      }
    };
    // Each worker waits for nine tasks, which is just within its deadline.
    await cluster.advanceUntil(Promise.all(Array.from({ length: 10 }, work)));
    assert.deepEqual(order, [...Array(100).keys()]);
  });
}
