import type { Build } from '../../core/cluster/cluster-version.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { Machine } from '../../core/state-machine.ts';
import type { MachineImage } from '../../core/state-snapshot.ts';
import { exponentialBuckets, Histogram } from '../../metrics/histogram.ts';
import { snapshotWriteError } from '../../storage/errors.ts';
import type { SnapshotFiles, SnapshotWriter } from '../../storage/snapshots/snapshot-files.ts';
import type { Peer } from '../peers/outgoing-link.ts';
import { type ReceiverEvents, SnapshotReceiver } from './snapshot-receiver.ts';
import { SnapshotSender, type SnapshotSource } from './snapshot-sender.ts';

export interface SnapshotsSetup {
  readonly files: SnapshotFiles;
  /**
   * A snapshot is saved when the log has grown by the size of the last one, within these limits.
   */
  readonly logBytesMin: number;
  readonly logBytesMax: number;
  /** The snapshot from which the member started. */
  readonly last: {
    readonly bytes: number;
    /** The size of the log up to this snapshot. */
    readonly logBytesAt: number;
    /**
     * The index of the last WAL entry found at startup. Periodic snapshots wait until it is
     * applied.
     */
    readonly recoveredIndex: number;
  };
  readonly build: Build;
}

export interface SnapshotsEvents extends Omit<ReceiverEvents, 'begun'> {
  monotonicMs(): number;
  /** Called when the transfer of the state at `index` to a follower finished. */
  finished(peer: string, index: number, ok: boolean): void;
  /** Called when a snapshot of this member's state is durable. */
  saved(saved: SavedSnapshot): void;
}

export interface SavePoint {
  readonly meta: SnapshotMeta;
  /** See {@link Wal.appendedBytes}. */
  readonly logBytes: number;
}

export interface SavedSnapshot {
  readonly meta: SnapshotMeta;
  /** The log can be truncated up to and including this index. */
  readonly releasable: number;
  readonly bytes: number;
  readonly ms: number;
}

/** Bucket limits in seconds: 10 ms to 5 minutes. */
const saveSeconds = exponentialBuckets(0.01, 16);

/**
 * The heap that an entry takes at startup, however small it is. `logBytesMax` also limits this
 * memory, once there are `logEntriesMin` entries.
 */
const replayedEntryBytes = 176;
const logEntriesMin = 50_000;

interface ActiveSave {
  readonly meta: SnapshotMeta;
  readonly image: MachineImage;
  readonly chunks: Iterator<Uint8Array>;
  readonly writer: SnapshotWriter;
  readonly sinceMs: number;
  bytes: number;
  isWriting: boolean;
}

/**
 * The snapshots of a member: saved to disk in slices while writes continue, streamed to followers
 * that are too far behind, and received from the leader. At most one snapshot is saved or received
 * at a time.
 */
export class Snapshots {
  readonly #files: SnapshotFiles;
  readonly #events: SnapshotsEvents;
  readonly #logBytesMin: number;
  readonly #logBytesMax: number;
  readonly receiver: SnapshotReceiver;
  /** Time from the first slice until the snapshot is durable. */
  readonly saveSeconds = new Histogram(saveSeconds);
  saved = 0;
  sent = 0;
  #lastBytes: number;
  /** The size of the log at the start of the last snapshot. */
  #logBytesAt: number;
  readonly #recoveredIndex: number;
  #saving: ActiveSave | undefined;
  readonly #senders = new Map<Peer, SnapshotSender>();

  constructor(setup: SnapshotsSetup, events: SnapshotsEvents) {
    this.#files = setup.files;
    this.#events = events;
    this.#logBytesMin = setup.logBytesMin;
    this.#logBytesMax = setup.logBytesMax;
    // The received state replaces the one that is being saved, and needs its disk space.
    const begun = (): void => this.#abortSaving();
    this.receiver = new SnapshotReceiver(setup.files, setup.build, { ...events, begun });
    this.#lastBytes = setup.last.bytes;
    this.#logBytesAt = setup.last.logBytesAt;
    this.#recoveredIndex = setup.last.recoveredIndex;
  }

  /**
   * Starts a snapshot if the log has grown by the size of the last snapshot. This keeps the disk
   * cost per write constant. After a start, a snapshot waits until the log is applied, so that it
   * covers the log.
   * @param share the part of that growth that is enough.
   */
  considerSaving(machine: Machine, now: SavePoint, share = 1): void {
    if (this.isBusy || now.meta.index < this.#recoveredIndex) return;
    const grown = now.logBytes - this.#logBytesAt;
    const enough = Math.max(this.#logBytesMin, this.#lastBytes);
    const entries = now.meta.index - this.#files.newestIndex;
    const entriesMax = Math.max(logEntriesMin, this.#logBytesMax / replayedEntryBytes);
    const growth = Math.max(grown / Math.min(enough, this.#logBytesMax), entries / entriesMax);
    if (growth >= share) this.saveNow(machine, now);
  }

  /** The size of the last snapshot that this member has made. */
  get lastBytes(): number {
    return this.#lastBytes;
  }

  /** How much of the snapshot in progress is written. */
  get writtenBytes(): number {
    return this.#saving?.bytes ?? this.receiver.writtenBytes;
  }

  get isSaving(): boolean {
    return this.#saving !== undefined;
  }

  get isBusy(): boolean {
    return this.isSaving || this.receiver.isBusy;
  }

  /** Starts saving a snapshot. Must not be called while {@link isBusy}. */
  saveNow(machine: Machine, now: SavePoint): void {
    this.#logBytesAt = now.logBytes;
    const image = machine.image();
    const { meta } = now;
    const [writer, sinceMs] = [this.#files.create(meta), this.#events.monotonicMs()];
    const chunks = image.chunks();
    this.#saving = { meta, image, chunks, writer, sinceMs, bytes: 0, isWriting: false };
    this.#events.wake();
  }

  /** Does one slice of saving, sending and receiving. Returns true if more work is ready. */
  step(): boolean {
    this.receiver.step();
    let more = false;
    for (const sender of this.#senders.values()) more = sender.step() || more;
    this.#saveChunk();
    return more;
  }

  #saveChunk(): void {
    const saving = this.#saving;
    if (saving === undefined || saving.isWriting) return;
    saving.isWriting = true;
    const next = saving.chunks.next();
    const done = (error?: Error): void => {
      saving.isWriting = false;
      if (saving !== this.#saving) return;
      if (error !== undefined) return this.#events.failed(snapshotWriteError(error));
      if (!next.done) return this.#events.wake();
      this.#saving = undefined;
      this.#saved(saving);
    };
    if (next.done) return saving.writer.finish(done);
    saving.bytes += next.value.length;
    saving.writer.write(next.value, done);
  }

  #saved({ meta, bytes, sinceMs }: ActiveSave): void {
    this.#lastBytes = bytes;
    const ms = this.#events.monotonicMs() - sinceMs;
    this.saved++;
    this.saveSeconds.observe(ms / 1000);
    this.#events.saved({ meta, releasable: this.#files.oldestIndex, bytes, ms });
  }

  #abortSaving(done: () => void = () => {}): void {
    const saving = this.#saving;
    this.#saving = undefined;
    saving?.image.release();
    if (saving === undefined) done();
    else saving.writer.abort(done);
  }

  send(peer: Peer, source: SnapshotSource): void {
    this.#senders.get(peer)?.close();
    this.#senders.set(peer, new SnapshotSender(peer, source));
    this.#events.wake();
  }

  /** Called when the link can take more data. */
  drained(peer: Peer): void {
    if (this.#senders.has(peer)) this.#events.wake();
  }

  /** Called when the follower has saved or refused the snapshot. */
  replied(peer: Peer, ok: boolean): void {
    this.#finished(peer, ok);
    this.#events.wake();
  }

  down(peer: Peer): void {
    this.#finished(peer, false);
  }

  #finished(peer: Peer, ok: boolean): void {
    const sender = this.#senders.get(peer);
    if (sender === undefined) return;
    sender.close();
    this.#senders.delete(peer);
    if (ok) this.sent++;
    this.#events.finished(peer.id, sender.index, ok);
  }

  /** Aborts the outgoing transfers, which would keep a replaced state in memory. */
  abortSending(): void {
    for (const peer of [...this.#senders.keys()]) this.down(peer);
  }

  /**
   * Aborts outgoing transfers without progress, after which Raft continues with the log or a later
   * snapshot. Reports the progress of the incoming one.
   */
  tick(): void {
    for (const [peer, sender] of [...this.#senders]) if (sender.tick()) this.down(peer);
    this.receiver.tick();
  }

  /** Calls `done` when no snapshot is being written any more. */
  close(done: () => void): void {
    for (const sender of this.#senders.values()) sender.close();
    this.#senders.clear();
    let left = 2;
    const closed = (): void => {
      if (--left === 0) done();
    };
    this.#abortSaving(closed);
    this.receiver.close(closed);
  }
}
