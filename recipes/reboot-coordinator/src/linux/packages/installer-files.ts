import { mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeSmallFile } from '../../system/small-file.ts';

/** Returns a file's modification time, or 0 if it is missing. */
export function changedAt(path: string): Promise<number> {
  return stat(path).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0,
  );
}

/** Writes a file in a private folder, and returns its path. */
export async function save(folder: string, name: string, text: string): Promise<string> {
  const path = join(folder, name);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await writeSmallFile(path, text);
  return path;
}
