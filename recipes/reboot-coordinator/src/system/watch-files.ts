import { watch } from 'node:fs';
import { basename, dirname } from 'node:path';
import { resolveInRoot } from './resolve-in-root.ts';

/**
 * Calls `onChange` when one of these files of a host is created, changed or deleted, until the
 * signal aborts. A path that ends with a slash stands for all files of that folder. Skips folders
 * that are missing or cannot be watched.
 */
export async function watchFiles(
  root: string,
  paths: readonly string[],
  onChange: () => void,
  signal: AbortSignal,
): Promise<void> {
  for (const path of paths) {
    const isFolder = path.endsWith('/');
    try {
      const folder = await resolveInRoot(root, isFolder ? path : dirname(path));
      const watcher = watch(folder, { signal, persistent: false }, (_, name) => {
        if (isFolder || name === basename(path)) onChange();
      });
      watcher.on('error', () => watcher.close());
    } catch {
      // The folder can't be watched, so rely on polling.
    }
  }
}
