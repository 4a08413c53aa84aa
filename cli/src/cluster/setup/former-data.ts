import { join } from 'node:path';
import type { Paths } from '../../host-files/paths.ts';
import { dataDirOf } from '../../setup/data-directory.ts';

/**
 * Returns a warning if a member that has joined set aside data from before a recovery or restore,
 * which may have writes that the recovered member or the backup lacked. A service that keeps
 * restarting does that as soon as it is invited, so this looks at the result.
 */
export async function formerDataWarnings(paths: Paths, clusterId: string): Promise<string[]> {
  const { recoverMember } = await import('@lockstep/server/backup');
  const keptAt = join(await dataDirOf(paths), 'old');
  const dryRun = { dataDir: keptAt, confirmed: false };
  // There may be no such data, and corrupt data has no position to report.
  const found = await recoverMember(dryRun).catch(() => undefined);
  if (found === undefined || found.oldClusterId === clusterId) return [];
  const { revision, logTerm, logIndex } = found;
  return [
    `this host's data is from before the recovery or restore, and was moved to ${keptAt}. It ends at term ${logTerm}, index ${logIndex} (revision ${revision}); if that is later than the recovered member or the backup, it has writes that the cluster lacks, so keep it`,
  ];
}
