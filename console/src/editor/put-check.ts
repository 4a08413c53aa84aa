/** Members judge only plain puts, and the console saves with a transaction, so it asks itself. */

import { type Client, DeniedError, type KeyValue } from '@lockstep/client';
import { readVisibleShape } from '@lockstep/client/internal';
import { describedFolder, noLease } from '@lockstep/client/internal/protocol';
import type { NearbyKey, PutConflict } from '@lockstep/editing';
import { editingLibrary } from './schema-check.ts';

/** How many keys below the saved one are searched for a setting. */
const keysBelowMax = 1_000;

/**
 * @param mayRetype true for a value that the key has had before.
 * @throws Error (rejects) if the readers of an imported document would ignore or misread the value.
 */
export async function checkPut(
  client: Client,
  put: { readonly key: string; readonly text: string; readonly mayRetype: boolean },
): Promise<void> {
  const { key } = put;
  const { keysNear, putConflict, readSchemas } = await editingLibrary.load();
  const nearby = await keysNear(key, {
    key: (name) => readKey(client, name),
    folder: (prefix) =>
      client
        .range({ prefix }, { limit: keysBelowMax })
        .then(({ kvs }) => kvs.flatMap(nearbyKeyOf), noneIfDenied),
  });
  const conflict = putConflict({ ...put, isLeased: false }, nearby);
  if (conflict === undefined) return;
  if (conflict.kind === 'not-json') {
    const { schemas } = await readSchemas(client, { selectors: [{ key }] });
    if (schemas.length > 0) return;
  }
  throw new Error(messageOf(conflict, key));
}

async function readKey(client: Client, key: string): Promise<NearbyKey[]> {
  try {
    const kv = await client.get(key);
    return kv === undefined ? [] : nearbyKeyOf(kv);
  } catch (error) {
    const folder = describedFolder(key);
    if (folder === undefined || !(error instanceof DeniedError)) return noneIfDenied(error);
    const text = (await readVisibleShape(client, folder))?.shape?.text;
    return text === undefined ? [] : [{ key, text, createRevision: 0 }];
  }
}

function noneIfDenied(error: unknown): NearbyKey[] {
  if (error instanceof DeniedError) return [];
  throw error;
}

function nearbyKeyOf({ wireKey, wireValue, lease, createRevision }: KeyValue): NearbyKey[] {
  if (typeof wireKey !== 'string' || lease !== noLease) return [];
  return [{ key: wireKey, text: typeof wireValue === 'string' ? wireValue : '', createRevision }];
}

function messageOf(conflict: PutConflict, key: string): string {
  if (conflict.kind === 'below-value')
    return `Programs cannot have this key too, because ${conflict.above} is stored as a single value. Edit that key instead.`;
  if (conflict.kind === 'not-json')
    return `This setting is a ${conflict.type}, but programs would get a string. Enter ${conflict.type === 'boolean' ? 'true or false' : 'a number'}, or put a string in double quotes.`;
  return `Programs would not get this value, because ${key} is a section with keys of its own. Edit or delete the keys in ${key}/ instead.`;
}
