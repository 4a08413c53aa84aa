import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, bytesFromArray, bytesFromText } from '@lockstep/client/internal/protocol';
import { keyText } from './key-text.ts';

const bytes = (text: string): ByteString => bytesFromText(text) ?? assert.fail();

test('keyText() escapes what cannot be seen', () => {
  for (const [key, shown] of [
    ['a\nb\u202ec', 'a\\u{a}b\\u{202e}c'],
    [' a b /c\u00a0d ', '␣a b␣/c\\u{a0}d␣'],
    ['a  b', 'a␣␣b'],
    ['a\u200db', 'a\\u{200d}b'],
    ['\ufeffa/\ufeffb', '\\u{feff}a/\\u{feff}b'],
    ['a\ufe0f\u3164', 'a\\u{fe0f}\\u{3164}'],
    ['cafe\u0301', 'cafe\\u{301}'],
    ['pr\u043ed', 'pr\\u{43e}d'],
  ] as const) {
    assert.equal(keyText(bytes(key)), shown);
  }
  assert.equal(keyText(bytesFromArray(Uint8Array.of(0x61, 0x2f, 0xff, 1))), 'a/\\x{ff01}');
});

test('keyText() leaves ordinary keys in any language alone', () => {
  const words = [
    'grün/😀',
    'می\u200cخواهم',
    '👩\u200d👧',
    '❤\ufe0f',
    'app/скорость',
    '설정',
    'हिंदी',
  ];
  for (const key of [...words, 'latency_μs', 'C:\\users\\x', '0xff01', 'two words'])
    assert.equal(keyText(bytes(key)), key);
});

test('different keys have different text, even if one spells out the escapes of the other', () => {
  const texts = ['', 'a', '/', ' ', '␣', '\n', '\\', 'u{a}', '\\u{5c}', '\\x{ff}', '\u0301', 'á'];
  const parts = [...texts.map(bytes), '\xff'];
  const keys = new Set(parts.flatMap((a) => parts.flatMap((b) => parts.map((c) => a + b + c))));
  const asDisplayed = (key: string): string =>
    keyText(key as ByteString)
      .normalize()
      .replace(/\s+/g, ' ')
      .trim();
  assert.equal(new Set([...keys].map(asDisplayed)).size, keys.size);
});
