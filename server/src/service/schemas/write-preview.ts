/** Computes what the prefixes that have a schema would contain after a write. */

import {
  type ByteString,
  limits,
  RequestError,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { mergeSpans, spanAt, spanOf } from '../../core/key-spans.ts';
import { rangeMessage } from '../../core/messages/requests.ts';
import {
  canHaveSchema,
  prefixesToCheck,
  schemaKeyStart,
  schemaKeys,
  schemaPrefixOf,
  validationRanges,
} from '../../core/schema-keys.ts';
import type { KeyRange, Store, TxnOperation, TxnReply, TxnRequest } from '../../store.ts';
import { type SchemaJob, tooLarge } from './validate-folder.ts';

export interface WritePreview {
  /** The keys were read at this revision or later. */
  readonly revision: number;
  readonly hasSchema: boolean;
  /** Folders are read lazily, one at a time. */
  readonly folders: AsyncIterable<SchemaJob>;
}

/**
 * Local reads are fresh enough: this member has already applied the log entry in which the write
 * was sent back for validation.
 */
const local = { serializable: true } as const;

/** @throws RequestError (rejects) `schema_violation` for more schemas than a store can have. */
export async function previewWrite(store: Store, write: TxnOperation): Promise<WritePreview> {
  const { kvs, stamp } = await store.run('kv.range', rangeMessage.of(schemaKeys), local);
  const schemas = new Map(kvs.map(({ key, value }) => [key, value]));
  const schemaPrefixes = kvs.map(({ key }) => schemaPrefixOf(key) ?? '').filter(canHaveSchema);
  const request: TxnRequest = { compares: [], success: [write], failure: [] };
  const writes = operationsToRun(
    request,
    await store.run('kv.txn', onlyConditions(request), local),
  );
  const stored = new Map(schemas);
  for (const [key, value] of writtenIn(schemas, [schemaKeys], writes)) {
    if (value === undefined) schemas.delete(key);
    else schemas.set(key, value);
  }
  if (schemas.size > Math.max(kvs.length, limits.schemasMax)) {
    throw new RequestError(
      'schema_violation',
      `the store is limited to ${limits.schemasMax} schemas`,
    );
  }
  const texts = new Set(stored.values());
  const prefixes = prefixesToCheck(writes, schemaPrefixes) as Set<ByteString>;
  async function* folders(): AsyncGenerator<SchemaJob> {
    for (const start of prefixes) {
      const key = (schemaKeyStart + start) as ByteString;
      const schema = schemas.get(key);
      if (schema === undefined) continue;
      const prefix = textFromBytes(start);
      if (prefix === undefined || !canHaveSchema(start)) {
        throw new RequestError(
          'schema_violation',
          `a schema key must be ${schemaKeyStart} followed by a prefix that ends with "/" and is at most 1,024 bytes long`,
        );
      }
      const ranges = validationRanges(start);
      const values = await readValues(store, ranges);
      if (values === undefined) throw tooLarge(prefix);
      const written = writtenIn(values, ranges, writes);
      // Skip an empty prefix, which matches every schema, unless its schema is new and must be
      // compiled.
      if (values.size + written.size === 0 && texts.has(schema)) continue;
      yield { prefix, schema, isNewSchema: stored.get(key) !== schema, values, written };
    }
  }
  return { revision: stamp.revision, hasSchema: prefixes.size > 0, folders: folders() };
}

/**
 * Reads all keys in the ranges. Returns undefined if they far exceed the limits for a prefix with a
 * schema.
 */
async function readValues(
  store: Store,
  ranges: readonly KeyRange[],
): Promise<Map<ByteString, ByteString> | undefined> {
  const values = new Map<ByteString, ByteString>();
  // Allow twice the key limit, since each key may come with a type metadata key.
  const limit = 2 * limits.schemaKeysMax;
  let bytes = 0;
  for (const range of ranges) {
    const { kvs, more } = await store.run('kv.range', rangeMessage.of({ ...range, limit }), local);
    for (const { key, value } of kvs) {
      values.set(key, value);
      bytes += key.length + value.length;
    }
    if (more || bytes > 2 * limits.schemaKeysBytesMax) return undefined;
  }
  return values;
}

/** Returns a transaction without writes that takes the same branches. */
function onlyConditions({ compares, success, failure }: TxnRequest): TxnRequest {
  const nested = (branch: readonly TxnOperation[]): TxnOperation[] =>
    branch.flatMap(({ type, request }) =>
      type === 'txn' ? [{ type, request: onlyConditions(request) }] : [],
    );
  return { compares, success: nested(success), failure: nested(failure) };
}

/**
 * Returns the operations in the branches that the transaction would take.
 * @param reply the result of running {@link onlyConditions} of the request.
 */
function operationsToRun(request: TxnRequest, reply: TxnReply): TxnOperation[] {
  let nested = 0;
  return (reply.succeeded ? request.success : request.failure).flatMap((operation) =>
    operation.type === 'txn'
      ? operationsToRun(operation.request, reply.results[nested++]?.reply as TxnReply)
      : [operation],
  );
}

/** Returns the keys of ranges that the writes change, with their new values. */
function writtenIn(
  values: ReadonlyMap<ByteString, ByteString>,
  ranges: readonly KeyRange[],
  writes: readonly TxnOperation[],
): SchemaJob['written'] {
  const written = new Map<ByteString, ByteString | undefined>();
  const deleted = writes.flatMap(({ type, request }) =>
    type === 'deleteRange' ? [spanOf(request)] : [],
  );
  const spans = mergeSpans(deleted.filter(({ start, end }) => end === undefined || start < end));
  for (const key of values.keys())
    if (spanAt(spans, key) !== undefined) written.set(key, undefined);
  const checkedSpans = mergeSpans(ranges.map(spanOf));
  // The order of puts and deletes doesn't matter, since a transaction can't do both to one key.
  for (const { type, request } of writes) {
    if (type !== 'put' || request.ignoreValue) continue;
    if (spanAt(checkedSpans, request.key) !== undefined) written.set(request.key, request.value);
  }
  return written;
}
