/** Distinguishes keys that were deleted from keys that the store has lost. */

/**
 * What a folder contains, from least to most. Leased keys rank below settings, because programs
 * recreate them after a data loss.
 */
export const contentLevels = ['nothing', 'leased keys', 'settings'] as const;
export type ContentLevel = (typeof contentLevels)[number];

/** Identifies the store and the folders that the files are generated from. */
export interface SyncSource {
  /** The cluster ID, followed by the history ID once the store has reported it. */
  readonly history: readonly string[];
  /** The content level of the synced folder and of the defaults folder, by prefix. */
  readonly folders: Readonly<Record<string, ContentLevel>>;
}

export function isDifferentStore(before: SyncSource, now: SyncSource): boolean {
  return before.history.some((id, at) => id !== now.history[at]);
}

/**
 * Returns whether the store has lost its data, assuming that it wasn't restored from a backup. The
 * sign is a new history ID or, if either ID is unknown, an emptied folder.
 */
export function hasLostData(
  before: { readonly source: SyncSource | undefined; readonly wasEmptied: boolean },
  now: SyncSource,
): boolean {
  const [was, is] = [before.source?.history[1], now.history[1]];
  return was === undefined || is === undefined ? before.wasEmptied : was !== is;
}

/**
 * Returns a folder whose content level has dropped. An unknown folder is assumed to have had keys.
 */
export function emptiedFolder(before: SyncSource | undefined, now: SyncSource): string | undefined {
  return Object.entries(now.folders).find(
    ([folder, filling]) =>
      contentLevels.indexOf(filling) <
      contentLevels.indexOf(before?.folders[folder] ?? 'leased keys'),
  )?.[0];
}

export function isSyncSource(value: unknown): value is SyncSource {
  const { history, folders } = Object(value);
  return Array.isArray(history) && typeof folders === 'object' && folders !== null;
}
