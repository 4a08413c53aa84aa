/** Computes what the prefixes that have a schema would contain after a write. */

import { type ByteString, limits, TableError, textFromBytes } from '@lockstep/client/protocol';
import { mergeSpans, spanAt, spanOf } from '../../core/key-spans.ts';
import { rangeMessage } from '../../core/messages/requests.ts';
import {
  canHaveSchema,
  checkedRanges,
  prefixesToCheck,
  schemaKeyStart,
  schemaKeys,
  schemaPrefixOf,
} from '../../core/schema-keys.ts';
import type { KeyRange, Store, TxnOperation, TxnReply, TxnRequest } from '../../store.ts';
import { type SchemaJob, tooLarge } from './schema-job.ts';

export interface WritePreview {
  /** The keys were read at this revision or later. */
  readonly revision: number;
  /** Folders are read lazily, one at a time. */
  readonly folders: AsyncIterable<SchemaJob>;
}

/**
 * The member has already applied the rejected write's log entry, so its local state is recent
 * enough.
 */
const local = { serializable: true } as const;

/** @throws TableError (rejects) `schema_violation` for more schemas than a store can have. */
export async function previewWrite(store: Store, write: TxnOperation): Promise<WritePreview> {
  const { kvs, stamp } = await store.run('kv.range', rangeMessage.of(schemaKeys), local);
  const schemas = new Map(kvs.map(({ key, value }) => [key, value]));
  const described = kvs.map(({ key }) => schemaPrefixOf(key) ?? '').filter(canHaveSchema);
  const request: TxnRequest = { compares: [], success: [write], failure: [] };
  const writes = takenWrites(request, await store.run('kv.txn', onlyConditions(request), local));
  const stored = new Map(schemas);
  for (const [key, value] of writtenIn(schemas, [schemaKeys], writes)) {
    if (value === undefined) schemas.delete(key);
    else schemas.set(key, value);
  }
  if (schemas.size > Math.max(kvs.length, limits.schemasMax)) {
    throw new TableError(
      'schema_violation',
      `the store is limited to ${limits.schemasMax} schemas`,
    );
  }
  const texts = new Set(stored.values());
  async function* folders(): AsyncGenerator<SchemaJob> {
    for (const start of prefixesToCheck(writes, described) as Set<ByteString>) {
      const key = (schemaKeyStart + start) as ByteString;
      const schema = schemas.get(key);
      if (schema === undefined) continue;
      const prefix = textFromBytes(start);
      if (prefix === undefined || !canHaveSchema(start)) {
        throw new TableError(
          'schema_violation',
          `a schema key must be ${schemaKeyStart} followed by a prefix that ends with "/" and is at most 1,024 bytes long`,
        );
      }
      const ranges = checkedRanges(start);
      const values = await readValues(store, ranges);
      if (values === undefined) throw tooLarge(prefix);
      const written = writtenIn(values, ranges, writes);
      // A prefix without keys matches every schema, so only a new schema must be compiled.
      if (values.size + written.size === 0 && texts.has(schema)) continue;
      yield { prefix, schema, isNewSchema: stored.get(key) !== schema, values, written };
    }
  }
  return { revision: stamp.revision, folders: folders() };
}

/** Returns undefined if there are far more keys than a schema can have. */
async function readValues(
  store: Store,
  ranges: readonly KeyRange[],
): Promise<Map<ByteString, ByteString> | undefined> {
  const values = new Map<ByteString, ByteString>();
  // Each key could have a shape beside it.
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

/** @param reply the reply to {@link onlyConditions} of the request. */
function takenWrites(request: TxnRequest, reply: TxnReply): TxnOperation[] {
  let nested = 0;
  return (reply.succeeded ? request.success : request.failure).flatMap((operation) =>
    operation.type === 'txn'
      ? takenWrites(operation.request, reply.results[nested++]?.reply as TxnReply)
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
  const own = mergeSpans(ranges.map(spanOf));
  // A transaction cannot put and delete the same key.
  for (const { type, request } of writes) {
    if (type !== 'put' || request.ignoreValue) continue;
    if (spanAt(own, request.key) !== undefined) written.set(request.key, request.value);
  }
  return written;
}
