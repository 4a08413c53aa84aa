/** Decides which backups of a schedule are deleted. */
import { existsSync } from 'node:fs';
import { rm, stat, writeFile } from 'node:fs/promises';
import { scheduledBackups } from '../host-files/scheduled-backups.ts';

/** A complete backup's size is a multiple of this. */
const blockBytes = 512;

/**
 * Deletes all but `keep` backups, and returns the deleted files. Keeps the verified backup
 * regardless of its timestamp, plus the newest complete ones.
 * @param unique files that are neither deleted nor counted.
 */
export async function deleteOld(
  directory: string,
  keep: number,
  verified: string,
  unique: ReadonlySet<string>,
  note: (sentence: string) => void,
): Promise<string[]> {
  const others = (await scheduledBackups(directory)).filter((file) => file !== verified);
  const sizes = await Promise.all(others.map(async (file) => (await stat(file)).size));
  const truncated = others.filter((_, at) => (sizes[at] || 1) % blockBytes !== 0);
  // Delete truncated backups first, then those dated in the future, whose real age is unknown.
  const deletePriority = (file: string): number =>
    Number(file > verified) + 2 * Number(truncated.includes(file));
  const surplus = (files: readonly string[]): string[] =>
    files
      .toSorted((one, other) => deletePriority(other) - deletePriority(one))
      .slice(0, Math.max(0, files.length - keep + 1));
  for (const file of surplus(others).filter((one) => unique.has(one))) {
    note(
      `kept ${file}: it belongs to another cluster or contains writes that the store has lost, so it may be the only copy of that data`,
    );
  }
  const deleted = surplus(others.filter((file) => !unique.has(file)));
  for (const file of deleted) {
    await rm(file, { force: true });
    if (truncated.includes(file)) note(`${file} was truncated`);
  }
  return deleted;
}

interface NewBackup {
  readonly file?: string;
  /** Its content, if it has no file. */
  readonly pieces?: AsyncIterable<Uint8Array>;
  /** Whether it comes from a member on this host. */
  readonly isLocal: boolean;
}

/**
 * Returns the backups that contain writes missing from the current one. A rollback of the store is
 * detectable only for a limited number of elections, so an empty `NAME.keep` file marks the
 * affected backups.
 *
 * Nobody looks after local backups, so they would keep erased secrets forever. There, the writes
 * that an operator gave up in a restore don't count as lost.
 */
export async function backupsWithLostWrites(
  directory: string,
  current: NewBackup,
): Promise<Set<string>> {
  const { loadLineage } = await import('@lockstep/server/internal');
  const { ancestorsAmong, lineageOf, relationOf } = await loadLineage();
  const newest = await lineageOf(current.file ?? 'the new backup', current.pieces);
  const lineages = new Map<string, NonNullable<typeof newest>>();
  for (const file of await scheduledBackups(directory)) {
    const lineage = await lineageOf(file);
    if (lineage !== undefined) lineages.set(file, lineage);
  }
  const givenUp = current.isLocal && newest ? ancestorsAmong(newest, [...lineages.values()]) : [];
  const found = new Set<string>();
  for (const [file, older] of lineages) {
    const relation = newest === undefined ? 'foreign' : relationOf(newest, older);
    const keepFile = `${file}.keep`;
    // Protect the backup if the store was rolled back. If the disk is full, the next run tries
    // again.
    if (relation === 'setBack') await writeFile(keepFile, '').catch(() => {});
    if (relation === 'continues') await rm(keepFile, { force: true });
    else if (existsSync(keepFile) || (relation !== 'distant' && !givenUp.includes(older)))
      found.add(file);
  }
  return found;
}
