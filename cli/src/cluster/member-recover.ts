import { counted, exitCodes, verb, warn } from '../shell/index.ts';
import { bumpOf, bumpOption } from '../snapshots/restore.ts';

export const recover = verb({
  usage: 'recover',
  summary: 'start a new cluster from one member after the majority is lost',
  description:
    'Converts the data directory of a stopped member into a new cluster with this member ' +
    'only. Use it only if most members are permanently lost: writes that this member has not ' +
    'received are lost. Without --yes, only prints what it would do.',
  options: {
    '--data-dir <directory>': {
      help: 'data directory of the member; the old files are kept in it',
      required: true,
    },
    '--yes': 'make the change',
    ...bumpOption,
  },
  examples: `
# the data directory of a stopped member; this example creates one
lockstep snapshot save rest.snap --force
lockstep snapshot restore rest.snap --data-dir ./rest
lockstep member recover --data-dir ./rest --yes`,
  async run({ io }, { dataDir, yes: confirmed = false, bumpRevision }) {
    const revisionBump = bumpOf(bumpRevision);
    const { recoverMember } = await import('@lockstep/server/backup');
    const { rawFromEnvironment, resolveConfig } = await import('@lockstep/server/internal/config');
    const { walSegmentBytes } = rawFromEnvironment(io.env);
    const segmentBytes = resolveConfig({ walSegmentBytes }).walSegmentBytes;
    const recovery = await recoverMember({ dataDir, confirmed, revisionBump, segmentBytes });
    for (const warning of recovery.warnings) warn(io, warning);
    const { name, keys, revision, uncommitted, oldMembers, keptAt, clusterId, memberId } = recovery;
    const text =
      confirmed && clusterId !== undefined
        ? [
            `Member "${name}" (${memberId}) is the only one of the new cluster ${clusterId}: ${counted(keys, 'key')}, revision ${revision}. The old files are kept in ${keptAt}.`,
            `Start it with "lockstep serve --name ${name} --data-dir ${dataDir}" and its addresses. All other members must be stopped; add them again with "lockstep member add NAME --peer-address HOST:PORT".`,
          ]
        : [
            `Member "${name}" of ${oldMembers.join(', ')} has ${counted(keys, 'key')} at revision ${revision}; ${uncommitted} of the last entries of its log may not have been committed, and are kept.`,
            'It would be the only member of a new cluster, and writes that it never got are lost. Only if most members are lost for ever: add --yes.',
          ];
    return { json: recovery, text, exitCode: confirmed ? exitCodes.ok : exitCodes.refused };
  },
});
