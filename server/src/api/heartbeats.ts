/**
 * Receivers are split into this many groups, each with its own time step in the interval. With
 * 10,000 receivers, a group has 250, whose heartbeats take about 10 ms.
 */
const groupCount = 40;
/**
 * Fill a group to this size before starting another, since each group in use costs a timer wakeup.
 */
const groupSizeMin = 25;

/**
 * Sends each receiver one heartbeat per interval, staggered so that the event loop is never blocked
 * for long.
 */
export class Heartbeats<Receiver> {
  readonly #groups = Array.from({ length: groupCount }, () => new Set<Receiver>());
  readonly #stepMs: number;
  readonly #send: (receivers: Iterable<Receiver>) => void;
  readonly #monotonicMs: () => number;
  #timer: NodeJS.Timeout | undefined;
  #lastStep: number;

  constructor(
    intervalMs: number,
    send: (receivers: Iterable<Receiver>) => void,
    monotonicMs: () => number = () => performance.now(),
  ) {
    this.#stepMs = intervalMs / groupCount;
    this.#send = send;
    this.#monotonicMs = monotonicMs;
    this.#lastStep = this.#step;
  }

  /** Adds a receiver, and returns a function that removes it. */
  add(receiver: Receiver): () => void {
    const group =
      this.#groups.find(({ size }) => size < groupSizeMin) ??
      this.#groups.reduce((smallest, one) => (one.size < smallest.size ? one : smallest));
    group.add(receiver);
    if (this.#timer === undefined) this.#lastStep = this.#step;
    if (group.size === 1) this.#schedule();
    return () => group.delete(receiver);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Sets the timer to the next step whose group has a receiver. */
  #schedule(): void {
    this.stop();
    for (let step = this.#lastStep + 1; step <= this.#lastStep + groupCount; step++) {
      if (this.#groups[step % groupCount]?.size === 0) continue;
      const ms = Math.max(1, Math.ceil(step * this.#stepMs - this.#monotonicMs()));
      this.#timer = setTimeout(() => this.#sendDue(), ms).unref();
      return;
    }
  }

  get #step(): number {
    return Math.floor(this.#monotonicMs() / this.#stepMs);
  }

  /**
   * Sends heartbeats to every group that is due by now. Several may be, since timers fire late in a
   * busy process, and clients abandon a silent member.
   */
  #sendDue(): void {
    const now = this.#step;
    for (let step = Math.max(this.#lastStep, now - groupCount) + 1; step <= now; step++) {
      const group = this.#groups[step % groupCount];
      if (group !== undefined && group.size > 0) this.#send(group);
    }
    this.#lastStep = now;
    this.#schedule();
  }
}
