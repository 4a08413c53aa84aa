import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changedItems, changedLines, formatValue } from './value-diff.ts';

const text = (lines: readonly string[]): Buffer =>
  Buffer.from(lines.map((one) => `${one}\n`).join(''));
const many = Array.from({ length: 40 }, (_, at) => `option${at}: ${at}`);

test('a short text is shown with escapes, other values by size', () => {
  assert.equal(formatValue(Buffer.from('a\x1b[1m\n')), 'a\\x1b[1m\\n');
  assert.equal(formatValue(Buffer.from('')), '(empty)');
  assert.equal(formatValue(Buffer.from([0xff])), '(1 byte)');
  assert.equal(formatValue(text(many)), `(${text(many).length} bytes)`);
});

test('a change of a longer text is shown by its lines', () => {
  const changed = many.with(11, 'option11: on');
  assert.deepEqual(changedLines(text(many), text(changed)), {
    first: 12,
    removed: ['option11: 11\\n'],
    added: ['option11: on\\n'],
  });
  const longer = [...many, 'last'];
  const added = { first: 41, removed: [], added: ['last\\n'] };
  assert.deepEqual(changedLines(text(many), text(longer)), added);
  assert.deepEqual(changedLines(text(longer), text(many)), {
    ...added,
    removed: added.added,
    added: [],
  });
});

test('many, long or binary lines are not shown, and neither are lines of short texts', () => {
  assert.equal(changedLines(text(many), text(many.toReversed())), undefined);
  assert.equal(changedLines(text(many), text([...many, 'x'.repeat(101)])), undefined);
  assert.equal(changedLines(text(many), Buffer.from([0xff])), undefined);
  assert.equal(changedLines(text(['a']), text(['b'])), undefined);
});

test('a changed item keeps the digits of a long ID', () => {
  const listOf = (id: string) => Buffer.from(`[${'1,'.repeat(100)}${id}]`);
  assert.deepEqual(changedItems(listOf('76561198000000020'), listOf('76561198000000021')), [
    '- [100] 76561198000000020',
    '+ [100] 76561198000000021',
  ]);
});
