import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSelector } from './key-selector.ts';

test('selection supports a key, a range end, --prefix and --from-key', () => {
  assert.deepEqual(parseSelector('a', undefined, {}), { key: 'a' });
  assert.deepEqual(parseSelector('a', 'b', {}), { key: 'a', rangeEnd: 'b' });
  assert.deepEqual(parseSelector('', undefined, { prefix: true }), { prefix: '' });
  assert.deepEqual(parseSelector('a', undefined, { fromKey: true }), { fromKey: 'a' });
});

test('selection refuses combinations of a range end, --prefix and --from-key', () => {
  assert.throws(
    () => parseSelector('a', undefined, { prefix: true, fromKey: true }),
    /cannot be used together/,
  );
  assert.throws(() => parseSelector('a', 'b', { prefix: true }), /range end and --prefix cannot/);
  assert.throws(
    () => parseSelector('a', 'b', { fromKey: true }),
    /range end and --from-key cannot/,
  );
});
