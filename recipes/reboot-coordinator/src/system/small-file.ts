import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { replaceFile } from '@lockstep/client/internal/node';
import { HostError } from './host-error.ts';

/**
 * Returns the beginning of a file, by default 64 KiB; undefined if the file does not exist.
 *
 * @throws {Error} if the path cannot be read or is not a regular file.
 */
export async function readSmallFile(
  path: string,
  bytesMax = 64 * 1024,
): Promise<string | undefined> {
  // Without O_NONBLOCK, opening a named pipe would wait for a writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK).catch((error) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
  if (file === undefined) return undefined;
  try {
    if (!(await file.stat()).isFile()) throw new Error(`${path} is not a regular file`);
    const buffer = Buffer.allocUnsafe(bytesMax);
    const { bytesRead } = await file.read(buffer, 0, bytesMax, 0);
    return buffer.toString('utf8', 0, bytesRead);
  } finally {
    await file.close();
  }
}

/**
 * Reads a small file that the host must have.
 *
 * @throws {HostError} with the `remedy` if the file is missing or unreadable.
 */
export async function readRequiredFile(path: string, remedy: string): Promise<string> {
  let text: string | undefined;
  try {
    text = await readSmallFile(path);
  } catch (error) {
    throw new HostError(`cannot read ${path} (${(error as Error).message}); ${remedy}`);
  }
  if (text === undefined) throw new HostError(`${path} does not exist; ${remedy}`);
  return text;
}

/**
 * Writes a file atomically, by default readable only by its owner. After a power failure, it has
 * either the old or the new contents.
 */
export function writeSmallFile(path: string, text: string, mode = 0o600): Promise<void> {
  return replaceFile(path, text, { prepare: (file) => file.chmod(mode) });
}
