import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, bytesFromText } from '@lockstep/client/internal/protocol';
import { failureText } from './failure-text.ts';
import { preview, valuePreview } from './previews.ts';
import { bytesText, countOf } from './quantities.ts';
import { agoText, secondsText } from './times.ts';

const bytes = (text: string): ByteString => bytesFromText(text) ?? assert.fail();

test('valuePreview() shows whitespace around a one-line value', () => {
  assert.deepEqual(
    ['db-1 ', 'true\n', 'a\nb\n'].map((text) => valuePreview(text)),
    ['db-1␣', 'true↵', 'a b '],
  );
});

test('preview() does not split characters', () => {
  assert.equal(preview(bytes('short\n text')), 'short text');
  assert.equal(preview(bytes('ü'.repeat(500)), 10), `${'ü'.repeat(10)}…`);
  assert.equal(preview(bytes(`a${'ü'.repeat(500)}`), 10), `a${'ü'.repeat(9)}…`);
});

test('sizes, durations and counts are rounded and have a unit', () => {
  assert.deepEqual([0, 1023, 1024, 1536, 200 * 1024, 2 ** 31].map(bytesText), [
    '0 B',
    '1023 B',
    '1.0 KiB',
    '1.5 KiB',
    '200 KiB',
    '2.0 GiB',
  ]);
  assert.deepEqual([-1, 90, 3600, 86_400, 40 * 86_400].map(secondsText), [
    '0 s',
    '90 s',
    '60 min',
    '24 h',
    '40 d',
  ]);
  assert.deepEqual([countOf(1, 'key'), countOf(1200, 'key')], ['1 key', '1,200 keys']);
});

test('failureText() returns a sentence', () => {
  assert.equal(failureText(new Error('no member answers')), 'No member answers.');
  assert.equal(failureText(new Error('Stopped.')), 'Stopped.');
});

test('agoText rounds down, and takes a time in the future for now', () => {
  const minutes = [-5, 0.9, 3.9, 59, 60, 47.9 * 60, 72 * 60];
  assert.deepEqual(
    minutes.map((count) => agoText(count * 60_000)),
    ['just now', 'just now', '3 min ago', '59 min ago', '1 h ago', '47 h ago', '3 days ago'],
  );
});
