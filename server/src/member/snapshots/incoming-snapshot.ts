import type { Build } from '../../core/cluster/cluster-version.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import { Machine } from '../../core/state-machine.ts';
import { MachineRestorer } from '../../core/state-restorer.ts';
import type { Done } from '../../io-interfaces.ts';
import { chunkBytesMax, type SnapshotWriter } from '../../storage/snapshots/snapshot-files.ts';
import type { PeerFrame } from '../peers/frame.ts';
import type { IncomingLink } from '../peers/incoming-link.ts';

/** The link is paused while this much waits for the disk. */
const queuedBytesMax = 8 * 2 ** 20;

type Begin = PeerFrame & { type: 'snapshotBegin' };
export type SnapshotPart = PeerFrame & { type: 'snapshotChunk' | 'snapshotEnd' };

/**
 * A snapshot on its way from the leader to a temporary file. Each chunk is checked but not kept,
 * because the member's memory has room for only one state.
 */
export class IncomingSnapshot {
  readonly link: IncomingLink;
  readonly meta: SnapshotMeta;
  readonly term: number;
  readonly writer: SnapshotWriter;
  writtenBytes = 0;
  readonly #checker: MachineRestorer;
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #chunks = 0;
  #hasAllChunks = false;
  #isWriting = false;
  /** The chunks and parts of chunks that had arrived at the last tick. */
  #progress: number;

  constructor(link: IncomingLink, { meta, term }: Begin, writer: SnapshotWriter, build: Build) {
    this.link = link;
    this.meta = meta;
    this.term = term;
    this.writer = writer;
    this.#checker = new MachineRestorer(new Machine([], build), 'check');
    this.#progress = link.partialFrames;
  }

  /** Returns false if the frame shows that an earlier one is missing. */
  add(frame: SnapshotPart): boolean {
    // A different index means that the frame belongs to a later snapshot whose `snapshotBegin` was
    // lost.
    if (frame.index !== this.meta.index) return false;
    if (frame.type === 'snapshotEnd') {
      this.#hasAllChunks = frame.count === this.#chunks;
      return this.#hasAllChunks;
    }
    if (frame.number < this.#chunks) return true; // A duplicate.
    const { chunk } = frame;
    if (frame.number > this.#chunks || chunk.length === 0 || chunk.length > chunkBytesMax)
      return false;
    this.#chunks++;
    this.#queue.push(chunk);
    this.#queuedBytes += chunk.length;
    if (this.#queuedBytes >= queuedBytesMax) this.link.setPaused(true);
    return true;
  }

  /**
   * Checks and writes one chunk, since one socket read can return many.
   * @param written called when the next step is possible.
   * @returns true once the snapshot is complete.
   * @throws DecodeError, ClusterVersionError
   */
  step(written: Done): boolean {
    if (this.#isWriting) return false;
    const chunk = this.#queue.shift();
    if (chunk === undefined) {
      if (this.#hasAllChunks) this.#checker.finish();
      return this.#hasAllChunks;
    }
    this.#queuedBytes -= chunk.length;
    if (this.#queuedBytes < queuedBytesMax / 2) this.link.setPaused(false);
    this.#checker.push(chunk);
    this.writtenBytes += chunk.length;
    this.#isWriting = true;
    this.writer.write(chunk, (error) => {
      this.#isWriting = false;
      written(error);
    });
    return false;
  }

  /** Returns true if data has arrived since the last tick. */
  tick(): boolean {
    const before = this.#progress;
    this.#progress = this.#chunks + this.link.partialFrames;
    return this.#progress > before;
  }

  /** Deletes the temporary file. */
  discard(done: () => void): void {
    this.link.setPaused(false);
    this.writer.abort(done);
  }
}
