/** Shows keys, values and names, which any client can write, as one safe line. */
import {
  type ByteString,
  bytesFromWire,
  emptyBytes,
  textFromBytes,
  type WireBytes,
} from '@lockstep/client/internal/protocol';

/**
 * Decodes a key or value from its wire format. Those that come from the client are always valid.
 */
export function bytesOf(wire: WireBytes): ByteString {
  return bytesFromWire(wire) ?? emptyBytes;
}

export function preview(value: ByteString, charactersMax = 120): string {
  // Keep four bytes per character, more than is usually needed, because truncation may split a
  // UTF-8 sequence.
  const isTruncated = value.length > charactersMax * 4;
  const begin = (isTruncated ? value.slice(0, charactersMax * 4) : value) as ByteString;
  const text = textFromBytes(begin) ?? (isTruncated ? decodeTruncated(begin) : undefined);
  if (text === undefined) return `0x${hex(begin.slice(0, charactersMax / 2))}`;
  return textPreview(isTruncated ? `${text}…` : text, charactersMax);
}

/** Returns the start of a text as one line. */
export function textPreview(text: string, charactersMax = 120): string {
  const line = escapeInvisible(text.slice(0, charactersMax).replace(/\s+/g, ' '));
  return text.length > charactersMax ? `${line}…` : line;
}

/**
 * Like {@link textPreview}, but marks whitespace around a single-line value, which is rarely
 * intended.
 */
export function valuePreview(text: string, charactersMax = 120): string {
  const isPlain = text.length > charactersMax || /[\r\n]/.test(text.trim());
  return textPreview(isPlain ? text : text.replace(/^\s+|\s+$/g, visualizeSpaces), charactersMax);
}

/** Escapes invisible characters, which any client can write into a name. */
export function nameText(name: string): string {
  return escapeInvisible(name);
}

function visualizeSpaces(spaces: string): string {
  return spaces.replace(/\r?\n/g, '↵').replace(/\s/g, '␣');
}

function decodeTruncated(begin: ByteString): string | undefined {
  for (let cut = 1; cut <= 3; cut++) {
    const text = textFromBytes(begin.slice(0, -cut) as ByteString);
    if (text !== undefined) return text;
  }
  return undefined;
}

// Control characters, text direction marks, and spaces that look like a regular space. Persian
// words and emoji need joiners, so those count as invisible only next to ASCII.
const invisibleChars = /(?! |(?<=\P{ASCII})[\u200c\u200d]\P{ASCII})[\p{Cc}\p{Cf}\p{Z}]/gu;

function escapeInvisible(text: string): string {
  return text.replace(invisibleChars, escapeCharacters);
}

export function escapeCharacters(text: string): string {
  return Array.from(text, (one) => `\\u{${one.codePointAt(0)?.toString(16) ?? ''}}`).join('');
}

export function hex(bytes: string): string {
  return Array.from(bytes, (one) => one.charCodeAt(0).toString(16).padStart(2, '0')).join('');
}
