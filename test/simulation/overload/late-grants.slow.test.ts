import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { Mutex, Semaphore } from '@lockstep/locks';
import { Random } from '../../support/random.ts';
import { startSlowCluster, writeMs } from './matrix.ts';

const deadlineMs = 1_000;

function timeoutSignal(cluster) {
  const caller = new AbortController();
  cluster.clock.after(deadlineMs, () => caller.abort(new Error('too late')));
  return caller.signal;
}

/** Returns a function that sends requests whose signal limits both the wait and the work. */
function sharedSignalLoad(cluster, lockOf, taskMs) {
  const random = new Random(1);
  const fraction = () => random.below(1_000_000) / 1_000_000;
  const locks = Array.from({ length: 3 }, () => lockOf(cluster.client()));
  return async (perSecond, ms) => {
    const counts = { sent: 0, finished: 0 };
    const send = () => {
      const signal = timeoutSignal(cluster);
      const task = async () => {
        await pause(cluster.clock, Math.round(taskMs * (0.5 + fraction())), signal);
        signal.throwIfAborted();
        counts.finished++;
      };
      counts.sent++;
      random
        .pick(locks)
        .run(task, { signal })
        .catch(() => {});
    };
    const gapMs = () => (-Math.log(1 - fraction()) * 1_000) / perSecond;
    for (let at = 0; at < ms; at += gapMs()) cluster.clock.after(Math.floor(at), send);
    await cluster.advance(ms);
    return counts;
  };
}

for (const [kind, lockOf, limit, taskMs, shareMin] of [
  ['mutex', (client) => new Mutex(client, 'a'), 1, 50, 0.75],
  ['semaphore', (client) => new Semaphore(client, 'a', { limit: 5 }), 5, 200, 0.5],
]) {
  test(`an overloaded ${kind} leaves time for tasks that share a signal with their wait`, async () => {
    await using cluster = await startSlowCluster();
    const load = sharedSignalLoad(cluster, lockOf, taskMs);
    const capacity = (limit * 1_000) / (taskMs + writeMs);
    await load(2 * capacity, 6_000);
    const overloaded = await load(2 * capacity, 15_000);
    await load(0.6 * capacity, 3 * deadlineMs);
    const calm = await load(0.6 * capacity, 5_000);
    await cluster.advance(deadlineMs);
    const share = overloaded.finished / 15 / capacity;
    assert.ok(share > shareMin, `${share} of the capacity`);
    assert.equal(calm.finished, calm.sent);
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
