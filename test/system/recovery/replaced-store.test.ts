import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { Client, LiveCache } from '@lockstep/client';
import { until } from '../../support/processes/processes.ts';
import { offline, saved, serveRestored } from '../support/backups.ts';

test('[W-14] a cache and a watch follow a cluster that lost its data, and then its restored backup', async (t) => {
  const { cluster, file } = await saved(t);
  const [first] = cluster.members;
  assert.ok(first !== undefined);
  const { plan } = first;
  const client = new Client({ endpoints: cluster.endpoints });
  t.after(() => client.close({ drainMs: 0 }));
  const cache = await LiveCache.open(client, { prefix: '' });
  const printed: string[] = [];
  const watch = client.watch({ key: 'a' });
  await watch.ready();
  const watching = (async () => {
    for await (const { value } of watch) printed.push(value);
  })();
  assert.equal(cache.get('a')?.value, '1 of a');

  await cluster.kill();
  rmSync(plan.dataDir, { recursive: true });
  const empty = serveRestored(plan, plan.dataDir);
  t.after(() => empty.kill());
  empty.start();
  await client.put('a', 'new', { timeoutMs: 30_000 });
  // The cache lists the keys first, and is stale until a member serves its watch again.
  await until(
    'the cache is up to date with one key',
    () => cache.size === 1 && !cache.isStale,
    empty,
  );
  assert.equal(cache.get('a')?.value, 'new');

  await empty.kill();
  rmSync(plan.dataDir, { recursive: true });
  const where = ['--name', plan.name, '--data-dir', plan.dataDir];
  const list = ['--initial-cluster', `${plan.name}=${plan.peerAddress}`];
  assert.equal((await offline(['snapshot', 'restore', file, ...where, ...list])).code, 0);
  const restored = serveRestored(plan, plan.dataDir);
  t.after(() => restored.kill());
  restored.start();
  await until(
    'the cache has the restored keys',
    () => cache.get('b')?.value === '2 of b',
    restored,
  );
  await until('the watch has the restored value', () => printed.at(-1) === '1 of a', restored);
  assert.deepEqual(printed, ['new', '1 of a']);
  watch.close();
  await watching;
});
