import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { Random } from '../base/random.ts';
import { emptyBytes, isTombstone, noLease } from '../model.ts';
import { appendVersion, latestOf, type Versions } from './key-history.ts';
import { KeyIndex } from './key-index.ts';
import { nextVersion, tombstone } from './key-value.ts';

const bytes = (text: string): ByteString => text as ByteString;
const names = ['a', 'aa', 'b', 'c', 'c\xff', 'd', 'e', 'ee'].map(bytes);

test('a walk visits the keys in order, with or without deleted keys', () => {
  const random = new Random(3);
  const index = new KeyIndex();
  const model = new Map<ByteString, Versions>();
  for (let revision = 2; revision < 2_000; revision++) {
    const key = random.pick(names);
    const previous = model.get(key);
    const last = previous === undefined ? undefined : latestOf(previous);
    if (last !== undefined && isTombstone(last) && random.oneIn(4)) {
      index.forgetDeleted(key);
      model.delete(key);
    } else if (last !== undefined || random.oneIn(2)) {
      const isDelete = last !== undefined && !isTombstone(last) && random.oneIn(2);
      const put = { key, value: emptyBytes, lease: noLease };
      const kv = isDelete ? tombstone(key, revision) : nextVersion(last, put, revision);
      const versions = previous === undefined ? kv : appendVersion(previous, kv);
      index.set(key, versions, last);
      model.set(key, versions);
    }
    assert.equal(index.get(key), model.get(key));
    const range = {
      key: random.pick(names),
      rangeEnd: random.pick([emptyBytes, bytes('\0'), ...names]),
    };
    const after = random.oneIn(2) ? emptyBytes : random.pick(names);
    const withDeleted = random.oneIn(2);
    const stopAfter = random.oneIn(2) ? 1 + random.below(4) : 100;
    const expected = [...model.keys()]
      .sort((left, right) => (left < right ? -1 : 1))
      .filter((name) =>
        range.rangeEnd === ''
          ? name === range.key
          : name >= range.key && (range.rangeEnd === '\0' || name < range.rangeEnd),
      )
      .filter((name) => name > after)
      .filter((name) => withDeleted || !isTombstone(latestOf(model.get(name) as Versions)))
      .slice(0, stopAfter);
    const seen: ByteString[] = [];
    const stopped = index.walk(range, after, withDeleted, (versions, name) => {
      assert.equal(versions, model.get(name));
      return seen.push(name) === stopAfter;
    });
    assert.deepEqual(seen, expected);
    assert.equal(stopped, expected.length === stopAfter ? expected.at(-1) : undefined);
  }
});
