import { type Client, DeniedError } from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  isQueueKeyOf,
  type LeaseId,
} from '@lockstep/client/internal/protocol';
import type { QueueState } from '@lockstep/election/internal';
import { queueOfEntry } from '@lockstep/locks/internal/name';
import { clientText, recipes } from '../locks/lock-state.ts';
import { keyText } from '../page/key-text.ts';
import { bytesOf, textPreview } from '../page/previews.ts';
import { shortId } from '../page/quantities.ts';

export interface ShownLease {
  readonly id: LeaseId;
  /** The display name: its lock and the client's identity, or its first key. */
  readonly name: string;
  readonly grantedSeconds: number;
  /** The keys attached to the lease, in order. */
  readonly keys: readonly ByteString[];
  /** When the lease expires, as a `performance.now()` timestamp. */
  readonly endsAt: number;
}

/** `denied` if the user may not read all of its keys, and undefined if it has expired. */
export type ReadLease = ShownLease | 'denied' | undefined;

/** Reads leases for one refresh, during which it reads each lock at most once. */
export class LeaseReader {
  readonly #client: Client;
  readonly #locks = new Map<string, Promise<QueueState>>();

  constructor(client: Client) {
    this.#client = client;
  }

  /** @param before the lease as it was last read, which keeps its name if its first key stays. */
  async read(id: LeaseId, before: ReadLease): Promise<ReadLease> {
    try {
      const found = await this.#client.leases.timeToLive(id, { keys: true });
      if (found === undefined) return undefined;
      const endsAt = performance.now() + found.ttl * 1000;
      const keys = found.keys.map(bytesOf).sort();
      const isNamed = typeof before === 'object' && before.keys[0] === keys[0];
      const name = isNamed ? before.name : await this.#nameOf(id, keys[0]);
      return { id, name, grantedSeconds: found.grantedTtl, keys, endsAt };
    } catch (error) {
      if (error instanceof DeniedError) return 'denied';
      throw error;
    }
  }

  /** Names a lock's lease after the lock and the client that owns the lease. Never rejects. */
  async #nameOf(id: LeaseId, key: ByteString | undefined): Promise<string> {
    if (key === undefined) return `lease ${shortId(id)}`;
    const name = nameOfKey(key, id);
    if (name === keyText(key)) return name;
    try {
      const kv = await this.#client.get(arrayFromBytes(key));
      const queue = kv && queueOfEntry(kv);
      if (queue === undefined) return name;
      const { readQueueState } = await recipes.load();
      const state = this.#locks.get(queue.name) ?? readQueueState(this.#client, queue);
      this.#locks.set(queue.name, state);
      const { holders, waiting } = await state;
      const client = [...holders, ...waiting].find(({ lease }) => lease === id);
      return textPreview(
        `${queue.name} · ${clientText(client ?? { identity: '', lease: id })}`,
        300,
      );
    } catch {
      return name;
    }
  }
}

/**
 * Returns a leased key's display name. For a lock's queue entry, drops the last segment, which has
 * the lease ID.
 */
export function nameOfKey(key: ByteString, lease: LeaseId): string {
  const end = key.lastIndexOf('/');
  return keyText(
    end > 0 && isQueueKeyOf(lease, key.slice(end + 1)) ? (key.slice(0, end) as ByteString) : key,
  );
}
