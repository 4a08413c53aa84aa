import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { warningsOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

const schemas = {
  zod: z.strictObject({
    db: z.object({ host: z.string(), port: z.number() }),
    payments: z.boolean().default(true),
    hosts: z.array(z.string()).optional(),
    region: z.string(),
  }),
  valibot: v.strictObject({
    db: v.object({ host: v.string(), port: v.number() }),
    payments: v.optional(v.boolean(), true),
    hosts: v.optional(v.array(v.string())),
    region: v.string(),
  }),
  arktype: type({
    '+': 'reject',
    db: { host: 'string', port: 'number' },
    payments: 'boolean = true',
    'hosts?': 'string[]',
    region: 'string',
  }),
};
const fallback = { db: { host: 'localhost', port: 1 }, region: 'local', hosts: ['fallback'] };

for (const [library, schema] of Object.entries(schemas)) {
  test(`with ${library}, only the invalid keys come from the fallback, unless there is a file`, async (t) => {
    const warnings = warningsOf(t);
    const values = { 'db/host': 'db-1', 'db/port': '2', region: 'eu' };
    const { cacheFile, put, visit } = await startFolder(t, values);
    await visit({ schema, cacheFile });
    await put({
      'db/host': 'db-2',
      'db/port': '8o',
      payments: 'false',
      hosts: '["a",1]',
      regoin: 'us',
    });
    assert.deepEqual(await visit({ schema, fallback }), {
      value: { db: { host: 'db-2', port: 1 }, payments: false, hosts: ['fallback'], region: 'eu' },
      staleReason: 'invalid',
    });
    assert.equal(warnings.length, 1);
    assert.match(warnings[0], /takes "app\/db\/port", "app\/hosts" from its fallback/);
    assert.match(warnings[0], /treats "app\/regoin" as unset/);
    assert.deepEqual(await visit({ schema, cacheFile, fallback }), {
      value: { db: { host: 'db-1', port: 2 }, payments: true, region: 'eu' },
      staleReason: 'invalid',
    });
    assert.match(warnings[1], /is keeping its last valid value/);
  });

  test(`with ${library}, a newly required key costs no other, and later changes apply`, async (t) => {
    const warnings = warningsOf(t);
    const { open, put } = await startFolder(t, { 'db/host': 'db-1', 'db/port': '2' });
    const live = await open({ schema, fallback });
    const expected = { db: { host: 'db-1', port: 2 }, payments: true, region: 'local' };
    assert.deepEqual(live.value, expected);
    await put({ payments: 'false' });
    assert.deepEqual([live.value, warnings.length], [{ ...expected, payments: false }, 1]);
    await put({ 'db/port': '8o' });
    assert.deepEqual([live.value, warnings.length], [{ ...expected, payments: false }, 2]);
    await put({ 'db/port': '2', region: 'eu' });
    assert.deepEqual([live.value.region, live.staleReason], ['eu', undefined]);
  });
}

test('a message names the key that holds the field, even in the defaults folder', async (t) => {
  const { open, root, settle } = await startFolder(t, { region: 'eu' });
  await settle(root.put('common/db', '{"host":"db-1","port":"x"}'));
  await assert.rejects(open({ schema: schemas.zod, defaults: 'common/' }), {
    key: 'common/db',
    message: 'the schema rejects "common/db" (a string)',
  });
});

test('a check across keys replaces its section, but only once its keys are valid', async (t) => {
  const warnings = warningsOf(t);
  const pool = z.object({ min: z.number().int(), max: z.number() });
  const checked = pool.refine(({ min, max }) => min <= max, { when: () => true });
  const options = {
    schema: z.object({ pool: checked, on: z.boolean() }),
    fallback: { pool: { min: 1, max: 2 }, on: true },
  };
  const { put, visit } = await startFolder(t, { 'pool/min': 'x', 'pool/max': '9', on: 'false' });
  assert.deepEqual((await visit(options)).value, { pool: { min: 1, max: 9 }, on: false });
  await put({ 'pool/min': '10' });
  assert.deepEqual((await visit(options)).value, { pool: { min: 1, max: 2 }, on: false });
  assert.match(warnings[1], /takes "app\/pool" from its fallback/);
});

test('a document without a schema warns each time its folder becomes empty, even if unread', async (t) => {
  const warnings = warningsOf(t);
  const { open, put, root, settle } = await startFolder(t);
  const live = await open({});
  for (const count of [1, 2]) {
    await put({ a: '1', b: '2' });
    await settle(root.delete('app/a'));
    assert.equal(warnings.length, count - 1);
    await settle(root.delete('app/b'));
    assert.equal(warnings.length, count);
  }
  assert.match(inspect(live), /^LiveDocument \{\s+value: \{\},\s+revision: \d+,\s+isStale: false/);
  live.close();
  assert.equal(live.staleReason, 'closed');
});

test('a valid key is not reset because a check blames it for a mistake in another', async (t) => {
  warningsOf(t);
  const schema = z
    .object({ min: z.number().default(1), max: z.number().default(1000) })
    .refine(({ min, max }) => min <= max, { path: ['max'] });
  const { cacheFile, put, visit } = await startFolder(t, { min: '2', max: '20' });
  await visit({ schema, cacheFile });
  await put({ min: '50' });
  for (const fallback of [undefined, { max: 1000 }])
    assert.deepEqual((await visit({ schema, cacheFile, fallback })).value, { min: 2, max: 20 });
});

test('a key that nothing can replace costs only its section', async (t) => {
  const warnings = warningsOf(t);
  const server = z.object({ host: z.string(), port: z.number() });
  const schema = z.object({ on: z.boolean().default(true), mail: z.record(z.string(), server) });
  const { visit } = await startFolder(t, {
    on: 'false',
    'mail/a/host': 'a',
    'mail/a/port': '25',
    'mail/b/host': 'b',
    'mail/b/port': '2S',
  });
  assert.deepEqual((await visit({ schema, fallback: { mail: {} } })).value, {
    on: false,
    mail: { a: { host: 'a', port: 25 } },
  });
  assert.match(`${warnings}`, /it treats "app\/mail\/b" as unset$/);
});

test('a value that is not UTF-8 causes a warning', async (t) => {
  const warnings = warningsOf(t);
  const { open, put } = await startFolder(t, { greeting: 'grüß' });
  await open({ fallback: {} });
  assert.deepEqual(warnings, []);
  await put({ greeting: Buffer.from('grüß', 'latin1') });
  assert.deepEqual(warnings, ['LiveDocument omits app/greeting: its value is not valid UTF-8']);
});
