/** Distinguishes keys that were deleted from keys that the store has lost. */

/**
 * What a folder contains, from least to most. Leased keys rank below settings, because programs
 * recreate them after a data loss.
 */
export const contentLevels = ['nothing', 'leased keys', 'settings'] as const;
export type ContentLevel = (typeof contentLevels)[number];

/** Identifies the store and the folders that the files are generated from. */
export interface Source {
  /** The cluster ID, followed by the history ID once the store has reported it. */
  readonly history: readonly string[];
  /** The content level of the synced folder and of the defaults folder, by prefix. */
  readonly folders: Readonly<Record<string, ContentLevel>>;
}

export function isOtherHistory(before: Source, now: Source): boolean {
  return before.history.some((id, at) => id !== now.history[at]);
}

/**
 * Returns whether the store has lost its data, assuming that it wasn't restored from a backup. The
 * sign is a new history ID or, if either ID is unknown, an emptied folder.
 */
export function hasLostData(
  before: { readonly source: Source | undefined; readonly wasEmptied: boolean },
  now: Source,
): boolean {
  const [was, is] = [before.source?.history[1], now.history[1]];
  return was === undefined || is === undefined ? before.wasEmptied : was !== is;
}

/**
 * Returns a folder whose content level has dropped. An unknown folder is assumed to have had keys.
 */
export function emptiedFolder(before: Source | undefined, now: Source): string | undefined {
  return Object.entries(now.folders).find(
    ([folder, filling]) =>
      contentLevels.indexOf(filling) <
      contentLevels.indexOf(before?.folders[folder] ?? 'leased keys'),
  )?.[0];
}

export function isSource(value: unknown): value is Source {
  const { history, folders } = Object(value);
  return Array.isArray(history) && typeof folders === 'object' && folders !== null;
}
