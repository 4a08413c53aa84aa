import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from './crc32c.ts';

const ascii = (text: string) => Uint8Array.from(text, (character) => character.charCodeAt(0));

/** The definition: computes the checksum bit by bit. */
function slow(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}

test('crc32c matches the values of RFC 3720, appendix B.4', () => {
  assert.equal(crc32c(new Uint8Array(32)), 0x8a9136aa);
  assert.equal(crc32c(new Uint8Array(32).fill(0xff)), 0x62a8ab43);
  assert.equal(crc32c(Uint8Array.from({ length: 32 }, (_, at) => at)), 0x46dd794e);
  assert.equal(crc32c(Uint8Array.from({ length: 32 }, (_, at) => 31 - at)), 0x113fdb5c);
  assert.equal(crc32c(ascii('123456789')), 0xe3069283);
  assert.equal(crc32c(new Uint8Array(0)), 0);
});

test('crc32c equals the bitwise definition for every length and start', () => {
  const bytes = Uint8Array.from({ length: 64 }, (_, at) => (at * 151 + 7) & 0xff);
  for (let start = 0; start < 16; start++) {
    for (let end = start; end <= 64; end++) {
      assert.equal(crc32c(bytes, start, end), slow(bytes.subarray(start, end)));
    }
  }
});

test('crc32c over several parts equals that of the whole', () => {
  const bytes = Uint8Array.from({ length: 100 }, (_, at) => (at * 37) & 0xff);
  for (let cut = 0; cut <= 100; cut++) {
    assert.equal(crc32c(bytes, cut, 100, crc32c(bytes, 0, cut)), crc32c(bytes));
  }
});

test('crc32c of a long input equals the bitwise definition, also in parts and inside a larger buffer', () => {
  const buffer = Uint8Array.from({ length: 5_003 }, (_, at) => (at * at * 7 + (at >> 3)) & 0xff);
  const bytes = buffer.subarray(3);
  for (let start = 0; start < 5; start++) {
    for (let end = 500; end < 550; end++) {
      assert.equal(crc32c(bytes, start, end), slow(bytes.subarray(start, end)));
    }
  }
  for (const cut of [0, 1, 777, 4_999]) {
    assert.equal(crc32c(bytes, cut, bytes.length, crc32c(bytes, 0, cut)), slow(bytes));
  }
});
