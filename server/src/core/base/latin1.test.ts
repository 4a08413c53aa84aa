import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeLatin1, encodeLatin1 } from './latin1.ts';

test('every byte becomes the character with its code and back, also within a larger array', () => {
  const all = Uint8Array.from({ length: 10_000 }, (_, at) => (at * 7 + (at >> 8)) % 256);
  for (const bytes of [all, all.subarray(3, 9_001), new Uint8Array(0)]) {
    for (const [start, end] of [
      [0, bytes.length],
      [1, 257],
      [5, 5],
    ] as const) {
      const to = Math.min(end, bytes.length);
      const from = Math.min(start, to);
      const text = decodeLatin1(bytes, from, to);
      assert.equal(text, String.fromCharCode(...bytes.subarray(from, to)));
      const written = new Uint8Array(text.length + 4).subarray(1);
      encodeLatin1(text, written, 3);
      assert.deepEqual(written, Uint8Array.of(0, 0, 0, ...bytes.subarray(from, to)));
    }
  }
});
