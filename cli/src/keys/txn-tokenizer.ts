import {
  arrayFromBytes,
  type ByteString,
  bytesFromArray,
} from '@lockstep/client/internal/protocol';
import { UsageError } from '../framework/index.ts';

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
};

const blank = /\s/;

interface Word {
  readonly bytes: ByteString;
  /** The index after the word. */
  readonly end: number;
}

/**
 * Splits a line into words. Words in double quotes are Go strings with escapes; words in single
 * quotes are literal.
 * @throws UsageError
 */
export function tokenize(line: string): ByteString[] {
  const found: ByteString[] = [];
  let at = skipBlanks(line, 0);
  while (at < line.length) {
    const { bytes, end } = wordAt(line, at);
    if (end < line.length && !blank.test(line.charAt(end))) {
      throw new UsageError(`missing space after ${line.slice(at, end)}`);
    }
    found.push(bytes);
    at = skipBlanks(line, end);
  }
  return found;
}

export function skipBlanks(line: string, from: number): number {
  let at = from;
  while (at < line.length && blank.test(line.charAt(at))) at++;
  return at;
}

function wordAt(line: string, at: number): Word {
  const first = line.charAt(at);
  if (first === '"') return parseGoString(line, at);
  if (first === "'") {
    const close = line.indexOf("'", at + 1);
    if (close < 0) throw new UsageError(`${line.slice(at)} has no closing quote`);
    return { bytes: utf8(line.slice(at + 1, close)), end: close + 1 };
  }
  let end = at;
  while (end < line.length && !blank.test(line.charAt(end))) end++;
  return { bytes: utf8(line.slice(at, end)), end };
}

/**
 * Parses a double-quoted Go string. `\x41` and `\101` are bytes, `\u0041` and `\U00000041` code
 * points.
 * @throws UsageError
 */
export function parseGoString(line: string, at: number): Word {
  let bytes = '';
  let next = at + 1;
  for (;;) {
    const from = next;
    while (next < line.length && line[next] !== '"' && line[next] !== '\\') next++;
    bytes += utf8(line.slice(from, next));
    if (next >= line.length) throw new UsageError(`${line.slice(at)} has no closing quote`);
    if (line[next] === '"') return { bytes: bytes as ByteString, end: next + 1 };
    const escaped = escapeAt(line, next);
    bytes += escaped.bytes;
    next = escaped.end;
  }
}

const numericEscape =
  /\\(?:x([0-9a-fA-F]{2})|([0-3][0-7]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8}))/y;

function escapeAt(line: string, at: number): Word {
  const plain = escapes[line.charAt(at + 1)];
  if (plain !== undefined) return { bytes: plain as ByteString, end: at + 2 };
  numericEscape.lastIndex = at;
  const [whole, hex, octal, short, long] = numericEscape.exec(line) ?? [];
  if (whole !== undefined) {
    const end = at + whole.length;
    if (hex !== undefined) return { bytes: byte(Number.parseInt(hex, 16)), end };
    if (octal !== undefined) return { bytes: byte(Number.parseInt(octal, 8)), end };
    const point = Number.parseInt(short ?? long ?? '', 16);
    if (point <= 0x10ffff && (point < 0xd800 || point > 0xdfff)) {
      return { bytes: utf8(String.fromCodePoint(point)), end };
    }
  }
  throw new UsageError(
    `${line.slice(at, at + 2)} is not a valid escape; valid escapes are \\n \\t \\r \\a \\b \\f \\v \\\\ \\" \\x41 \\101 \\u0041 \\U00000041`,
  );
}

function byte(code: number): ByteString {
  return String.fromCharCode(code) as ByteString;
}

const encoder = new TextEncoder();

function utf8(text: string): ByteString {
  return bytesFromArray(encoder.encode(text));
}

/** Decodes bytes for an error message. Invalid UTF-8 becomes U+FFFD. */
export function displayText(bytes: ByteString): string {
  return new TextDecoder().decode(arrayFromBytes(bytes));
}
