import type { MemberConfig } from '@lockstep/server/config';
import { counted, json, refuseTable } from '../output/format.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { type Io, print } from '../shell/io.ts';

export interface RestoreOptions {
  readonly dataDir?: string;
  readonly name?: string;
  readonly initialCluster?: string;
  readonly initialClusterToken?: string;
  readonly peerAdvertise?: string;
  readonly initialAdvertisePeerUrls?: string;
  readonly bumpRevision?: string;
  readonly markCompacted?: boolean;
}

export async function snapshotRestore(
  context: Context,
  file: string,
  options: RestoreOptions,
): Promise<number> {
  refuseTable(context, 'snapshot restore');
  const revisionBump = bumpOf(options);
  const { name, dataDir, initialCluster, initialClusterToken, walSegmentBytes } = await configOf(
    context.io,
    options,
  );
  const { restoreBackup } = await import('@lockstep/server/backup');
  const restored = await restoreBackup({
    file,
    dataDir,
    name,
    initialCluster,
    initialClusterToken,
    revisionBump,
    segmentBytes: walSegmentBytes,
  });
  const { io, output } = context;
  const { clusterId, memberId, revision, keys } = restored;
  const lines = [
    `Made ${dataDir} for member "${name}" (${memberId}) of the new cluster ${clusterId}: ${counted(keys, 'key')}, revision ${revision}`,
    ...nextStep(initialCluster, name),
  ];
  await print(
    io,
    output === 'json' ? json({ dataDir, name, ...restored }) : `${lines.join('\n')}\n`,
  );
  return 0;
}

function nextStep(members: MemberConfig['initialCluster'], name: string): string[] {
  const others = members.filter((member) => member.name !== name).map((member) => member.name);
  if (others.length === 0)
    return ['Start it with "lockstep serve", with the same name and directory'];
  return [
    `Restore ${others.join(' and ')} from the same file with the same list, then start all with "lockstep serve"`,
  ];
}

/** Uses the same checks, variables and defaults as `serve`. @throws ConfigError */
async function configOf(io: Io, options: RestoreOptions): Promise<MemberConfig> {
  const { resolveConfig } = await import('@lockstep/server/config');
  const { mergeSources } = await import('@lockstep/server/etcd-settings');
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
export function bumpOf(options: {
  bumpRevision?: string;
  markCompacted?: boolean;
}): number | undefined {
  const { bumpRevision, markCompacted } = options;
  if (bumpRevision === undefined) return undefined;
  const bump = /^\d{1,16}$/.test(bumpRevision) ? Number(bumpRevision) : Number.NaN;
  if (!Number.isSafeInteger(bump)) {
    throw new UsageError(
      `--bump-revision is "${bumpRevision}"; it must be a whole number, 0 or more`,
    );
  }
  if (bump === 0 && markCompacted === true) {
    throw new UsageError('--mark-compacted requires a --bump-revision above 0');
  }
  return bump;
}
