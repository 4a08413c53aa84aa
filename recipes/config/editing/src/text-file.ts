import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/**
 * Decodes a text file, which is UTF-8 unless it starts with a UTF-16 byte order mark, as files from
 * Windows PowerShell do. The result has no byte order mark.
 * @throws Error with a message to show after the file's name.
 */
export function decodeTextFile(bytes: Uint8Array): string {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8';
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error(
      `it is not valid ${encoding.toUpperCase()}, and encodings such as Latin-1 are not supported; save the file as UTF-8`,
    );
  }
  // No format allows NUL, and UTF-16 without a byte order mark can be valid UTF-8.
  if (text.includes('\0')) throw new Error('it contains NUL bytes; save the file as UTF-8');
  return text;
}
