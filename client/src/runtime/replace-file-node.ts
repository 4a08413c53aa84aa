import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

export interface ReplaceOptions {
  /** The path of the new file until it is complete, in the same directory. Default: `PATH.new`. */
  readonly temporary?: string | undefined;
  /** Sets the mode and the owner of the new file, before it takes the place of the old one. */
  prepare(file: FileHandle, temporary: string): Promise<unknown>;
}

/** Replaces a file atomically: after a power failure, it has either the old or the new content. */
export async function replaceFile(
  path: string,
  content: string | Uint8Array,
  { temporary = `${path}.new`, prepare }: ReplaceOptions,
): Promise<void> {
  // Remove any temporary file left by a killed process, because it may have a different mode.
  await rm(temporary, { force: true });
  const file = await open(temporary, 'wx', 0o600);
  try {
    try {
      await file.writeFile(content);
      await prepare(file, temporary);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await syncDirectory(dirname(path));
}

export async function syncDirectory(directory: string): Promise<void> {
  // Windows cannot sync a directory, but NTFS journals directory changes.
  if (process.platform === 'win32') return;
  const handle = await open(directory, 'r');
  await handle.sync().finally(() => handle.close());
}
