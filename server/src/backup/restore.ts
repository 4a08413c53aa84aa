import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { membershipOf } from '../core/raft/membership.ts';
import type { SnapshotMeta } from '../core/raft/types.ts';
import type { Machine } from '../core/state-machine.ts';
import { lockDirectory } from '../io/directory-lock.ts';
import { generateSecret } from '../io/passwords-and-tokens.ts';
import { rethrowWithAdvice, SystemDisk } from '../io/system-disk.ts';
import type { Disk } from '../io-interfaces.ts';
import { createWithState, genesisIndex, genesisTerm } from '../member/bootstrap.ts';
import type { InitialMember } from '../member/membership/cluster-identity.ts';
import {
  clearUnfinished,
  type DirectoryIdentity,
  identityFile,
  readDataDirectory,
  writeDataDirectory,
} from '../storage/data-directory.ts';
import { supersededFile } from '../storage/superseded-marker.ts';
import { loadBackup } from './backup-file.ts';
import {
  type RevisionBump,
  recordsOf,
  restoredIds,
  revisionBumpDefault,
  singleMemberIds,
  startNewCluster,
} from './new-cluster.ts';
import {
  isBeingReplaced,
  moveToOldDirectory,
  restoreOldFiles,
  restoreOwnership,
  syncDirectory,
} from './replace-member-files.ts';
import { type Login, resetPasswords } from './reset-passwords.ts';

export const segmentBytesDefault = 64 * 1024 * 1024;

export interface RestoreOptions {
  readonly file: string;
  /** Must be empty or not exist yet, unless `inPlace` is set. May be a mount point. */
  readonly dataDir: string;
  readonly name: string;
  /** All members of the new cluster, including this member. */
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterToken: string;
  /**
   * The amount to add to the revision. Default: `clock` for a cluster of one member, and otherwise
   * 1,000,000,000. Use 0 to preserve revisions and history.
   */
  readonly revisionBump?: RevisionBump | undefined;
  /**
   * Restores an existing member as the sole member of the new cluster. It can then start with its
   * existing settings, regardless of which members they list. Its old files are kept in a
   * subdirectory.
   */
  readonly inPlace?: boolean | undefined;
  readonly segmentBytes?: number | undefined;
}

export interface Restored {
  readonly clusterId: string;
  readonly memberId: string;
  readonly revision: number;
  readonly keys: number;
  /** The directory that holds the old files, if there were any. */
  readonly keptAt?: string;
}

/**
 * Restores a backup into a data directory for one member of a new cluster. If the restore is
 * interrupted, no member will start from the incomplete directory, and running the restore again
 * overwrites it.
 * @throws BackupError if the file is corrupt; Error if the directory is in use or not empty, or if
 * `name` is not in `initialCluster`.
 */
export function restoreBackup(options: RestoreOptions): Promise<Restored> {
  return restoreWithLogins(options, []);
}

/** Like {@link restoreBackup}, but also makes the given logins work in the restored store. */
export async function restoreWithLogins(
  options: RestoreOptions,
  logins: readonly Login[],
): Promise<Restored> {
  const { inPlace = false } = options;
  const dataDir = resolve(options.dataDir);
  if (!inPlace) refuseNonEmpty(dataDir);
  const member = memberFromBackup(options);
  if (logins.length > 0) await resetPasswords(member.machine.auth, logins);
  const isNew = !existsSync(dataDir);
  const disk = new SystemDisk(dataDir);
  const lock = await lockDirectory(dataDir);
  let keptAt: string | undefined;
  try {
    if (inPlace) {
      if (isBeingReplaced(dataDir)) restoreOldFiles(dataDir);
      keptAt = await replaceMember(disk, member);
    } else {
      // Check again under the lock, because another restore may have finished in the meantime.
      refuseNonEmpty(dataDir);
      await writeMemberFiles(disk, member).catch(rethrowWithAdvice(disk));
    }
    if (isNew) syncDirectory(dirname(dataDir));
  } finally {
    await lock.release();
    restoreOwnership(dataDir);
  }
  const { clusterId, memberId } = member.identity;
  const { revision, keys } = member.machine.store;
  return { clusterId, memberId, revision, keys, ...(keptAt === undefined ? {} : { keptAt }) };
}

function memberFromBackup(options: RestoreOptions): NewMember {
  const { file, name, inPlace = false } = options;
  const listed = [...options.initialCluster].sort((a, b) => (a.name < b.name ? -1 : 1));
  const own = listed.find((member) => member.name === name);
  if (own === undefined) {
    const names = listed.map((member) => member.name).join(', ');
    throw new Error(`the initial cluster has no member named "${name}"; valid names are ${names}`);
  }
  const members = inPlace ? [own] : listed;
  const { revisionBump = members.length === 1 ? 'clock' : revisionBumpDefault } = options;
  if (revisionBump === 'clock' && members.length > 1) {
    throw new Error(
      '--bump-revision clock would give each separately restored member a different ' +
        'revision. Restore a single member with --config, then add the others',
    );
  }
  const { machine, header, hash, chunkBytes } = loadBackup(file);
  const { index, term } = header.meta;
  const fingerprint = { clusterId: header.clusterId, index, term, hash, chunkBytes };
  const directoryId = randomBytes(12).toString('hex');
  const { clusterId, memberIds } =
    inPlace || revisionBump === 'clock'
      ? singleMemberIds(own, header.clusterId, directoryId)
      : restoredIds(members, options.initialClusterToken, { ...fingerprint, revisionBump });
  startNewCluster(machine, recordsOf(members, memberIds), {
    // An etcd snapshot has no cluster ID. Fall back to the one in the data directory, so that the
    // old members can detect the restore.
    clusterId: header.clusterId || (inPlace ? clusterIdIn(options.dataDir) : ''),
    keepsReplies: false,
    bump: revisionBump,
  });
  const memberId = memberIds[members.indexOf(own)] ?? '';
  const origin = inPlace ? 'recovered' : 'restored';
  // Members that are restored separately must share the backup's secret. A sole one need not.
  if (members.length === 1) machine.auth.restore(machine.auth.state.withNewSecret(generateSecret));
  return {
    identity: { clusterId, memberId, directoryId, name, origin },
    machine,
    snapshot: { index: genesisIndex, term: genesisTerm, membership: membershipOf(memberIds) },
    segmentBytes: options.segmentBytes ?? segmentBytesDefault,
  };
}

/** Returns the data directory's cluster ID, or '' if the directory is missing, empty or damaged. */
function clusterIdIn(dataDir: string): string {
  try {
    return readDataDirectory(new SystemDisk(dataDir, 'read'))?.identity.clusterId ?? '';
  } catch {
    return '';
  }
}

export interface NewMember {
  readonly identity: DirectoryIdentity;
  readonly machine: Machine;
  readonly snapshot: SnapshotMeta;
  readonly segmentBytes: number;
}

/** Replaces the member in a locked directory. Returns where its files are kept, if it had any. */
export async function replaceMember(
  disk: SystemDisk,
  newMember: NewMember,
): Promise<string | undefined> {
  try {
    const keptAt = moveToOldDirectory(disk.location);
    await writeMemberFiles(disk, newMember).catch(rethrowWithAdvice(disk));
    return keptAt;
  } catch (error) {
    try {
      if (isBeingReplaced(disk.location)) restoreOldFiles(disk.location);
    } catch {
      // Ignore a failed rollback. The next recovery retries it, and until then no member starts
      // from this directory.
    }
    throw error;
  }
}

/**
 * Creates the files of a member in a locked directory. The identity file marks the directory as
 * incomplete until all files are written.
 */
export async function writeMemberFiles(disk: Disk, newMember: NewMember): Promise<void> {
  const { identity, segmentBytes, ...state } = newMember;
  await new Promise<void>((resolve, reject) => {
    writeDataDirectory(disk, { identity, complete: false }, (error) =>
      error === undefined ? resolve() : reject(error),
    );
  });
  clearUnfinished(disk);
  if (disk.list().includes(supersededFile)) disk.remove(supersededFile);
  await new Promise<void>((resolve, reject) => {
    const log = { segmentBytes, monotonicMs: () => performance.now(), walFailed: reject };
    createWithState(disk, { identity, ...log }, state, (error, made) => {
      if (made === undefined)
        return reject(error ?? new Error(`could not create ${disk.location}`));
      made.wal.close(() => resolve());
    });
  });
}

/**
 * Files that an "empty" data directory may contain: leftovers of a failed start, and those that the
 * file system creates.
 */
const ignoredFiles =
  /^(lock\.(info|sock)|\.writable-\d+|identity\.json\.tmp|gave-way\.txt|lost\+found)$/;

/** @throws Error if the directory contains files other than those of an interrupted restore. */
function refuseNonEmpty(dataDir: string): void {
  if (!existsSync(dataDir)) return;
  const names = readdirSync(dataDir).filter((name) => !ignoredFiles.test(name));
  const isUnfinished =
    names.includes(identityFile) && readDataDirectory(new SystemDisk(dataDir))?.complete === false;
  const [first] = names.filter(
    (name) => !isUnfinished || !/^(identity\.json$|wal-|snapshot-)/.test(name),
  );
  if (first === undefined) return;
  throw new Error(
    `${dataDir} is not empty (it contains ${first}), and a snapshot must be restored into ` +
      'a new directory. Choose a different --data-dir, or move this directory out of the way',
  );
}
