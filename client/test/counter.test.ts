import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Client,
  ConflictError,
  Counter,
  DecodeError,
  InvalidError,
  stm,
} from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import { startCluster } from '../../test/support/contests/contenders.ts';
import { noUnhandledRejections } from '../../test/support/unhandled.ts';
import { balance, clientsOf } from './support/contention.ts';

test('a counter adds each amount once, even when responses are lost', async (t) => {
  const cluster = await startCluster(t, 3, 11);
  const counter = new Counter(cluster.client(), 'visits');
  assert.equal(await counter.value(), 0);
  assert.equal(await counter.add(), 1);
  assert.equal(await counter.add(41), 42);
  const dropped = cluster.dropReplies(1);
  assert.equal(await cluster.advanceUntil(counter.add(-2)), 40);
  assert.equal(dropped.count, 1);
  assert.equal(await counter.value(), 40);
});

test('twenty concurrent adds all succeed', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const counters = clientsOf(cluster, 20).map((client) => new Counter(client, 'visits'));
  const sums = await cluster.advanceUntil(Promise.all(counters.map((counter) => counter.add())));
  assert.deepEqual(
    sums.toSorted((left, right) => left - right),
    Array.from({ length: 20 }, (_, at) => at + 1),
  );
  t.diagnostic(`after ${cluster.now} virtual ms`);
});

test('add() and stm() reject with a ConflictError when conflicts last until the deadline', async (t) => {
  noUnhandledRejections(t);
  const cluster = await createTestCluster({ members: 1, seed: 11, networkDelayMs: 20 });
  t.after(() => cluster.close());
  const clients = clientsOf(cluster, 10);
  for (const [key, add] of [
    ['counter', (client: Client) => new Counter(client, 'counter').add(1, { timeoutMs: 300 })],
    [
      'stm',
      (client: Client) =>
        stm(client, async (tx) => tx.put('stm', String((await balance(tx, 'stm')) + 1)), {
          timeoutMs: 300,
        }),
    ],
  ] as const) {
    await cluster.advanceUntil(Promise.all(clients.map((client) => client.put('warm', '1'))));
    let added = 0;
    let late = 0;
    const adding = clients.map(async (client) => {
      for (let round = 0; round < 5; round++) {
        try {
          await add(client);
          added++;
        } catch (error) {
          assert.ok(error instanceof ConflictError, String(error));
          late++;
        }
      }
    });
    await cluster.advanceUntil(Promise.all(adding));
    const found = cluster.advanceUntil(clients[0]?.get(key) ?? Promise.reject());
    assert.equal(Number((await found)?.value), added);
    t.diagnostic(`${key}: ${added} added, ${late} too late`);
    assert.ok(late > 0 && added > 0);
  }
});

test('a counter rejects sums above 2^53 - 1 and values that are not whole numbers', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  const counter = new Counter(client, 'c');
  await counter.add(Number.MAX_SAFE_INTEGER);
  await assert.rejects(counter.add(), (error) => {
    assert.ok(error instanceof InvalidError);
    assert.match(error.message, /"c" is at 9007199254740991; adding 1/);
    return true;
  });
  assert.equal(await counter.value(), Number.MAX_SAFE_INTEGER);
  // The cached value is outdated, but the result is correct.
  await new Counter(client, 'c').add(-10);
  assert.equal(await counter.add(5), Number.MAX_SAFE_INTEGER - 5);
  for (const amount of [0.5, Number.NaN, 2 ** 53]) {
    await assert.rejects(counter.add(amount), /must be a safe integer/);
  }
  for (const text of ['', 'many', '1e3', '9007199254740992', ' 1']) {
    await client.put('c', text);
    await assert.rejects(counter.add(), DecodeError);
    await assert.rejects(counter.value(), /is not a safe integer/);
  }
  assert.throws(() => new Counter(client, ''), /must be a non-empty string/);
  assert.throws(() => new Counter(client, 'a\udc00'), /an unpaired surrogate/);
  await client.close();
  await assert.rejects(counter.add(), /the client is closed/);
});
