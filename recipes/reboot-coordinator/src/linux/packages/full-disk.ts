/** Measures whether the disks have room for an installation. */
import { readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';

const megabyte = 1_000_000;
/**
 * dpkg deletes what it has unpacked when it fails, so a disk that was too small is rarely left
 * full.
 */
const systemBytesMin = 500 * megabyte;
const bootBytesMin = 20 * megabyte;
const inodesMin = 1_000;

/** Returns a description of the first file system that is too full for an installation, if any. */
export async function findFullDisk(root: string): Promise<string | undefined> {
  for (const path of ['/', '/usr', '/var', '/boot']) {
    const found = await statfs(join(root, path)).catch(() => undefined);
    if (found === undefined || found.blocks === 0) continue;
    const freeBytes = found.bfree * found.bsize;
    const neededBytes = path === '/boot' ? await kernelBytesIn(join(root, path)) : systemBytesMin;
    if (freeBytes < neededBytes)
      return `${path} has only ${Math.floor(freeBytes / megabyte)} MB free`;
    // Btrfs reports no inodes at all.
    if (found.files > 0 && found.ffree < inodesMin)
      return `${path} has only ${found.ffree} free inodes`;
  }
  return undefined;
}

/** Estimates the space for one more kernel from the largest kernel and initramfs that are there. */
async function kernelBytesIn(boot: string): Promise<number> {
  const names = await readdir(boot).catch(() => []);
  const largest = async (pattern: RegExp): Promise<number> => {
    const files = names.filter((name) => pattern.test(name));
    const all = await Promise.all(
      files.map((name) => stat(join(boot, name)).catch(() => undefined)),
    );
    return Math.max(0, ...all.map((file) => file?.size ?? 0));
  };
  return Math.max(bootBytesMin, (await largest(/^vmlinu/)) + (await largest(/^init(rd|ramfs)/)));
}
