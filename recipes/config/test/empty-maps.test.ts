import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { warningsOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

const map = z.record(z.string(), z.boolean());
const schemas = {
  zod: z.object({ payments: z.boolean(), blocked: map }),
  valibot: v.object({ payments: v.boolean(), blocked: v.record(v.string(), v.boolean()) }),
  arktype: type({ payments: 'boolean', blocked: 'Record<string, boolean>' }),
};

for (const [library, schema] of Object.entries(schemas)) {
  test(`with ${library}, deleting a map's last entry leaves an empty map`, async (t) => {
    const warnings = warningsOf(t);
    const values = { payments: 'true', 'blocked/tenant-7': 'true', id: '76561197980428154' };
    const { cacheFile, open, put, root, settle, visit } = await startFolder(t, values);
    const live = await open({ schema, cacheFile });
    warnings.length = 0;
    await settle(root.delete('app/blocked/tenant-7'));
    await put({ payments: 'false' });
    assert.deepEqual([live.value.payments, live.value.blocked, live.isStale], [false, {}, false]);
    assert.deepEqual(warnings, []);

    await put({ payments: 'no' });
    assert.match(`${warnings}`, /rejects "app\/payments" \(a string\)$/);
    await put({ payments: 'false' });
    await live[Symbol.asyncDispose]();
    assert.deepEqual((await visit({ schema })).value.blocked, {});
    assert.match(readFileSync(cacheFile, 'utf8'), /"id":76561197980428154,[^}]*"blocked":{}/);
  });
}

const rejected = Symbol('rejected');
const loop = z.object({
  get left() {
    return loop;
  },
  get right() {
    return loop;
  },
});

for (const [what, section, expected] of [
  ['a section of maps', z.object({ a: map, b: z.object({ c: map }) }), { a: {}, b: { c: {} } }],
  ['a map in a section with a default', z.object({ a: map }).prefault({}), { a: {} }],
  ['a map that becomes a set', map.transform((all) => new Set(Object.keys(all))), new Set()],
  ['an optional map', map.optional(), undefined],
  ['a map that needs entries', map.refine((all) => Object.keys(all).length > 0), rejected],
  ['a section with defaults', z.object({ size: z.number().default(5) }), rejected],
  ['a section with an empty default', z.object({ a: map, b: map.default({}) }), rejected],
  ['a section of optional fields', z.object({ cert: z.string().optional() }), rejected],
  ['a map of anything', z.record(z.string(), z.unknown()), {}],
  ['a section with a required key', z.object({ a: map, host: z.string() }), rejected],
  ['a coerced string', z.coerce.string().min(10), rejected],
  ['a list', z.array(z.string()), rejected],
  ['a transform that throws', map.transform(() => assert.fail()), rejected],
  ['a section that requires itself', loop, rejected],
]) {
  test(`without keys, ${what} is ${expected === rejected ? 'missing' : 'valid'}`, async (t) => {
    const { open } = await startFolder(t, { other: '1' });
    const opening = open({ schema: z.object({ section }) });
    if (expected !== rejected) return assert.deepEqual((await opening).value.section, expected);
    const error = await opening.then(assert.fail, (error) => error);
    assert.equal(error.message, 'the schema rejects "app/section" (missing)');
    assert.doesNotMatch(JSON.stringify(error.issues), /received object/);
  });
}

test('a check on the whole document still applies beside an empty map', async (t) => {
  const { open } = await startFolder(t, { payments: 'true' });
  const schema = schemas.zod.refine(({ payments }) => !payments);
  await assert.rejects(open({ schema }), { message: 'the schema rejects "app/" (an object)' });
});

test('a deleted folder does not count as empty maps, even if its defaults remain', async (t) => {
  warningsOf(t);
  const { open, root, settle } = await startFolder(t, { 'blocked/tenant-7': 'true' });
  await settle(root.put('common/payments', 'true'));
  const documents = [
    await open({ schema: z.object({ blocked: map }) }),
    await open({ schema: schemas.zod, defaults: 'common/' }),
  ];
  await settle(root.delete({ prefix: 'app/' }));
  for (const { value, staleReason } of documents)
    assert.deepEqual([value.blocked, staleReason], [{ 'tenant-7': true }, 'invalid']);
});

test('a misspelled map is rejected with both names, and each remedy works', async (t) => {
  const warnings = warningsOf(t);
  const values = { payments: 'true', 'blocked/tenant-7': 'true' };
  const { open, put, root, settle } = await startFolder(t, values);
  const schema = schemas.zod;
  const live = await open({ schema });
  await put({ 'blokced/tenant-8': 'true' });
  await settle(root.delete('app/blocked/tenant-7'));
  const message =
    'the schema rejects "app/blocked" (missing); "blokced" looks like a misspelling of "blocked" (rename it; if it is intended, add it to the schema or set "blocked" to {})';
  assert.deepEqual([live.value.blocked, live.staleReason], [{ 'tenant-7': true }, 'invalid']);
  assert.deepEqual(warnings, [
    `LiveDocument for "app/" is keeping its last valid value because ${message}`,
  ]);
  await assert.rejects(open({ schema }), { name: 'DecodeError', key: 'app/blocked', message });

  const declared = await open({ schema: schema.extend({ blokced: map }) });
  assert.deepEqual(declared.value.blocked, {});
  await put({ blocked: '{}' });
  assert.deepEqual([live.value.blocked, live.staleReason], [{}, undefined]);
  await put({ 'blocked/tenant-9': 'true' });
  assert.deepEqual([live.value.blocked, warnings.length], [{ 'tenant-9': true }, 1]);
});

test('a misspelled map is rejected inside a section, and beside a map that is empty', async (t) => {
  const { open } = await startFolder(t, { 'web/blokced/tenant-7': 'true' });
  const schema = z.object({ web: z.object({ allowed: map, blocked: map }) });
  await assert.rejects(open({ schema }), {
    message: /^the schema rejects "app\/web\/blocked" \(missing\); "blokced" looks like/,
  });
});

const refined = z
  .object({ plan: z.string(), a: map, b: map })
  .refine(({ a }) => Object.keys(a).length === 0);

for (const [what, tenant, staleReason] of [
  ['maps that keep any entry', z.object({ plan: z.string(), a: map }), undefined],
  [
    'maps that reject it',
    z.object({ plan: z.string(), a: z.record(z.string(), z.int()) }),
    undefined,
  ],
  ['maps whose parent rejects it', refined, undefined],
  [
    'maps beside a declared look-alike',
    z.object({ limit: map, limits: map }).transform(({ limits }) => ({ limits })),
    undefined,
  ],
  [
    'sections',
    z.object({ plan: z.string(), a: z.object({ on: z.boolean().optional() }) }),
    'invalid',
  ],
]) {
  test(`the number of validations does not grow with the number of missing ${what}`, async (t) => {
    warningsOf(t);
    const counts = [];
    for (const length of [20, 60]) {
      const keys = Array.from({ length }, (_, at) => [
        [`t${at}/plan`, 'free'],
        [`t${at}/limit/x`, 'true'],
      ]);
      const { open, put } = await startFolder(t);
      let count = 0;
      const counted = (input) => ++count && input;
      const live = await open({ schema: z.preprocess(counted, z.record(z.string(), tenant)) });
      count = 0;
      await put(Object.fromEntries(keys.flat()));
      assert.equal(live.staleReason, staleReason);
      counts.push(count);
    }
    assert.equal(counts[0], counts[1]);
  });
}

test('each missing section is judged as if it were the only one', async (t) => {
  const { visit } = await startFolder(t, { name: 'x' });
  const allowed = z.object({ allow: map, deny: map }).transform(({ allow, deny }) => ({
    deny,
    allow: Object.keys(allow).filter((one) => !deny[one]),
  }));
  assert.deepEqual((await visit({ schema: allowed })).value, { allow: [], deny: {} });
  const proxied = z
    .object({ routes: map, proxy: z.object({ url: z.string().optional() }) })
    .refine(({ routes, proxy }) => Object.keys(routes).length === 0 || proxy.url, {
      path: ['proxy'],
    });
  await assert.rejects(visit({ schema: proxied }), /rejects "app\/proxy" \(missing\)$/);
});
