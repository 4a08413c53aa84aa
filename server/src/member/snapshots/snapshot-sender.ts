import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { Machine } from '../../core/state-machine.ts';
import type { MachineImage } from '../../core/state-snapshot.ts';
import type { Peer } from '../peers/outgoing-link.ts';

export interface SnapshotSource {
  readonly term: number;
  readonly meta: SnapshotMeta;
  readonly machine: Machine;
}

/** Above this amount of unsent data, the next chunk is not created yet. */
const queuedBytesMax = 1024 * 1024;
/**
 * A transfer without progress is restarted after this time. A follower that is still saving the
 * snapshot refuses the new transfer.
 */
const idleTicksMax = 50;
/**
 * Each this many bytes sent extend that time by a tick. Socket buffers hide the progress of a slow
 * link, and the follower replies only once the whole snapshot is on its disk.
 */
const bytesPerIdleTick = 16 * 1024;

/**
 * Streams the state to a follower that needs entries which the log no longer has. The next chunk is
 * sent when the link has drained; writes continue meanwhile.
 */
export class SnapshotSender {
  readonly #peer: Peer;
  /** The log index of the sent state. */
  readonly index: number;
  readonly #image: MachineImage;
  readonly #chunks: Iterator<Uint8Array>;
  #sent = 0;
  #sentBytes = 0;
  #ended = false;
  #idleTicks = 0;

  constructor(peer: Peer, source: SnapshotSource) {
    this.#peer = peer;
    this.index = source.meta.index;
    this.#image = source.machine.image();
    this.#chunks = this.#image.chunks();
    peer.send({ type: 'snapshotBegin', term: source.term, meta: source.meta });
  }

  /**
   * Sends one chunk if the link's queue is short enough. Returns true if the next can follow
   * immediately.
   */
  step(): boolean {
    if (this.#ended || this.#peer.queuedBytes() > queuedBytesMax) return false;
    const next = this.#chunks.next();
    if (next.done) {
      this.#ended = true;
      this.#peer.send({ type: 'snapshotEnd', index: this.index, count: this.#sent });
      return false;
    }
    const chunk = { index: this.index, number: this.#sent++, chunk: next.value };
    this.#peer.send({ type: 'snapshotChunk', ...chunk });
    this.#sentBytes += next.value.length;
    this.#idleTicks = 0;
    return true;
  }

  /** Idempotent. */
  close(): void {
    this.#ended = true;
    this.#image.release();
  }

  /** Returns true if the transfer made no progress for too long. */
  tick(): boolean {
    return ++this.#idleTicks > idleTicksMax + this.#sentBytes / bytesPerIdleTick;
  }
}
