import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

export const backupNamePattern = /^lockstep-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\dZ)\.snap$/;

/** Returns the backups of the schedule, the oldest first. */
export async function scheduledBackups(directory: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => backupNamePattern.test(name));
  return names.sort().map((name) => join(directory, name));
}
