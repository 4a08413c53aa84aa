/** What a document remembers between changes must never show in its result. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '@lockstep/client';
import { LayoutCache, Schema } from '@lockstep/editing/schema';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { warningsOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

const seeds = seedsToRun(
  Array.from({ length: 30 }, (_, at) => at + 1),
  8,
);
const names = ['a', 'a/x', 'a/y', 'a/limit', 'b', 'b.last-run', 'c/d/e', '__proto__'];
const texts = [
  ...['1', '2', '1.50', 'true', 'no', 'text', '"quoted"', '76561197980428154', ''],
  ...['null', '{}', '{"x":1}', '[1,{"a":2}]'],
  ...['{"limit":1,"declared":1}', '{"number":1,"startedAt":1}'],
];
const trees = [
  { b: 1, a: { y: 1, x: 0 } },
  { a: { x: 1 }, 'c/d': { e: 1 }, b: [] },
  { a: 0, x: 1, y: 1 },
  { app: { a: { x: 1, y: 1 }, b: 1 }, base: { b: 1 } },
];

/** Returns a key and its new value, or undefined to delete it. Most changes keep the set of keys. */
function randomChange(random, existing) {
  const pick = (items) => items[random.below(items.length)];
  if (random.oneIn(6)) {
    const key = `${pick(['', 'app/', 'app/', 'app/a/', 'base/'])}.lockstep-document`;
    const shape = JSON.stringify({ indent: ' ', shape: pick(trees), overrides: random.oneIn(4) });
    return [key, random.oneIn(5) ? pick([undefined, 'damaged']) : shape];
  }
  const values = existing.filter((key) => !key.endsWith('.lockstep-document'));
  const isNew = values.length === 0 || random.oneIn(3);
  const key = isNew ? pick(['app/', 'app/', 'base/']) + pick(names) : pick(values);
  return [key, random.oneIn(8) ? undefined : pick(texts)];
}

test('after any changes, a document equals one opened afresh, and its earlier values are intact', async (t) => {
  warningsOf(t);
  for (const seed of seeds) {
    const random = new Random(seed);
    const { root, settle, open } = await startFolder(t, { b: '1' }, seed);
    const options = seed % 2 === 0 ? {} : { defaults: 'base/' };
    const running = await open(options);
    const keys = new Set(['app/b']);
    const held = [];
    for (let step = 0; step < 40; step++) {
      const [key, value] = randomChange(random, [...keys]);
      // Unlike a put, a transaction may write keys that conflict.
      const write = value === undefined ? op.delete(key) : op.put(key, value);
      await settle(root.txn({ success: [write] }));
      if (value === undefined) keys.delete(key);
      else keys.add(key);

      const fresh = await open(options);
      const stateOf = ({ value, omitted, staleReason }) =>
        JSON.stringify([value, omitted, staleReason]);
      assert.equal(stateOf(running), stateOf(fresh), `seed ${seed}, step ${step}`);
      fresh.close();
      held.push([running.value, JSON.stringify(running.value)]);
    }
    for (const [value, text] of held) assert.equal(JSON.stringify(value), text, `seed ${seed}`);
  }
});

test('after any changes, a folder schema finds the same problems as on its first use', () => {
  const section = { type: 'object', properties: { x: { type: 'number' } }, required: ['y'] };
  const rules = { properties: { a: section, b: { type: 'string' } }, additionalProperties: false };
  const file = Buffer.from(JSON.stringify(rules));
  const used = new Schema(file, 'app/', new LayoutCache());
  const forgetful = new Proxy(
    {},
    {
      get:
        (_, step) =>
        (...all) =>
          new LayoutCache()[step](...all),
    },
  );
  const unused = new Schema(file, 'app/', forgetful);
  const sentences = new Set();
  for (const seed of seeds) {
    const random = new Random(seed);
    const stored = new Map();
    for (let step = 0; step < 200; step++) {
      const [key, value] = randomChange(random, [...stored.keys()]);
      if (value === undefined) stored.delete(key);
      else stored.set(key, value);
      const prefix = random.oneIn(10) ? 'base/' : 'app/';
      const problems = used.problems(prefix, stored);
      assert.deepEqual(problems, unused.problems(prefix, stored), `seed ${seed}, step ${step}`);
      for (const { sentence } of problems) sentences.add(sentence);
    }
  }
  assert.ok(sentences.size > 15, [...sentences].join('\n'));
});
