import type { Message } from '../core/raft/message.ts';

/**
 * The blocking limit for a leader, or while reads are arriving. A write this short delays other
 * requests less than a round trip through the thread pool would.
 */
const shortMs = 0.5;
/** The blocking limit while there are no reads. Most writes to a network disk take less. */
const longMs = 5;
/** After this many ticks without a read, one is unlikely to arrive during a write. */
const quietTicks = 2;

/**
 * Decides how long a lone pending write may block the event loop. Blocking saves two thread
 * switches and a loop iteration, but delays any reads that arrive meanwhile.
 */
export class BlockingWriteBudget {
  #ticksWithoutRead = quietTicks;
  #readRound = 0;

  /** Records that this member received a read. */
  read(): void {
    this.#ticksWithoutRead = 0;
  }

  /** Detects reads on other members that need a response from this one. */
  received(message: Message): void {
    if (message.type === 'readIndexRequest') this.read();
    if (message.type !== 'heartbeat' || message.round === this.#readRound) return;
    this.#readRound = message.round;
    this.read();
  }

  tick(): void {
    this.#ticksWithoutRead++;
  }

  /**
   * Returns how long a disk write may block the event loop.
   * @param hasFollowers selects the short limit. A leader waits for its followers' disks anyway,
   * and must keep sending heartbeats if its own disk stalls, which is more likely for a slow one.
   */
  msMax(hasFollowers: boolean): number {
    return hasFollowers || this.#ticksWithoutRead < quietTicks ? shortMs : longMs;
  }
}
