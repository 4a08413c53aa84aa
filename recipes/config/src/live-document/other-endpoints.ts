/**
 * Decides about a cache file that was saved for other endpoints or in another directory. Another
 * environment's file looks exactly like the only copy of a store that was rebuilt at a new address.
 */

import type { Client, LiveCache } from '@lockstep/client';
import { historyOf, isStoreRestored } from '@lockstep/client/internal';
import { describedFolder, shapeName } from '@lockstep/client/internal/protocol';
import { foldersAbove } from '../documents/document.ts';
import type { OtherContent } from './cache-file.ts';
import { outerIn } from './folder-watch.ts';
import { isSameStore } from './lost-keys.ts';

/** A cluster ID is no proof, because etcd derives it from settings that environments may share. */
export function provesSameStore(
  client: Client,
  { saved }: OtherContent,
  revision: number,
): boolean {
  const { store } = saved;
  return store?.historyId !== undefined && isSameStore(store, historyOf(client), revision);
}

/** Returns a folder whose missing keys the file would supply, if it were this store's. */
export function incompleteFolder(
  client: Client,
  cache: LiveCache,
  folders: readonly string[],
  { saved: { store } }: OtherContent,
): string | undefined {
  if (store === undefined || isStoreRestored(client)) return undefined;
  const { keys, lost } = store;
  if (lost.length === 0 && isSameStore(store, historyOf(client), cache.revision)) return undefined;
  const missing = [...keys, ...lost]
    .map(([key]) => key)
    .filter((key) => describedFolder(key) === undefined && cache.get(key) === undefined);
  const isImported = (key: string, folder: string): boolean =>
    foldersAbove(key).some((one) => one.startsWith(folder) && cache.get(one + shapeName));
  return folders.find(
    (folder) =>
      outerIn(cache, folder) === undefined &&
      missing.some((key) => key.startsWith(folder) && !isImported(key, folder)),
  );
}
