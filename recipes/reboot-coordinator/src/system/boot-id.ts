import { join } from 'node:path';
import { HostError } from './host-error.ts';
import { readRequiredFile } from './small-file.ts';

/**
 * Reads the boot ID from the kernel.
 *
 * @param file default `proc/sys/kernel/random/boot_id` below `root`.
 * @throws {HostError} if the file cannot be read or contains no valid boot ID.
 */
export async function readBootId(root = '/', file?: string): Promise<string> {
  const path = file ?? join(root, 'proc/sys/kernel/random/boot_id');
  const remedy = 'the boot ID is required to detect reboots (is /proc mounted?)';
  const id = (await readRequiredFile(path, remedy)).trim();
  if (!/^[\w.-]{1,128}$/.test(id)) {
    throw new HostError(
      `${path} does not contain a valid boot ID (a single word of letters and digits); ${remedy}`,
    );
  }
  return id;
}
