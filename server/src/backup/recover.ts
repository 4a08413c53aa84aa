import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { membershipOf } from '../core/raft/membership.ts';
import type { Machine } from '../core/state-machine.ts';
import { lockDirectory } from '../io/directory-lock.ts';
import { limitGarbage } from '../io/limit-garbage.ts';
import { SystemDisk } from '../io/system-disk.ts';
import { openDirectory, type Recovered } from '../member/bootstrap.ts';
import { type DirectoryIdentity, readDataDirectory } from '../storage/data-directory.ts';
import {
  applyWholeLog,
  type RevisionBump,
  recordsOf,
  singleMemberIds,
  startNewCluster,
} from './new-cluster.ts';
import {
  isBeingReplaced,
  oldDirectoryOf,
  restoreOldFiles,
  restoreOwnership,
} from './replace-member-files.ts';
import { replaceMember, segmentBytesDefault } from './restore.ts';

export interface RecoverOptions {
  readonly dataDir: string;
  /**
   * If false, performs a dry run that only reports what would happen. An interrupted earlier
   * recovery is reverted either way.
   */
  readonly confirmed: boolean;
  /** Bumps the revision, as in a restore. Default: `clock`. */
  readonly revisionBump?: RevisionBump | undefined;
  /** The size of a WAL segment. Default: 64 MiB. */
  readonly segmentBytes?: number | undefined;
}

export interface Recovery {
  readonly name: string;
  readonly oldClusterId: string;
  readonly oldMembers: readonly string[];
  /** The new cluster and member IDs; undefined if nothing was changed. */
  readonly clusterId: string | undefined;
  readonly memberId: string | undefined;
  readonly revision: number;
  readonly keys: number;
  /**
   * Number of log entries that were kept even though this member did not know them to be committed.
   */
  readonly uncommitted: number;
  /** The term of the last log entry. The most advanced member has the highest term, then index. */
  readonly logTerm: number;
  readonly logIndex: number;
  /** The directory that holds the old files. */
  readonly keptAt: string;
  readonly warnings: readonly string[];
}

/**
 * Recovers from a permanent loss of quorum by converting a member's data directory into a new
 * single-member cluster. The old files are kept in a subdirectory. If an earlier recovery was
 * interrupted, it is reverted first.
 * @throws Error if the directory is in use, corrupt, or not a data directory.
 */
export async function recoverMember(options: RecoverOptions): Promise<Recovery> {
  const dataDir = existingDirectory(options.dataDir);
  const { revisionBump = 'clock', segmentBytes = segmentBytesDefault } = options;
  const disk = new SystemDisk(dataDir);
  const lock = await lockDirectory(dataDir);
  try {
    const wasInterrupted = isBeingReplaced(dataDir);
    if (wasInterrupted) restoreOldFiles(dataDir);
    const found = readDataDirectory(disk);
    if (found === undefined || !found.complete) {
      throw new Error(`${dataDir} is not a member's data directory; specify one with --data-dir`);
    }
    const { identity } = found;
    const keptAt = oldDirectoryOf(dataDir);
    limitGarbage();
    const recovered = await open(disk, identity, segmentBytes);
    const { machine } = recovered;
    const end = applyWholeLog(recovered);
    await new Promise<void>((done) => recovered.wal.close(done));
    const self = machine.members.get(identity.memberId);
    const warnings = [...recovered.warnings, ...warningsOf(machine, identity)];
    if (wasInterrupted)
      warnings.unshift('an earlier recovery was interrupted and has been reverted');
    const summary = {
      name: identity.name,
      oldClusterId: identity.clusterId,
      oldMembers: machine.members
        .list()
        .map(({ name }) => name)
        .sort(),
      uncommitted: end.uncommitted,
      logTerm: end.lastTerm,
      logIndex: end.index,
      keptAt,
      warnings,
    };
    if (!options.confirmed) {
      const { keys, revision } = machine.store;
      return { ...summary, clusterId: undefined, memberId: undefined, keys, revision };
    }
    const directoryId = randomBytes(12).toString('hex');
    const member = { name: identity.name, address: self?.peerAddress ?? '' };
    const { clusterId, memberIds } = singleMemberIds(member, identity.clusterId, directoryId);
    const [memberId] = memberIds;
    startNewCluster(machine, recordsOf([member], [memberId]), {
      clusterId: identity.clusterId,
      keepsReplies: true,
      bump: revisionBump,
    });
    await replaceMember(disk, {
      identity: { clusterId, memberId, directoryId, name: identity.name, origin: 'recovered' },
      machine,
      snapshot: { index: end.index, term: end.term, membership: membershipOf([memberId]) },
      segmentBytes,
    });
    const { keys, revision } = machine.store;
    return { ...summary, clusterId, memberId, keys, revision };
  } finally {
    await lock.release();
    restoreOwnership(dataDir);
  }
}

/** Returns the absolute path. @throws Error if the directory does not exist. */
export function existingDirectory(given: string): string {
  const dataDir = resolve(given);
  if (existsSync(dataDir)) return dataDir;
  throw new Error(
    `the directory ${dataDir} does not exist; specify a member's data directory with --data-dir`,
  );
}

function warningsOf(machine: Machine, { memberId }: DirectoryIdentity): string[] {
  if (!machine.alarms.hasFor(memberId, 'corrupt')) return [];
  return [
    "this member's state had diverged from the rest of the cluster; if another member's data still exists, recover from that member instead",
  ];
}

function open(
  disk: SystemDisk,
  identity: DirectoryIdentity,
  segmentBytes: number,
): Promise<Recovered> {
  return new Promise((resolve, reject) => {
    const options = { identity, members: [], founding: false, segmentBytes };
    const log = { monotonicMs: () => performance.now(), walFailed: reject };
    openDirectory(disk, { ...options, ...log }, (error, recovered) => {
      if (recovered === undefined) reject(error ?? new Error(`could not open ${disk.location}`));
      else resolve(recovered);
    });
  });
}
