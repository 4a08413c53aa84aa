import { type Client, DeniedError, type KeyValue } from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  bytesFromArray,
  limits,
  schemaKeyStart,
  shapeName,
} from '@lockstep/client/protocol';
import { type Change, type Target, transactionsOf } from '@lockstep/editing';
import type { Pair } from '@lockstep/editing/schema';
import { textOf } from '../output/printable.ts';

/**
 * Checks all changes together against the schemas that the user may read. The members check each transaction, which is too
 * late for a dry run, and for a typing error in the second one.
 * @throws SchemaError
 */
export async function checkSchemas(
  client: Client,
  changes: readonly Change[],
  target: Target,
): Promise<void> {
  if (changes.some(({ key }) => bytesFromArray(key).startsWith(schemaKeyStart))) return;
  try {
    for await (const schema of client.scan({ prefix: schemaKeyStart })) {
      await checkSchema(client, schema, changes, target);
    }
  } catch (error) {
    if (!(error instanceof DeniedError)) throw error;
  }
}

async function checkSchema(
  client: Client,
  { keyBytes, valueBytes }: KeyValue,
  changes: readonly Change[],
  target: Target,
): Promise<void> {
  const prefix = keyBytes.subarray(schemaKeyStart.length);
  const start = bytesFromArray(prefix);
  // The shapes of the folders above tell which values are text.
  const shapes = start
    .split('/')
    .slice(0, -1)
    .map((_, depth, names) => [...names.slice(0, depth), shapeName].join('/'));
  const isRead = (key: string): boolean => key.startsWith(start) || shapes.includes(key);
  const own = changes.filter(({ key }) => isRead(bytesFromArray(key)));
  if (own.length === 0 || !start.endsWith('/')) return;
  const values = new Map<ByteString, ByteString>();
  for (const selector of [{ prefix }, ...shapes.map((key) => arrayFromBytes(key as ByteString))]) {
    for await (const kv of client.scan(selector, { limit: 2 * limits.schemaKeysMax + 1 })) {
      values.set(bytesFromArray(kv.keyBytes), bytesFromArray(kv.valueBytes));
    }
  }
  for (const { type, key } of own) if (type === 'delete') values.delete(bytesFromArray(key));
  for (const puts of transactionsOf(own.filter(({ type }) => type !== 'delete'))) {
    const read = await target.values(puts.map(({ key }) => key));
    for (const [at, { key }] of puts.entries()) {
      values.set(bytesFromArray(key), bytesFromArray(read[at] ?? new Uint8Array()));
    }
  }
  const pairs = [...values].map(([key, value]): Pair => ({ key, value }));
  const { Schema } = await import('@lockstep/editing/schema');
  const name = textOf(prefix) ?? '';
  new Schema(valueBytes, name).check(name, pairs);
}
