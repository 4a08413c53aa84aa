/**
 * An entry in a {@link HostQueue}. Manual reboots come first and hosts that must reboot last come
 * at the end. Otherwise the lowest `place` wins.
 */
export interface QueueEntry {
  readonly host: string;
  readonly place: number;
  readonly isManual: boolean;
  readonly isLast: boolean;
}

/** A sorted queue of waiting hosts. */
export class HostQueue {
  readonly #waiting: QueueEntry[] = [];

  get length(): number {
    return this.#waiting.length;
  }

  get first(): QueueEntry | undefined {
    return this.#waiting[0];
  }

  add(one: QueueEntry): void {
    this.#waiting.splice(this.#insertionIndex(one), 0, one);
  }

  delete(one: QueueEntry): void {
    const at = this.#insertionIndex(one);
    if (this.#waiting[at]?.host === one.host) this.#waiting.splice(at, 1);
  }

  [Symbol.iterator](): Iterator<QueueEntry> {
    return this.#waiting[Symbol.iterator]();
  }

  #insertionIndex(one: QueueEntry): number {
    let low = 0;
    let high = this.#waiting.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const there = this.#waiting[middle];
      if (there !== undefined && compareEntries(there, one) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export function compareEntries(a: QueueEntry, b: QueueEntry): number {
  if (a.isManual !== b.isManual) return a.isManual ? -1 : 1;
  if (a.isLast !== b.isLast) return a.isLast ? 1 : -1;
  if (a.place !== b.place) return a.place - b.place;
  return a.host < b.host ? -1 : a.host > b.host ? 1 : 0;
}
