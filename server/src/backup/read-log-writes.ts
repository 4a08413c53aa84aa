import { type WireKeyValue, wireFromBytes } from '@lockstep/client/internal/protocol';
import { isTombstone, type KeyValue } from '../core/model.ts';
import { decodeChange } from '../core/raft/membership.ts';
import type { Entry } from '../core/raft/types.ts';
import type { Machine } from '../core/state-machine.ts';
import { lockDirectory } from '../io/directory-lock.ts';
import { limitGarbage } from '../io/limit-garbage.ts';
import { SystemDisk } from '../io/system-disk.ts';
import { buildOf, restoreMachine } from '../member/bootstrap.ts';
import { readDataDirectory } from '../storage/data-directory.ts';
import type { StorageIdentity } from '../storage/directory-identity.ts';
import {
  readSnapshot,
  type SnapshotReader,
  snapshotNamesNewestFirst,
} from '../storage/snapshots/snapshot-reader.ts';
import { recoverLog } from '../storage/wal/recovery.ts';
import { existingDirectory } from './recover.ts';

/**
 * The size of a part, in keys and overhead. Only an entry that deletes a range or a lease can exceed
 * it, and that may be the whole store.
 */
const partBytes = 5 * 2 ** 20;
const eventOverheadBytes = 320;

/** The writes of a log entry, or a part of them. */
export interface LogWrites {
  /** The log index. */
  readonly entry: number;
  readonly revision: number;
  readonly events: readonly { readonly type: 'put' | 'delete'; readonly kv: WireKeyValue }[];
}

export interface WritesInLog {
  /** Replays the log while it is read, so that the writes never need memory all at once. */
  readonly writes: Iterable<LogWrites>;
  /**
   * The first entry that the log still has. Earlier ones are part of a snapshot, and cannot be
   * listed.
   */
  readonly firstEntry: number;
}

/**
 * Reads the writes in a stopped member's log, starting at entry `from` and including those not
 * known to be committed. Modifies nothing.
 * @throws Error if the directory is in use or not a data directory; CorruptionError.
 */
export async function readLogWrites(dataDir: string, from: number): Promise<WritesInLog> {
  const location = existingDirectory(dataDir);
  const disk = new SystemDisk(location, 'read');
  const identity = readDataDirectory(disk)?.identity;
  if (identity === undefined) {
    throw new Error(`${location} is not a member's data directory; specify one with --data-dir`);
  }
  const lock = await lockDirectory(location);
  try {
    const snapshot = snapshotBefore(disk, identity, from);
    limitGarbage();
    const machine = restoreMachine(snapshot, buildOf({}));
    const { entries } = recoverLog(disk, identity, snapshot.meta.index);
    const firstEntry = snapshot.meta.index + 1;
    const later = entries.filter(({ index }) => index >= firstEntry);
    return { writes: writesOf(machine, later, from), firstEntry };
  } finally {
    await lock.release();
  }
}

function* writesOf(
  machine: Machine,
  entries: readonly Entry[],
  from: number,
): Generator<LogWrites> {
  for (const { index, kind, payload } of entries) {
    if (kind === 'membership') machine.applyMembership(decodeChange(payload));
    if (kind === 'membership' || payload.length === 0) continue;
    const { revision, events } = machine.apply(payload, index);
    for (let at = 0; index >= from && at < events.length;) {
      const part: LogWrites['events'][number][] = [];
      for (let bytes = 0; bytes < partBytes && at < events.length; at++) {
        const kv = events.at(at) as KeyValue;
        bytes += kv.key.length + eventOverheadBytes;
        part.push(wireEvent(kv));
      }
      yield { entry: index, revision, events: part };
    }
  }
}

/** Returns the newest snapshot before the entry `from`, or the oldest one. */
function snapshotBefore(disk: SystemDisk, identity: StorageIdentity, from: number): SnapshotReader {
  const all = snapshotNamesNewestFirst(disk).map((name) => readSnapshot(disk, name, identity));
  const found = all.find(({ meta }) => meta.index < from) ?? all.at(-1);
  if (found === undefined) throw new Error(`${disk.location} does not contain a snapshot`);
  return found;
}

function wireEvent(kv: KeyValue): LogWrites['events'][number] {
  const { key, value, ...numbers } = kv;
  return {
    type: isTombstone(kv) ? 'delete' : 'put',
    kv: { key: wireFromBytes(key), value: wireFromBytes(value), ...numbers },
  };
}
