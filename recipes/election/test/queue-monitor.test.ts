/** Which jobs, elections and locks need attention, beside their healthy look-alikes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { pause } from '@lockstep/client';
import { Election, PeriodicJob, pauseJob } from '@lockstep/election';
import { problemsOf, QueueMonitor } from '@lockstep/election/internal';
import { Mutex, RwLock, resizeSemaphore, Semaphore } from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';

const minute = 60_000;
const nothing = (): void => {};

async function startMonitor(t: TestContext) {
  const cluster = await startCluster(t);
  const client = cluster.client();
  const stop = new AbortController();
  t.after(() => stop.abort());
  const now = (): number => cluster.clock.wall();
  const monitor = new QueueMonitor(cluster.client(), { signal: stop.signal, now });
  monitor.follow([{ prefix: '' }]);
  /** Refreshes every 15 seconds, like a scrape, and returns all problems seen on the way. */
  const problemsDuring = async (ms: number): Promise<string[]> => {
    const seen = new Set<string>();
    for (const end = now() + ms; now() < end;) {
      await cluster.advance(15_000);
      for (const one of (await monitor.refresh()) ?? assert.fail('still scanning'))
        for (const { kind } of problemsOf(one, now())) seen.add(`${one.name} ${kind}`);
    }
    return [...seen];
  };
  return { cluster, client, monitor, problemsDuring };
}

test('a lock is stuck after five minutes with a waiter, but not without one', async (t) => {
  const { cluster, client, problemsDuring } = await startMonitor(t);
  const held = await new Mutex(client, 'a').acquire();
  assert.deepEqual(await problemsDuring(6 * minute), []);
  new Mutex(cluster.client(), 'a').acquire().catch(nothing);
  assert.deepEqual(await problemsDuring(4.5 * minute), []);
  assert.deepEqual(await problemsDuring(minute), ['a stuck']);
  await held.release();
  assert.deepEqual(await problemsDuring(minute), []);
});

test('a long queue that keeps moving is not stuck', async (t) => {
  const { cluster, client, problemsDuring } = await startMonitor(t);
  for (let at = 0; at < 12; at++)
    new Mutex(cluster.client(), 'a').run(() => pause(client.clock, minute)).catch(nothing);
  assert.deepEqual(await problemsDuring(9 * minute), []);
});

test('a lock is stuck even if its waiters time out and are replaced', async (t) => {
  const { cluster, client, problemsDuring } = await startMonitor(t);
  await new Mutex(client, 'a').acquire();
  const seen = [];
  for (let at = 0; at < 12; at++) {
    new Mutex(cluster.client(), 'a').acquire({ timeoutMs: 50_000 }).catch(nothing);
    seen.push(...(await problemsDuring(30_000)));
  }
  assert.equal(seen.at(-1), 'a stuck');
});

test('a lock is stuck if its waiters retry after a pause, but not after a long one', async (t) => {
  const { cluster, client, problemsDuring } = await startMonitor(t);
  await new Mutex(client, 'a').acquire();
  const attempt = (): Promise<string[]> => {
    new Mutex(cluster.client(), 'a').acquire({ timeoutMs: 40_000 }).catch(nothing);
    return problemsDuring(minute);
  };
  for (let at = 0; at < 5; at++) assert.deepEqual(await attempt(), []);
  assert.deepEqual(await attempt(), ['a stuck']);
  assert.deepEqual(await problemsDuring(3 * minute), []);
  assert.deepEqual(await attempt(), []);
});

test('standby candidates and third-party waiters may wait forever', async (t) => {
  const { client, problemsDuring } = await startMonitor(t);
  for (const id of ['7', '8']) {
    new Election(client, 'billing').campaign().catch(nothing);
    await client.leases.grant({ id, ttl: 3_600 });
    await client.put(`scheduler/${id}`, 'node', { lease: id });
  }
  assert.deepEqual(await problemsDuring(7 * minute), []);
});

test('a semaphore that is left at a limit of 0 is stuck until it admits its waiter', async (t) => {
  const { client, problemsDuring } = await startMonitor(t);
  await resizeSemaphore(client, 'gpu', 0);
  for (const _ of [1, 2]) new Semaphore(client, 'gpu').acquire().catch(nothing);
  assert.deepEqual(await problemsDuring(6 * minute), ['gpu stuck']);
  await resizeSemaphore(client, 'gpu', 1);
  assert.deepEqual(await problemsDuring(minute), []);
});

test('a writer stays stuck behind a hung reader when another reader leaves', async (t) => {
  const { cluster, client, problemsDuring } = await startMonitor(t);
  await new RwLock(client, 'a').read.acquire();
  const second = await new RwLock(cluster.client(), 'a').read.acquire();
  new RwLock(cluster.client(), 'a').write.acquire().catch(nothing);
  assert.deepEqual(await problemsDuring(6 * minute), ['a stuck']);
  await second.release();
  assert.deepEqual(await problemsDuring(minute), ['a stuck']);
});

test('an election needs attention if its first candidate never takes over', async (t) => {
  const { client, problemsDuring } = await startMonitor(t);
  await client.leases.grant({ id: '7', ttl: 3_600 });
  for (const folder of ['billing.candidates', 'billing'])
    await client.put(`${folder}/7.election-a`, '{}', { lease: '7' });
  assert.deepEqual(await problemsDuring(minute), []);
  assert.deepEqual(await problemsDuring(minute), ['billing no-leader']);
});

test('a failed job needs attention until it is paused, and look-alike keys are ignored', async (t) => {
  const { client, monitor, problemsDuring } = await startMonitor(t);
  await client.put('backup.last-run', 'yesterday');
  const task = () => Promise.reject(new Error('no route'));
  new PeriodicJob(client, 'mail', { everyMs: 3_600_000, task })
    .run({ onError: nothing })
    .catch(nothing);
  assert.deepEqual(await problemsDuring(minute), ['mail failed']);
  await pauseJob(client, 'mail');
  assert.deepEqual(await problemsDuring(minute), []);
  assert.deepEqual(
    (await monitor.refresh())?.map(({ name }) => name),
    ['mail'],
  );
});
