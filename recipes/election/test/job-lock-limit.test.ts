/** A job's `maxMs` aborts the lock requests that its task awaits, and no others. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, pause } from '@lockstep/client';
import { PeriodicJob } from '@lockstep/election';
import { Mutex, ReentryError, Semaphore } from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';

const maxMs = 2_000;
const nothing = (): void => {};
const forever = (): Promise<never> => new Promise(nothing);
type Task = (request: () => Promise<unknown>, signal: AbortSignal, client: Client) => unknown;

function startJob(client: Client, task: (signal: AbortSignal) => unknown, limitMs = maxMs): void {
  new PeriodicJob(client, 'job', {
    everyMs: 86_400_000,
    maxMs: limitMs,
    task: ({ signal }) => task(signal),
  })
    .run({ onError: nothing })
    .catch(nothing);
}

function mailPermits(client: Client): Semaphore {
  return new Semaphore(client, 'mail', { limit: 1 });
}

/** Returns what becomes of a request that is in the given state when its job reaches `maxMs`. */
async function outcomeOf(t: TestContext, state: string, task: Task): Promise<string> {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  if (state === 'waiting')
    void mailPermits(cluster.client()).run(() => pause(cluster.clock, 2 * maxMs));
  await cluster.advance(10);
  let outcome = 'pending';
  const request = async (): Promise<void> => {
    try {
      await mailPermits(client).run(async ({ signal }) => {
        await pause(cluster.clock, 2 * maxMs, signal);
        signal.throwIfAborted();
      });
      outcome = 'finished';
    } catch (error) {
      outcome = String(error);
    }
  };
  startJob(client, (signal) => task(request, signal, client));
  await cluster.advance(5 * maxMs);
  return outcome;
}

const awaiting: Record<string, Task> = {
  'returns it': (request) => request(),
  'awaits it later': async (request, _, { clock }) => {
    const requested = request();
    await pause(clock, maxMs / 2);
    await requested;
  },
  'awaits it with Promise.allSettled': (request) => Promise.allSettled([request(), forever()]),
  'awaits it beside work that rejects on abort': (request, signal) =>
    Promise.all([request(), new Promise((_, reject) => signal.addEventListener('abort', reject))]),
  'awaits it under another lock': (request, _, client) =>
    new Mutex(client, 'outer').run(request, { maxMs: 60_000 }),
};

const notAwaiting: Record<string, Task> = {
  'only starts it': (request) => {
    void request();
    return forever();
  },
  'only starts the lock task that awaits it': (request, _, client) => {
    void new Mutex(client, 'outer').run(request);
    return forever();
  },
  'only starts it under a lock that it awaits': (request, _, client) =>
    new Mutex(client, 'outer').run(() => {
      void request();
      return forever();
    }),
  // As in p-queue, each item starts the next one, which inherits its async context.
  'precedes it in a shared queue': async (request, _, { clock }) => {
    const handled = new Promise((resolve) => {
      void pause(clock, 100).then(() => resolve(request()));
    });
    void (async () => await handled)();
    await forever();
  },
};

for (const state of ['waiting', 'running']) {
  for (const [how, task] of Object.entries(awaiting)) {
    test(`maxMs aborts a ${state} request if the task ${how}`, async (t) => {
      const late = `DeadlineError: run 1 of "job" did not finish within ${maxMs} ms`;
      assert.equal(await outcomeOf(t, state, task), late);
    });
  }
  for (const [how, task] of Object.entries(notAwaiting)) {
    test(`a ${state} request outlasts maxMs if the task ${how}`, async (t) => {
      assert.equal(await outcomeOf(t, state, task), 'finished');
    });
  }
}

for (const limitMs of [maxMs, 60_000]) {
  test(`reentry is detected in work that a job with maxMs ${limitMs} has started`, async (t) => {
    const cluster = await startCluster(t, 1);
    const client = cluster.client();
    const mutex = new Mutex(client, 'db');
    const errors: unknown[] = [];
    const task = (): Promise<never> => {
      mutex.run(() => mutex.run(nothing)).catch((error) => errors.push(error));
      return forever();
    };
    startJob(client, task, limitMs);
    await cluster.advance(11_000);
    assert.ok(errors[0] instanceof ReentryError, String(errors));
  });
}

test('the thread renews a lock that a blocking task does not await', async (t) => {
  const cluster = await startCluster(t, 1);
  const process = new NodeProcess(cluster);
  t.after(() => process.kill());
  const task = (): Promise<never> => {
    mailPermits(process.client).run(forever).catch(nothing);
    return forever();
  };
  startJob(process.client, task, 60_000);
  await cluster.advance(100);
  process.suspend('loop');
  await cluster.advance(40_000);
  assert.equal(await mailPermits(cluster.client()).tryAcquire(), undefined);
});
