import type { KeySelector } from '@lockstep/client/protocol';
import { pause } from '../base/clock.ts';
import type { StoreHistory } from '../connection/store-identity.ts';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';
import { type KeyValue, keyId } from '../kv/key-value.ts';
import { Scan } from '../kv/scan.ts';
import type { KeyChanges } from './follow-keys.ts';

const retryMs = 500;

/**
 * Detects a restore by comparing a local copy of the keys with a store that has no history id. To a
 * freshly started gateway, a restored etcd looks like the original, so only the copy can reveal it.
 */
export class RestoreDetector {
  readonly #client: Client;
  readonly #ranges: () => readonly KeySelector[];
  readonly #keysOnly: boolean;
  readonly #keys = new Map<string, KeyValue>();
  #revision = 0;
  /** The store's lineage at the time the keys were read. */
  #history: StoreHistory | undefined;
  /** Identifies the connection over which the keys were read. */
  #greeting: object | undefined;

  constructor(client: Client, ranges: () => readonly KeySelector[], keysOnly: boolean) {
    this.#client = client;
    this.#ranges = ranges;
    this.#keysOnly = keysOnly;
  }

  get isNeeded(): boolean {
    return this.#mayMissRestore && wireOf(this.#client).greeting !== this.#greeting;
  }

  get #mayMissRestore(): boolean {
    const { history } = wireOf(this.#client).store;
    return history === this.#history && history?.historyId === undefined;
  }

  apply({ revision, events, isFirst }: KeyChanges): void {
    if (isFirst) {
      const { store, greeting } = wireOf(this.#client);
      this.#history = store.history;
      this.#greeting = greeting;
    }
    if (!this.#mayMissRestore) return this.#keys.clear();
    this.#revision = revision;
    for (const { type, kv } of events) {
      if (type === 'put') this.#keys.set(keyId(kv.wireKey), kv);
      else this.#keys.delete(keyId(kv.wireKey));
    }
  }

  /**
   * Resolves once the copy is verified, or the client has been told that the store was replaced.
   * @param advance moves the copy to a later revision, because its current one may be compacted.
   */
  async run(signal: AbortSignal, advance: () => Promise<unknown>): Promise<void> {
    const { store, clock } = wireOf(this.#client);
    while (this.isNeeded && !signal.aborted) {
      try {
        const isSame = await this.#isSame(signal);
        if (!isSame && !signal.aborted) store.checkRevision(0, this.#revision);
        return;
      } catch {
        advance().catch(() => {});
        await pause(clock, retryMs, signal);
      }
    }
  }

  async #isSame(signal: AbortSignal): Promise<boolean> {
    const copy = new Map(this.#keys);
    const options = { revision: this.#revision, keysOnly: this.#keysOnly, signal };
    const found = new Set<string>();
    const { requests, store } = wireOf(this.#client);
    for (const range of this.#ranges()) {
      const scan = new Scan(
        range,
        options,
        () => store.seenRevision,
        (params, signal) => requests.call('kv.scan', params, { signal }),
      );
      for await (const kv of scan) {
        const id = keyId(kv.wireKey);
        const own = copy.get(id);
        if (own?.modRevision !== kv.modRevision) return false;
        if (keyId(own.toJSON().value) !== keyId(kv.toJSON().value)) return false;
        found.add(id);
      }
    }
    return found.size === copy.size;
  }
}
