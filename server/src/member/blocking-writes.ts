import type { Message } from '../core/raft/message.ts';

/** A write of this length delays other requests by less than a thread of the pool takes to start and to report. */
const shortMs = 0.5;
/** Most writes to a network disk are shorter. */
const longMs = 5;
/** Without a read for so many ticks, it is unlikely that one arrives during a write. */
const quietTicks = 2;

/**
 * Decides for how long the only waiting write may block the event loop. That saves its caller two switches between threads
 * and a turn, but reads that arrive meanwhile have to wait.
 */
export class BlockingWrites {
  #ticksWithoutRead = quietTicks;
  #readRound = 0;

  /** Call it for each read at this member. */
  read(): void {
    this.#ticksWithoutRead = 0;
  }

  /** Notices reads at other members, which wait for a response of this one. */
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
