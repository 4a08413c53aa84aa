import type { Clock } from '../clock.ts';
import type { KeepAlive, KeepAliveEvents, OnRead } from './keep-alive.ts';
import type { KeepAliveWorker } from './keep-alive-worker.ts';
import { momentOf } from './lifetime.ts';

export class RemoteKeepAlive implements KeepAlive {
  readonly #worker: KeepAliveWorker;
  readonly #clock: Clock;
  readonly #followed = new Map<string, Set<OnRead>>();
  #events: KeepAliveEvents | undefined;
  #isPolling = false;
  lastFailure: unknown;

  constructor(worker: KeepAliveWorker, clock: Clock) {
    this.#worker = worker;
    this.#clock = clock;
  }

  start(events: KeepAliveEvents): void {
    this.#events = events;
    this.#worker.listen({
      renewed: () => this.poll(),
      gone: () => this.#events?.gone(),
      failed: (reason) => {
        this.lastFailure = reason;
      },
    });
  }

  /**
   * Reads the time of the last keep-alive from shared memory, because messages of the worker may still be queued if
   * this thread was busy.
   */
  poll(): void {
    // Read the clocks before the age: a pause in between can then only make the keep-alive poll older.
    const { now, wall } = momentOf(this.#clock);
    const age = this.#worker.age();
    // The session calls this method again in its `renewed` handler.
    if (age === undefined || this.#isPolling) return;
    this.#isPolling = true;
    this.#events?.renewed({ now: now - age.now, wall: wall - age.wall });
    for (let read = this.#worker.nextRead(); read !== undefined; read = this.#worker.nextRead()) {
      for (const onRead of this.#followed.get(read.key) ?? []) onRead(read.kv);
    }
    this.#isPolling = false;
  }

  follow(key: string, onRead: OnRead): () => void {
    const all = this.#followed.get(key) ?? new Set();
    this.#followed.set(key, all.add(onRead));
    this.#worker.follow(key, true);
    return () => {
      if (!all.delete(onRead) || all.size > 0) return;
      this.#followed.delete(key);
      this.#worker.follow(key, false);
    };
  }

  stop(): void {
    this.#events = undefined;
    this.#worker.stop();
  }
}
