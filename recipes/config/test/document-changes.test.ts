import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { z } from 'zod';
import { warningsOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

const schema = z.object({ limit: z.number().default(100), hosts: z.array(z.string()).optional() });

function changesOf(document) {
  const calls = [];
  const unsubscribe = document.onChange((...values) => calls.push(values));
  return { calls, unsubscribe };
}

test('onChange passes the new and the previous value, until it is unsubscribed', async (t) => {
  const { open, put } = await startFolder(t, { limit: '1' });
  const live = await open({});
  const [first, second] = [changesOf(live), changesOf(live)];
  await put({ limit: '2' });
  assert.deepEqual(first.calls, [[{ limit: 2 }, { limit: 1 }]]);
  assert.equal(first.calls[0][0], live.value);
  first.unsubscribe();
  await put({ limit: '1' });
  assert.deepEqual([first.calls.length, second.calls[1]], [1, [{ limit: 1 }, { limit: 2 }]]);
});

test('onChange starts from the current value, even if nobody has read it', async (t) => {
  const { open, put } = await startFolder(t, { limit: '1' });
  const live = await open({});
  await put({ limit: '2' });
  const { calls } = changesOf(live);
  await put({ limit: '3' });
  assert.deepEqual(calls, [[{ limit: 3 }, { limit: 2 }]]);
});

test('onChange ignores everything that leaves the value as it was', async (t) => {
  warningsOf(t);
  const { cluster, open, put } = await startFolder(t, { hosts: '["a"]' });
  const live = await open({ schema });
  const { calls } = changesOf(live);
  const reasons = new Set();
  live.subscribe(() => reasons.add(live.staleReason));
  for (const values of [{ hosts: '["a"]' }, { unknown: '1' }, { limit: '8o' }, { limit: '100' }])
    await put(values);
  cluster.members[0].kill();
  await cluster.advance(10_000);
  cluster.members[0].restart();
  await cluster.advance(15_000);
  assert.deepEqual(calls, []);

  await put({ hosts: '["a", "b"]' });
  live.close();
  await cluster.advance(100);
  assert.deepEqual([...reasons], [undefined, 'invalid', 'unavailable', 'closed']);
  assert.deepEqual(
    calls.flat().map(({ hosts }) => hosts),
    [['a', 'b'], ['a']],
  );
});

for (const [what, before, after, transform = (value) => value] of [
  ['a nested value', '{"a":[{"b":1}]}', '{"a":[{"b":2}]}'],
  ['a type', '[]', '{}'],
  ['the order of fields', '{"a":1,"b":2}', '{"b":2,"a":1}'],
  ['a removed field', '{"a":1,"b":2}', '{"a":1}'],
  ['a shorter list', '[1,2]', '[1]'],
  ['a Set from a transform', '[1]', '[2]', (list) => new Set(list)],
]) {
  test(`onChange notices ${what}`, async (t) => {
    const { open, put } = await startFolder(t, { field: before });
    const live = await open({ schema: z.object({ field: z.unknown().transform(transform) }) });
    const { calls } = changesOf(live);
    await put({ field: after });
    assert.deepEqual(calls, [
      [after, before].map((text) => ({ field: transform(JSON.parse(text)) })),
    ]);
  });
}

test('onChange reports the step from the fallback to the stored values', async (t) => {
  warningsOf(t);
  const { cluster, open } = await startFolder(t, { limit: '1' });
  cluster.members[0].kill();
  const { calls } = changesOf(await open({ schema, fallback: {} }));
  cluster.members[0].restart();
  await cluster.advance(15_000);
  assert.deepEqual(calls, [[{ limit: 1 }, { limit: 100 }]]);
});

test('an abort neither calls an onChange listener nor throws', async (t) => {
  const { cluster, open } = await startFolder(t, { limit: '1' });
  const controller = new AbortController();
  const live = await open({ signal: controller.signal });
  const { calls } = changesOf(live);
  controller.abort(new Error('stop'));
  await cluster.advance(100);
  assert.throws(() => live.value, /stop/);
  assert.deepEqual(calls, []);
});

test('onChange rejects anything but a function', async (t) => {
  const live = await (await startFolder(t)).open({});
  assert.throws(() => live.onChange(), /onChange\(\(value, previous\) =>/);
});

test('a value shares no field with the schema, even one that is named by a symbol', async (t) => {
  const shared = Symbol('shared');
  const { open } = await startFolder(t, { limit: '1' });
  const document = await open({ schema: schema.transform((one) => ({ ...one, [shared]: {} })) });
  assert.deepEqual(document.value, { limit: 1 });
});

/** Starts an async listener whose calls last until the test finishes them. */
async function startSlowListener(t) {
  const { cluster, open, put } = await startFolder(t, { limit: '0' });
  const live = await open({});
  const calls = [];
  const pending = [];
  const unsubscribe = live.onChange((value, previous) => {
    calls.push(`${previous.limit}>${value.limit}`);
    pending.push(Promise.withResolvers());
    return pending.at(-1).promise;
  });
  const change = async (...limits) => {
    for (const limit of limits) await put({ limit: `${limit}` });
  };
  const finish = async (...indexes) => {
    for (const at of indexes) {
      pending[at].resolve();
      await cluster.advance(100);
    }
  };
  return { live, calls, pending, unsubscribe, change, finish };
}

for (const [name, limits, order, repeated] of [
  ['calls finish in order', [1, 2], [0, 1], []],
  ['an outdated call finishes last', [1, 2], [1, 0, 2], ['1>2']],
  ['several outdated calls finish last', [1, 2, 3], [2, 1, 0, 3], ['1>3']],
  ['the latest call is still running', [1, 2], [0], []],
  ['the value has changed back', [1, 2, 1], [2, 1, 0], []],
]) {
  test(`an async listener gets ${repeated.length} extra calls if ${name}`, async (t) => {
    const { calls, change, finish } = await startSlowListener(t);
    await change(...limits);
    assert.equal(calls.length, limits.length);
    await finish(...order);
    assert.deepEqual(calls.slice(limits.length), repeated);
  });
}

test('an async listener is not called again after unsubscribing or closing', async (t) => {
  for (const stop of [({ unsubscribe }) => unsubscribe(), ({ live }) => live.close()]) {
    const listener = await startSlowListener(t);
    await listener.change(1, 2);
    stop(listener);
    await listener.finish(1, 0);
    assert.deepEqual(listener.calls, ['0>1', '1>2']);
  }
});

test('an outdated call that rejects is repeated, and its rejection stays unhandled', async (t) => {
  const { calls, pending, change, finish } = await startSlowListener(t);
  await change(1, 2);
  await finish(1);
  // The test runner's own listener would fail the test.
  const listeners = process.listeners('unhandledRejection');
  process.removeAllListeners('unhandledRejection');
  t.after(() => {
    for (const listener of listeners) process.on('unhandledRejection', listener);
  });
  const unhandled = once(process, 'unhandledRejection');
  const error = new Error('cannot connect');
  pending[0].reject(error);
  assert.equal((await unhandled)[0], error);
  assert.deepEqual(calls, ['0>1', '1>2', '1>2']);
});

test('a rejection that the program handles stays handled, if no calls overlap', async (t) => {
  const { calls, pending, change } = await startSlowListener(t);
  for (const limit of [1, 2, 3]) {
    await change(limit);
    const { promise, reject } = pending.at(-1);
    reject(new Error('cannot connect'));
    await assert.rejects(promise);
  }
  // An unhandled rejection would fail this test.
  assert.deepEqual(calls, ['0>1', '1>2', '2>3']);
});

test('a listener may cancel its previous call', async (t) => {
  const { calls, pending, change, finish } = await startSlowListener(t);
  await change(1, 2);
  // An unhandled rejection would fail this test.
  pending[0].reject(AbortSignal.abort().reason);
  await finish(1);
  assert.deepEqual(calls, ['0>1', '1>2']);
});
