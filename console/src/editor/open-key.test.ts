import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTestCluster } from '@lockstep/server/testing';
import { KeyWriter } from './key-writer.ts';
import { OpenKey } from './open-key.ts';

test('a key shows an earlier value only after it was deleted, not while it is read', async (t) => {
  await using cluster = await createTestCluster({ members: 1 });
  const client = cluster.client();
  await client.put('color', 'red');
  await client.put('color', 'blue');
  const shown = [];
  let open: OpenKey | undefined;
  open = new OpenKey(client, new KeyWriter(client), 'color', () => shown.push(open?.shown?.value));
  t.after(() => open.close());
  await cluster.advance(100);
  assert.deepEqual([...new Set(shown)], [undefined, 'blue']);

  await client.delete('color');
  await cluster.advance(100);
  assert.deepEqual([open.state, open.shown?.value], ['absent', 'blue']);
});

test('a draft is overtaken by another value with the same revision', async (t) => {
  await using cluster = await createTestCluster({ members: 1 });
  const client = cluster.client();
  const { header } = await client.put('color', 'theirs');
  const open = new OpenKey(client, new KeyWriter(client), 'color', () => {});
  t.after(() => open.close());
  await cluster.advance(100);
  open.edit();
  assert.equal(open.hasConflict, false);
  open.resume({ ...open.draft, base: { modRevision: header.revision, wireValue: 'blue' } });
  assert.equal(open.hasConflict, true);
});
