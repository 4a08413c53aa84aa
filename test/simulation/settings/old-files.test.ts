/** What a replica starts with if the store has changed since its cache file was written. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { LiveDocument } from '@lockstep/config';
import { createTestCluster } from '@lockstep/server/testing';
import { z } from 'zod';
import { warningsOf } from '../../support/warnings.ts';
import { Store } from './store.ts';

const schema = z.object({ limit: z.number().default(100), pin: z.string().default('none') });
const saved = { limit: 80, pin: '0123' };
const defaults = { limit: 100, pin: 'none' };

/** Leaves a cache file with `saved`, and no running replica. */
async function start(t) {
  const warnings = warningsOf(t);
  const store = await Store.start();
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-old-files-'));
  t.after(() => store.cluster.close());
  t.after(() => rmSync(directory, { recursive: true }));
  const cacheFile = join(directory, 'app.cache');
  const visit = async (cluster = store.cluster, options = {}) => {
    const opening = LiveDocument.open(cluster.client(), 'app/', { schema, cacheFile, ...options });
    await using document = await cluster.advanceUntil(opening);
    return [document.value, document.staleReason];
  };
  const put = (name, value) => store.change((client) => client.put(`app/${name}`, value));
  const empty = await store.backUp();
  await store.import('app/', saved);
  await visit();
  const read = () => JSON.parse(readFileSync(cacheFile, 'utf8'));
  return { store, cacheFile, warnings, visit, put, empty, read };
}

test('after data loss, the file supplies the missing keys until the folder is imported', async (t) => {
  const { store, warnings, visit, put, read } = await start(t);
  await store.loseData();
  assert.deepEqual(await visit(), [saved, 'data-lost']);
  await put('limit', '7');
  assert.deepEqual(await visit(), [{ ...saved, limit: 7 }, 'data-lost']);
  assert.equal(warnings.length, 2);
  assert.match(warnings[1], /last values for "app\/pin"\. .*:\n {2}lockstep import FILE app\/$/);

  // The recovery in the manual.
  await store.import('app/', read().document, false);
  assert.deepEqual([await visit(), warnings.length], [[{ ...saved, limit: 7 }, undefined], 2]);
});

test('a key that is deleted from the new store stays deleted', async (t) => {
  const { store, visit, put } = await start(t);
  await store.loseData();
  await put('limit', '7');
  await visit();
  await store.change((client) => client.delete('app/limit'));
  assert.deepEqual(await visit(), [{ ...defaults, pin: saved.pin }, 'data-lost']);
});

test('a developer with a new store can follow the warning to get rid of old keys', async (t) => {
  const { store, cacheFile, warnings, visit } = await start(t);
  await store.loseData();
  await visit();
  assert.ok(warnings[0].includes(`are obsolete, delete ${cacheFile} and restart`), warnings[0]);
  rmSync(cacheFile);
  assert.deepEqual([await visit(), warnings.length], [[defaults, undefined], 1]);
});

test('a move to another cluster needs no extra step if the keys were imported, or all copied', async (t) => {
  const { cacheFile, warnings, visit } = await start(t);
  const old = readFileSync(cacheFile);
  const shape = '{"indent":"  ","shape":{"limit":0}}';
  for (const [keys, expected] of [
    [{ limit: '5', '.lockstep-document': shape }, [{ ...defaults, limit: 5 }, undefined]],
    [{ limit: '5', pin: 'new' }, [{ limit: 5, pin: 'new' }, undefined]],
    [{ limit: '5' }, [{ ...saved, limit: 5 }, 'data-lost']],
  ]) {
    assert.deepEqual(warnings, []);
    writeFileSync(cacheFile, old);
    await using cluster = await createTestCluster({ members: 3, seed: 2 });
    for (const [name, value] of Object.entries(keys))
      await cluster.advanceUntil(cluster.client().put(`app/${name}`, value));
    assert.deepEqual(await visit(cluster), expected);
  }
});

const healthyStores = {
  'a key was deleted': {
    change: ({ store }) => store.change((client) => client.delete('app/pin')),
    value: { ...defaults, limit: 80 },
  },
  'the folder was deleted': {
    change: ({ store }) => store.change((client) => client.delete({ prefix: 'app/' })),
    value: defaults,
  },
  'a backup without the folder was restored': {
    change: ({ store, empty }) => store.restore(empty),
    value: defaults,
  },
  'a new store was filled by an import': {
    async change({ store }) {
      await store.loseData();
      await store.import('app/', { limit: 5 }, false);
    },
    value: { ...defaults, limit: 5 },
  },
  'the file does not say which store it came from': {
    async change({ store, cacheFile, read, put }) {
      writeFileSync(cacheFile, JSON.stringify({ ...read(), store: { keys: [1] } }));
      await store.loseData();
      await put('limit', '5');
    },
    value: { ...defaults, limit: 5 },
  },
};

for (const [what, { change, value }] of Object.entries(healthyStores)) {
  test(`the store wins if ${what}`, async (t) => {
    const setup = await start(t);
    await change(setup);
    assert.deepEqual(await setup.visit(), [value, undefined]);
    assert.doesNotMatch(`${setup.warnings}`, /lost its data/);
  });
}

test('a file that the schema rejects supplies no keys to a new store', async (t) => {
  const { store, visit, put } = await start(t);
  await store.loseData();
  await put('limit', '5');
  const next = { schema: schema.extend({ pin: z.number().default(1) }) };
  assert.deepEqual(await visit(store.cluster, next), [{ limit: 5, pin: 1 }, undefined]);
});
