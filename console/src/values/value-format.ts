import {
  arrayFromBytes,
  type ByteString,
  bytesFromArray,
  bytesFromText,
  bytesFromWire,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { indentJson, isJson, jsonFault, toSingleLine } from './format-json.ts';
import { restoreLineBreaks } from './line-breaks.ts';

export type ValueFormat = 'text' | 'json' | 'base64' | 'hex';

export const formLabels: Readonly<Record<ValueFormat, string>> = {
  text: 'Text',
  json: 'JSON',
  base64: 'Base64',
  hex: 'Hex',
};

/** The value as text, or an error message if it cannot be displayed in this format. */
export type FormatResult = { readonly text: string } | { readonly fault: string };

/** The parsed bytes, or an error message for invalid input. */
export type ParseResult = { readonly bytes: ByteString } | { readonly fault: string };

export function detectFormat(bytes: ByteString): ValueFormat {
  const text = textFromBytes(bytes);
  if (text === undefined) return 'hex';
  return /^\s*[[{]/.test(text) && isJson(text) ? 'json' : 'text';
}

export function formatValue(bytes: ByteString, form: ValueFormat): FormatResult {
  if (form === 'hex') return { text: hexOf(bytes) };
  if (form === 'base64') return { text: btoa(bytes) };
  const text = textFromBytes(bytes);
  if (text === undefined) {
    return { fault: 'This value is not valid UTF-8 text. View it as Hex or Base64.' };
  }
  if (form === 'text') return { text };
  if (!isJson(text)) return { fault: 'This value is not valid JSON.' };
  return { text: isOneLine(text) ? indentJson(text) : text };
}

/**
 * Parses the user's input in the selected format.
 * @param model the original value. The result keeps its line breaks, and single-line JSON stays on
 * one line.
 */
export function parseValue(
  typed: string,
  form: ValueFormat,
  model: ByteString | undefined,
): ParseResult {
  if (form === 'hex') return parseHex(typed);
  if (form === 'base64') return parseBase64(typed);
  const old = (model && textFromBytes(model)) ?? '';
  if (form === 'json') {
    const fault = jsonFault(typed);
    if (fault !== undefined) return { fault };
    if (isOneLine(old) && isJson(old)) return parseText(toSingleLine(typed, old));
  }
  return parseText(restoreLineBreaks(typed, old));
}

function isOneLine(text: string): boolean {
  return !/[\r\n]/.test(text.trim());
}

function parseText(typed: string): ParseResult {
  const bytes = bytesFromText(typed);
  return bytes === undefined
    ? { fault: 'This text contains an invalid Unicode character.' }
    : { bytes };
}

function parseHex(typed: string): ParseResult {
  const digits = typed.replace(/\s+/g, '');
  const wrong = /[^0-9a-f]/i.exec(digits);
  if (wrong !== null) return { fault: `"${wrong[0]}" is not a hexadecimal digit.` };
  if (digits.length % 2 === 1) {
    return { fault: 'There is an odd number of hexadecimal digits. Each byte needs two.' };
  }
  const pairs = digits.match(/../g) ?? [];
  return { bytes: bytesFromArray(Uint8Array.from(pairs, (pair) => Number.parseInt(pair, 16))) };
}

function parseBase64(typed: string): ParseResult {
  const base64 = typed.replace(/\s+/g, '');
  const bytes = bytesFromWire({ base64 });
  const fault =
    'Invalid Base64. Use only A-Z, a-z, 0-9, + and /, padded with = to a multiple of four characters.';
  return bytes === undefined ? { fault } : { bytes };
}

function hexOf(bytes: ByteString): string {
  const lines: string[] = [];
  const array = arrayFromBytes(bytes);
  for (let at = 0; at < array.length; at += 16) {
    const pairs = [...array.subarray(at, at + 16)].map((byte) =>
      byte.toString(16).padStart(2, '0'),
    );
    lines.push([pairs.slice(0, 8).join(' '), pairs.slice(8).join(' ')].join('  ').trimEnd());
  }
  return lines.join('\n');
}
