import { noLease } from '@lockstep/client/protocol';
import type { StoreHistory } from '../connection/store-identity.ts';
import type { KeyValue } from '../key-value.ts';
import type { KeyChanges } from '../watch/follow.ts';
import { describedFolder } from './document.ts';
import { settingsAmong } from './followed-folders.ts';

/** Keeps the keys of a document that the store has lost, until they exist again. Nobody has deleted them. */
export class LostKeys {
  readonly #folders: readonly string[];
  #keys = new Map<string, KeyValue>();
  /** The last history that had all keys. */
  #history: Readonly<StoreHistory> | undefined;

  constructor(folders: readonly string[]) {
    this.#folders = folders;
  }

  /** The values, and the shapes that give them their types. */
  get keys(): ReadonlyMap<string, KeyValue> {
    return this.#keys;
  }

  /** @param before the keys to which the changes apply. @param history the one that has the changes. */
  apply(
    { events, isFirst }: KeyChanges,
    before: () => Iterable<KeyValue>,
    history: Readonly<StoreHistory> | undefined,
  ): void {
    if (!isFirst && this.#keys.size === 0) return;
    const puts = events.flatMap(({ type, kv }) => (type === 'put' ? kv : []));
    if (isFirst) {
      const all = [...this.#keys.values(), ...before()];
      const [was, is] = [this.#history?.historyId, history?.historyId];
      // A restore keeps the id of the history. A store without such ids shows its loss by an empty folder.
      const isOtherHistory = was !== undefined && is !== undefined && was !== is;
      const isEmptied = (folder: string): boolean =>
        hasValues(all, folder) && !hasValues(puts, folder);
      const lost = isOtherHistory || this.#folders.some(isEmptied) ? all : [];
      this.#keys = new Map(
        lost.flatMap((kv) => (typeof kv.wireKey === 'string' ? [[kv.wireKey, kv]] : [])),
      );
    }
    for (const { wireKey } of puts) if (typeof wireKey === 'string') this.#keys.delete(wireKey);
    if (this.#folders.some((folder) => hasValues(this.#keys.values(), folder))) return;
    this.#keys.clear();
    this.#history = history;
  }
}

function hasValues(keys: Iterable<KeyValue>, folder: string): boolean {
  return settingsAmong(keys, folder).some(
    ({ wireKey, lease }) =>
      typeof wireKey === 'string' && lease === noLease && describedFolder(wireKey) === undefined,
  );
}
