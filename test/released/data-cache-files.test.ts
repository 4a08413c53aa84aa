/** Tests that a `LiveDocument` starts from the cache files that a release wrote. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LiveDocument } from '@lockstep/client';
import { startCluster } from '../support/contests/contenders.ts';
import { warningsOf } from '../support/warnings.ts';
import { storedDirectory } from './data/stored-member.ts';
import { cachedDocuments } from './data/stored-values.ts';
import { releasesSince } from './releases.ts';

for (const release of releasesSince('1.6.0')) {
  for (const [name, document] of Object.entries(cachedDocuments)) {
    test(`a document starts during an outage from the ${name} cache file of ${release}`, async (t) => {
      const warnings = warningsOf(t);
      const cacheFile = join(storedDirectory(t, release, 'cache-files'), `${name}.cache`);
      const cluster = await startCluster(t, 1);
      cluster.members[0].kill();
      const options = { defaults: 'common/', cacheFile };
      const live = await cluster.advanceUntil(LiveDocument.open(cluster.client(), 'app/', options));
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

for (const release of releasesSince('1.7.0')) {
  test(`the cache file of ${release} supplies the keys that a new store lacks`, async (t) => {
    warningsOf(t);
    const cacheFile = join(storedDirectory(t, release, 'cache-files'), 'intact.cache');
    const cluster = await startCluster(t, 1);
    const client = cluster.client();
    await cluster.advanceUntil(client.put('app/greeting', 'hello'));
    const options = { defaults: 'common/', cacheFile };
    const live = await cluster.advanceUntil(LiveDocument.open(client, 'app/', options));
    assert.deepEqual(live.value, { ...cachedDocuments.intact, greeting: 'hello' });
    await live[Symbol.asyncDispose]();
  });
}
