import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LiveCache } from '@lockstep/client';
import { limits } from '@lockstep/client/internal/protocol';
import { createTestCluster } from '@lockstep/server/testing';

test('a watch or a cache beyond the limit of a connection ends with the refusal', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const length = limits.watchesPerConnectionMax;
  const watches = Array.from({ length }, (_, at) => client.watch({ key: `user/${at}` }));
  await cluster.advanceUntil(Promise.all(watches.map((watch) => watch.ready())));
  const refusal = { name: 'BusyError', message: /limited to 10000 watches/ };
  const first = client.watch({ key: 'config' })[Symbol.asyncIterator]().next();
  await cluster.advanceUntil(assert.rejects(first, refusal), 1_000);
  const cache = LiveCache.open(client, { prefix: 'app/' });
  await cluster.advanceUntil(assert.rejects(cache, refusal), 1_000);
  await watches[0]?.close();
  await cluster.advanceUntil(client.watch({ key: 'config' }).ready(), 1_000);
});
