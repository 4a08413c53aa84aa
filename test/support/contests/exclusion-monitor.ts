import assert from 'node:assert/strict';
import type { Lock } from '@lockstep/locks';

/** A period in which a client holds a lock. */
export interface Occupation {
  readonly who: string;
  readonly lock: Lock;
  readonly weight: number;
  /** When the acquisition began. */
  readonly since: number;
}

/**
 * Fails if clients hold more permits of a lock than exist. From the client's point of view a lock
 * is held until it is reported lost or its release begins.
 */
export class ExclusionMonitor {
  readonly #now: () => number;
  readonly #inside = new Set<Occupation>();
  /** The number of permits over time. */
  readonly #rooms: { readonly since: number; readonly room: number }[] = [];
  entries = 0;
  shared = 0;

  constructor(now: () => number, room: number) {
    this.#now = now;
    this.setRoom(room);
  }

  /** Sets the number of permits; a reduction may take effect later. */
  setRoom(room: number): void {
    this.#rooms.push({ since: this.#now(), room });
  }

  enter(occupation: Occupation): void {
    const others = this.#believers();
    this.#inside.add(occupation);
    this.entries++;
    if (others.length > 0) this.shared++;
    const all = [...others, occupation];
    const taken = all.reduce((sum, { weight }) => sum + weight, 0);
    const room = this.#roomSince(Math.min(...all.map(({ since }) => since)));
    const names = all.map(({ who, lock, weight }) => `${who} (token ${lock.token}, ${weight})`);
    assert.ok(
      taken <= room,
      `${taken} of ${room} permits are held at ${this.#now()}: ${names.join(', ')}`,
    );
  }

  leave(occupation: Occupation): void {
    this.#inside.delete(occupation);
  }

  #believers(): Occupation[] {
    return [...this.#inside].filter(({ lock }) => lock.remainingMs() > 0);
  }

  /**
   * Returns the highest number of permits since `when`: an acquisition may have begun before a
   * reduction.
   */
  #roomSince(when: number): number {
    const before = this.#rooms.findLast(({ since }) => since <= when);
    const after = this.#rooms.filter(({ since }) => since > when);
    return Math.max(before?.room ?? 0, ...after.map(({ room }) => room));
  }
}
