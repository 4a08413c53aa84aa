import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { TransientMap } from './transient-map.ts';

describe('a TransientMap', () => {
  it('has the entries of a Map after many insertions and deletions', () => {
    const map = new TransientMap<number, string>();
    const expected = new Map<number, string>();
    for (let key = 0; key < 5_000; key++) {
      map.set(key, String(key));
      expected.set(key, String(key));
      const old = key % 7 === 0 ? key : key - 20;
      assert.equal(map.delete(old), expected.delete(old));
    }
    assert.equal(map.size, expected.size);
    assert.deepEqual([...map.keys()], [...expected.keys()]);
    assert.deepEqual([...map.values()], [...expected.values()]);
    assert.equal(map.get(4_999), '4999');
    assert.equal(map.has(0), false);
  });

  it('loses no entry that is deleted during an iteration', () => {
    const map = new TransientMap<number, number>();
    for (let key = 0; key < 1_000; key++) map.set(key, key);
    let seen = 0;
    for (const key of map.values()) {
      assert.equal(key, seen++);
      map.delete(key);
    }
    assert.deepEqual([seen, map.size], [1_000, 0]);
  });
});
