import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { createTestCluster } from '@lockstep/server/testing';
import { CurrentUser } from '../login/current-user.ts';
import { KeyLoader } from './key-loader.ts';
import { contentOf, isFolder } from './table-rows.ts';

test('in a store with too many keys, every folder is listed, and read when it is opened', async (t) => {
  const cluster = await createTestCluster({ members: 1 });
  t.after(() => cluster.close());
  const client = cluster.client();
  for (const key of ['a/1', 'a/2', 'a/3', 'a/4', 'b', 'c/1', 'c/2'])
    await client.put(key, `of ${key}`);
  const events = new EventEmitter();
  const feed = new KeyLoader({
    client,
    user: new CurrentUser(client, undefined),
    changed: () => events.emit('changed'),
    wasRead: () => events.emit('read'),
    applied: () => {},
    limits: { keys: 3, characters: 8 },
  });
  t.after(() => feed.close());
  const open = async (folder: ByteString) => {
    feed.need(folder);
    await once(events, 'read');
    return contentOf(feed.index, folder, false).rows.map((row) =>
      isFolder(row) ? `${row.key} ${row.count}` : row.key,
    );
  };
  assert.deepEqual(await open('' as ByteString), ['a/ 4', 'c/ 2']);
  assert.equal(feed.index.more, 4);
  assert.deepEqual(await open('c/' as ByteString), ['c/1', 'c/2']);
  const [, withoutValue = assert.fail()] = feed.index.entries;
  assert.deepEqual([withoutValue.hasValue, feed.startOf(withoutValue)], [false, undefined]);
  await once(events, 'changed');
  assert.equal(feed.startOf(withoutValue), 'of c/2');
});
