import assert from 'node:assert/strict';
import { test } from 'node:test';
import { merge } from './merge.ts';

const merged = (...texts: [string, string, string]) => {
  const [base = '', mine = '', theirs = ''] = texts.map((text) => [...text].join('\n'));
  const { text, lost, collisions } = merge(base, mine, theirs);
  return [text.replaceAll('\n', ''), lost.join(''), collisions];
};

test('merge() takes the changes of both texts, also in neighbouring lines', () => {
  assert.deepEqual(merged('abcd', 'aBcd', 'abCd'), ['aBCd', '', 0]);
  assert.deepEqual(merged('abcd', 'xabd', 'abcdy'), ['xabdy', '', 0]);
  assert.deepEqual(merged('abcd', 'aBcd', 'axbcd'), ['axBcd', '', 0]);
});

test('merge() takes a change that both have made once', () => {
  assert.deepEqual(merged('abc', 'axbC', 'axbc'), ['axbC', '', 0]);
});

test('merge() keeps the own lines where both have changed a place, and reports the others', () => {
  assert.deepEqual(merged('abcd', 'aBcd', 'aXYd'), ['aBYd', 'X', 1]);
  assert.deepEqual(merged('abc', 'aBc', 'ac'), ['aBc', '', 1]);
  assert.deepEqual(merged('ab', 'axb', 'ayb'), ['axb', 'y', 1]);
});
