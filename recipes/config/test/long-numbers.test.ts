import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isChangedAsNumber } from '@lockstep/config/internal';
import { z } from 'zod';
import { warningsOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

/** JavaScript prints all but the first of these unchanged. */
const ids = ['76561198000000021', '76561198000000020', '9007199254740992', '-10000000000000000'];
const numbers = ['9007199254740991', '-9007199254740991', '1e16', '1.5e17', '1e21'];

test('every unsafe integer in plain digits reaches a reader with its digits', async (t) => {
  const { visit } = await startFolder(t, { ids: `[${ids}]` });
  assert.deepEqual((await visit({})).value, { ids });
  for (const [id, expected] of [
    [z.string(), ids],
    [z.coerce.bigint(), ids.map(BigInt)],
  ]) {
    const schema = z.object({ ids: z.array(id) });
    assert.deepEqual((await visit({ schema })).value, { ids: expected });
  }
});

test('every such integer stays a string where it replaces one', () => {
  assert.deepEqual([...ids, '9007199254740991'].filter(isChangedAsNumber), ids);
});

test('numbers have the same types in the store and in the cache file', async (t) => {
  warningsOf(t);
  const values = { ids: `[${ids}]`, numbers: `[${numbers}]` };
  const { cluster, cacheFile, visit } = await startFolder(t, values);
  const value = { ids, numbers: numbers.map(Number) };
  assert.deepEqual(await visit({ cacheFile }), { value, staleReason: undefined });
  cluster.members[0].kill();
  assert.deepEqual(await visit({ cacheFile }), { value, staleReason: 'unavailable' });
});
