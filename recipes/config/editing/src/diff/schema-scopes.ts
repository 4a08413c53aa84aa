/** Reads what it takes to validate a change in the client. */

import { type Client, DeniedError, type KeyValue } from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  bytesFromArray,
  limits,
  schemaKeyStart,
  shapeName,
} from '@lockstep/client/internal/protocol';
import { foldersAbove } from '@lockstep/config/internal';
import { type Comparison, startOf } from './diff.ts';

/**
 * Reads the schemas that apply to the compared keys. `areAll` is false if the user lacks permission
 * to read some of them.
 */
export async function readSchemas(
  client: Client,
  { selectors }: Pick<Comparison, 'selectors'>,
): Promise<{ schemas: KeyValue[]; areAll: boolean }> {
  const starts = selectors.map(startOf).filter((start) => !start.startsWith(schemaKeyStart));
  const above = new Set(starts.flatMap(foldersAbove).filter((folder) => folder !== ''));
  const ranges = [
    ...selectors.flatMap((one) => ('prefix' in one ? { prefix: schemaKeyStart + one.prefix } : [])),
    ...[...above].map((folder) => ({ key: schemaKeyStart + folder })),
  ];
  const schemas = new Map<ByteString, KeyValue>();
  let areAll = true;
  for (const range of ranges) {
    try {
      for await (const kv of client.scan(range)) schemas.set(bytesFromArray(kv.keyBytes), kv);
    } catch (error) {
      if (!(error instanceof DeniedError)) throw error;
      areAll = false;
    }
  }
  return { schemas: [...schemas.values()], areAll };
}

/** Returns whether a folder's schema sees this key. */
export function isInScope(folder: ByteString, key: ByteString): boolean {
  return key.startsWith(folder) || metadataKeysOf(folder).includes(key);
}

/** Reads the keys that a folder's schema sees. @throws DeniedError */
export async function readScope(
  client: Client,
  folder: ByteString,
): Promise<Map<ByteString, ByteString>> {
  const values = new Map<ByteString, ByteString>();
  const prefix = arrayFromBytes(folder);
  for await (const kv of client.scan({ prefix }, { limit: 2 * limits.schemaKeysMax + 1 }))
    values.set(bytesFromArray(kv.keyBytes), bytesFromArray(kv.valueBytes));
  for (const key of metadataKeysOf(folder)) {
    const kv = await client.get(arrayFromBytes(key)).catch((error: unknown) => {
      if (!(error instanceof DeniedError)) throw error;
    });
    if (kv !== undefined) values.set(key, bytesFromArray(kv.valueBytes));
  }
  return values;
}

/** The type metadata of the enclosing folders says which values are strings. */
function metadataKeysOf(folder: ByteString): ByteString[] {
  return foldersAbove(folder).map((one) => (one + shapeName) as ByteString);
}
