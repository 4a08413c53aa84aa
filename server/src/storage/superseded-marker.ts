/**
 * A member that was removed, or superseded by another cluster, records the reason in its data
 * directory. A service manager keeps restarting such a member, which would otherwise start serving
 * whenever that cluster is briefly down.
 */
import type { Disk, Done } from '../io-interfaces.ts';

export const supersededFile = 'gave-way.txt';

/** Returns the recorded reason, or undefined if there is no marker file. */
export function readSupersededReason(disk: Disk): string | undefined {
  if (!disk.list().includes(supersededFile)) return undefined;
  const file = disk.open(supersededFile, 'read');
  try {
    const reason = new TextDecoder().decode(file.read(0, file.size())).trim();
    return reason || 'this member was superseded by another cluster';
  } finally {
    file.close();
  }
}

export function stayDownMessage({ location }: Disk, reason: string): string {
  return `${reason}. To abandon that cluster instead, stop all its members and delete ${location}/${supersededFile}`;
}

export function markSuperseded(disk: Disk, reason: string, done: Done): void {
  const file = disk.open(supersededFile, 'create');
  const finish: Done = (error) => {
    file.close();
    if (error === undefined) disk.syncDirectory(done);
    else done(error);
  };
  file.write(0, new TextEncoder().encode(`${reason}\n`), (error) =>
    error === undefined ? file.sync(finish) : finish(error),
  );
}
