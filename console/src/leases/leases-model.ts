import { type Client, DeniedError, type LeaseInfo } from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  isQueueKeyOf,
  type LeaseId,
} from '@lockstep/client/internal/protocol';
import type { QueueState } from '@lockstep/election/internal';
import { queueOfEntry } from '@lockstep/locks/internal/name';
import { clientText, recipes } from '../locks/lock-state.ts';
import { bytesOf, failureText, shortId, textPreview } from '../page/format.ts';
import { keyText } from '../page/key-text.ts';

/** Maximum number of leases to read. Other leases are only counted. */
export const leasesShown = 100;

export interface ShownLease {
  readonly id: LeaseId;
  /** The display name: its lock and the client's identity, or its first key. */
  readonly name: string;
  readonly grantedSeconds: number;
  /** The keys attached to the lease. Undefined if the user may not read all of them. */
  readonly keys: readonly ByteString[] | undefined;
  /** When the lease expires, as a `performance.now()` timestamp. */
  readonly endsAt: number;
}

export class LeasesModel {
  readonly #client: Client;
  readonly #changed: () => void;
  #leases: readonly ShownLease[] | undefined;
  #total = 0;
  /** Cached display names, by each lease's first key. */
  #names: ReadonlyMap<ByteString | undefined, string> = new Map();
  #fault: string | undefined;

  constructor(client: Client, changed: () => void) {
    this.#client = client;
    this.#changed = changed;
  }

  /**
   * The leases to show; undefined before the first refresh. They start out sorted by name, and new
   * ones are appended so that no row moves.
   */
  get leases(): readonly ShownLease[] | undefined {
    return this.#leases;
  }

  get total(): number {
    return this.#total;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /**
   * Reloads the leases. Never rejects.
   * @param chosen a lease to read even if it is beyond the `leasesShown` limit.
   */
  async refresh(chosen?: LeaseId): Promise<void> {
    try {
      const ids = await this.#client.leases.list();
      const positions = new Map(this.#leases?.map(({ id }, at) => [id, at]));
      const positionOf = (id: LeaseId): number => positions.get(id) ?? positions.size;
      const first = ids
        .toSorted((a, b) => positionOf(a) - positionOf(b))
        .filter((id, at) => at < leasesShown || id === chosen);
      const found = await this.#withNames(await Promise.all(first.map((id) => this.#read(id))));
      this.#total = ids.length;
      this.#leases = found.sort((a, b) => positionOf(a.id) - positionOf(b.id) || byName(a, b));
      this.#fault = undefined;
    } catch (error) {
      this.#fault = failureText(error, 'view leases');
    }
    this.#changed();
  }

  /**
   * Names each lock's lease after the lock and the client that owns the lease. Reads a lock at most
   * once, and only if the name isn't cached.
   */
  async #withNames(leases: readonly (ShownLease | undefined)[]): Promise<ShownLease[]> {
    const locks = new Map<string, Promise<QueueState>>();
    const clientName = async ({ id, name, keys: [key] = [] }: ShownLease): Promise<string> => {
      if (key === undefined || name === keyText(key)) return name;
      const kv = await this.#client.get(arrayFromBytes(key));
      const queue = kv && queueOfEntry(kv);
      if (queue === undefined) return name;
      const { readQueueState } = await recipes.load();
      const state = locks.get(queue.name) ?? readQueueState(this.#client, queue);
      locks.set(queue.name, state);
      const { holders, waiting } = await state;
      const client = [...holders, ...waiting].find(({ lease }) => lease === id);
      return textPreview(
        `${queue.name} · ${clientText(client ?? { identity: '', lease: id })}`,
        300,
      );
    };
    const named = await Promise.all(
      leases
        .filter((lease) => lease !== undefined)
        .map(async (lease) => {
          const name =
            this.#names.get(lease.keys?.[0]) ?? (await clientName(lease).catch(() => lease.name));
          return { ...lease, name };
        }),
    );
    this.#names = new Map(
      named.flatMap(({ keys, name }) => (keys?.[0] === undefined ? [] : [[keys[0], name]])),
    );
    return named;
  }

  /** Reads a lease, including its keys if the user may read all of them. */
  async #read(id: LeaseId): Promise<ShownLease | undefined> {
    const { leases } = this.#client;
    try {
      const lease = await leases.timeToLive(id, { keys: true });
      return lease && toShownLease(lease, true);
    } catch (error) {
      if (!(error instanceof DeniedError)) throw error;
      const lease = await leases.timeToLive(id);
      return lease && toShownLease(lease, false);
    }
  }
}

function toShownLease({ id, ttl, grantedTtl, keys }: LeaseInfo, areKnown: boolean): ShownLease {
  const endsAt = performance.now() + ttl * 1000;
  const sorted = areKnown ? keys.map(bytesOf).sort() : undefined;
  const [first] = sorted ?? [];
  const name = first === undefined ? `lease ${shortId(id)}` : nameOfKey(first, id);
  return { id, name, grantedSeconds: grantedTtl, keys: sorted, endsAt };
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

/** Leases without keys come last. */
function byName(a: ShownLease, b: ShownLease): number {
  const isEmpty = ({ keys }: ShownLease): number => Number(keys?.length === 0);
  return (
    isEmpty(a) - isEmpty(b) ||
    a.name.localeCompare(b.name, 'en', { numeric: true }) ||
    (a.id < b.id ? -1 : 1)
  );
}
