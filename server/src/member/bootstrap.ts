import { type Build, checkSupported, thisBuild } from '../core/cluster/cluster-version.ts';
import type { MemberRecord } from '../core/cluster/member-table.ts';
import { raisedVersion } from '../core/commands/command-codec.ts';
import { decodeChange, emptyMembership, membershipOf } from '../core/raft/membership.ts';
import type { RaftRecovery } from '../core/raft/state.ts';
import type { SnapshotMeta } from '../core/raft/types.ts';
import { Machine } from '../core/state-machine.ts';
import { MachineRestorer } from '../core/state-restorer.ts';
import type { Disk, Done } from '../io-interfaces.ts';
import {
  checkDataDirectory,
  clearUnfinished,
  type DirectoryIdentity,
  readDataDirectory,
  writeDataDirectory,
} from '../storage/data-directory.ts';
import { asError, IncompleteDataError, withAdvice } from '../storage/errors.ts';
import { SnapshotFiles, type SnapshotReader } from '../storage/snapshots/snapshot-files.ts';
import { createWal, openWal, type RecoveredLog } from '../storage/wal/open.ts';
import type { Wal } from '../storage/wal/wal.ts';
import type { ClusterMember } from './membership/cluster-lookup.ts';

/**
 * The snapshot position at which all founding members start. A member that joins later starts empty
 * and receives a snapshot from the leader.
 */
export const genesisIndex = 1;
export const genesisTerm = 1;

export interface BootstrapOptions {
  /**
   * Identity for a new directory. An existing directory must match in name and token; its ids are
   * kept.
   */
  readonly identity: DirectoryIdentity;
  /** The founding members; for a member that joins later, the members to connect to. */
  readonly members: readonly MemberRecord[];
  readonly founding: boolean;
  /** The cluster versions that this build supports, unless a test sets others. */
  readonly build?: Build;
  /** This member refuses higher cluster versions, as an older build does. */
  readonly clusterVersionMax?: number | undefined;
  readonly segmentBytes: number;
  readonly monotonicMs: () => number;
  /** Called when the log fails while the member runs. */
  readonly walFailed: (error: Error) => void;
}

export interface Recovered {
  readonly identity: DirectoryIdentity;
  readonly files: SnapshotFiles;
  readonly wal: Wal;
  readonly machine: Machine;
  readonly raft: RaftRecovery;
  /** Size of the snapshot from which the state was restored. */
  readonly snapshotBytes: number;
  /** Warnings about corrupt files that were skipped or truncated. */
  readonly warnings: readonly string[];
}

/**
 * Returns the cluster id and member id in a data directory, or undefined if the directory is
 * incomplete.
 * @throws DataDirectoryError
 */
export function existingMember(disk: Disk): ClusterMember | undefined {
  const found = readDataDirectory(disk);
  if (found?.complete !== true) return undefined;
  const { clusterId, memberId } = found.identity;
  return { clusterId, memberId, members: [] };
}

type OpenCallback = (error: Error | undefined, recovered?: Recovered) => void;

/**
 * Creates a data directory, or opens an existing one: restores the newest valid snapshot and reads
 * the log after it. All state is durable when `ready` is called. Errors are sentences for the
 * operator.
 */
export function openDirectory(disk: Disk, options: BootstrapOptions, ready: OpenCallback): void {
  openOrCreate(disk, options, (error, recovered) =>
    ready(error && withAdvice(error, options.identity.name, disk.location), recovered),
  );
}

function openOrCreate(disk: Disk, options: BootstrapOptions, ready: OpenCallback): void {
  try {
    const found = readDataDirectory(disk);
    if (found?.complete) {
      const { identity } = found;
      checkDataDirectory(disk, identity, options.identity);
      const isSameCluster = identity.clusterId === options.identity.clusterId;
      return reopen(disk, { ...options, identity }, (error, recovered) => {
        const isKept = isSameCluster || !options.founding || identity.origin !== undefined;
        if (recovered === undefined || isKept) ready(error, recovered);
        else if (isUntouched(recovered)) recreate(disk, options, recovered, ready);
        else ready(undefined, withClusterWarning(recovered, disk, options));
      });
    }
    clearUnfinished(disk);
    create(disk, options, ready);
  } catch (error) {
    ready(error instanceof Error ? error : new Error(String(error)));
  }
}

/**
 * Returns true if the member has neither voted nor acknowledged an entry, so that its data can be
 * discarded.
 */
export function isUntouched({ raft }: Recovered): boolean {
  const { hardState, snapshot, entries } = raft;
  return hardState.term <= genesisTerm && snapshot.index === genesisIndex && entries.length === 0;
}

/** Returns the member table, including changes in the log that have not been applied yet. */
export function latestMembers({ machine, raft }: Recovered): readonly MemberRecord[] {
  const latest = new Machine(machine.members.list(), machine.build);
  for (const { kind, payload } of raft.entries) {
    if (kind === 'membership') latest.applyMembership(decodeChange(payload));
  }
  return latest.members.list();
}

/**
 * Recreates the directory after the operator corrected --initial-cluster. The `directoryId` stays
 * the same, so that the correction can be reverted.
 */
function recreate(
  disk: Disk,
  options: BootstrapOptions,
  { wal, identity }: Recovered,
  ready: OpenCallback,
): void {
  const { directoryId } = identity;
  const next = { ...options, identity: { ...options.identity, directoryId } };
  wal.close(() =>
    writeDataDirectory(disk, { identity, complete: false }, (error) => {
      if (error === undefined) openOrCreate(disk, next, ready);
      else ready(error);
    }),
  );
}

function withClusterWarning(
  recovered: Recovered,
  disk: Disk,
  { members }: BootstrapOptions,
): Recovered {
  // Don't warn about a single member: that is the default without --initial-cluster, and its
  // address may simply have changed.
  if (members.length === 1) return recovered;
  const warning =
    `ignoring --initial-cluster because ${disk.location} belongs to a cluster that was ` +
    'created with a different list; use "lockstep member" to view or change the membership';
  return { ...recovered, warnings: [warning, ...recovered.warnings] };
}

/**
 * Creates a new data directory. It is marked complete last, so that a crash leaves it incomplete
 * rather than corrupt.
 */
function create(disk: Disk, options: BootstrapOptions, ready: OpenCallback): void {
  const { identity } = options;
  const machine = new Machine(options.members, buildOf(options));
  writeDataDirectory(disk, { identity, complete: false }, (error) => {
    if (error !== undefined) return ready(error);
    try {
      createWithState(disk, options, { snapshot: genesisSnapshot(options), machine }, ready);
    } catch (thrown) {
      ready(asError(thrown));
    }
  });
}

/**
 * Creates the data directory of a member that starts with the given state. The directory must not
 * contain member data. It is marked complete just before `ready` is called; a member does not start
 * on an incomplete directory.
 */
export function createWithState(
  disk: Disk,
  options: Omit<BootstrapOptions, 'members' | 'founding' | 'build'>,
  state: { readonly snapshot: SnapshotMeta; readonly machine: Machine },
  ready: OpenCallback,
): void {
  const { identity } = options;
  const { snapshot, machine } = state;
  const files = new SnapshotFiles(disk, identity);
  const step =
    (next: () => void): Done =>
    (error) =>
      error === undefined ? next() : ready(error);
  const log = () => {
    const { segmentBytes, monotonicMs, walFailed: onFailure } = options;
    createWal(disk, identity, { segmentBytes, monotonicMs, onFailure }, (error, wal) => {
      if (error !== undefined || wal === undefined) return ready(error);
      const hardState = { term: snapshot.term, vote: '', commit: snapshot.index };
      const position = snapshot.index === 0 ? undefined : snapshot;
      wal.appendOrClose(
        { entries: [], hardState, snapshot: position },
        step(() => complete(wal, hardState)),
      );
    });
  };
  const complete = (wal: Wal, hardState: RaftRecovery['hardState']) => {
    const recovered: Recovered = {
      identity,
      files,
      wal,
      machine,
      raft: { hardState, snapshot, entries: [] },
      snapshotBytes: 0,
      warnings: [],
    };
    writeDataDirectory(disk, { identity, complete: true }, (error) =>
      error === undefined ? ready(undefined, recovered) : wal.close(() => ready(error)),
    );
  };
  saveMachine(files, { snapshot, machine }, step(log));
}

function genesisSnapshot({ founding, members }: BootstrapOptions): SnapshotMeta {
  if (!founding) return { index: 0, term: 0, membership: emptyMembership };
  const membership = membershipOf(members.map(({ memberId }) => memberId));
  return { index: genesisIndex, term: genesisTerm, membership };
}

function saveMachine(
  files: SnapshotFiles,
  what: { snapshot: SnapshotMeta; machine: Machine },
  done: Done,
): void {
  const writer = files.create(what.snapshot);
  const chunks = what.machine.image().chunks();
  const next = (error?: Error): void => {
    if (error !== undefined) return done(error);
    const chunk = chunks.next();
    if (chunk.done) writer.finish(done);
    else writer.write(chunk.value, next);
  };
  next();
}

function reopen(disk: Disk, options: BootstrapOptions, ready: OpenCallback): void {
  const { identity } = options;
  let machine: Machine | undefined;
  // Restores while verifying, so that a large state is read only once.
  const files = new SnapshotFiles(disk, identity, (snapshot) => {
    machine = restoreMachine(snapshot, buildOf(options));
  });
  const { newest } = files;
  if (newest === undefined || machine === undefined)
    throw files.damaged[0] ?? noSnapshotError(disk);
  const state = machine;
  const snapshot = newest.meta;
  const settings = {
    segmentBytes: options.segmentBytes,
    monotonicMs: options.monotonicMs,
    onFailure: options.walFailed,
    snapshot: { index: snapshot.index, term: snapshot.term },
  };
  openWal(disk, identity, settings, (error, log) => {
    if (error !== undefined || log === undefined) return ready(error);
    const { hardState, entries } = log;
    try {
      checkVersion(log, state.build);
    } catch (thrown) {
      return log.wal.close(() => ready(asError(thrown)));
    }
    ready(undefined, {
      identity,
      files,
      wal: log.wal,
      machine: state,
      raft: {
        hardState: { ...hardState, commit: Math.max(hardState.commit, snapshot.index) },
        snapshot,
        entries,
      },
      snapshotBytes: newest.fileBytes,
      warnings: warningsOf(files, log),
    });
  });
}

export function buildOf({
  build = thisBuild,
  clusterVersionMax,
}: Pick<BootstrapOptions, 'build' | 'clusterVersionMax'>): Build {
  if (clusterVersionMax === undefined) return build;
  const { lowest, highest } = build.versions;
  return { ...build, versions: { lowest, highest: Math.min(highest, clusterVersionMax) } };
}

export function restoreMachine(snapshot: SnapshotReader, build: Build): Machine {
  const restorer = new MachineRestorer(new Machine([], build));
  for (const chunk of snapshot.chunks()) restorer.push(chunk);
  return restorer.finish();
}

/**
 * Refuses a log with a cluster version that this build does not support. Otherwise the member would
 * fail later, when it applies the entry.
 * @throws ClusterVersionError
 */
function checkVersion({ hardState, entries }: RecoveredLog, build: Build): void {
  for (const { index, kind, payload } of entries) {
    if (index > hardState.commit || kind !== 'command') continue;
    const version = raisedVersion(payload);
    if (version !== undefined && version > build.versions.highest) {
      checkSupported(build.versions, version);
    }
  }
}

function noSnapshotError(disk: Disk): IncompleteDataError {
  return new IncompleteDataError(
    `${disk.location} does not contain a snapshot, and its log cannot be replayed without one.`,
  );
}

function warningsOf(files: SnapshotFiles, log: RecoveredLog): string[] {
  const warnings = files.damaged.map(
    ({ message }) => `${message} Recovered from an older snapshot instead.`,
  );
  if (log.cut === undefined) return warnings;
  const { file, offset, bytes } = log.cut;
  return [
    ...warnings,
    `truncated ${bytes} bytes of an incomplete write from ${file} at offset ${offset}`,
  ];
}
