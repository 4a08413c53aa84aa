import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, pause } from '@lockstep/client';
import { type Lockable, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { Run } from '@lockstep/locks/internal';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';
import { warningsOf } from '../../../test/support/warnings.ts';
import { assertOneDeadlockError } from './support/deadlock-cycle.ts';

for (const waiters of [20, 200, 2_000]) {
  test(`each of ${waiters} long waits under a lock takes a few calls, and they share a warning`, async (t) => {
    const warnings = warningsOf(t);
    const cluster = await startCluster(t, 1);
    const process = new NodeProcess(cluster);
    const stock = new Mutex(process.client, 'stock');
    const slow = stock.run(() => process.pause(60_000));
    await cluster.advance(100);
    const orders = Array.from({ length: waiters }, (_, at) =>
      new Mutex(process.client, `order:${at}`).run(() => stock.run(() => {})),
    );
    await cluster.advanceUntil(Promise.all([slow, ...orders]), 120_000);
    await cluster.advance(1_000);
    const { calls } = process;
    t.diagnostic(`${(calls / waiters).toFixed(1)} calls for each, with the outer lock`);
    assert.ok(calls <= 15 * waiters, `${calls} calls`);
    assert.equal(warnings.length, 1);
    await cluster.advance(30_000);
    assert.equal(process.calls, calls, 'no call follows the end of the waits');
  });
}

test('a client has one search at a time, and none for a wait that has ended', async (t) => {
  warningsOf(t);
  const cluster = await startCluster(t, 1);
  const process = new NodeProcess(cluster);
  await new Mutex(cluster.client(), 'stock').acquire();
  const stop = new AbortController();
  const orders = Array.from({ length: 10 }, (_, at) =>
    new Mutex(process.client, `order:${at}`).run(() =>
      new Mutex(process.client, 'stock').acquire({ signal: stop.signal }).catch(() => {}),
    ),
  );
  await cluster.advance(7_900);
  const txn = t.mock.method(
    process.client,
    'txn',
    (_: unknown, { signal }: { signal: AbortSignal }) =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
  );
  await cluster.advance(1_000);
  assert.equal(txn.mock.callCount(), 1);
  stop.abort();
  await cluster.advanceUntil(Promise.all(orders));
  assert.ok(txn.mock.callCount() <= 2, `${txn.mock.callCount()} calls`);
});

test('exactly one task of a circle of four gets a DeadlockError', (t) => assertOneDeadlockError(t));

test('a task that gives up its wait after 5 s causes no DeadlockError', async (t) => {
  const cluster = await startCluster(t, 1);
  const cross = (client: Client, from: string, to: string) =>
    new Mutex(client, from).run(async () => {
      await pause(client.clock, 100);
      await Promise.race([new Mutex(client, to).run(() => {}), pause(client.clock, 5_000)]);
    });
  await cluster.advanceUntil(
    Promise.all([cross(cluster.client(), 'a', 'b'), cross(cluster.client(), 'b', 'a')]),
  );
});

const nested = (outer: Lockable, inner: Lockable, client: Client) =>
  outer.run(() => pause(client.clock, 100).then(() => inner.run(() => {})));

const stuck: Record<string, [warnings: number, (one: Client, two: Client) => Promise<unknown>[]]> =
  {
    'holders of all permits that want another': [
      2,
      (...clients) =>
        clients.map((client) => {
          const permits = new Semaphore(client, 'a', { limit: 2 });
          return nested(permits, permits, client);
        }),
    ],
    'writers that cross': [
      2,
      (one, two) => [
        nested(new RwLock(one, 'a').write, new RwLock(one, 'b').write, one),
        nested(new RwLock(two, 'b').write, new RwLock(two, 'a').write, two),
      ],
    ],
    'a second acquire': [
      1,
      (one) => [new Mutex(one, 'a').acquire().then(() => new Mutex(one, 'a').acquire())],
    ],
    'a wait under no lock': [
      0,
      (one, two) =>
        [one, two, one].map((client) => new Mutex(client, 'a').run(() => new Promise(() => {}))),
    ],
  };

for (const [what, [count, begin]] of Object.entries(stuck)) {
  test(`${what}: ${count} warnings in a minute`, async (t) => {
    const warnings = warningsOf(t);
    const cluster = await startCluster(t, 1);
    for (const wait of begin(cluster.client(), cluster.client())) wait.catch(() => {});
    await cluster.advance(60_000);
    assert.equal(warnings.length, count, warnings.join('\n'));
    for (const text of warnings)
      assert.match(text, /^still waiting for the lock "[ab]" after 10 s/);
  });
}

test('a long wait under a lock succeeds if the constructor of errors is frozen', async (t) => {
  warningsOf(t);
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  Object.defineProperty(Error, 'stackTraceLimit', { writable: false });
  try {
    const slow = new Mutex(client, 'inner').run(() => pause(client.clock, 15_000));
    const waiting = nested(new Mutex(client, 'outer'), new Mutex(client, 'inner'), client);
    await assert.doesNotReject(cluster.advanceUntil(Promise.all([slow, waiting]), 20_000));
  } finally {
    Object.defineProperty(Error, 'stackTraceLimit', { writable: true });
  }
});

test('a task does not keep the finished tasks that have started it', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const [first, second] = [new Run(client, []), new Run(client, [])];
  const knowsFirst = new Promise((resolve) =>
    first.perform(async () =>
      setImmediate(() => second.perform(async () => resolve(first.isCaller()))),
    ),
  );
  assert.equal(await knowsFirst, false);
});
