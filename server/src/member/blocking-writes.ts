import type { Message } from '../core/raft/message.ts';

/**
 * A write this short delays other requests less than a round trip through the thread pool would.
 */
const shortMs = 0.5;
/** Most writes to a network disk are shorter. */
const longMs = 5;
/** After this many ticks without a read, one is unlikely to arrive during a write. */
const quietTicks = 2;

/**
 * Decides how long a lone pending write may block the event loop. Blocking saves two thread
 * switches and a loop iteration, but delays any reads that arrive meanwhile.
 */
export class BlockingWrites {
  #ticksWithoutRead = quietTicks;
  #readRound = 0;

  /** Call it for each read at this member. */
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
   * @param leadsOthers a leader waits for the disks of its followers anyway, and must send heartbeats if its own disk
   * stalls, which is more likely for a slow one.
   */
  msMax(leadsOthers: boolean): number {
    return leadsOthers || this.#ticksWithoutRead < quietTicks ? shortMs : longMs;
  }
}
