import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { write } from '../../test/support/store-requests.ts';
import { emptyBytes, noLease } from '../core/model.ts';
import { MvccStore } from '../core/mvcc/store.ts';
import type { RangeRequest } from '../store.ts';
import { CollectedResults } from './collected-results.ts';
import { readRange, readScan } from './pausable-reads.ts';

const bytes = (text: string): ByteString => text as ByteString;
const everything: RangeRequest = {
  key: bytes('\0'),
  rangeEnd: bytes('\0'),
  limit: 0,
  revision: 0,
  keysOnly: false,
  countOnly: false,
  sortOrder: 'none',
  sortTarget: 'key',
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

/** Returns a store with `count` keys, and a member whose event loop turns are run by the test. */
function rig(count: number) {
  const store = new MvccStore();
  const put = (at: number, value: string) =>
    write(store, (txn) =>
      txn.put({
        key: bytes(`k${String(at).padStart(6, '0')}`),
        value: bytes(value),
        lease: noLease,
      }),
    );
  for (let at = 0; at < count; at++) put(at, 'old');
  const turns: (() => void)[] = [];
  const pause = (done: () => void) => void turns.push(done);
  const member = { machine: { store }, pause, results: new CollectedResults(() => Infinity) };
  return { store, put, turns, member };
}

test('a small range is read in one turn', () => {
  const { member } = rig(10);
  const reply = readRange(member, { ...everything, limit: 3 });
  assert.ok(!(reply instanceof Promise));
  assert.deepEqual([reply.kvs.length, reply.more, reply.count], [3, true, 10]);
});

test('a long range is read at one revision despite writes, compactions and sweeps between its turns', async () => {
  const { store, put, turns, member } = rig(5_000);
  const reply = readRange(member, everything);
  assert.ok(reply instanceof Promise);
  let taken = 0;
  while (turns.length > 0) {
    taken++;
    for (let at = 0; at < 5_000; at += 100) put(at, 'new');
    put(10_000 + taken, 'new');
    write(store, (txn) => txn.deleteRange({ key: bytes('k004999'), rangeEnd: emptyBytes }));
    store.compact(store.revision);
    store.sweep(1_000_000);
    turns.shift()?.();
    await Promise.resolve();
    await Promise.resolve();
  }
  const { kvs, count } = await reply;
  assert.ok(taken >= 4, `${taken} turns`);
  assert.equal(count, 5_000);
  assert.ok(kvs.every(({ value }) => value === 'old'));
  assert.equal(store.hasGarbage, true, 'the read released its pin');
  while (store.hasGarbage) store.sweep(1_000);
  assert.equal(store.keys, 4_999 + taken);
});

test('the chunks of a scan have no gaps and no overlaps', async () => {
  const { member } = rig(100);
  const request = { key: bytes('k'), rangeEnd: bytes('l'), revision: 0, limit: 0, keysOnly: false };
  const seen: string[] = [];
  let after = emptyBytes;
  for (;;) {
    const chunk = await readScan(member, { ...request, after, bytesMax: 95 });
    seen.push(...chunk.kvs.map(({ key }) => key));
    after = chunk.kvs.at(-1)?.key ?? emptyBytes;
    if (!chunk.more) break;
    assert.equal(chunk.kvs.length, 10, 'ten pairs of ten bytes reach 95 bytes');
  }
  assert.equal(new Set(seen).size, 100);
  assert.deepEqual(seen, [...seen].sort());
});

test('a scan over many deleted keys pauses between turns and finishes', async () => {
  const { store, turns, member } = rig(3_000);
  write(store, (txn) => txn.deleteRange({ key: bytes('\0'), rangeEnd: bytes('k002990') }));
  const request = { ...everything, after: emptyBytes, bytesMax: 1_000_000, limit: 4 };
  const scan = readScan(member, request);
  while (turns.length > 0) {
    turns.shift()?.();
    await Promise.resolve();
    await Promise.resolve();
  }
  const { kvs, more } = await scan;
  assert.deepEqual([kvs.length, kvs[0]?.key, more], [4, 'k002990', true]);
});
