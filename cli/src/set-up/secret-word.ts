/** A value as one word, which a person carries to another host. It holds a secret, so no message quotes it. */
import { createReadStream, existsSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { gunzipSync, gzipSync } from 'node:zlib';
import { askPassword, type Io } from '../shell/index.ts';

const bytesMax = 256 * 1024;

/** The checksum of gzip shows a word that was cut or changed. */
export function encodeWord(prefix: string, value: object): string {
  return prefix + gzipSync(JSON.stringify(value)).toString('base64url');
}

/**
 * Ignores white space, because mail and chat break long lines.
 * @param isValid may throw for a value of another shape.
 * @returns undefined if the text is no whole word.
 */
export function decodeWord<Value>(
  prefix: string,
  text: string,
  isValid: (value: Value) => boolean,
): Value | undefined {
  const word = text.replace(/\s/g, '');
  if (!word.startsWith(prefix)) return undefined;
  try {
    const bytes = Buffer.from(word.slice(prefix.length), 'base64url');
    const found = JSON.parse(gunzipSync(bytes, { maxOutputLength: bytesMax }).toString());
    return isValid(found) ? found : undefined;
  } catch {
    return undefined;
  }
}

/** Returns whether a field of a word can become a line of a settings file. */
export function isLine(line: unknown): boolean {
  return typeof line === 'string' && /^\P{C}+$/u.test(line);
}

/** Reads an operand that is the word itself, a file, or `-`. */
export async function givenText(io: Io, operand: string, prompt: string): Promise<string> {
  if (operand === '-') return io.stdin.isTTY ? askPassword(io, prompt) : firstBytes(io.stdin);
  return existsSync(operand) ? firstBytes(createReadStream(operand)) : operand;
}

async function firstBytes(stream: Readable): Promise<string> {
  let text = '';
  for await (const chunk of stream) {
    text += String(chunk);
    if (text.length > bytesMax) break;
  }
  return text;
}
