import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tokenize } from './txn-tokenizer.ts';

test('words splits a line at spaces and tabs, except in quotes', () => {
  assert.deepEqual(tokenize(''), []);
  assert.deepEqual(tokenize('  put\ta  b '), ['put', 'a', 'b']);
  assert.deepEqual(tokenize(`put "a b" 'c d' "" ''`), ['put', 'a b', 'c d', '', '']);
  assert.deepEqual(tokenize('put a b"c'), ['put', 'a', 'b"c']);
});

test('words replaces Go escapes in double quotes, but not in single quotes', () => {
  assert.deepEqual(tokenize(String.raw`"\x41\102\u0043\U00000044\n\t\"\\"`), ['ABCD\n\t"\\']);
  assert.deepEqual(tokenize(String.raw`'x\ny'`), ['x\\ny']);
});

test('words encodes text as UTF-8, and leaves escaped bytes as they are', () => {
  assert.deepEqual(tokenize(String.raw`ü "ü\u00fc" "\xfc\377"`), [
    '\xc3\xbc',
    '\xc3\xbc\xc3\xbc',
    '\xfc\xff',
  ]);
});

test('words refuses unclosed quotes and invalid escapes', () => {
  for (const [line, expected] of [
    ['put a "b', /^"b has no closing quote$/],
    [String.raw`put a "b\"`, /has no closing quote/],
    ["put a 'b", /^'b has no closing quote$/],
    ['put "a"b', /missing space after "a"/],
    [String.raw`"\q"`, /\\q is not a valid escape; valid escapes are/],
    [String.raw`"\'"`, /is not a valid escape/],
    [String.raw`"\x4"`, /is not a valid escape/],
    [String.raw`"\400"`, /is not a valid escape/],
    [String.raw`"\ud800"`, /is not a valid escape/],
    [String.raw`"\U00110000"`, /is not a valid escape/],
  ] as const) {
    assert.throws(() => tokenize(line), { name: 'UsageError', message: expected }, line);
  }
});
