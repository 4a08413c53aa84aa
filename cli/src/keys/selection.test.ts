import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selection } from './selection.ts';

test('selection supports a key, a range end, --prefix and --from-key', () => {
  assert.deepEqual(selection('a', undefined, {}), { key: 'a' });
  assert.deepEqual(selection('a', 'b', {}), { key: 'a', rangeEnd: 'b' });
  assert.deepEqual(selection('', undefined, { prefix: true }), { prefix: '' });
  assert.deepEqual(selection('a', undefined, { fromKey: true }), { fromKey: 'a' });
});

test('selection refuses combinations of a range end, --prefix and --from-key', () => {
  assert.throws(
    () => selection('a', undefined, { prefix: true, fromKey: true }),
    /cannot be used together/,
  );
  assert.throws(() => selection('a', 'b', { prefix: true }), /range end and --prefix cannot/);
  assert.throws(() => selection('a', 'b', { fromKey: true }), /range end and --from-key cannot/);
});
