import {
  type CallOptions,
  type Client,
  type Compare,
  compare,
  type KeyValue,
  type Operation,
  op,
  WatchCompactedError,
} from '@lockstep/client';
import { ifValid } from '../policy/policy-error.ts';
import type { FleetKeys } from '../policy/records/keys.ts';
import type { HistoryEntry } from '../policy/records/record-types.ts';
import { readEntry } from '../policy/records/record-validators.ts';

export interface HistoryOptions extends CallOptions {
  /** The maximum number of entries to return, counting back from the newest. Default 100. */
  readonly limit?: number | undefined;
  /** A host's ID or name. */
  readonly host?: string | undefined;
  /**
   * The host's ID, if `host` is a name. Needed because entries for operator actions contain only
   * the ID.
   */
  readonly hostId?: string | undefined;
  readonly group?: string | undefined;
}

interface Row {
  readonly key: string;
  readonly revision: number;
  readonly entry: HistoryEntry;
}

/** Returns the newest matching rows, sorted from oldest to newest. @throws any client error. */
export async function readHistory(
  client: Client,
  keys: FleetKeys,
  options: HistoryOptions = {},
): Promise<readonly HistoryEntry[]> {
  return (await readRows(client, keys, options)).map(({ entry }) => entry);
}

/**
 * Yields the rows of {@link readHistory} (with a `limit` of 0: none), then each new row. If the
 * watch falls behind a compaction, the rows in between are skipped; {@link readHistory} still
 * returns them.
 * @throws any client or watch error; the signal's reason.
 */
export async function* followHistory(
  client: Client,
  keys: FleetKeys,
  options: HistoryOptions & { readonly signal: AbortSignal },
): AsyncGenerator<HistoryEntry, void> {
  const yielded = new Set<string>();
  let limit = options.limit;
  for (;;) {
    const watch = client.watch({
      prefix: keys.history,
      noDelete: true,
      progressNotify: true,
      signal: options.signal,
    });
    try {
      // Start the watch before reading, so that rows written during the read aren't missed.
      await watch.ready();
      const rows = limit === 0 ? [] : await readRows(client, keys, { ...options, limit });
      limit = 0;
      for (const { key, entry } of rows) {
        yielded.add(key);
        yield entry;
      }
      for await (const { kv } of watch) {
        const entry = parseEntry(kv);
        if (entry === undefined || yielded.delete(kv.key)) continue;
        if (matches(entry, options)) yield entry;
      }
      return;
    } catch (error) {
      if (!(error instanceof WatchCompactedError)) throw error;
    } finally {
      watch.close();
    }
  }
}

function matches(entry: HistoryEntry, { host, hostId = host, group }: HistoryOptions): boolean {
  const isOfHost = entry.host === host || entry.host === hostId || entry.name === host;
  if (host !== undefined && !isOfHost) return false;
  return group === undefined || entry.group === group;
}

/**
 * Returns the newest matching rows. They are ordered by revision, because the times in the keys
 * come from different writers' clocks.
 */
async function readRows(
  client: Client,
  keys: FleetKeys,
  options: HistoryOptions,
): Promise<readonly Row[]> {
  const { limit = 100, host: _, hostId: __, group: ___, ...call } = options;
  const found: Row[] = [];
  const read = new Set<string>();
  let newest: { readonly maxCreateRevision?: number } = {};
  for (;;) {
    const { kvs, more } = await client.range(
      { prefix: keys.history },
      { limit: pageRows, sortOrder: 'descend', sortTarget: 'create', ...newest, ...call },
    );
    for (const kv of kvs) {
      const { createRevision } = kv;
      // The rows of a transaction have the same revision, so the next page may repeat some of them.
      newest = { maxCreateRevision: createRevision };
      const entry = parseEntry(kv);
      if (entry === undefined || read.has(kv.key)) continue;
      const { key } = kv;
      read.add(key);
      if (!matches(entry, options)) continue;
      found.push({ key, revision: createRevision, entry });
      if (found.length >= limit) return found.sort(byRevision);
    }
    if (!more) return found.sort(byRevision);
  }
}

function byRevision(a: Row, b: Row): number {
  return a.revision - b.revision || (a.key < b.key ? -1 : 1);
}

/**
 * The page size. It exceeds the number of rows in any transaction, so that each page has at least
 * one new row.
 */
const pageRows = 500;

/**
 * Parses a history row. Returns undefined for an invalid one, so that it doesn't hide the others.
 */
export function parseEntry({ wireKey, wireValue }: KeyValue): HistoryEntry | undefined {
  if (typeof wireKey !== 'string' || typeof wireValue !== 'string') return undefined;
  return ifValid(() => readEntry(wireValue));
}

const trimRows = 500;

/** Deletes the oldest rows beyond `max`. Counts those that a webhook had not yet sent. */
export async function trimHistory(
  client: Client,
  keys: FleetKeys,
  max: number,
  call: CallOptions = {},
): Promise<void> {
  const prefix = keys.history;
  for (;;) {
    const { count } = await client.range({ prefix }, { countOnly: true, ...call });
    if (count <= max) return;
    const limit = Math.min(trimRows, count - max);
    const { kvs } = await client.range({ prefix }, { limit, keysOnly: true, ...call });
    const last = kvs.at(-1);
    if (last === undefined) return;
    const { conditions, puts } = await lostRowWrites(client, keys, kvs, call);
    const trim = op.delete({ key: prefix, rangeEnd: Uint8Array.of(...last.keyBytes, 0) });
    await client.txn({ compare: conditions, success: [trim, ...puts] }, call);
  }
}

/** For each webhook, returns the write that counts the deleted rows after its cursor. */
async function lostRowWrites(
  client: Client,
  keys: FleetKeys,
  rows: readonly KeyValue[],
  call: CallOptions,
): Promise<{
  readonly conditions: readonly Compare[];
  readonly puts: readonly Operation<unknown>[];
}> {
  const conditions: Compare[] = [];
  const puts: Operation<unknown>[] = [];
  const newest = Math.max(...rows.map(({ modRevision }) => modRevision));
  for await (const cursor of client.scan({ prefix: keys.allNotified }, call)) {
    const yielded = parseCursor(cursor);
    if (typeof cursor.wireKey !== 'string') continue;
    if (yielded === undefined || yielded >= newest || puts.length === webhooksMax) continue;
    const key = keys.untold(cursor.key.slice(keys.allNotified.length));
    const was = await client.get(key, call);
    const lost = rows.filter(({ modRevision }) => modRevision > yielded).length;
    conditions.push(compare.modRevision(cursor.key, '=', cursor.modRevision));
    conditions.push(compare.modRevision(key, '=', was?.modRevision ?? 0));
    puts.push(op.put(key, String((Number(was?.wireValue) || 0) + lost)));
  }
  return { conditions, puts };
}

/**
 * The maximum number of webhooks whose lost rows are counted, which limits the size of the
 * transaction.
 */
const webhooksMax = 20;

/** Parses a webhook's cursor: the revision up to which the rows were sent. */
export function parseCursor({ wireValue }: KeyValue): number | undefined {
  try {
    const { revision } = JSON.parse(String(wireValue)) as { revision?: unknown };
    return typeof revision === 'number' && Number.isSafeInteger(revision) ? revision : undefined;
  } catch {
    return undefined;
  }
}
