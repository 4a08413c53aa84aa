import assert from 'node:assert/strict';
import { test } from 'node:test';
import { arrayFromBytes, bytesFromArray, bytesFromWire } from './bytes.ts';

test('bytesFromArray() and arrayFromBytes() are inverse, at any size', () => {
  for (const length of [0, 1, 8_191, 8_192, 8_193, 500_000]) {
    const array = Uint8Array.from({ length }, (_, at) => at % 256);
    const bytes = bytesFromArray(array);
    assert.equal(bytes, Buffer.from(array).toString('latin1'));
    assert.deepEqual(arrayFromBytes(bytes), array);
  }
});

test('bytesFromWire() reads base64 of any size, and only with its padding', () => {
  const bytes = '\xff'.repeat(10 * 1024 * 1024);
  assert.ok(bytesFromWire({ base64: btoa(bytes) }) === bytes);
  for (const base64 of ['QQ', 'QQ=', 'Q===', '====', 'Q=Q=', 'QQ==QQ==', 'QQ\n=', 'Q-=='])
    assert.equal(bytesFromWire({ base64 }), undefined, base64);
});
