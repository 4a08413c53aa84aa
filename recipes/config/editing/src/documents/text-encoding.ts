import { DocumentError } from '@lockstep/config/internal';

/**
 * Decodes a UTF-8 or UTF-16 file and strips any byte-order mark, as saved by Windows editors.
 * @throws DocumentError
 */
export function decode(bytes: Uint8Array): string {
  const [first, second] = bytes;
  const encoding =
    first === 0xff && second === 0xfe
      ? 'utf-16le'
      : first === 0xfe && second === 0xff
        ? 'utf-16be'
        : 'utf-8';
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new DocumentError(`line ${invalidLine(bytes)}: invalid UTF-8; save the file as UTF-8`);
  }
  if (!text.includes('\0')) return text;
  throw new DocumentError('it contains NUL bytes; save the file as UTF-8');
}

/** Returns the number of the first line that is not UTF-8. */
function invalidLine(bytes: Uint8Array): number {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let line = 1;
  for (let start = 0; start < bytes.length; line++) {
    const next = bytes.indexOf(0x0a, start);
    const end = next < 0 ? bytes.length : next + 1;
    try {
      decoder.decode(bytes.subarray(start, end));
    } catch {
      break;
    }
    start = end;
  }
  return line;
}
