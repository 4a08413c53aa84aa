/** Tests that this version and 1.6 can continue from each other's cache files. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { z } from 'zod';
import { compareRestarts } from '../simulation/settings/restarts.ts';
import { Store } from '../simulation/settings/store.ts';
import { clientOf, present } from '../support/versions.ts';
import { warningsOf } from '../support/warnings.ts';
import { withVersions } from './with-versions.ts';

const schema = z.object({
  keep: z.number().default(7),
  unit: z.enum(['days', 'years']).optional(),
});
const saved = { keep: 90, unit: 'days' };

async function start(t) {
  warningsOf(t);
  const store = await Store.start();
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-cache-exchange-'));
  t.after(() => store.cluster.close());
  t.after(() => rmSync(directory, { recursive: true }));
  await store.import('app/', saved);
  const visit = async (version) => {
    const client = clientOf(store.cluster, version);
    const options = { schema, cacheFile: join(directory, 'app.cache') };
    const opening = version.client.LiveDocument.open(client, 'app/', options);
    const document = await store.cluster.advanceUntil(opening);
    const seen = [document.value, document.staleReason];
    await document[Symbol.asyncDispose]();
    await client.close({ drainMs: 0 });
    return seen;
  };
  return { store, visit };
}

await withVersions(['1.6.0'], ([released]) => {
  test('1.6 starts during an outage from a file that has lost and invalid keys', async (t) => {
    const { store, visit } = await start(t);
    await visit(present);
    await store.loseData();
    await store.change((client) => client.put('app/unit', 'year'));
    assert.deepEqual(await visit(present), [saved, 'data-lost']);
    store.stop();
    assert.deepEqual(await visit(released), [saved, 'unavailable']);
  });

  test('a file from 1.6 outlasts a typo, but yields to a valid folder in a new store', async (t) => {
    const { store, visit } = await start(t);
    await visit(released);
    await store.import('app/', { keep: 1, unit: 'year' });
    assert.deepEqual(await visit(present), [saved, 'invalid']);

    await store.import('app/', { keep: 30, unit: 'days' });
    await visit(released);
    await store.loseData();
    await store.change((client) => client.put('app/keep', '5'));
    assert.deepEqual(await visit(present), [{ keep: 5 }, undefined]);
  });

  test('the simulation finds that a restart changes the settings of 1.6', async () => {
    await assert.rejects(compareRestarts(1, released), /deep-equal/);
  });
});
