import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addsLineBreak } from './line-breaks.ts';

test('addsLineBreak() reports a new line break only in a one-line value', () => {
  for (const [original, typed, expected] of [
    ['db-1', 'db-2\n', true],
    ['db-1', 'db\n-2', true],
    ['db-1', '\ndb-1', true],
    ['db-1\n', 'db-1\n\n', true],
    ['', 'db-1\n', true],
    ['db-1', 'db-2', false],
    ['db-1\r\n', 'db-2\n', false],
    ['a\nb', 'a\nb\nc\n', false],
    ['', 'a: 1\nb: 2\n', false],
  ] as const) {
    assert.equal(addsLineBreak(typed, original), expected, JSON.stringify([original, typed]));
  }
});
