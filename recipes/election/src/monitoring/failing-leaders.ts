/**
 * Leaders that keep failing. Each failure is recorded, because short terms alone prove nothing: a
 * rolling deploy has them too.
 */
import type { WatchEvent } from '@lockstep/client';
import { parseMarkKey } from '@lockstep/client/internal';
import { queueOfEntry } from '@lockstep/locks/internal';

/** Failures are a streak while they are at most this far apart. A TCP timeout takes two minutes. */
const streakGapMs = 3 * 60_000;

/** Counts failures from a watch, because their marks are too short-lived for a read to find. */
export class FailingLeaders {
  /** By the name of the election, with the least recent failure first. */
  readonly #streaks = new Map<string, { readonly firstAt: number; readonly lastAt: number }>();

  apply({ type, kv }: WatchEvent, nowMs: number): void {
    const mark = type === 'put' ? parseMarkKey(kv.wireKey) : undefined;
    if (mark?.type !== 'failed') return;
    const name = queueOfEntry({ wireKey: mark.entry, lease: kv.lease })?.name;
    if (name === undefined) return;
    this.#forgetEnded(nowMs);
    const firstAt = this.#streaks.get(name)?.firstAt ?? nowMs;
    this.#streaks.delete(name);
    this.#streaks.set(name, { firstAt, lastAt: nowMs });
  }

  /** Returns the time from the first to the latest failure of each election's current streak. */
  durations(nowMs: number): ReadonlyMap<string, number> {
    this.#forgetEnded(nowMs);
    return new Map([...this.#streaks].map(([name, one]) => [name, one.lastAt - one.firstAt]));
  }

  #forgetEnded(nowMs: number): void {
    for (const [name, { lastAt }] of this.#streaks) {
      if (nowMs - lastAt <= streakGapMs) return;
      this.#streaks.delete(name);
    }
  }
}
