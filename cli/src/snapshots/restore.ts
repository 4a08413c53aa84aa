import type { RevisionBump } from '@lockstep/server/backup';
import type { MemberConfig } from '@lockstep/server/internal/config';
import { counted, type Io, UsageError, verb } from '../shell/index.ts';

export const bumpOption = {
  '--bump-revision <count>':
    '"clock" to take the revision from the time, so that it never repeats; or an amount to add, where 0 keeps the history (1000000000)',
};

export const restore = verb({
  usage: 'restore <file>',
  summary: 'create the data directory of a member from a backup',
  description:
    'Begins a new cluster from a backup. Stop all members, restore one with its --config, start ' +
    'it, and add the others with "lockstep member add NAME --peer-address HOST:PORT". The file can also be a snapshot of an etcd.',
  options: {
    '--config <file>':
      'YAML settings of the member, which becomes the only one; its old files are kept in "old"',
    '--data-dir <directory>':
      'data directory; without --config it must be empty or missing (./lockstep-data)',
    '--name <name>': 'name of the member (default)',
    '--initial-cluster <list>': 'name=host:port of all members, comma-separated (this member only)',
    '--initial-cluster-token <text>':
      'token of the new cluster, the same for all its members (lockstep)',
    '--peer-advertise <host:port>':
      'address at which other members reach this member (from --initial-cluster)',
    '--initial-advertise-peer-urls <url>': "etcd's name for --peer-advertise",
    ...bumpOption,
    '--mark-compacted':
      'accepted for etcdctl scripts; a --bump-revision above 0 already discards the history',
  },
  examples: `
lockstep snapshot save backup.snap --force
lockstep snapshot restore backup.snap --data-dir ./restored`,
  async run({ io }, { file, ...options }) {
    const revisionBump = bumpOf(options.bumpRevision);
    if (revisionBump === 0 && options.markCompacted === true) {
      throw new UsageError('--mark-compacted requires a --bump-revision above 0');
    }
    const inPlace = options.config !== undefined;
    const config = await (inPlace ? soleConfigOf : configOf)(io, options);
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
        `Made ${dataDir} for member "${name}" (${memberId}) of the new cluster ${clusterId}: ${counted(keys, 'key')}, revision ${revision}`,
        ...(keptAt === undefined ? [] : [`The old files are kept in ${keptAt}`]),
        ...nextStep(initialCluster, name),
      ],
    };
  },
});

function nextStep(members: MemberConfig['initialCluster'], name: string): string[] {
  const others = members.filter((member) => member.name !== name).map((member) => member.name);
  if (others.length === 0)
    return [
      'It is the only member. Start it with "lockstep serve", with the same name and directory, and add others with "lockstep member add NAME --peer-address HOST:PORT"',
    ];
  return [
    `Restore ${others.join(' and ')} from the same file with the same list, then start all with "lockstep serve". The cluster begins only when all have started`,
  ];
}

/** Returns the settings that `serve` would have, without the other members. @throws ConfigError */
export async function soleConfigOf(io: Io, options: object): Promise<MemberConfig> {
  if ('initialCluster' in options && options.initialCluster !== undefined) {
    throw new UsageError('--config restores one member alone, so it excludes --initial-cluster');
  }
  const { readConfig } = await import('../serve/member-config.ts');
  const given = await readConfig(io, { ...options });
  if ('gateway' in given) throw new UsageError('--config names a gateway, which has no data');
  const { config } = given;
  return { ...config, initialCluster: [{ name: config.name, address: config.peerAdvertise }] };
}

/** Uses the same checks, variables and defaults as `serve`. @throws ConfigError */
async function configOf(io: Io, options: object): Promise<MemberConfig> {
  const { resolveConfig } = await import('@lockstep/server/internal/config');
  const { mergeSources } = await import('@lockstep/server/internal/etcd-settings');
  const { raw } = mergeSources({ ...options }, io.env);
  const initialCluster = withoutSchemes(raw.initialCluster);
  // The default is the address of this member in the list.
  const peerAdvertise = withoutSchemes(raw.peerAdvertise) ?? addressIn(initialCluster, raw.name);
  return resolveConfig({ ...raw, initialCluster, peerAdvertise });
}

/** A restore opens no connections, so the schemes do not matter. `serve` checks them later. */
function withoutSchemes(addresses: unknown): string | undefined {
  if (typeof addresses !== 'string') return undefined;
  return addresses.replace(/https?:\/\/([^/,]*)\/?/g, '$1');
}

function addressIn(cluster: string | undefined, name: unknown = 'default'): string | undefined {
  const entry = cluster?.split(',').find((one) => one.trim().startsWith(`${name}=`));
  return entry?.slice(entry.indexOf('=') + 1).trim();
}

/** @throws UsageError */
export function bumpOf(given: string | undefined): RevisionBump | undefined {
  if (given === undefined || given === 'clock') return given;
  const bump = /^\d{1,16}$/.test(given) ? Number(given) : Number.NaN;
  if (Number.isSafeInteger(bump)) return bump;
  throw new UsageError(
    `--bump-revision is "${given}"; it must be a whole number, 0 or more, or "clock"`,
  );
}
