/** With 10,000 receivers, a group has 250, whose heartbeats take about 10 ms. */
const groupCount = 40;

/** Calls each receiver once per interval. The calls are spread over the interval, so that no step takes long. */
export class Heartbeats<Receiver> {
  readonly #groups = Array.from({ length: groupCount }, () => new Set<Receiver>());
  readonly #stepMs: number;
  readonly #send: (receivers: Iterable<Receiver>) => void;
  readonly #monotonicMs: () => number;
  readonly #timer: NodeJS.Timeout;
  #added = 0;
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
    this.#timer = setInterval(() => this.#sendDue(), this.#stepMs);
  }

  /** Returns a function that removes the receiver. */
  add(receiver: Receiver): () => void {
    const group = this.#groups[this.#added++ % groupCount];
    group?.add(receiver);
    return () => group?.delete(receiver);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  get #step(): number {
    return Math.floor(this.#monotonicMs() / this.#stepMs);
  }

  /** Follows the clock, because timers of a busy process are late, and clients leave a member that is silent. */
  #sendDue(): void {
    const now = this.#step;
    for (let step = Math.max(this.#lastStep, now - groupCount) + 1; step <= now; step++) {
      const group = this.#groups[step % groupCount];
      if (group !== undefined && group.size > 0) this.#send(group);
    }
    this.#lastStep = now;
  }
}
