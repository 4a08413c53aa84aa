import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codecs, InvalidError, LiveCache, op, Space } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import * as fc from 'fast-check';

const calls = {
  put: (client, options) => client.put('a', '1', options),
  'conditional put': (client, options) => client.put('a', '1', { ifRevision: 0, ...options }),
  create: (client, options) => client.create('a', '1', options),
  update: (client, options) => client.update('a', '1', { ifRevision: 0, ...options }),
  modify: (client, options) => client.modify('a', () => '1', options),
  get: (client, options) => client.get('a', options),
  range: (client, options) => client.range({ prefix: 'a' }, options),
  'selector of a range': (client, options) => client.range({ prefix: 'a', ...options }),
  scan: (client, options) => client.scan({ prefix: 'a' }, options),
  delete: (client, options) => client.delete('a', options),
  'conditional delete': (client, options) => client.delete('a', { ifRevision: 0, ...options }),
  txn: (client, options) => client.txn({ success: [op.get('a')] }, options),
  commit: (client, options) => client.txn().do(op.get('a')).commit(options),
  watch: (client, options) => client.watch({ prefix: 'a', ...options }).close(),
  cache: async (client, options) =>
    (await LiveCache.open(client, { prefix: 'a' }, options)).close(),
  'put of a space': (client, options) => new Space(client, '', codecs.text).put('a', '1', options),
  'list of a space': (client, options) =>
    new Space(client, '', codecs.text).list(undefined, options),
  'put in a transaction': (_, options) => op.put('a', '1', options),
  'get in a transaction': (_, options) => op.get('a', options),
  'delete in a transaction': (_, options) => op.delete('a', options),
};

async function start(t) {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const { mock } = t.mock.method(process, 'emitWarning', () => {});
  const warningsOf = async (call) => {
    mock.resetCalls();
    await call();
    return mock.calls.map(({ arguments: [text] }) => String(text));
  };
  return { client: cluster.client(), warningsOf };
}

test('each call on keys rejects an option that it would ignore, and writes nothing', async (t) => {
  const { client, warningsOf } = await start(t);
  let count = 0;
  const property = fc.property(
    fc.stringMatching(/^[a-zA-Z]{1,8}$/),
    fc.jsonValue(),
    async (word, value) => {
      for (const [what, call] of Object.entries(calls)) {
        const name = `${word}${++count}`;
        const run = async (options) => {
          await client.delete('a');
          await call(client, options);
        };
        assert.deepEqual(await warningsOf(() => run({ [name]: undefined })), [], what);
        const message = new RegExp(`has no option "${name}"`);
        await assert.rejects(run({ [name]: value }), { name: 'InvalidError', message }, what);
        assert.equal(await client.get('a'), undefined, what);
      }
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 5 });
});

test('calls that pass their options on cause no warning', async (t) => {
  const { client, warningsOf } = await start(t);
  const { id: lease } = await client.leases.grant({ ttl: 60 });
  const options = { lease, timeoutMs: 1_000, signal: new AbortController().signal };
  for (const what of ['put', 'conditional put', 'create', 'update', 'modify', 'put of a space']) {
    await client.delete('a');
    assert.deepEqual(await warningsOf(() => calls[what](client, options)), [], what);
    assert.equal((await client.get('a'))?.lease, lease, what);
  }
});

test('the errors for ttl and prefix show the right way', async (t) => {
  const { client } = await start(t);
  await assert.rejects(client.put('a', '1', { ttl: 2 }), /leases\.grant/);
  for (const call of [calls.get, calls.delete])
    await assert.rejects(call(client, { prefix: true }), /\{ prefix: 'a\/' \}/);
});

test('no write drops a condition that is undefined or null', async (t) => {
  const { client } = await start(t);
  await client.put('a', 'theirs');
  const writes = Object.entries(calls).filter(([what]) =>
    /put|create|update|modify|delete/.test(what),
  );
  for (const [what, call] of writes)
    for (const ifRevision of [undefined, null])
      await assert.rejects(async () => call(client, { ifRevision }), InvalidError, what);
  await assert.rejects(calls.put(client, { ifRevision: undefined }), /modRevision \?\? 0/);
  assert.equal((await client.get('a'))?.value, 'theirs');
});

test('a delete rejects a range that it would partly ignore', async (t) => {
  const { client } = await start(t);
  const space = new Space(client, 's/', codecs.text);
  for (const key of ['a', 'c']) await space.put(key, '');
  for (const range of [
    { from: 'a', too: 'b' },
    { prefix: '', to: 'b' },
    { prefix: 'a', ifRevision: 1 },
  ])
    await assert.rejects(space.delete(range), InvalidError);
  await assert.rejects(client.delete({ key: 's/a', prefix: 's/' }), InvalidError);
  assert.throws(() => space.op.delete('a', { ifRevision: 1 }), InvalidError);
  assert.equal((await space.list()).length, 2);
  assert.equal((await space.delete({ name: 'tenant', prefix: 'x', to: null })).deleted, 0);
  assert.equal((await client.delete({ prefix: 'x', key: '', rangeEnd: null })).deleted, 0);
  await client.txn({ success: ['a'].map(space.op.delete) });
  assert.equal((await space.delete({ prefix: '', to: undefined })).deleted, 1);
});

test('a space rejects keys that print as nonsense, and accepts IDs', async (t) => {
  const { client } = await start(t);
  const space = new Space(client, 'users/', codecs.text);
  await space.put('zoe', '');
  for (const key of [undefined, null, {}, Promise.resolve('a'), Object.create(null)]) {
    await assert.rejects(space.put(key, ''), InvalidError);
    await assert.rejects(space.get(key), InvalidError);
    await assert.rejects(space.delete(key), InvalidError);
    assert.throws(() => new Space(client, key, codecs.text), InvalidError);
  }
  await assert.rejects(space.delete(['zoe']), InvalidError);
  const primitive = { __proto__: null, [Symbol.toPrimitive]: () => 'id' };
  for (const key of [{ prefix: '', toString: () => '65af' }, 7, primitive]) {
    const events = space.watch(key, { initial: true })[Symbol.asyncIterator]();
    await space.put(key, 'id');
    assert.equal((await events.next()).value.key, `${key}`);
    assert.equal((await space.delete(key)).deleted, 1);
  }
  assert.equal((await client.range({ prefix: '' })).count, 1);
  const all = space.watch(null, { initial: true })[Symbol.asyncIterator]();
  assert.equal((await all.next()).value.key, 'zoe');
});

test('a pair or an event as a selector causes no warning', async (t) => {
  const { client, warningsOf } = await start(t);
  await client.put('a', '1');
  const kv = await client.get('a');
  const { value: event } = await client
    .watch({ key: 'a', initial: true })
    [Symbol.asyncIterator]()
    .next();
  const warnings = await warningsOf(async () => {
    assert.equal((await client.range(event)).count, 1);
    op.delete(kv);
    assert.equal((await client.delete(kv)).deleted, 1);
  });
  assert.deepEqual(warnings, []);
});

test('a condition in a selector is refused', async (t) => {
  const { client } = await start(t);
  await client.put('a', '1');
  await assert.rejects(client.delete({ key: 'a', ifRevision: 1 }), InvalidError);
  assert.equal((await client.get('a'))?.value, '1');
});
