import { readlink } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';

/** The maximum number of symlinks to follow, as in Linux. */
const linksMax = 40;

/**
 * Resolves a path on a host whose file system is mounted at `root`. Symlinks are followed as the
 * host would, because the kernel would resolve an absolute link such as `/var/run` inside this
 * process's container.
 * @throws Error if the links form a loop.
 */
export async function resolveInRoot(root: string, path: string): Promise<string> {
  if (root === '/') return path;
  const left = path.split('/');
  let found = '/';
  let links = 0;
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    // `join` doesn't let `..` escape the root.
    const next = join(found, name);
    const isName = name !== '' && name !== '.' && name !== '..';
    // Treat any error as "not a symlink". If it matters, the caller gets it when opening the file.
    const target = isName ? await readlink(join(root, next)).catch(() => undefined) : undefined;
    if (target === undefined) {
      found = next;
      continue;
    }
    if (++links > linksMax) throw new Error('too many levels of symbolic links');
    if (isAbsolute(target)) found = '/';
    left.unshift(...target.split('/'));
  }
  return join(root, found);
}
