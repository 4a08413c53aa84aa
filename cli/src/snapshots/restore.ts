import type { RevisionBump } from '@lockstep/server/backup';
import type { MemberConfig } from '@lockstep/server/internal/config';
import { defineCommand, type Io, pluralize, UsageError } from '../framework/index.ts';
import { singleMemberConfig } from '../member-config/single-member-config.ts';

export const bumpOption = {
  '--bump-revision <count>':
    'amount to add to the revision (0 keeps the history), or "clock" to derive the revision from the current time so that it never repeats (default: clock, or 1000000000 if several members are restored)',
};

export const restore = defineCommand({
  usage: 'restore <file>',
  summary: "create a member's data directory from a backup",
  description:
    'Creates a new cluster from a backup or an etcd snapshot. Stop all members, restore one of ' +
    'them using its --config and start it, then add the others with "lockstep member add NAME ' +
    '--peer-address HOST:PORT".',
  options: {
    '--config <file>':
      'YAML configuration of the member to restore as the only member; its old files are kept in "old"',
    '--data-dir <directory>':
      'data directory; without --config, it must be empty or not exist (default: ./lockstep-data)',
    '--name <name>': 'member name (default: "default")',
    '--initial-cluster <list>':
      'all members, as comma-separated name=host:port (default: this member only)',
    '--initial-cluster-token <text>':
      'token that identifies the new cluster; must be the same on all members (default: lockstep)',
    '--peer-advertise <host:port>':
      'address that other members use to reach this member (default: from --initial-cluster)',
    '--initial-advertise-peer-urls <url>': "etcd's name for --peer-advertise",
    ...bumpOption,
    '--mark-compacted':
      'accepted for etcdctl compatibility; any --bump-revision above 0 already discards the history',
  },
  examples: `
lockstep snapshot save backup.snap --force
lockstep snapshot restore backup.snap --data-dir ./restored`,
  async run({ io }, { file, ...options }) {
    const revisionBump = parseRevisionBump(options.bumpRevision);
    if (revisionBump === 0 && options.markCompacted === true) {
      throw new UsageError('--mark-compacted requires a --bump-revision above 0');
    }
    const inPlace = options.config !== undefined;
    const config = await (inPlace ? singleMemberConfig : configOf)(io, options);
    const { name, dataDir, initialCluster, initialClusterToken, walSegmentBytes } = config;
    const { restoreBackup } = await import('@lockstep/server/backup');
    const restored = await restoreBackup({
      file,
      dataDir,
      name,
      initialCluster,
      initialClusterToken,
      revisionBump,
      inPlace,
      segmentBytes: walSegmentBytes,
    });
    const { clusterId, memberId, revision, keys, keptAt } = restored;
    return {
      json: { dataDir, name, ...restored },
      text: [
        `Created ${dataDir} for member "${name}" (${memberId}) of new cluster ${clusterId}: ${pluralize(keys, 'key')}, revision ${revision}`,
        ...(keptAt === undefined
          ? []
          : [
              `The old files are kept in ${keptAt}, and may have writes that the backup lacks. To see their revision, run "lockstep member recover --data-dir ${keptAt}"`,
            ]),
        ...nextStep(initialCluster, name),
      ],
    };
  },
});

function nextStep(members: MemberConfig['initialCluster'], name: string): string[] {
  const others = members.filter((member) => member.name !== name).map((member) => member.name);
  if (others.length === 0)
    return [
      'This is the only member. Start its service, or run "lockstep serve" with the same name and data directory, then add others with "lockstep member add NAME --peer-address HOST:PORT"',
    ];
  return [
    `Restore ${others.join(' and ')} from the same file with the same --initial-cluster, then start every member. The cluster forms only after all of them have started`,
  ];
}

/**
 * Resolves the member's configuration with the same checks, environment variables and defaults as
 * `serve`.
 * @throws ConfigError
 */
async function configOf(io: Io, options: object): Promise<MemberConfig> {
  const { resolveConfig } = await import('@lockstep/server/internal/config');
  const { mergeSources } = await import('@lockstep/server/internal/etcd-settings');
  const { raw } = mergeSources({ ...options }, io.env);
  const initialCluster = withoutSchemes(raw.initialCluster);
  // Default to this member's address in --initial-cluster.
  const peerAdvertise = withoutSchemes(raw.peerAdvertise) ?? addressIn(initialCluster, raw.name);
  return resolveConfig({ ...raw, initialCluster, peerAdvertise });
}

/**
 * Strips http:// and https://, which don't matter because a restore opens no connections. `serve`
 * checks the schemes later.
 */
function withoutSchemes(addresses: unknown): string | undefined {
  if (typeof addresses !== 'string') return undefined;
  return addresses.replace(/https?:\/\/([^/,]*)\/?/g, '$1');
}

function addressIn(cluster: string | undefined, name: unknown = 'default'): string | undefined {
  const entry = cluster?.split(',').find((one) => one.trim().startsWith(`${name}=`));
  return entry?.slice(entry.indexOf('=') + 1).trim();
}

/** Parses `--bump-revision`. @throws UsageError */
export function parseRevisionBump(given: string | undefined): RevisionBump | undefined {
  if (given === undefined || given === 'clock') return given;
  const bump = /^\d{1,16}$/.test(given) ? Number(given) : Number.NaN;
  if (Number.isSafeInteger(bump)) return bump;
  throw new UsageError(
    `--bump-revision is "${given}"; it must be a whole number, 0 or more, or "clock"`,
  );
}
