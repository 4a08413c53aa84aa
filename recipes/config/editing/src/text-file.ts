/**
 * Decodes the contents of a text file, without its byte order mark.
 * @throws Error with a message to show after the file's name.
 */
export function decodeTextFile(bytes: Uint8Array): string {
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw new Error('it is not valid UTF-8; save the file as UTF-8');
  }
  // No format allows NUL, and UTF-16 without a byte order mark can be valid UTF-8.
  if (text.includes('\0')) throw new Error('it contains NUL bytes; save the file as UTF-8');
  return text;
}
