import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codecs, LiveCache, op, Space } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import * as fc from 'fast-check';

const values = ['-first', 'a', 'a/b', 'b.lockstep-document', 'c/d', 'z'];
const ofTypes = ['.lockstep-document', 'a/.lockstep-document', 'c/.lockstep-document'];

test('a space and a cache have the values of the user, and no key of types', async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const client = cluster.client();
  let folders = 0;
  const writes = fc.array(fc.tuple(fc.constantFrom(...values, ...ofTypes), fc.boolean()));
  const property = fc.property(writes, writes, fc.nat(4), async (before, after, limit) => {
    const prefix = `flags-${++folders}/`;
    const space = new Space(client, prefix, codecs.text);
    const expected = new Set<string>();
    const write = async (steps) => {
      for (const [name, isPut] of steps) {
        const key = prefix + name;
        await client.txn({ success: [isPut ? op.put(key, '1') : op.delete(key)] });
        if (isPut && values.includes(name)) expected.add(name);
        else expected.delete(name);
      }
    };
    await write(before);
    const typed = await LiveCache.open(space, { prefix: '' });
    const plain = await LiveCache.open(client, { prefix });
    const watch = space.watch({ initial: true });
    await write(after);
    const { revision } = await space.put('~end', '1');
    const names = [...expected, '~end'].sort();

    const keysOf = (entries) => [...entries].map(({ key }) => key.replace(prefix, '')).sort();
    assert.deepEqual(keysOf(await space.list()), names);
    const first = await space.list(undefined, { limit });
    assert.deepEqual(keysOf(first), names.slice(0, limit || undefined));
    assert.equal(await space.get('.lockstep-document'), undefined);
    for (const cache of [typed, plain]) {
      await cache.waitFor(revision);
      assert.deepEqual(keysOf(cache.entries()), names);
      cache.close();
    }
    for await (const { key } of watch) {
      if (key === '~end') break;
      assert.ok(values.includes(key), key);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 40 });
});
