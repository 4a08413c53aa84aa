import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LiveDocument } from '@lockstep/config';
import { z } from 'zod';
import { warningsOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

/** Saves staging's cache file, and returns a function that starts a replica with it. */
async function saveStaging(t) {
  const staging = await startFolder(t, { db: 'staging-db', skipPayment: 'true' });
  const { cacheFile } = staging;
  await staging.visit({ cacheFile });
  const visit = async ({ cluster }, endpoints, options = {}, meanwhile = async () => {}) => {
    const { dial } = cluster.clientOptions();
    const redirect = (url, handler) =>
      dial(url.replace(/(?<=\/\/)[^/]+/, cluster.endpoints[0]), handler);
    const client = cluster.client({ endpoints, dial: redirect });
    await using live = await cluster.advanceUntil(
      LiveDocument.open(client, 'app/', { cacheFile, ...options }),
    );
    await meanwhile();
    return [live.value, live.staleReason];
  };
  return { staging, cacheFile, visit };
}

/** Clusters with the same seed have the same IDs. */
const otherSeed = 2;
const saved = { db: 'staging-db', skipPayment: true };

test("another store's file supplies no keys, and is kept", async (t) => {
  const { cacheFile, visit } = await saveStaging(t);
  const before = readFileSync(cacheFile, 'utf8');
  const production = await startFolder(t, { db: 'prod-db' }, otherSeed);
  await assert.rejects(visit(production, ['prod:2379']), {
    name: 'InvalidError',
    message: /"app\/" lacks keys that .*app\.cache saved for the store at .*delete the file$/,
  });
  assert.equal(readFileSync(cacheFile, 'utf8'), before);
});

test("another store's file is not used during an outage, and yields to a complete folder", async (t) => {
  const warnings = warningsOf(t);
  const { visit } = await saveStaging(t);
  const production = await startFolder(t, { db: 'prod-db', skipPayment: 'false' }, otherSeed);
  const value = { db: 'prod-db', skipPayment: false };
  production.cluster.members[0].kill();
  await assert.rejects(visit(production, ['prod:2379']), { name: 'UnavailableError' });
  assert.match(`${warnings}`, /ignoring its cache file .*: it was saved for the store at/);
  production.cluster.members[0].restart();
  await production.cluster.advance(5_000);
  assert.deepEqual(await visit(production, ['prod:2379']), [value, undefined]);
  production.cluster.members[0].kill();
  assert.deepEqual(await visit(production, ['prod:2379']), [value, 'unavailable']);
});

test('a file is used if the store at a new address proves to be the same', async (t) => {
  const warnings = warningsOf(t);
  const { staging, cacheFile, visit } = await saveStaging(t);
  assert.deepEqual(await visit(staging, ['renamed:2379']), [saved, undefined]);
  assert.deepEqual(warnings, []);
  assert.deepEqual(JSON.parse(readFileSync(cacheFile, 'utf8')).endpoints, ['renamed:2379']);
});

test('one common endpoint is enough during an outage', async (t) => {
  warningsOf(t);
  const { staging, visit } = await saveStaging(t);
  staging.cluster.members[0].kill();
  const endpoints = ['new:2379', `http://${staging.cluster.endpoints[0]}`];
  assert.deepEqual(await visit(staging, endpoints), [saved, 'unavailable']);
});

test('a replica that starts from its fallback decides about the file once the store is back', async (t) => {
  warningsOf(t);
  const { staging, cacheFile, visit } = await saveStaging(t);
  const before = readFileSync(cacheFile, 'utf8');
  const schema = z.object({
    db: z.string().default('localhost'),
    skipPayment: z.boolean().optional(),
  });
  const startLate = (store) => {
    const { cluster } = store;
    cluster.members[0].kill();
    return visit(store, ['moved:2379'], { schema, fallback: {} }, async () => {
      cluster.members[0].restart();
      await cluster.advance(15_000);
    });
  };
  assert.deepEqual(await startLate(await startFolder(t, {}, otherSeed)), [
    { db: 'localhost' },
    undefined,
  ]);
  assert.equal(readFileSync(cacheFile, 'utf8'), before);
  await staging.put({ skipPayment: 'maybe' });
  assert.deepEqual(await startLate(staging), [saved, 'invalid']);
  writeFileSync(cacheFile, before);
  await startLate(await startFolder(t, { db: 'new-db', skipPayment: 'false' }, otherSeed));
  assert.equal(JSON.parse(readFileSync(cacheFile, 'utf8')).document.db, 'new-db');
});

test("another store's file is no obstacle if the schema rejects it", async (t) => {
  warningsOf(t);
  const { visit } = await saveStaging(t);
  const production = await startFolder(t, { url: 'u' }, otherSeed);
  const schema = z.object({ url: z.string() });
  assert.deepEqual(await visit(production, ['prod:2379'], { schema }), [{ url: 'u' }, undefined]);
});

test("a copy of the same store's file gets a replica past a typo, and says why not during an outage", async (t) => {
  const warnings = warningsOf(t);
  const { staging, cacheFile } = await saveStaging(t);
  const [one, two] = ['one', 'two'].map((name) => join(staging.directory, name, 'app.cache'));
  for (const copy of [one, two]) cpSync(cacheFile, copy);
  await staging.put({ skipPayment: 'maybe' });
  const schema = z.object({ db: z.string(), skipPayment: z.boolean() });
  const seen = await staging.visit({ schema, cacheFile: one });
  assert.deepEqual(seen, { value: saved, staleReason: 'invalid' });
  staging.cluster.members[0].kill();
  await assert.rejects(staging.visit({ cacheFile: two }), { name: 'UnavailableError' });
  assert.match(warnings.at(-1), /ignoring its cache file .*: it was saved in another directory/);
});
