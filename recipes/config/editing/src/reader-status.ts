/** Judges whether the readers of a folder have its latest settings, for the CLI and the console. */

import { type Client, DeniedError, KeyHistory, type WatchEvent } from '@lockstep/client';
import { noLease, type ReaderInfo } from '@lockstep/client/internal/protocol';

export type ReaderStatus = 'current' | 'behind' | 'rejected';

export interface JudgedReader extends ReaderInfo {
  readonly status: ReaderStatus;
}

/** How many changes are searched for one that isn't a lock's. */
const changesSearched = 100;
const order: readonly ReaderStatus[] = ['rejected', 'behind', 'current'];

/** Returns the revision of the last change to a setting among these keys, or 0 if none is known. */
export async function lastChangeOf(
  client: Client,
  keys: { readonly prefix: string } | { readonly key: string },
): Promise<number> {
  const isSetting = ({ kv, prevKv }: WatchEvent): boolean =>
    kv.lease === noLease && (prevKv?.lease ?? noLease) === noLease;
  try {
    const options = { limit: changesSearched, keysOnly: true };
    return (
      (await new KeyHistory(client).changes(keys, options)).events.find(isSetting)?.revision ?? 0
    );
  } catch (error) {
    if (error instanceof DeniedError) return 0;
    throw error;
  }
}

/**
 * Judges each reader by the last change in the part of `folder` that it reads, because a reader
 * hears nothing about other changes. Returns those that need attention first.
 * @param changedAt returns the revision of a prefix's last change.
 */
export async function judgeReaders(
  folder: string,
  readers: readonly ReaderInfo[],
  changedAt: (prefix: string) => Promise<number>,
): Promise<JudgedReader[]> {
  const partsOf = ({ folders }: ReaderInfo): string[] =>
    folders.flatMap((one) => (one.startsWith(folder) ? one : folder.startsWith(one) ? folder : []));
  const revisions = new Map<string, number>();
  for (const prefix of new Set(readers.flatMap(partsOf)))
    revisions.set(prefix, await changedAt(prefix));
  const statusOf = (reader: ReaderInfo): ReaderStatus => {
    if (partsOf(reader).some((one) => reader.seenRevision < (revisions.get(one) ?? 0)))
      return 'behind';
    return reader.rejectedKeys === undefined ? 'current' : 'rejected';
  };
  return readers
    .map((reader) => ({ ...reader, status: statusOf(reader) }))
    .sort((one, other) => order.indexOf(one.status) - order.indexOf(other.status));
}
