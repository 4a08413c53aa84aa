/** Creates the data directory of a new cluster without starting its member. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { isBeingReplaced, restoreOwnership } from '../backup/replace-member-files.ts';
import type { MemberConfig } from '../config/config.ts';
import { lockDirectory } from '../io/directory-lock.ts';
import { rethrowWithAdvice, SystemDisk } from '../io/system-disk.ts';
import { openDirectory } from '../member/bootstrap.ts';
import { readDataDirectory } from '../storage/data-directory.ts';
import { DataDirectoryError } from '../storage/errors.ts';
import { bootstrapOptions } from './member-options.ts';
import { close } from './open-data-directory.ts';

/**
 * Returns true if the directory holds a member's data. Damaged files and an interrupted restore
 * count, but an interrupted bootstrap does not.
 */
export function hasMemberData(dataDir: string): boolean {
  if (!existsSync(dataDir)) return false;
  try {
    const found = readDataDirectory(new SystemDisk(dataDir, 'read'));
    return found?.complete || found?.identity.origin !== undefined || isBeingReplaced(dataDir);
  } catch (error) {
    if (error instanceof DataDirectoryError) return true;
    throw error;
  }
}

/**
 * Initializes the data directory of a new cluster. The member still checks for split brain when it
 * first starts.
 */
export async function bootstrapCluster(config: MemberConfig): Promise<void> {
  const disk = new SystemDisk(config.dataDir);
  const lock = await lockDirectory(config.dataDir).catch(rethrowWithAdvice(disk));
  try {
    const wal = { monotonicMs: () => performance.now(), walFailed: () => {} };
    const options = bootstrapOptions(config, randomBytes(12).toString('hex'), wal);
    await close(await promisify(openDirectory)(disk, options).catch(rethrowWithAdvice(disk)));
  } finally {
    await lock.release();
    restoreOwnership(config.dataDir);
  }
}
