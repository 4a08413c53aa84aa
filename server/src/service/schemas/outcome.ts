/** Computes what a write would leave below the prefixes that have a schema. */
import { type ByteString, limits, TableError } from '@lockstep/client/protocol';
import { spanAt, spanOf, unite } from '../../core/key-spans.ts';
import { rangeMessage } from '../../core/messages/requests.ts';
import {
  checkedRanges,
  describedPrefix,
  prefixesToCheck,
  schemaKeyStart,
  schemaKeys,
  takesSchema,
} from '../../core/schema-keys.ts';
import type { KeyRange, Store, TxnOperation, TxnReply, TxnRequest } from '../../store.ts';

/** A prefix with a schema, after a write. */
export interface Folder {
  readonly prefix: ByteString;
  readonly schema: ByteString;
  /** The values by key; undefined if there are more keys than a schema can have. */
  readonly values: ReadonlyMap<ByteString, ByteString> | undefined;
}

export interface Outcome {
  /** The keys were read at this revision or later. */
  readonly revision: number;
  /** Reads one at a time. */
  readonly folders: AsyncIterable<Folder>;
}

/** The member has applied the refusal of the write, so its own keys are recent enough. */
const local = { serializable: true } as const;

/** @throws TableError (rejects) `schema_violation` for more schemas than a store can have. */
export async function readOutcome(store: Store, write: TxnOperation): Promise<Outcome> {
  const { kvs, stamp } = await store.run('kv.range', rangeMessage.of(schemaKeys), local);
  const schemas = new Map(kvs.map(({ key, value }) => [key, value]));
  const described = kvs.map(({ key }) => describedPrefix(key) ?? '').filter(takesSchema);
  const request: TxnRequest = { compares: [], success: [write], failure: [] };
  const writes = takenWrites(request, await store.run('kv.txn', onlyConditions(request), local));
  applyTo(schemas, [schemaKeys], writes);
  if (schemas.size > Math.max(kvs.length, limits.schemasMax)) {
    throw new TableError('schema_violation', `a store can have ${limits.schemasMax} schemas`);
  }
  const stored = new Set(kvs.map(({ value }) => value));
  async function* folders(): AsyncGenerator<Folder> {
    for (const prefix of prefixesToCheck(writes, described) as Set<ByteString>) {
      const schema = schemas.get((schemaKeyStart + prefix) as ByteString);
      if (schema === undefined) continue;
      const values = takesSchema(prefix) ? await readValues(store, prefix, writes) : undefined;
      // A prefix without keys matches every schema, so only a new schema must be compiled.
      const isEmpty = values?.size === 0 && stored.has(schema);
      if (!isEmpty) yield { prefix, schema, values };
    }
  }
  return { revision: stamp.revision, folders: folders() };
}

async function readValues(
  store: Store,
  prefix: string,
  writes: readonly TxnOperation[],
): Promise<Folder['values']> {
  const values = new Map<ByteString, ByteString>();
  const ranges = checkedRanges(prefix);
  // Each key could have a shape beside it.
  const limit = 2 * limits.schemaKeysMax;
  for (const range of ranges) {
    const { kvs, more } = await store.run('kv.range', rangeMessage.of({ ...range, limit }), local);
    if (more) return undefined;
    for (const { key, value } of kvs) values.set(key, value);
  }
  applyTo(values, ranges, writes);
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

/** Changes the values of ranges as the writes would. */
function applyTo(
  values: Map<ByteString, ByteString>,
  ranges: readonly KeyRange[],
  writes: readonly TxnOperation[],
): void {
  const deleted = writes.flatMap(({ type, request }) =>
    type === 'deleteRange' ? [spanOf(request)] : [],
  );
  const spans = unite(deleted.filter(({ start, end }) => end === undefined || start < end));
  for (const key of values.keys()) if (spanAt(spans, key) !== undefined) values.delete(key);
  const own = unite(ranges.map(spanOf));
  // A transaction cannot put and delete the same key.
  for (const { type, request } of writes) {
    if (type !== 'put' || request.ignoreValue) continue;
    if (spanAt(own, request.key) !== undefined) values.set(request.key, request.value);
  }
}
