/** Tests that a `LiveDocument` starts from the cache files that a release wrote. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LiveDocument } from '@lockstep/config';
import type { TestCluster } from '@lockstep/server/testing';
import { z } from 'zod';
import { startCluster } from '../support/contests/contenders.ts';
import { warningsOf } from '../support/warnings.ts';
import { storedDirectory } from './data/stored-member.ts';
import { cachedDocuments } from './data/stored-values.ts';
import { releasesSince } from './releases.ts';

/** Returns a client that reaches the cluster at the endpoints that a cache file names, if it names any. */
function clientFor(cluster: TestCluster, cacheFile: string) {
  const { endpoints } = JSON.parse(readFileSync(cacheFile, 'utf8'));
  if (endpoints === undefined) return cluster.client();
  const { dial } = cluster.clientOptions();
  const redirect = (url: string) => url.replace(endpoints[0], cluster.member('a').address);
  return cluster.client({
    endpoints,
    learnEndpoints: false,
    dial: (url, handler) => dial(redirect(url), handler),
  });
}

for (const release of releasesSince('1.6.0')) {
  for (const [name, document] of Object.entries(cachedDocuments)) {
    test(`a document starts during an outage from the ${name} cache file of ${release}`, async (t) => {
      const warnings = warningsOf(t);
      const cacheFile = join(storedDirectory(t, release, 'cache-files'), `${name}.cache`);
      const cluster = await startCluster(t, 1);
      cluster.members[0].kill();
      const options = { defaults: 'common/', cacheFile };
      const client = clientFor(cluster, cacheFile);
      const live = await cluster.advanceUntil(LiveDocument.open(client, 'app/', options));
      assert.deepEqual([live.value, live.staleReason], [document, 'unavailable']);
      assert.match(warnings.join(), /^LiveDocument for "app\/" is using its cache file until/);
      await live[Symbol.asyncDispose]();
      // The manual restores a deleted folder from this field.
      assert.deepEqual(
        JSON.parse(readFileSync(cacheFile, 'utf8')).document,
        cachedDocuments.intact,
      );
    });
  }
}

/** Opens the intact cache file of a release beside a new store, whose folder has only a greeting. */
async function openWithGreeting(t, release, greeting, schema) {
  warningsOf(t);
  const cacheFile = join(storedDirectory(t, release, 'cache-files'), 'intact.cache');
  const cluster = await startCluster(t, 1);
  const client = clientFor(cluster, cacheFile);
  await cluster.advanceUntil(client.put('app/greeting', greeting));
  await cluster.advanceUntil(client.put('common/region', cachedDocuments.intact.region));
  const options = { defaults: 'common/', cacheFile, schema };
  await using live = await cluster.advanceUntil(LiveDocument.open(client, 'app/', options));
  return [live.value, live.staleReason];
}

for (const release of releasesSince('1.6.0')) {
  test(`the cache file of ${release} outlasts an invalid folder`, async (t) => {
    const schema = z.looseObject({ greeting: z.string().min(5) });
    const [value, staleReason] = await openWithGreeting(t, release, 'hi', schema);
    assert.deepEqual(value, cachedDocuments.intact);
    assert.equal(staleReason, 'invalid');
  });
}

test("the cache file of 1.6.0, which doesn't name its store, yields to a valid folder", async (t) => {
  assert.deepEqual(await openWithGreeting(t, '1.6.0', 'hello'), [
    { greeting: 'hello', region: 'eu' },
    undefined,
  ]);
});

for (const release of releasesSince('1.7.0')) {
  test(`the cache file of ${release} supplies the keys that a new store lacks`, async (t) => {
    warningsOf(t);
    const cacheFile = join(storedDirectory(t, release, 'cache-files'), 'intact.cache');
    const cluster = await startCluster(t, 1);
    const client = clientFor(cluster, cacheFile);
    await cluster.advanceUntil(client.put('app/greeting', 'hello'));
    const options = { defaults: 'common/', cacheFile };
    const live = await cluster.advanceUntil(LiveDocument.open(client, 'app/', options));
    assert.deepEqual(live.value, { ...cachedDocuments.intact, greeting: 'hello' });
    await live[Symbol.asyncDispose]();
  });
}

for (const release of releasesSince('2.0.0')) {
  test(`the cache file of ${release} supplies nothing to a store at other endpoints`, async (t) => {
    const cacheFile = join(storedDirectory(t, release, 'cache-files'), 'intact.cache');
    const cluster = await startCluster(t, 1);
    const client = cluster.client();
    await cluster.advanceUntil(client.put('app/greeting', 'hello'));
    const options = { defaults: 'common/', cacheFile };
    await assert.rejects(
      cluster.advanceUntil(LiveDocument.open(client, 'app/', options)),
      /"app\/" lacks keys that .* saved for the store at 127\.0\.0\.1:\d+/,
    );
  });
}
