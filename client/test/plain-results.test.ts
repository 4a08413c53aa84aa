/** Results keep their key and value however they are copied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codecs, DecodeError, KeyHistory, LiveCache, op, Space } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { Group } from '@lockstep/rendezvous';
import { createTestCluster } from '@lockstep/server/testing';

const copiers = [(one) => ({ ...one }), structuredClone, (one) => JSON.parse(JSON.stringify(one))];
const all = { prefix: '' };

async function first(iterable) {
  for await (const one of iterable) return one;
}

/** Returns the only key of the store, from each kind of read. */
async function resultsOf(client) {
  const space = new Space(client, '', codecs.json());
  await using raw = await LiveCache.open(client, all);
  await using typed = await LiveCache.open(space, all);
  const spaceEvent = await first(space.watch({ initial: true }));
  return {
    raw: [
      ...(await client.range(all)).kvs,
      await first(client.scan(all)),
      ...(await client.txn({ success: [op.range(all)] })).results[0].kvs,
      await first(client.watch(all, { initial: true })),
      ...(await new KeyHistory(client).changes(all)).events,
      ...raw.entries(),
    ],
    typed: [...(await space.list()), spaceEvent.entry, ...typed.entries()],
    spaceEvent,
  };
}

test('copies have the key and the value, and no wire fields', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  await client.put('a', '{"n":1}');
  const { raw, typed } = await resultsOf(client);
  assert.deepEqual([raw.length, typed.length], [6, 3]);
  for (const [results, value] of [
    [raw, '{"n":1}'],
    [typed, { n: 1 }],
  ]) {
    for (const copy of copiers.flatMap((copier) => results.map((one) => copier(one)))) {
      assert.deepEqual([copy.key, copy.value], ['a', value]);
      assert.doesNotMatch(JSON.stringify(copy), /wire/);
    }
  }
});

test('a binary or undecodable result can be copied, and still throws when it is read', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  await client.put(Uint8Array.of(255), Uint8Array.of(254));
  const { raw, typed, spaceEvent } = await resultsOf(client);
  for (const result of [...raw, ...typed, spaceEvent]) {
    for (const copier of copiers) assert.ok(copier(result));
    assert.throws(() => result.key, { code: 'not_text' });
  }
  for (const result of raw) assert.throws(() => result.value, { code: 'not_text' });
  for (const entry of typed) assert.throws(() => entry.value, DecodeError);
  const { keyBytes, valueBytes } = structuredClone(raw[0]);
  assert.deepEqual([keyBytes, valueBytes], [Uint8Array.of(255), Uint8Array.of(254)]);
});

test('results are deeply equal only if their values are', async () => {
  for (const values of [
    ['1', '2'],
    [Uint8Array.of(254), Uint8Array.of(255)],
  ]) {
    const results = [];
    for (const value of [values[0], ...values]) {
      await using cluster = await createTestCluster();
      await cluster.client().put('a', value);
      const { raw, typed } = await resultsOf(cluster.client());
      results.push([...raw, ...typed]);
    }
    assert.deepEqual(results[0], results[1]);
    for (const [at, one] of results[0].entries()) assert.notDeepEqual(one, results[2][at]);
  }
});

test('a result can be read through a proxy', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  await client.put('a', Uint8Array.of(255));
  const { keyBytes, valueBytes } = new Proxy(await client.get('a'), {});
  assert.deepEqual([keyBytes, valueBytes], [Uint8Array.of(97), Uint8Array.of(255)]);
});

test('an async codec fails only the code that reads the value', async () => {
  await using cluster = await createTestCluster();
  const codec = { encode: String, decode: async () => assert.fail('bad') };
  const space = new Space(cluster.client(), '', codec);
  for (const key of ['a', 'b']) await space.put(key, '');
  const [entry] = await space.list();
  await assert.rejects(entry.value, /bad/);
  await cluster.advance(10);
});

test('copies of leaders and group members have their values', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const election = new Election(client, 'e', { value: 'web-1' });
  const group = new Group(client, 'g');
  await using _term = await election.campaign();
  await using _membership = await group.join({ value: 'web-1' });
  for (const result of [await election.leader(), ...(await group.members())])
    for (const copier of copiers) assert.equal(copier(result).value, 'web-1');
});
