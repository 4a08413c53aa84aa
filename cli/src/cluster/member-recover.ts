import { defineCommand, exitCodes, pluralize, warn } from '../framework/index.ts';
import { bumpOption, parseRevisionBump } from '../snapshots/restore.ts';

const comparisonAdvice =
  'Run this command on every member that still has its data, and recover the most advanced one: the one with the highest term and, among those, the highest index. Compare them before you recover any, because a recovered member belongs to a new cluster, and its position can no longer be compared with theirs.';

export const recover = defineCommand({
  usage: 'recover',
  summary: 'start a new cluster from one member after losing quorum',
  description:
    'Turns the data directory of a stopped member into a new single-member cluster. Use this ' +
    'only if a majority of members are permanently lost, because any writes this member never ' +
    'received are lost too. Without --yes, it only prints how advanced the member is. If several ' +
    'members still have their data, compare them that way first, and recover the most advanced ' +
    "one. Positions in different clusters can't be compared, so a recovered member may look more " +
    'advanced than one that has more writes.',
  options: {
    '--data-dir <directory>': {
      help: "the member's data directory; the old files are preserved inside it",
      required: true,
    },
    '--yes': 'perform the recovery',
    ...bumpOption,
  },
  examples: `
# stop the members, then compare them with a dry run on each (exits with 1)
lockstep member recover --data-dir ./member-data
# on the most advanced member only
lockstep member recover --data-dir ./member-data --yes`,
  async run({ io }, { dataDir, yes: confirmed = false, bumpRevision }) {
    const revisionBump = parseRevisionBump(bumpRevision);
    const { recoverMember } = await import('@lockstep/server/backup');
    const { rawFromEnvironment, resolveConfig } = await import('@lockstep/server/internal/config');
    const { walSegmentBytes } = rawFromEnvironment(io.env);
    const segmentBytes = resolveConfig({ walSegmentBytes }).walSegmentBytes;
    const recovery = await recoverMember({ dataDir, confirmed, revisionBump, segmentBytes });
    for (const warning of recovery.warnings) warn(io, warning);
    const { name, keys, revision, uncommitted, oldMembers, keptAt, clusterId, memberId } = recovery;
    const logEnd = `term ${recovery.logTerm}, index ${recovery.logIndex}`;
    const text =
      confirmed && clusterId !== undefined
        ? [
            `Member "${name}" (${memberId}) is now the only member of new cluster ${clusterId}: ${pluralize(keys, 'key')}, revision ${revision}. The old files, whose log ends at ${logEnd}, are kept in ${keptAt}.`,
            `Make sure all other members are stopped, then start this one with its usual settings: "systemctl start lockstep" for the service, or "lockstep serve --name ${name} --data-dir ${dataDir}" with its address and TLS flags. Add the others back with "lockstep member invite ADDRESS" if you used init, or "lockstep member add NAME --peer-address HOST:PORT".`,
          ]
        : [
            `Member "${name}" (cluster members: ${oldMembers.join(', ')}) has ${pluralize(keys, 'key')} at revision ${revision}. Its log ends at ${logEnd}. ${uncommitted} of its latest log entries may be uncommitted and will be kept.`,
            ...(oldMembers.length > 1 ? [comparisonAdvice] : []),
            'It would become the only member of a new cluster, and any writes it never received would be lost. Add --yes to proceed, but only if a majority of members are permanently lost.',
          ];
    return { json: recovery, text, exitCode: confirmed ? exitCodes.ok : exitCodes.refused };
  },
});
