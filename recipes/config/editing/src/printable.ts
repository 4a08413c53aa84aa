/** Makes arbitrary bytes safe to print on a terminal. Unprintable characters become Go escapes. */
import { bytesOfText } from './bytes.ts';

const namedEscapes: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
};
const printablePattern = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes bytes for display. Invalid UTF-8 becomes hex escapes such as `\xff`. */
export function printable(bytes: Uint8Array): string {
  return escapeBytes(bytes, /[^\s\S]/);
}

export function printableText(text: string): string {
  return printable(bytesOfText(text));
}

/** Quotes like Go's %q, which scripts for etcdctl expect. */
export function goQuoted(bytes: Uint8Array): string {
  return `"${escapeBytes(bytes, /["\\]/)}"`;
}

/** Returns undefined if the bytes are not valid UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

function escapeBytes(bytes: Uint8Array, also: RegExp): string {
  const whole = textOf(bytes);
  if (whole !== undefined) return Array.from(whole, (one) => escapedCharacter(one, also)).join('');
  let text = '';
  for (let at = 0; at < bytes.length;) {
    const length = characterLength(bytes, at);
    const character = textOf(bytes.subarray(at, at + length));
    if (character === undefined) {
      text += `\\x${hex(bytes[at] ?? 0, 2)}`;
      at++;
    } else {
      text += escapedCharacter(character, also);
      at += length;
    }
  }
  return text;
}

/** Returns the length of a UTF-8 character, from its first byte. */
function characterLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at] ?? 0;
  if (first < 0xc0) return 1;
  if (first < 0xe0) return 2;
  return first < 0xf0 ? 3 : 4;
}

function escapedCharacter(character: string, also: RegExp): string {
  if (also.test(character)) return `\\${character}`;
  if (printablePattern.test(character)) return character;
  const name = namedEscapes[character];
  if (name !== undefined) return name;
  const code = character.codePointAt(0) ?? 0;
  if (code < 0x80) return `\\x${hex(code, 2)}`;
  return code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
}

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, '0');
}

const shownMax = 10;

/** Joins the first few items and appends a count of the rest. */
export function shortList(items: readonly string[], separator: string): string {
  const rest = items.length - shownMax;
  const shown = items.slice(0, shownMax);
  return [...shown, ...(rest > 0 ? [`and ${rest} more`] : [])].join(separator);
}
