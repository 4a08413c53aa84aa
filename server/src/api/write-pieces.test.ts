import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PieceWriter, pieceBytes } from './write-pieces.ts';

test('a long message is written one piece at a time, and nothing overtakes it', () => {
  const [log, pending] = [[], []];
  const writer = new PieceWriter((piece, taken, isLast) => {
    log.push([piece.length, isLast]);
    pending.push(taken);
  });
  writer.write('x'.repeat(2 * pieceBytes + 1), () => log.push('taken'));
  writer.write('short', () => {});
  writer.write(Buffer.alloc(2 * pieceBytes), () => {}, false);
  writer.afterwards(() => log.push('end'));
  assert.deepEqual([log.length, writer.isBusy], [1, true]);
  while (pending.length > 0) pending.shift()();
  const piece = [pieceBytes, false];
  assert.deepEqual(log, [piece, piece, [1, true], [5, true], piece, 'taken', piece, 'end']);
  assert.equal(writer.isBusy, false);
});
