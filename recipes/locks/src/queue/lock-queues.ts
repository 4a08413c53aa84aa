import type { KeyValue, WatchEvent } from '@lockstep/client';
import { jobOfKey, parseMarkKey } from '@lockstep/client/internal';
import { type QueueId, queueOfEntry, recordsSuffix } from './name.ts';

type WireBytes = KeyValue['wireKey'];

/** A lock, election or job, as far as its keys describe it without their values. */
export interface FoundQueue extends QueueId {
  /** The number of holders and waiters, or of candidates. */
  readonly clients: number;
  /** Present if one of them has a blocked event loop. */
  readonly hasBlockedClient?: true;
}

interface FoundKey {
  readonly kind: string | undefined;
  readonly role: 'client' | 'block mark' | 'record';
}

/**
 * Discovers locks, semaphores and elections from their queue entries, and jobs from their records
 * too.
 */
export class LockQueues {
  readonly #names = new Map<WireBytes, string>();
  /** Maps each lock, election or job name to its keys. */
  readonly #keys = new Map<string, Map<WireBytes, FoundKey>>();

  add(kv: KeyValue): string | undefined {
    const { wireKey } = kv;
    const mark = parseMarkKey(wireKey);
    const marked = mark?.type === 'blocked' ? { wireKey: mark.entry, lease: kv.lease } : undefined;
    const entry = queueOfEntry(marked ?? kv);
    const name = entry?.name ?? jobOfKey(wireKey) ?? jobOfClaim(kv);
    if (name === undefined) return undefined;
    const isClient = entry !== undefined && !kv.key.startsWith(name + recordsSuffix);
    const role = marked ? 'block mark' : isClient ? 'client' : 'record';
    this.#names.set(wireKey, name);
    const keys = this.#keys.get(name) ?? new Map<WireBytes, FoundKey>();
    this.#keys.set(name, keys.set(wireKey, { kind: entry ? entry.kind : 'job', role }));
    return name;
  }

  /** Returns the name of the lock or election that has changed, if any. */
  apply({ type, kv }: WatchEvent): string | undefined {
    if (type === 'put') return this.add(kv) ?? this.#resizedSemaphore(kv);
    const name = this.#names.get(kv.wireKey);
    if (name === undefined) return undefined;
    this.#names.delete(kv.wireKey);
    const keys = this.#keys.get(name);
    keys?.delete(kv.wireKey);
    if (keys?.size === 0) this.#keys.delete(name);
    return name;
  }

  #resizedSemaphore({ wireKey }: KeyValue): string | undefined {
    const [, name = ''] = typeof wireKey === 'string' ? (/^(.+)\/limit$/s.exec(wireKey) ?? []) : [];
    return this.#keys.has(name) ? name : undefined;
  }

  has(name: string): boolean {
    return this.#keys.has(name);
  }

  names(): Iterable<string> {
    return this.#keys.keys();
  }

  /** Returns the queues with this name. Different kinds of lock can share one. */
  named(name: string): readonly FoundQueue[] {
    const keys = [...(this.#keys.get(name)?.values() ?? [])];
    const kinds = new Set(keys.map(({ kind }) => kind));
    // Avoid listing an election twice. Candidates from early 0.1 have no kind, but their records do.
    if (kinds.has('election') || kinds.has('job')) kinds.delete(undefined);
    // Those records look like an election's even if they belong to a job.
    const hasCandidate = keys.some(({ kind, role }) => role === 'client' && kind === 'election');
    if (kinds.has('job') && !hasCandidate) kinds.delete('election');
    return [...kinds].map((kind) => ({
      name,
      kind,
      // An entry without a kind waits in the same queue as the others.
      clients: keys.filter((key) => key.role === 'client' && (key.kind === kind || !key.kind))
        .length,
      ...(keys.some((key) => key.role === 'block mark' && key.kind === kind) && {
        hasBlockedClient: true,
      }),
    }));
  }

  /** Returns all queues, sorted by name. */
  list(): readonly FoundQueue[] {
    return [...this.names()].sort().flatMap((name) => this.named(name));
  }
}

/**
 * Returns the job's name if the key is a claim, which marks a former leader's task as still
 * running.
 */
function jobOfClaim({ wireKey }: KeyValue): string | undefined {
  return typeof wireKey === 'string'
    ? /^(.+)\.candidates\/claims\/\d+$/s.exec(wireKey)?.[1]
    : undefined;
}
