import { type Client, type KeyValue, LockstepError } from '@lockstep/client';
import { follow } from '@lockstep/client/internal';
import { Fleet } from '../policy/fleet/fleet.ts';
import type { FleetKeys } from '../policy/records/keys.ts';

const retryMs = 2_000;

/**
 * Returns a record's value as text. One that isn't UTF-8 becomes a placeholder that fails to parse
 * as JSON.
 */
export function recordText({ wireValue }: KeyValue): string {
  return typeof wireValue === 'string' ? wireValue : 'not UTF-8';
}

export function applyRecord(fleet: Fleet, kv: KeyValue, isDeleted = false): void {
  const { wireKey: key, modRevision } = kv;
  if (typeof key === 'string')
    fleet.apply(key, isDeleted ? undefined : recordText(kv), modRevision);
}

/**
 * Keeps a {@link Fleet} up to date by a watch. `fleet` always has the state of a single revision.
 * After a restore of the store or an error, `fleet` is replaced by a new instance.
 */
export class FleetFeed {
  readonly #keys: FleetKeys;
  readonly #client: Client;
  #fleet: Fleet;
  #revision = 0;

  constructor(client: Client, keys: FleetKeys) {
    this.#client = client;
    this.#keys = keys;
    this.#fleet = new Fleet(keys);
  }

  get fleet(): Fleet {
    return this.#fleet;
  }

  /** The revision of {@link fleet}; 0 while the records are being read. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Runs until the signal aborts. Calls `changed` after each revision.
   * @param onError if given, it is called with errors such as a missing permission, and all records
   * are read again.
   * @throws the error that closed the watch; the signal's reason.
   */
  async follow(
    changed: () => void,
    signal: AbortSignal,
    onError?: (error: LockstepError) => void,
  ): Promise<void> {
    const retryAfter = (error: unknown): number => {
      if (!(error instanceof LockstepError) || onError === undefined) throw error;
      onError(error);
      this.#forget();
      return retryMs;
    };
    const all = follow(this.#client, [{ prefix: this.#keys.root }], { signal, retryAfter });
    for await (const { revision, events, isFirst } of all) {
      if (isFirst && this.#revision > 0) this.#forget();
      for (const { type, kv } of events) applyRecord(this.#fleet, kv, type === 'delete');
      this.#revision = Math.max(this.#revision, revision);
      changed();
    }
  }

  #forget(): void {
    this.#fleet = new Fleet(this.#keys);
    this.#revision = 0;
  }
}
