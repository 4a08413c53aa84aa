/** What a client has recently learned about the locks for which its requests give up. */
import type { Client, Clock } from '@lockstep/client';
import type { LockSpec } from '../lock-spec.ts';
import { OverloadPolicy } from './policy.ts';

const locksMax = 1_000;
/**
 * Holder lookups and timeouts share a rate limit of ten per second, so there are no lookups under
 * overload.
 */
const lookupCostMs = 100;
const lookupBudgetMs = 1_000;

export interface LockContention {
  readonly spec: LockSpec;
  readonly policy: OverloadPolicy;
  /** The latest description of the holder, and when it was read. */
  holder?: { readonly text: string; readonly at: number };
  /** When the queue may be sampled again. Infinity while a sample is in flight. */
  nextSampleAt: number;
}

export class Contention {
  static readonly #byClient = new WeakMap<Client, Contention>();
  readonly #clock: Clock;
  /** Contention state by `LockSpec.lock`, least recently used first. */
  readonly #locks = new Map<string, LockContention>();
  #spentUntil = -Infinity;

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  static of(client: Client): Contention {
    const contention = Contention.#byClient.get(client) ?? new Contention(client.clock);
    Contention.#byClient.set(client, contention);
    return contention;
  }

  find({ lock }: Pick<LockSpec, 'lock'>): LockContention | undefined {
    return this.#locks.get(lock);
  }

  findAny(specs: readonly LockSpec[]): LockContention | undefined {
    return specs.map((spec) => this.find(spec)).find((lock) => lock !== undefined);
  }

  findOverloaded(specs: readonly Pick<LockSpec, 'lock'>[]): LockContention | undefined {
    for (const spec of specs) {
      const lock = this.find(spec);
      if (lock?.policy.isOverloaded(this.#clock.now())) return lock;
    }
    return undefined;
  }

  track(spec: LockSpec): LockContention {
    const { lock } = spec;
    const tracked = this.find(spec) ?? {
      spec,
      policy: new OverloadPolicy(),
      nextSampleAt: -Infinity,
    };
    this.#locks.delete(lock);
    this.#locks.set(lock, tracked);
    if (this.#locks.size > locksMax) this.#locks.delete(this.#locks.keys().next().value ?? '');
    return tracked;
  }

  get mayLookUp(): boolean {
    return this.#spentUntil - this.#clock.now() < lookupBudgetMs;
  }

  /** Charges a lookup or a timeout to the budget. */
  charge(): void {
    const now = this.#clock.now();
    const spentMs = Math.max(0, this.#spentUntil - now) + lookupCostMs;
    this.#spentUntil = now + Math.min(spentMs, 2 * lookupBudgetMs);
  }
}
