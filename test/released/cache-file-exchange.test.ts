/** Tests that this version and the latest release can continue from each other's cache files. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { z } from 'zod';
import { Store } from '../simulation/settings/store.ts';
import { clientOf } from '../support/versions.ts';
import { warningsOf } from '../support/warnings.ts';
import { eitherWay } from './contests/pairs.ts';
import { withRelease } from './with-release.ts';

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
    const opening = version.config.LiveDocument.open(client, 'app/', options);
    const document = await store.cluster.advanceUntil(opening);
    const seen = [document.value, document.staleReason];
    await document[Symbol.asyncDispose]();
    await client.close({ drainMs: 0 });
    return seen;
  };
  return { store, visit };
}

await withRelease((released) => {
  for (const [writer, reader] of eitherWay(released)) {
    test(`the ${reader.name} version starts during an outage from a file of the ${writer.name} version that has lost and invalid keys`, async (t) => {
      const { store, visit } = await start(t);
      await visit(writer);
      await store.loseData();
      await store.change((client) => client.put('app/unit', 'year'));
      assert.deepEqual(await visit(writer), [saved, 'data-lost']);
      store.stop();
      assert.deepEqual(await visit(reader), [saved, 'unavailable']);
    });

    test(`a file of the ${writer.name} version gets the ${reader.name} version past a typo`, async (t) => {
      const { store, visit } = await start(t);
      await visit(writer);
      await store.import('app/', { keep: 1, unit: 'year' });
      assert.deepEqual(await visit(reader), [saved, 'invalid']);
    });
  }
});
