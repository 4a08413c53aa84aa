import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteBudget } from '../../byte-budget.ts';
import { JsonReader } from './json-reader.ts';

const readerOf = (jsonBytesMax: number, unfinished = new ByteBudget(1_000_000)) =>
  new JsonReader({ jsonBytesMax, unfinished });

function readAll(text: string, sizes: readonly number[], bytesMax = 1_000_000): string[] {
  const reader = readerOf(bytesMax);
  const bytes = Buffer.from(text);
  const values: string[] = [];
  let at = 0;
  for (let turn = 0; at < bytes.length; turn++) {
    const size = sizes[turn % sizes.length] ?? 1;
    values.push(...reader.push(bytes.subarray(at, at + size)));
    at += size;
  }
  assert.equal(reader.isInside, false);
  return values;
}

test('the reader returns each JSON value, regardless of chunk sizes and of white space between values', async () => {
  const space = fc.constantFrom('', ' ', '\n', '\r\n\t ');
  const value = fc.oneof(fc.dictionary(fc.string(), fc.jsonValue()), fc.array(fc.jsonValue()));
  const sizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(fc.array(fc.tuple(value, space)), sizes, (values, cuts) => {
      const text = values.map(([each, gap]) => JSON.stringify(each) + gap).join('');
      const seen = readAll(text, cuts).map((each) => JSON.parse(each) as unknown);
      assert.deepEqual(
        seen,
        values.map(([each]) => JSON.parse(JSON.stringify(each))),
      );
    }),
  );
});

test('braces and escaped quotes in strings do not end a value', () => {
  const text = '{"a":"}\\"}{"}{"b":"\\\\"}';
  assert.deepEqual(readAll(text, [1]), ['{"a":"}\\"}{"}', '{"b":"\\\\"}']);
});

test('a value that is neither object nor array is refused after the preceding values are returned', () => {
  const reader = readerOf(100);
  const values: string[] = [];
  assert.throws(() => {
    for (const value of reader.push(Buffer.from('{"a":1} 5'))) values.push(value);
  }, /a request must be a JSON object.*got "5"/);
  assert.deepEqual(values, ['{"a":1}']);
});

test('a value that is too large is refused before it is complete', () => {
  const reader = readerOf(10);
  assert.deepEqual([...reader.push(Buffer.from('{"a":1234'))], []);
  assert.throws(
    () => [...reader.push(Buffer.from('567'))],
    /JSON request exceeds the limit of 10 bytes/,
  );
});

test('isInside is true while a value is incomplete', () => {
  const reader = readerOf(100);
  assert.deepEqual([...reader.push(Buffer.from(' {"a"'))], []);
  assert.equal(reader.isInside, true);
  assert.deepEqual([...reader.push(Buffer.from(':1} '))], ['{"a":1}']);
  assert.equal(reader.isInside, false);
});

test('the bytes of incomplete values count towards the limit of all connections', () => {
  const unfinished = new ByteBudget(10);
  const [one, other] = [readerOf(100, unfinished), readerOf(100, unfinished)];
  assert.deepEqual([...one.push(Buffer.from('{"a":'))], []);
  assert.throws(() => [...other.push(Buffer.from('{"key":"'))], /too many requests/);
  assert.deepEqual([...one.push(Buffer.from('1}'))], ['{"a":1}']);
  assert.deepEqual([...other.push(Buffer.from('{"key":"'))], []);
  other.close();
  assert.equal(unfinished.bytes, 0);
});
