import assert from 'node:assert/strict';
import { test } from 'node:test';
import { merge, mergeJson } from './three-way-merge.ts';

const merged = (...texts: [string, string, string]) => {
  const [base = '', mine = '', theirs = ''] = texts.map((text) => [...text].join('\n'));
  const { text, lost, collisions } = merge(base, mine, theirs);
  return [text.replaceAll('\n', ''), lost.join(''), collisions];
};

test('merge() takes the changes of both texts, also in neighboring lines', () => {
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

test('merge() does not take a setting that both have added, in different places', () => {
  const { text, lost } = merge('a: 1\nb: 2', 'wait: 5\na: 1\nb: 2', 'a: 1\nb: 2\nwait: 60');
  assert.deepEqual([text, lost], ['wait: 5\na: 1\nb: 2', ['wait: 60']]);
  assert.equal(
    merge('a:\n x: 1\nb:\n x: 1', 'a:\n x: 2\nb:\n x: 1', 'a:\n x: 1\nb:\n x: 3').collisions,
    0,
  );
});

const mergedJson = (base: object, mine: object, theirs: object) => {
  const { text, collisions } = mergeJson(
    ...[base, mine, theirs].map((value) => JSON.stringify(value, null, 2)),
  );
  assert.equal(text, JSON.stringify(JSON.parse(text), null, 2));
  return [JSON.parse(text), collisions];
};

test('mergeJson() takes different fields that both have appended, and an edit of the last one', () => {
  assert.deepEqual(mergedJson({ a: 1 }, { a: 1, b: 2 }, { a: 1, c: { d: [3, 4] } }), [
    { a: 1, b: 2, c: { d: [3, 4] } },
    0,
  ]);
  assert.deepEqual(mergedJson({ a: 1 }, { a: 5 }, { a: 1, c: 3 }), [{ a: 5, c: 3 }, 0]);
});

test('mergeJson() reports the same field, and items of unknown order, as conflicts', () => {
  assert.deepEqual(mergedJson({ a: 1 }, { a: 1, é: 2 }, { a: 1, é: 3 }), [{ a: 1, é: 2 }, 1]);
  assert.deepEqual(mergedJson([1], [1, 2], [1, 3]), [[1, 2], 1]);
});

test('mergeJson() adds no commas to a draft that is not valid yet', () => {
  const { text } = mergeJson(
    '{\n"a": 1,\n"b": 2\n}',
    '{\n"a": x\n"b": 2\n}',
    '{\n"a": 1,\n"b": 3\n}',
  );
  assert.equal(text, '{\n"a": x\n"b": 3\n}');
});
