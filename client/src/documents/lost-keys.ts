import { noLease } from '@lockstep/client/protocol';
import type { Client } from '../client.ts';
import type { StoreHistory } from '../connection/store-identity.ts';
import { historyOf, isStoreRestored } from '../for-recipes.ts';
import type { KeyValue } from '../key-value.ts';
import type { KeyChanges } from '../watch/follow.ts';
import { describedFolder } from './document.ts';
import { type Values, wholeShape } from './document-keys.ts';
import { settingsAmong } from './followed-folders.ts';
import { emptyShape, outerShape, type Shape, shapeOf } from './shape.ts';

/** Keeps the keys of a document that the store has lost, until they exist again. Nobody has deleted them. */
export class LostKeys {
  readonly #client: Client;
  readonly #folders: readonly string[];
  #keys = new Map<string, KeyValue>();
  /** The last history that had all keys. */
  #history: Readonly<StoreHistory> | undefined;

  constructor(client: Client, folders: readonly string[]) {
    this.#client = client;
    this.#folders = folders;
  }

  /** The values that have no key yet, and all shapes from before the loss, which know their types. */
  get keys(): ReadonlyMap<string, KeyValue> {
    return this.#keys;
  }

  /** Returns what the lost shapes say about the values of a folder. A new import may not know all of them. */
  shapeOf(folder: string, values: Values): Shape | undefined {
    if (this.#keys.size === 0) return undefined;
    const former = new Map([...values].filter(([name]) => describedFolder(name) === undefined));
    const above = new Map<string, Shape>();
    for (const [key, { wireValue: text }] of this.#keys) {
      const described = describedFolder(key);
      if (described === undefined || typeof text !== 'string') continue;
      if (described.startsWith(folder)) former.set(key.slice(folder.length), text);
      else if (folder.startsWith(described)) above.set(described, shapeOf(text) ?? emptyShape);
    }
    const outermostFirst = new Map([...above].sort(([one], [other]) => one.length - other.length));
    return wholeShape(
      former,
      outerShape(outermostFirst, folder, (key) => values.has(key.slice(folder.length))),
    );
  }

  /** @param before the keys to which the changes apply. */
  apply({ events, isFirst }: KeyChanges, before: () => Iterable<KeyValue>): void {
    if (!isFirst && this.#keys.size === 0) return;
    const history = historyOf(this.#client);
    const puts = events.flatMap(({ type, kv }) => (type === 'put' ? kv : []));
    if (isFirst) {
      const all = [...this.#keys.values(), ...before()];
      const [was, is] = [this.#history?.historyId, history?.historyId];
      // A new store may tell its id only with a later heartbeat.
      const isNewStore = was !== undefined && was !== is;
      // A store without such ids shows its loss by an empty folder.
      const isEmptied = (folder: string): boolean =>
        hasValues(all, folder) && !hasValues(puts, folder);
      const isLoss = isNewStore || this.#folders.some(isEmptied);
      // A gateway has no such ids, and cannot tell a restore from a loss.
      const isRestored = (was ?? is) !== undefined && isStoreRestored(this.#client);
      const lost = isLoss && !isRestored ? all : [];
      this.#keys = new Map(
        lost.flatMap((kv) => (typeof kv.wireKey === 'string' ? [[kv.wireKey, kv]] : [])),
      );
    }
    for (const { wireKey } of puts)
      if (typeof wireKey === 'string' && describedFolder(wireKey) === undefined)
        this.#keys.delete(wireKey);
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
