import { assert } from '../../core/base/assert.ts';
import { DecodeError } from '../../core/base/codec.ts';
import { type Build, ClusterVersionError } from '../../core/cluster/cluster-version.ts';
import type { InstallSnapshot } from '../../core/raft/message.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import { Machine } from '../../core/state-machine.ts';
import { MachineRestorer } from '../../core/state-restorer.ts';
import { exponentialBuckets, Histogram } from '../../metrics/histogram.ts';
import {
  chunkBytesMax,
  type SnapshotFiles,
  type SnapshotWriter,
} from '../../storage/snapshots/snapshot-files.ts';
import type { PeerFrame } from '../peers/frame.ts';
import type { IncomingLink } from '../peers/incoming-link.ts';
import type { Peer } from '../peers/outgoing-link.ts';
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

export interface SnapshotsEvents {
  /**
   * Called when a complete snapshot arrived from the leader. Raft decides whether to install it.
   */
  received(message: InstallSnapshot): void;
  /** Called on each tick in which more of the incoming snapshot has arrived. */
  arriving(from: string, term: number): void;
  /** Returns this member's Raft term. */
  term(): number;
  monotonicMs(): number;
  /** Called when the transfer of the state at `index` to a follower finished. */
  finished(peer: string, index: number, ok: boolean): void;
  /** Called when a snapshot of this member's state is durable. */
  saved(saved: SavedSnapshot): void;
  failed(error: Error): void;
  wake(): void;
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

/** A snapshot that is written to disk: of the state of this member, or received from the leader. */
interface ActiveSave {
  readonly writer: SnapshotWriter;
  readonly chunks: Iterator<Uint8Array>;
  /** Releases the state from which the chunks are made. */
  readonly release: () => void;
  /** Called when the snapshot is durable. */
  readonly saved: (bytes: number) => void;
  bytes: number;
  isWriting: boolean;
}

const freedChunk = new Uint8Array(0);

interface IncomingSnapshot {
  readonly link: IncomingLink;
  readonly meta: SnapshotMeta;
  readonly term: number;
  readonly restorer: MachineRestorer;
  readonly chunks: Uint8Array[];
  /** Number of chunks that the restorer has read. */
  restored: number;
  /** True when all chunks have arrived. */
  isComplete: boolean;
  /** The chunks and parts of chunks that had arrived at the last tick. */
  progress: number;
}

/**
 * The snapshots of a member: saved to disk in slices while writes continue, streamed to followers
 * that are too far behind, and received from the leader. At most one snapshot is saved and one
 * received at a time.
 */
export class Snapshots {
  readonly #files: SnapshotFiles;
  readonly #events: SnapshotsEvents;
  readonly #logBytesMin: number;
  readonly #logBytesMax: number;
  readonly #build: Build;
  /** Time from the first slice until the snapshot is durable. */
  readonly saveSeconds = new Histogram(saveSeconds);
  saved = 0;
  sent = 0;
  installed = 0;
  receivedChunks = 0;
  #lastBytes: number;
  /** The size of the log at the start of the last snapshot. */
  #logBytesAt: number;
  readonly #recoveredIndex: number;
  #saving: ActiveSave | undefined;
  readonly #senders = new Map<Peer, SnapshotSender>();
  #receiving: IncomingSnapshot | undefined;
  /** The completely received snapshot that Raft has neither accepted nor rejected yet. */
  #received: { link: IncomingLink; meta: SnapshotMeta; machine: Machine } | undefined;
  #installing = false;
  #closed = false;

  constructor(setup: SnapshotsSetup, events: SnapshotsEvents) {
    this.#files = setup.files;
    this.#events = events;
    this.#logBytesMin = setup.logBytesMin;
    this.#logBytesMax = setup.logBytesMax;
    this.#build = setup.build;
    this.#lastBytes = setup.last.bytes;
    this.#logBytesAt = setup.last.logBytesAt;
    this.#recoveredIndex = setup.last.recoveredIndex;
  }

  /**
   * Starts a snapshot if the log has grown by the size of the last snapshot. This keeps the disk
   * cost per write constant. After a start, a snapshot waits until the log is applied, so that it
   * covers the log.
   */
  considerSaving(machine: Machine, now: SavePoint): void {
    if (this.isBusy || now.meta.index < this.#recoveredIndex) return;
    const grown = now.logBytes - this.#logBytesAt;
    const enough = Math.max(this.#logBytesMin, this.#lastBytes);
    if (grown >= Math.min(enough, this.#logBytesMax)) this.saveNow(machine, now);
  }

  /** The size of the last snapshot that this member has made. */
  get lastBytes(): number {
    return this.#lastBytes;
  }

  /** How much of the snapshot in progress is written. */
  get writtenBytes(): number {
    return this.#saving?.bytes ?? 0;
  }

  get isBusy(): boolean {
    return this.#saving !== undefined || this.#received !== undefined;
  }

  /** Starts saving a snapshot. Must not be called while {@link isBusy}. */
  saveNow(machine: Machine, now: SavePoint): void {
    this.#logBytesAt = now.logBytes;
    const image = machine.image();
    const sinceMs = this.#events.monotonicMs();
    this.#save(now.meta, {
      chunks: image.chunks(),
      release: () => image.release(),
      saved: (bytes) => this.#saved(now.meta, bytes, sinceMs),
    });
  }

  #save(meta: SnapshotMeta, source: Pick<ActiveSave, 'chunks' | 'release' | 'saved'>): void {
    this.#saving = { ...source, writer: this.#files.create(meta), bytes: 0, isWriting: false };
    this.#events.wake();
  }

  /** Does one slice of saving, sending and receiving. Returns true if more work is ready. */
  step(): boolean {
    // Raft would reject the snapshot of an earlier term, so tell its sender to stop.
    if (this.#receiving !== undefined && this.#receiving.term < this.#events.term())
      this.#drop(this.#receiving);
    let more = this.#restoreChunk();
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
      if (this.#closed || saving !== this.#saving) return;
      if (error !== undefined) return this.#failed(error);
      if (!next.done) return this.#events.wake();
      this.#saving = undefined;
      saving.saved(saving.bytes);
    };
    if (next.done) return saving.writer.finish(done);
    saving.bytes += next.value.length;
    saving.writer.write(next.value, done);
  }

  #saved(meta: SnapshotMeta, bytes: number, sinceMs: number): void {
    this.#lastBytes = bytes;
    const ms = this.#events.monotonicMs() - sinceMs;
    this.saved++;
    this.saveSeconds.observe(ms / 1000);
    this.#events.saved({ meta, releasable: this.#files.oldestIndex, bytes, ms });
  }

  #abortSaving(done: () => void = () => {}): void {
    const saving = this.#saving;
    this.#saving = undefined;
    saving?.release();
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

  /**
   * Receives a snapshot frame from another member. A missing chunk or a newer snapshot discards the
   * earlier chunks.
   */
  receive(link: IncomingLink, frame: PeerFrame): void {
    switch (frame.type) {
      case 'snapshotBegin':
        // Reject a new snapshot while the previous one is still being processed. A former leader's
        // must not displace the current leader's.
        if (this.#received !== undefined || frame.term < this.#events.term())
          return link.answer({ type: 'snapshotReply', ok: false });
        this.#receiving = {
          link,
          meta: frame.meta,
          term: frame.term,
          restorer: new MachineRestorer(new Machine([], this.#build)),
          chunks: [],
          restored: 0,
          isComplete: false,
          progress: link.partialFrames,
        };
        return;
      case 'snapshotChunk':
      case 'snapshotEnd': {
        const receiving = this.#receiving;
        if (receiving?.link !== link) return;
        // A different index means that the frame belongs to a later snapshot whose `snapshotBegin`
        // was lost.
        if (receiving.meta.index !== frame.index) return this.#drop(receiving);
        if (frame.type === 'snapshotChunk') this.#chunk(receiving, frame);
        else if (receiving.chunks.length !== frame.count) return this.#drop(receiving);
        else receiving.isComplete = true;
        this.#events.wake();
        return;
      }
      default:
        return; // Sent by a newer build.
    }
  }

  #chunk(receiving: IncomingSnapshot, frame: PeerFrame & { type: 'snapshotChunk' }): void {
    const next = receiving.chunks.length;
    if (frame.number < next) return; // A duplicate.
    const fits = frame.chunk.length > 0 && frame.chunk.length <= chunkBytesMax;
    if (frame.number > next || !fits) return this.#drop(receiving);
    receiving.chunks.push(frame.chunk);
    this.receivedChunks++;
  }

  /**
   * Restores one chunk per loop iteration, since one socket read can return many. Returns true if
   * more can follow.
   */
  #restoreChunk(): boolean {
    const receiving = this.#receiving;
    const chunk = receiving?.chunks[receiving.restored];
    if (receiving === undefined || (chunk === undefined && !receiving.isComplete)) return false;
    try {
      if (chunk === undefined) this.#end(receiving);
      else receiving.restorer.push(chunk);
      // Free the restored chunk right away, since both the old and the new state are in memory too.
      if (chunk !== undefined) receiving.chunks[receiving.restored] = freedChunk;
      receiving.restored++;
      return chunk !== undefined;
    } catch (error) {
      if (error instanceof ClusterVersionError) this.#events.failed(error);
      else if (error instanceof DecodeError) this.#drop(receiving);
      else throw error;
      return false;
    }
  }

  #drop(receiving: IncomingSnapshot): void {
    this.#receiving = undefined;
    receiving.link.answer({ type: 'snapshotReply', ok: false });
  }

  #end(receiving: IncomingSnapshot): void {
    const { meta, term, link } = receiving;
    const machine = receiving.restorer.finish();
    this.#receiving = undefined;
    this.#received = { link, meta, machine };
    this.#events.received({
      type: 'installSnapshot',
      from: link.memberId,
      to: '',
      term,
      snapshot: meta,
    });
  }

  /**
   * Called after Raft handled the `received` message: refuses the snapshot if Raft did not install
   * it.
   */
  settleReceived(): void {
    if (this.#installing || this.#received === undefined) return;
    this.#received.link.answer({ type: 'snapshotReply', ok: false });
    this.#received = undefined;
  }

  /**
   * Installs the received snapshot. Returns the new state machine immediately, and calls `durable`
   * when the snapshot is on disk.
   */
  install(index: number, durable: () => void): Machine {
    const received = this.#received;
    assert(received?.meta.index === index, `snapshot ${index} was not received`);
    // Abort any snapshot being saved, since it is older than the new state.
    this.#abortSaving();
    this.#installing = true;
    const image = received.machine.image();
    this.#save(received.meta, {
      chunks: image.chunks(),
      release: () => image.release(),
      saved: () => {
        this.#installing = false;
        this.#received = undefined;
        this.installed++;
        durable();
        received.link.answer({ type: 'snapshotReply', ok: true });
      },
    });
    return received.machine;
  }

  /**
   * Aborts outgoing transfers without progress, after which Raft continues with the log or a later
   * snapshot. Reports the progress of the incoming one.
   */
  tick(): void {
    for (const [peer, sender] of [...this.#senders]) if (sender.tick()) this.down(peer);
    const receiving = this.#receiving;
    if (receiving === undefined) return;
    const { link, chunks, term } = receiving;
    const progress = chunks.length + link.partialFrames;
    if (progress > receiving.progress) this.#events.arriving(link.memberId, term);
    receiving.progress = progress;
  }

  #failed(cause: Error): void {
    const sentence =
      `failed to write a snapshot to the data directory (${cause.message}). No acknowledged ` +
      'writes were lost. Free up disk space or check the disk, then restart the member';
    this.#events.failed(new Error(sentence, { cause }));
  }

  incomingClosed(link: IncomingLink): void {
    if (this.#receiving?.link === link) this.#receiving = undefined;
  }

  /** Calls `done` when no snapshot is being written any more. */
  close(done: () => void): void {
    this.#closed = true;
    for (const sender of this.#senders.values()) sender.close();
    this.#senders.clear();
    this.#receiving = undefined;
    this.#abortSaving(done);
  }
}
