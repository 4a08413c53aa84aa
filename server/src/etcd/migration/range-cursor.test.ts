import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { type ClusterClient, rangeOfPrefix } from './cluster-client.ts';
import { RangeCursor } from './range-cursor.ts';

const mebibyte = 1024 * 1024;

/** A store with many small values followed by large values. Records the size of each response. */
class SmallThenLarge {
  readonly answers: number[] = [];
  readonly #small = new Uint8Array(8);
  readonly #large = new Uint8Array(mebibyte);

  async call(_method: unknown, request: { key: Uint8Array; limit: bigint }): Promise<unknown> {
    const from = Number(Buffer.from(request.key).toString().replace('\0', '')) || 0;
    const length = Math.min(Number(request.limit), 20_000 - from);
    const kvs = Array.from({ length }, (_, at) => ({
      key: Buffer.from(String(from + at + 1).padStart(6, '0')),
      value: from + at < 19_000 ? this.#small : this.#large,
      lease: '0',
      modRevision: 1n,
    }));
    this.answers.push(kvs.reduce((sum, { value }) => sum + value.length, 0));
    return { kvs, more: from + length < 20_000, count: BigInt(20_000 - from) };
  }
}

test('the size of a page is limited when large values follow many small values', async () => {
  const store = new SmallThenLarge();
  // `RangeCursor` calls no other method of `ClusterClient`.
  const pages = new RangeCursor(
    store as unknown as ClusterClient,
    rangeOfPrefix('' as ByteString),
    1,
  );
  let pairs = 0;
  await pages.next(() => ++pairs < 0);
  assert.equal(pairs, 20_000);
  assert.ok(Math.max(...store.answers) <= 500 * mebibyte);
  assert.ok(store.answers.length < 600, 'small values share a page');
});
