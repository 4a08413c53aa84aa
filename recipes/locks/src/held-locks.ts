import { op, pause, type Session, TransientMap, WatchCompactedError } from '@lockstep/client';
import { LockLostError } from './errors.ts';
import { onAbort } from './shared-listener.ts';
import { noDeadline } from './wait-deadline.ts';

export interface HeldLock {
  readonly keys: readonly string[];
  readonly token: number;
  /** Called when the lock is lost. */
  lost(reason: LockLostError): void;
}

/** Most locks are released before, and need no watch. A watch starts at the token of the lock, so it misses no event. */
const watchAfterMs = 100;
const keysPerWatch = 64;
/** The delay before a refused watch is retried. */
const retryMs = 1_000;

/**
 * The held locks of a session. Reports their loss when the session is lost, or when a key is deleted. Up to 64 keys share a
 * watch, so that 10,000 locks need about 150 watches.
 */
export class HeldLocks {
  static readonly #all = new WeakMap<Session, HeldLocks>();
  readonly #session: Session;
  readonly #held = new TransientMap<HeldLock, { leave?: () => void }>();
  #unwatched = new TransientMap<HeldLock, HeldLock>();
  #isTimerSet = false;

  private constructor(session: Session) {
    this.#session = session;
    onAbort(session.lost, () => this.#loseAll());
  }

  static of(session: Session): HeldLocks {
    const known = HeldLocks.#all.get(session);
    if (known !== undefined) return known;
    const made = new HeldLocks(session);
    HeldLocks.#all.set(session, made);
    return made;
  }

  add(lock: HeldLock): void {
    this.#held.set(lock, {});
    if (this.#session.lost.aborted) {
      this.#loseAll();
      return;
    }
    if (!this.#isTimerSet) {
      this.#isTimerSet = true;
      this.#session.client.clock.after(watchAfterMs, () => this.#watchNew());
    }
    this.#unwatched.set(lock, lock);
  }

  remove(lock: HeldLock): void {
    const known = this.#held.get(lock);
    this.#held.delete(lock);
    this.#unwatched.delete(lock);
    known?.leave?.();
  }

  #loseAll(): void {
    const { reason } = this.#session.lost;
    const why = reason instanceof Error ? reason.message : String(reason);
    for (const lock of [...this.#held.keys()]) {
      lock.lost(new LockLostError(`the lock is lost: ${why}`, { cause: reason }));
    }
  }

  #watchNew(): void {
    const locks = [...this.#unwatched.values()];
    this.#unwatched = new TransientMap();
    this.#isTimerSet = false;
    let group: HeldLock[] = [];
    let size = 0;
    for (const lock of locks) {
      if (size + lock.keys.length > keysPerWatch) {
        this.#watchGroup(group);
        [group, size] = [[], 0];
      }
      group.push(lock);
      size += lock.keys.length;
    }
    this.#watchGroup(group);
  }

  /** Watches the keys of a group until all its locks are released. */
  #watchGroup(group: readonly HeldLock[]): void {
    if (group.length === 0) return;
    const stop = new AbortController();
    const left = new Set(group);
    for (const lock of group) {
      const known = this.#held.get(lock);
      if (known === undefined) continue;
      known.leave = () => {
        left.delete(lock);
        // Later, because the next holder waits for the release.
        if (left.size === 0) this.#session.client.clock.after(0, () => stop.abort());
      };
    }
    const byKey = new Map(group.flatMap((lock) => lock.keys.map((key) => [key, lock])));
    this.#watch(byKey, stop.signal).catch(() => {});
  }

  async #watch(byKey: ReadonlyMap<string, HeldLock>, signal: AbortSignal): Promise<void> {
    const { client } = this.#session;
    const keys = [...byKey.keys()];
    let from = Math.min(...[...byKey.values()].map(({ token }) => token)) + 1;
    const removed = (key: string): void =>
      byKey.get(key)?.lost(new LockLostError(`the lock is lost: ${key} was deleted`));
    let mayHaveMissed = false;
    while (!signal.aborted) {
      try {
        if (mayHaveMissed) {
          // The watch was compacted, so deletions may have been missed.
          const success = keys.map((key) => op.get(key, { keysOnly: true }));
          const call = { signal, timeoutMs: noDeadline };
          const { results, header } = await client.txn({ success }, call);
          from = header.revision + 1;
          mayHaveMissed = false;
          for (const [at, key] of keys.entries()) {
            const held = byKey.get(key);
            if (results[at]?.kv?.createRevision !== held?.token) removed(key);
          }
        }
        const watching = { ranges: keys, startRevision: from, noPut: true, keysOnly: true, signal };
        for await (const { key } of client.watch(watching)) removed(key);
      } catch (error) {
        if (error instanceof WatchCompactedError) mayHaveMissed = true;
        // For example, a revoked permission, which may be granted again. The locks are still held.
        else await pause(client.clock, retryMs, signal);
      }
    }
  }
}
