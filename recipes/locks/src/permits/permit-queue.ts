import type { KeyValue } from '@lockstep/client';
import { objectIn } from '../queue/holder-info.ts';

export interface Permit {
  readonly token: number;
  readonly weight: number;
  readonly isHeld: boolean;
}

export function permitIn(kv: KeyValue): Permit {
  const { weight, held } = objectIn(kv);
  return {
    token: kv.createRevision,
    weight: typeof weight === 'number' ? Math.max(0, weight) : 1,
    isHeld: held === true,
  };
}

/**
 * A copy of a semaphore's queue that tracks which entries fit. An entry fits if its weight and that
 * of all older entries, held or not, is within the limit. Changing an entry takes constant
 * amortized time.
 */
export class PermitQueue {
  /** The token of the newest entry that has fit, or 0. */
  front = 0;
  #limit = 0;
  // The entries that fit within the limit, and those that don't. Both are by key, in queue order.
  readonly #fitting = new Map<string, Permit>();
  #blocked = new Map<string, Permit>();
  #fittingWeight = 0;

  has(key: string): boolean {
    return this.#fitting.has(key) || this.#blocked.has(key);
  }

  fits(key: string): boolean {
    return this.#fitting.has(key);
  }

  /** Updates an entry, or appends a new one. */
  set(key: string, permit: Permit): void {
    const fitting = this.#fitting.get(key);
    if (fitting !== undefined) this.#fittingWeight += permit.weight - fitting.weight;
    (fitting === undefined ? this.#blocked : this.#fitting).set(key, permit);
  }

  delete(key: string): void {
    this.#fittingWeight -= this.#fitting.get(key)?.weight ?? 0;
    this.#fitting.delete(key);
    this.#blocked.delete(key);
  }

  resize(limit: number): void {
    this.#limit = limit;
    this.#blocked = new Map([...this.#fitting, ...this.#blocked]);
    this.#fitting.clear();
    this.#fittingWeight = 0;
  }

  /** Call after any changes. Returns the keys of the entries that have started to fit. */
  advance(): readonly string[] {
    const keys: string[] = [];
    for (const [key, permit] of this.#blocked) {
      if (this.#fittingWeight + permit.weight > this.#limit) break;
      this.#blocked.delete(key);
      this.#fitting.set(key, permit);
      this.#fittingWeight += permit.weight;
      this.front = Math.max(this.front, permit.token);
      keys.push(key);
    }
    return keys;
  }
}

export function permitsPrefix(name: string): string {
  return `${name}/permits/`;
}

export function weightOf(entries: readonly KeyValue[]): number {
  return entries.reduce((sum, kv) => sum + permitIn(kv).weight, 0);
}
