import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { changedLines, changedParts } from './line-diff.ts';

function compared(before: string, after: string): string[] {
  return changedLines(before as ByteString, after as ByteString).map(
    ({ kind, parts }) => `${kind} ${parts.join('|')}`,
  );
}

test('a difference has the changed lines with their neighbors, and marks the changed words', () => {
  assert.deepEqual(compared('a\nb\nport=5432;\nc\nd\ne\nf\n', 'a\nb\nport=5433;\nc\nd\ne\n'), [
    'same b||',
    'removed port=|5432|;',
    'added port=|5433|;',
    'same c||',
    'gap ⋯||',
    'same e||',
    'removed f||',
  ]);
  assert.deepEqual(compared('{"a":1}', '{ "a": 1 }'), []);
});

test('a change at the end of a long line is visible', () => {
  const long = 'word '.repeat(1_000);
  assert.match(compared(`${long}old`, `${long}new`)[1] ?? '', /^added ….{60}\|new\|$/);
  const json = (pool: number) => `{"host":"db.example","pool":${pool},"tls":true}`;
  assert.deepEqual(changedParts(json(5), json(50)), ['"pool":5', '"pool":50']);
});
