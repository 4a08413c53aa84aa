import type { Client, LiveCache } from '@lockstep/client';
import { KeyValue } from '@lockstep/client';
import type { KeyChanges, StoreHistory } from '@lockstep/client/internal';
import { historyOf, isStoreRestored, listOf, shellQuoted, warn } from '@lockstep/client/internal';
import { describedFolder, noLease } from '@lockstep/client/internal/protocol';
import { describedBy, shapeOf } from '../documents/type-metadata.ts';
import type { SavedKey, SavedKeys } from './cache-file.ts';
import { settingsAmong } from './folder-watch.ts';

/**
 * Keeps the keys of a document that the store has lost, until they are written again or their
 * folder is imported. A single `put` must not remove all other settings from a program.
 */
export class LostKeys {
  readonly #client: Client;
  readonly #folders: readonly string[];
  readonly #filePath: string | undefined;
  /** What the previous process knew. Set until the folders are first loaded. */
  #saved: SavedKeys | undefined;
  #keys = new Map<string, KeyValue>();
  /** The store from which the folders were last loaded. */
  #loadedFrom: Readonly<StoreHistory> | undefined;
  /** The most recent store lineage in which no keys were missing. */
  #complete: Pick<StoreHistory, 'historyId'> | undefined;
  #hasWarned = false;

  constructor(client: Client, folders: readonly string[], filePath: string | undefined) {
    this.#client = client;
    this.#folders = folders;
    this.#filePath = filePath;
  }

  /** Continues from a cache file. Call it before the folders are first loaded. */
  resume(saved: SavedKeys | undefined): void {
    this.#saved = saved;
    this.#keys = byKey(saved?.lost.map(fromSaved) ?? []);
    this.#complete = { historyId: saved?.completeHistoryId };
  }

  /** The lost values and their type metadata, by key. */
  get keys(): ReadonlyMap<string, KeyValue> {
    return this.#keys;
  }

  /** Returns what the next process needs to continue from here. */
  toSaved(cache: LiveCache): SavedKeys {
    const keys = this.#worthSaving([...cache.entries()]);
    return {
      clusterId: this.#loadedFrom?.clusterId,
      historyId: this.#loadedFrom?.historyId,
      revision: keys.reduce((latest, { modRevision }) => Math.max(latest, modRevision), 0),
      keys: keys.map(toSaved),
      lost: this.#worthSaving([...this.#keys.values()]).map(toSaved),
      completeHistoryId: this.#complete?.historyId,
    };
  }

  /**
   * Updates the lost keys, before the changes reach the cache.
   * @param cache undefined during the initial load.
   */
  apply({ events, isFirst, revision }: KeyChanges, cache: LiveCache | undefined): void {
    if (!isFirst && this.#keys.size === 0) return;
    const puts = events.flatMap(({ type, kv }) => (type === 'put' ? kv : []));
    if (isFirst) {
      const saved = this.#saved;
      this.#saved = undefined;
      this.#loadedFrom = historyOf(this.#client);
      // A running document loads its keys again only if the store was replaced. A restarted one
      // sees only the current keys, so it keeps a lost key that was written and deleted meanwhile.
      if (saved === undefined) this.#onReplaced(cache?.entries() ?? [], puts);
      else if (!isSameStore(saved, this.#loadedFrom, revision))
        this.#onReplaced(saved.keys.map(fromSaved), puts);
    }
    const imported = this.#folders.flatMap((folder) => this.#importedFolders(folder, puts));
    for (const key of imported.length > 0 ? this.#keys.keys() : [])
      if (imported.some((part) => key.startsWith(part))) this.#keys.delete(key);
    for (const { wireKey } of puts) if (typeof wireKey === 'string') this.#keys.delete(wireKey);
    const incomplete = this.#folders.filter(
      (folder) => valuesAmong(this.#keys.values(), folder).length > 0,
    );
    if (incomplete.length === 0) {
      this.#keys.clear();
      this.#complete = this.#loadedFrom;
    } else if (!this.#hasWarned) this.#warn(incomplete);
    this.#hasWarned = incomplete.length > 0;
  }

  /** Decides whether the previous store's keys were lost, or replaced on purpose. */
  #onReplaced(previous: Iterable<KeyValue>, present: readonly KeyValue[]): void {
    const all = [...this.#keys.values(), ...previous];
    const [was, is] = [this.#complete?.historyId, this.#loadedFrom?.historyId];
    // Treat a missing ID as a change too, because a new store may not report its ID until a later
    // heartbeat.
    const isNewStore = was !== undefined && was !== is;
    // If the store has no history IDs, an empty folder is the sign of data loss.
    const isEmptied = (folder: string): boolean =>
      valuesAmong(all, folder).length > 0 && valuesAmong(present, folder).length === 0;
    const isLoss = isNewStore || this.#folders.some(isEmptied);
    // Keys removed by a restore don't count as lost. A gateway has no `historyId`, so it cannot
    // tell a restore from data loss.
    const isRestored = (was ?? is) !== undefined && isStoreRestored(this.#client);
    this.#keys = byKey(isLoss && !isRestored ? all : []);
  }

  #warn(folders: readonly string[]): void {
    const lost = folders.flatMap((folder) => valuesAmong(this.#keys.values(), folder));
    const names = listOf(lost.map(({ key }) => JSON.stringify(key)));
    const commands = folders.map((folder) => `\n  lockstep import FILE ${shellQuoted(folder)}`);
    const forget = this.#filePath === undefined ? '' : `delete ${this.#filePath} and `;
    warn(
      `LiveDocument for "${this.#folders[0]}" is stale because the store lost its data or was replaced, and keeps its last values for ${names}. If these keys are obsolete, ${forget}restart this program. Otherwise, import your settings:${commands.join('')}`,
      'LOCKSTEP_DATA_LOST',
    );
  }

  /** Leaves out what no document contains, so that a lock in the folder causes no file writes. */
  #worthSaving(all: readonly KeyValue[]): KeyValue[] {
    const isText = ({ wireKey, wireValue, lease }: KeyValue): boolean =>
      typeof wireKey === 'string' && typeof wireValue === 'string' && lease === noLease;
    const keys = all.filter(isText);
    const parentShapes = keys.filter(
      ({ key }) => !this.#folders.some((one) => key.startsWith(one)),
    );
    return [...parentShapes, ...this.#folders.flatMap((folder) => settingsAmong(keys, folder))];
  }

  /** Returns the folder or subfolders that these writes imported. */
  #importedFolders(folder: string, puts: readonly KeyValue[]): string[] {
    return puts.flatMap((kv) => {
      const described = typeof kv.wireKey === 'string' ? describedFolder(kv.wireKey) : undefined;
      if (described?.startsWith(folder)) return described;
      if (described === undefined || !folder.startsWith(described)) return [];
      // An import into a parent folder counts only if this folder is, or was, a section of the
      // imported file.
      const hasSection = [kv, this.#keys.get(kv.key)].some((one) => {
        const shape = typeof one?.wireValue === 'string' ? shapeOf(one.wireValue) : undefined;
        return shape && describedBy(new Map([[described, shape]]), folder);
      });
      return hasSection ? folder : [];
    });
  }
}

/** Without history IDs, only a revision that has gone backward reveals another store. */
export function isSameStore(
  saved: SavedKeys,
  now: StoreHistory | undefined,
  revision: number,
): boolean {
  const { clusterId, historyId } = saved;
  return clusterId === now?.clusterId && historyId === now?.historyId && revision >= saved.revision;
}

function byKey(keys: readonly KeyValue[]): Map<string, KeyValue> {
  return new Map(keys.flatMap((kv) => (typeof kv.wireKey === 'string' ? [[kv.wireKey, kv]] : [])));
}

function toSaved({ key, value, createRevision }: KeyValue): SavedKey {
  return [key, value, createRevision];
}

function fromSaved([key, value, createRevision]: SavedKey): KeyValue {
  return new KeyValue({ key, value, createRevision, modRevision: createRevision, version: 1 });
}

/** Returns the keys that count as a folder's values, which excludes its type metadata. */
export function valuesAmong(keys: Iterable<KeyValue>, folder: string): KeyValue[] {
  return settingsAmong(keys, folder).filter(
    ({ wireKey, lease }) =>
      typeof wireKey === 'string' && lease === noLease && describedFolder(wireKey) === undefined,
  );
}
