/**
 * Encodes a value as a token that an operator copies to another host. It contains a secret, so
 * messages never quote it.
 */
import { createReadStream, existsSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { gunzipSync, gzipSync } from 'node:zlib';
import { askPassword, type Io } from '../framework/index.ts';

const bytesMax = 256 * 1024;

/**
 * Encodes a value as gzipped JSON in base64url. The gzip checksum detects a truncated or altered
 * token.
 */
export function encodeSecret(prefix: string, value: object): string {
  return prefix + gzipSync(JSON.stringify(value)).toString('base64url');
}

/**
 * Decodes a token. Ignores whitespace, because email and chat wrap long lines.
 * @param isValid may throw for a malformed value.
 * @returns undefined unless the text is a complete token.
 */
export function decodeSecret<Value>(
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

/** Returns whether a token field is safe to write as a line of a settings file. */
export function isSingleLine(line: unknown): boolean {
  return typeof line === 'string' && /^\P{C}+$/u.test(line);
}

/** Reads an operand that is the token itself, a file, or `-`. */
export async function readSecretOperand(io: Io, operand: string, prompt: string): Promise<string> {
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
