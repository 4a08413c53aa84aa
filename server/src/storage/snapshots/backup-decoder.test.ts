import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { crc32c } from '../../core/base/crc32c.ts';
import { emptyMembership } from '../../core/raft/membership.ts';
import { BackupError } from '../errors.ts';
import { BackupDecoder } from './backup-decoder.ts';
import { SnapshotEncoder } from './snapshot-encoder.ts';
import { backupPadding } from './snapshot-format.ts';

const identity = { clusterId: '11', memberId: '22', directoryId: 'abc' };
const meta = { index: 7, term: 2, membership: emptyMembership };
const chunks = [1, 300, 41, 2000].map((length, at) => new Uint8Array(length).fill(at + 1));

function backupOf(parts: readonly Uint8Array[]): Uint8Array {
  const frames = new SnapshotEncoder(identity, meta);
  const encoded = [frames.header(), ...parts.map((part) => frames.chunk(part)), frames.trailer()];
  const length = encoded.reduce((sum, { length: bytes }) => sum + bytes, 0);
  return new Uint8Array(Buffer.concat([...encoded, new Uint8Array(backupPadding(length))]));
}

const whole = backupOf(chunks);

function decode(bytes: Uint8Array, pieceBytes = bytes.length): BackupDecoder {
  const decoder = new BackupDecoder('b.snap');
  for (let at = 0; at < bytes.length; at += pieceBytes) {
    decoder.push(bytes.subarray(at, at + pieceBytes));
  }
  decoder.finish();
  return decoder;
}

function faultOf(bytes: Uint8Array): BackupError {
  try {
    decode(bytes);
  } catch (error) {
    assert.ok(error instanceof BackupError, String(error));
    assert.match(
      error.message,
      new RegExp(`^b\\.snap is not a valid snapshot: at offset ${error.offset}, `),
    );
    return error;
  }
  return assert.fail('it was accepted');
}

test('a backup is decoded from pieces of any size, in buffers that the caller reuses', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 700 }), { minLength: 1 }), (sizes) => {
      const seen: Uint8Array[] = [];
      const decoder = new BackupDecoder('b.snap', (chunk) => seen.push(chunk.slice()));
      for (let at = 0, turn = 0; at < whole.length; turn++) {
        const size = sizes[turn % sizes.length] ?? 1;
        const piece = whole.slice(at, at + size);
        decoder.push(piece);
        piece.fill(0xee);
        at += size;
      }
      assert.deepEqual(decoder.finish().meta, meta);
      assert.deepEqual(seen, chunks);
      const hash = chunks.reduce((sum, chunk) => crc32c(chunk, 0, chunk.length, sum), 0);
      assert.deepEqual([decoder.hash, decoder.chunkBytes], [hash, 2342]);
    }),
    { numRuns: 50 },
  );
});

test('a backup without chunks and one without padding are complete', () => {
  assert.equal(decode(backupOf([])).hash, 0);
  for (let length = 1; length < 512; length += 8) decode(backupOf([new Uint8Array(length)]));
});

test('a backup may end with a complete SHA-256, but nothing else', () => {
  const followedBy = (bytes: number) =>
    new Uint8Array(Buffer.concat([whole, Buffer.alloc(bytes, 7)]));
  decode(followedBy(32), 5);
  assert.match(faultOf(followedBy(31)).message, /is truncated/);
  assert.match(faultOf(followedBy(33)).message, /unexpected data after the last record/);
});

test('a backup with any flipped bit is refused', () => {
  for (let at = 0; at < whole.length; at++) {
    const flipped = whole.slice();
    flipped[at] = (flipped[at] ?? 0) ^ (1 << (at % 8));
    const { offset } = faultOf(flipped);
    assert.ok(offset <= at, `a flip at ${at} is found at ${offset}`);
  }
});

test('a truncated backup is refused at every length', () => {
  for (let length = 0; length < whole.length; length++) {
    const { offset, message } = faultOf(whole.subarray(0, length));
    assert.ok(offset <= length, `a cut at ${length} is found at ${offset}`);
    assert.match(message, /truncated/);
  }
});

test('a backup with missing or reordered chunks is refused', () => {
  const frames = new SnapshotEncoder(identity, meta);
  const parts = [frames.header(), ...chunks.map((part) => frames.chunk(part)), frames.trailer()];
  const [header, one, two, three, four, trailer] = parts;
  const rows: (readonly (Uint8Array | undefined)[])[] = [
    [header, two, one, three, four, trailer],
    [header, one, two, three, trailer],
    [header, trailer],
    [one, two, three, four, trailer],
    [header, header, one, two, three, four, trailer],
  ];
  for (const row of rows) {
    assert.ok(faultOf(new Uint8Array(Buffer.concat(row.map((part) => part ?? Buffer.alloc(0))))));
  }
});

test('the error about a file of another format says that it may not be a Lockstep snapshot', () => {
  assert.match(faultOf(Buffer.alloc(9000, 'junk ')).message, /may not be a Lockstep snapshot/);
  assert.match(faultOf(Buffer.alloc(9000)).message, /may not be a Lockstep snapshot/);
  assert.match(faultOf(Buffer.from('junk')).message, /may not be a Lockstep snapshot/);
});
