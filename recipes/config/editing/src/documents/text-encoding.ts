import { messageOf } from '@lockstep/client/internal';
import { DocumentError } from '@lockstep/config/internal';
import { decodeTextFile } from '../text-file.ts';

/** Decodes a text file. @throws DocumentError */
export function decode(bytes: Uint8Array): string {
  try {
    return decodeTextFile(bytes);
  } catch (error) {
    throw new DocumentError(messageOf(error));
  }
}
