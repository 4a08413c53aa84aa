import { readdir } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { identityFile } from '../storage/data-directory.ts';
import { sequenceOf } from '../storage/wal/segment.ts';

const intervalMs = 2_000;

/**
 * Periodically checks that the member's files still exist, because writes to a deleted file keep
 * succeeding. The member isn't stopped, since its memory may hold the only copy of the data.
 * @returns a function that ends the checks.
 */
export function monitorDataFiles(
  dataDir: string,
  health: { areFilesMissing: boolean },
): () => Promise<void> {
  let isRunning = true;
  const monitor = async (): Promise<void> => {
    for (; isRunning; await sleep(intervalMs, undefined, { ref: false }))
      health.areFilesMissing = await areFilesMissing(dataDir);
  };
  void monitor();
  return async () => {
    isRunning = false;
  };
}

export async function areFilesMissing(dataDir: string): Promise<boolean> {
  try {
    const names = await readdir(dataDir);
    return !names.includes(identityFile) || names.every((name) => sequenceOf(name) === undefined);
  } catch (error) {
    // Other errors, such as running out of file descriptors, say nothing about the files.
    return (error as NodeJS.ErrnoException).code === 'ENOENT';
  }
}
