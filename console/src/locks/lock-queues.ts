import type { KeyValue, WatchEvent } from '@lockstep/client';
import type { WireBytes } from '@lockstep/client/protocol';
import { type QueueId, queueOfEntry } from '@lockstep/locks/internal';

/** Finds the locks, semaphores and elections by the keys of their holders and waiting clients. */
export class LockQueues {
  readonly #names = new Map<WireBytes, string>();
  /** By name: the keys of the entries, with the kind of each. */
  readonly #entries = new Map<string, Map<WireBytes, string | undefined>>();

  add(kv: KeyValue): string | undefined {
    const queue = queueOfEntry(kv);
    if (queue === undefined) return undefined;
    this.#names.set(kv.wireKey, queue.name);
    const entries = this.#entries.get(queue.name) ?? new Map<WireBytes, string | undefined>();
    this.#entries.set(queue.name, entries.set(kv.wireKey, queue.kind));
    return queue.name;
  }

  /** Returns the name of the lock or election that has changed, if any. */
  apply({ type, kv }: WatchEvent): string | undefined {
    if (type === 'put') return this.add(kv) ?? this.#resized(kv);
    const name = this.#names.get(kv.wireKey);
    if (name === undefined) return undefined;
    this.#names.delete(kv.wireKey);
    const entries = this.#entries.get(name);
    entries?.delete(kv.wireKey);
    if (entries?.size === 0) this.#entries.delete(name);
    return name;
  }

  #resized({ wireKey }: KeyValue): string | undefined {
    const [, name = ''] = typeof wireKey === 'string' ? (/^(.+)\/limit$/s.exec(wireKey) ?? []) : [];
    return this.#entries.has(name) ? name : undefined;
  }

  get count(): number {
    return this.#entries.size;
  }

  /** Returns the queues of at most `max` names, sorted by name. Prefers `chosen`, and those with the most clients. */
  list(max: number, chosen?: string): readonly QueueId[] {
    let names = [...this.#entries];
    if (names.length > max) {
      names = names
        .toSorted(
          ([one, a], [other, b]) =>
            Number(other === chosen) - Number(one === chosen) || b.size - a.size,
        )
        .slice(0, max);
    }
    return names
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([name, entries]) => {
        const kinds = new Set(entries.values());
        // Candidates of released versions have no kind, but their records have.
        if (kinds.has('election')) kinds.delete(undefined);
        return [...kinds].map((kind) => ({ name, kind }));
      });
  }
}
