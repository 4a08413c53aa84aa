import { counted, json, refuseTable } from '../output/format.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes } from '../shell/failure.ts';
import { print, warn } from '../shell/io.ts';
import { bumpOf } from './restore.ts';

export interface RecoverOptions {
  readonly dataDir: string;
  readonly yes?: boolean;
  readonly bumpRevision?: string;
}

/** `member recover`: without --yes, changes nothing and returns exit code 1. */
export async function memberRecover(context: Context, options: RecoverOptions): Promise<number> {
  refuseTable(context, 'member recover');
  const { io, output } = context;
  const { dataDir, yes: confirmed = false } = options;
  const revisionBump = bumpOf(options);
  const { recoverMember } = await import('@lockstep/server/backup');
  const { rawFromEnvironment, resolveConfig } = await import('@lockstep/server/config');
  const { walSegmentBytes } = rawFromEnvironment(io.env);
  const segmentBytes = resolveConfig({ walSegmentBytes }).walSegmentBytes;
  const recovery = await recoverMember({ dataDir, confirmed, revisionBump, segmentBytes });
  for (const warning of recovery.warnings) warn(io, warning);
  const { name, keys, revision, uncommitted, oldMembers, keptAt, clusterId, memberId } = recovery;
  if (output === 'json') await print(io, json(recovery));
  else if (confirmed && clusterId !== undefined) {
    await print(
      io,
      `Member "${name}" (${memberId}) is the only one of the new cluster ${clusterId}: ${counted(keys, 'key')}, revision ${revision}. The old files are kept in ${keptAt}.\n` +
        `Start it with "lockstep serve --name ${name} --data-dir ${dataDir}" and its addresses. The old members cannot come back: remove their data.\n`,
    );
  } else {
    await print(
      io,
      `Member "${name}" of ${oldMembers.join(', ')} has ${counted(keys, 'key')} at revision ${revision}; ${uncommitted} of the last entries of its log may ` +
        'not have been committed, and are kept.\n' +
        'It would be the only member of a new cluster, and writes that it never got are lost. Only if most members are lost ' +
        'for ever: add --yes.\n',
    );
  }
  return confirmed ? exitCodes.ok : exitCodes.refused;
}
