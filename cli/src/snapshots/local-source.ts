/** Backups of a member on this host, which may share their disk with it. */
import { stat, statfs } from 'node:fs/promises';
import { requestLocalBackup } from '@lockstep/server/internal/backup';
import { formatBytes } from './format-bytes.ts';
import { NoRoomError } from './no-room-error.ts';

/**
 * Passes a backup to `write`, and returns where it came from.
 * @throws NoRoomError before the file would take space that the member needs.
 */
export async function downloadLocal(
  { dataDir, directory }: { readonly dataDir: string; readonly directory: string },
  write: (piece: Uint8Array) => Promise<void>,
  signal: AbortSignal,
): Promise<{ readonly revision: number; readonly endpoint: string }> {
  const { bavail, bsize } = await statfs(directory);
  const { revision, stateBytes, pieces } = await requestLocalBackup(dataDir, signal);
  const [data, backups] = await Promise.all([stat(dataDir), stat(directory)]);
  // The threshold of the alert LockstepDiskSpace.
  const reserved = 2 * stateBytes + 128 * 1024 * 1024;
  let spare = data.dev === backups.dev ? bavail * bsize - reserved : Number.POSITIVE_INFINITY;
  for await (const piece of pieces) {
    spare -= piece.length;
    if (spare < 0)
      throw new NoRoomError(
        `skipped this backup, because the member needs ${formatBytes(reserved)} of free disk space, and the backup would leave less; free some space, or mount another disk at ${directory}`,
      );
    await write(piece);
  }
  return { revision, endpoint: dataDir };
}
