import assert from 'node:assert/strict';
import test from 'node:test';
import { longResultJson } from './incremental-json.ts';

test('a result with a long list is converted to the same JSON in several turns', async () => {
  const items = Array.from({ length: 5_000 }, (_, at) => `"${at}`);
  const keys = { header: { revision: 1 }, id: '7', ttl: 5, grantedTtl: 5, keys: items };
  const leases = { header: { revision: 1 }, leases: items.map((id) => ({ id })) };
  for (const result of [keys, leases]) {
    assert.equal(await longResultJson(result), JSON.stringify(result));
  }
  assert.equal(longResultJson({ ...keys, keys: ['a'] }), undefined);
  assert.equal(longResultJson({ kvs: items }), undefined);
});
