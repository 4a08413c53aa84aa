/** Decides which backups of a schedule are deleted. */
import { existsSync } from 'node:fs';
import { readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** A complete backup's size is a multiple of this. */
const blockBytes = 512;

export const backupNamePattern = /^lockstep-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\dZ)\.snap$/;

/** Returns the backups of the schedule, the oldest first. */
export async function scheduledBackups(directory: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => backupNamePattern.test(name));
  return names.sort().map((name) => join(directory, name));
}

/**
 * Keeps the verified backup regardless of its timestamp, plus the newest complete ones. Returns the
 * deleted files.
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
  const cutOff = others.filter((_, at) => (sizes[at] || 1) % blockBytes !== 0);
  // A timestamp in the future says nothing about the file's age.
  const goesFirst = (file: string): number =>
    Number(file > verified) + 2 * Number(cutOff.includes(file));
  const surplus = (files: readonly string[]): string[] =>
    files
      .toSorted((one, other) => goesFirst(other) - goesFirst(one))
      .slice(0, Math.max(0, files.length - keep + 1));
  for (const file of surplus(others).filter((one) => unique.has(one))) {
    note(
      `kept ${file}: it belongs to another cluster or contains writes that the store has lost; delete it manually if you no longer need it`,
    );
  }
  const deleted = surplus(others.filter((file) => !unique.has(file)));
  for (const file of deleted) {
    await rm(file, { force: true });
    if (cutOff.includes(file)) note(`${file} was truncated`);
  }
  return deleted;
}

/**
 * Returns the backups with writes that the current one lacks. A rollback is detectable only for a
 * limited number of elections, so an empty `NAME.keep` file records it.
 * @param pieces the content of the current backup, if it has no file.
 */
export async function backupsWithLostWrites(
  directory: string,
  current: string,
  pieces?: AsyncIterable<Uint8Array>,
): Promise<Set<string>> {
  const { lineageOf, relationOf } = await (await import('@lockstep/server/internal')).loadLineage();
  const newest = await lineageOf(current, pieces);
  const found = new Set<string>();
  for (const file of await scheduledBackups(directory)) {
    const older = await lineageOf(file);
    if (older === undefined) continue;
    const relation = newest === undefined ? 'foreign' : relationOf(newest, older);
    const mark = `${file}.keep`;
    // On a full disk, the next run tries again.
    if (relation === 'setBack') await writeFile(mark, '').catch(() => {});
    if (relation === 'continues') await rm(mark, { force: true });
    else if (relation !== 'distant' || existsSync(mark)) found.add(file);
  }
  return found;
}
