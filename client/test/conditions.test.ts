import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConflictError, codecs, compare, InvalidError, op, Space } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import * as fc from 'fast-check';

async function clientOf(t) {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  return cluster.client();
}

const spaceOf = (client) => new Space(client, '', codecs.text);

/** The calls that obey `ifRevision`. */
const obeying = {
  put: (client, key, options) => client.put(key, 'new', options),
  update: (client, key, options) => client.update(key, 'new', options),
  delete: (client, key, options) => client.delete(key, options),
  'delete of a selector': (client, key, options) => client.delete({ key }, options),
  'put of a space': (client, key, options) => spaceOf(client).put(key, 'new', options),
  'delete of a space': (client, key, options) => spaceOf(client).delete(key, options),
};

test('a write with ifRevision takes effect if the key has that revision, and fails otherwise', async (t) => {
  const client = await clientOf(t);
  let keys = 0;
  const property = fc.property(
    fc.constantFrom(...Object.keys(obeying)),
    fc.array(fc.constantFrom('put', 'delete'), { maxLength: 3 }),
    fc.nat(3),
    async (call, earlier, readAfter) => {
      const key = `key-${++keys}`;
      const revisions = [0];
      for (const step of earlier) {
        await (step === 'put' ? client.put(key, 'old') : client.delete(key));
        revisions.push((await client.get(key))?.modRevision ?? 0);
      }
      const [ifRevision, now] = [revisions[readAfter % revisions.length], revisions.at(-1)];
      const before = await client.get(key);
      const error = await obeying[call](client, key, { ifRevision }).then(
        () => undefined,
        (thrown) => thrown,
      );
      const after = await client.get(key);
      if (ifRevision === now) {
        const value = call.startsWith('delete') ? undefined : 'new';
        assert.deepEqual([error, after?.value], [undefined, value]);
      } else {
        assert.ok(error instanceof ConflictError, String(error));
        assert.deepEqual([error.modRevision, after?.toJSON()], [now, before?.toJSON()]);
      }
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 150 });
});

test('a write with a condition has the reply of one without', async (t) => {
  const client = await clientOf(t);
  const first = await client.put('a', '1', { ifRevision: 0 });
  const second = await client.put('a', '2', { ifRevision: first.header.revision, prevKv: true });
  assert.deepEqual(
    [second.header.revision - first.header.revision, second.prevKv?.value],
    [1, '1'],
  );
  const gone = await client.delete('a', { ifRevision: second.header.revision, prevKv: true });
  assert.deepEqual([gone.deleted, gone.prevKvs.map(({ value }) => value)], [1, ['2']]);
});

test('a call that cannot obey its condition fails, and writes nothing', async (t) => {
  const client = await clientOf(t);
  const { header } = await client.put('a', '1');
  const stale = { ifRevision: 1 };
  const success = [op.put('a', '2')];
  const calls = [
    () => client.create('b', '2', stale),
    () => client.modify('a', () => '2', stale),
    () => client.delete({ prefix: 'a' }, stale),
    () => client.delete({ key: 'a', rangeEnd: 'b' }, stale),
    () => spaceOf(client).delete({ prefix: '' }, stale),
    () => client.txn({ success: [op.put('a', '2', stale)] }),
    () => client.txn({ success: [op.delete('a', stale)] }),
    () => client.txn({ success, ...stale }),
    () => client.txn({ success }, stale),
    () => client.txn({ compares: [compare.missing('a')], success }),
    () => client.txn({ success: [op.txn({ if: compare.missing('a'), success })] }),
  ];
  for (const call of calls) await assert.rejects(async () => call(), InvalidError, String(call));
  assert.equal((await client.range('a')).header.revision, header.revision);
});
