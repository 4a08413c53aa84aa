import assert from 'node:assert/strict';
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
