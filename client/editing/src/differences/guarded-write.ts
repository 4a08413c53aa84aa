import {
  type Client,
  type Compare,
  compare,
  DeniedError,
  EvictedReplyError,
  LockstepError,
  type Operation,
  op,
  type Selector,
} from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  bytesFromArray,
  limits,
  schemaKeyStart,
} from '@lockstep/client/protocol';
import { bytesOfText } from '../bytes.ts';
import { listed, printable } from '../printable.ts';
import { type Change, isOfShape, type Plan, scanAll, type Target, writeOf } from './difference.ts';

/** A gateway adds operations of its own to a transaction. */
const operationsBehindGateway = 120;
/** Leaves room for the conditions of other keys, and for what a gateway adds. */
const guardedBytesMax = limits.requestBytesMax - 64 * 1024;
/** The same for a large transaction, whose conditions may take six times their size in a request. */
const largeBytesMax = limits.frameBytesMax - 256 * 1024;
const conditionBytesMax = 32 * 1024;
const rangesMax = 100;
const attemptsMax = 50;

/** The largest value of a key that fits in a transaction with its guard. */
export function valueBytesMax(key: Uint8Array): number {
  return limits.requestBytesMax - keyBytes(key);
}

/** The key is in the condition and in the write, and a range of its folder in another condition. */
function keyBytes(key: Uint8Array): number {
  return 3 * key.length;
}

/** Divides changes into as few transactions as the store takes. */
export async function transactionsFor(
  client: Client,
  changes: readonly Change[],
): Promise<(readonly Change[])[]> {
  const batches = transactionsOf(changes, operationsBehindGateway);
  const [first] = changes;
  if (batches.length <= 1 || first === undefined) return batches;
  const takes = (request: Rehearsal): Promise<boolean> =>
    rehearse(client, first.key, request).then(
      () => true,
      (error: unknown) => {
        if (error instanceof DeniedError) return true;
        if (error instanceof LockstepError && refusals.includes(error.code)) return false;
        throw error;
      },
    );
  const success = [op.delete(first.key)];
  const fitsLarge =
    changes.length <= limits.largeTxnWritesMax &&
    changes.reduce((sum, { wireBytes }) => sum + wireBytes, 0) <= largeBytesMax;
  if (fitsLarge && (await takes({ success, large: true }))) return [batches.flat()];
  const reads = changes
    .slice(1, limits.txnOperationsMax)
    .map(({ key }) => op.get(key, { keysOnly: true }));
  return (await takes({ success: [...success, ...reads] }))
    ? transactionsOf(changes, limits.txnOperationsMax)
    : batches;
}

/** How gateways and members of version 1.0 refuse what they do not take. */
const refusals: readonly string[] = ['too_many_operations', 'unsupported', 'invalid_params'];

interface Rehearsal {
  readonly success: readonly Operation<unknown>[];
  readonly large?: true;
}

/** Sends operations under a condition that is never true. The store checks their number and the rights for them all the same. */
async function rehearse(
  client: Client,
  key: Uint8Array | string,
  request: Rehearsal,
): Promise<void> {
  await client.txn({ compare: [compare.version(key, '<', 0)], ...request });
}

/** Returns whether the user may write these keys, without changing one. */
export async function mayWrite(client: Client, keys: readonly Uint8Array[]): Promise<boolean> {
  try {
    for (let at = 0; at < keys.length; at += operationsBehindGateway) {
      const some = keys.slice(at, at + operationsBehindGateway);
      await rehearse(client, some[0] ?? '', { success: some.map((key) => op.delete(key)) });
    }
    return true;
  } catch (error) {
    if (error instanceof DeniedError) return false;
    throw error;
  }
}

/**
 * In the order of this rank, a renamed key always exists, no value lacks its type, and no schema is set while its folder is half
 * written.
 */
function rankOf(change: Change): number {
  const isSchema = bytesFromArray(change.key).startsWith(schemaKeyStart);
  if (change.type === 'delete') return isSchema ? 3 : isOfShape(change) ? 5 : 4;
  return isSchema ? 2 : isOfShape(change) ? 0 : 1;
}

function sizeOf(changes: readonly Change[]): number {
  return changes.reduce((sum, { key, bytes }) => sum + keyBytes(key) + bytes, 0);
}

function isLarge(changes: readonly Change[]): boolean {
  return changes.length > limits.txnOperationsMax || sizeOf(changes) > limits.requestBytesMax;
}

function transactionsOf(changes: readonly Change[], operationsMax: number): (readonly Change[])[] {
  const ranked = changes
    .map((change) => ({ change, rank: rankOf(change) }))
    .sort((one, other) => one.rank - other.rank);
  const isOne = sizeOf(changes) <= limits.requestBytesMax;
  const transactions: Change[][] = [];
  let last: Change[] = [];
  let bytes = 0;
  for (const { change } of ranked) {
    const isFull =
      last.length === operationsMax || (!isOne && bytes + sizeOf([change]) > guardedBytesMax);
    if (transactions.length === 0 || isFull) {
      last = [];
      bytes = 0;
      transactions.push(last);
    }
    last.push(change);
    bytes += sizeOf([change]);
  }
  return transactions;
}

type Writes = readonly Operation<{ readonly revision: number }>[];

/**
 * Writes a plan, as long as no other client has changed a key that the plan has compared, or that it would delete. So of two
 * changes at once, at most one succeeds.
 */
export class GuardedWrite {
  /** The revisions of the transactions that are done. */
  readonly revisions: number[] = [];
  /** The number of keys that they have written. */
  written = 0;
  readonly #client: Client;
  readonly #plan: Plan;
  /** The revision that each key of the plan must have; 0 if it must not exist. */
  readonly #expected: Map<ByteString, number>;
  /** No key that matters has changed until this revision. */
  #revision: number;
  /** Keys that do not matter and have changed, such as those of locks. The conditions leave out the gaps around them. */
  readonly #busy = new Set<ByteString>();

  constructor(client: Client, plan: Plan) {
    this.#client = client;
    this.#plan = plan;
    this.#revision = plan.revision;
    this.#expected = new Map(plan.kept);
    for (const { key, modRevision } of plan.changes)
      this.#expected.set(bytesFromArray(key), modRevision);
  }

  /** @throws Error that names the keys that have changed; any error of a write. */
  async run(signal?: AbortSignal): Promise<void> {
    // The condition for a range does not notice deletions.
    await this.#verify(0);
    for (const changes of this.#plan.transactions) {
      signal?.throwIfAborted();
      const values = await newValues(changes, this.#plan.comparison.target);
      const success = changes.map((change, at) => writeOf(change, values[at]));
      const revision = await this.#write(changes, success);
      this.#revision = revision;
      this.revisions.push(revision);
      this.written += changes.length;
      for (const { type, key } of changes)
        this.#expected.set(bytesFromArray(key), type === 'delete' ? 0 : revision);
    }
  }

  /** Returns the revision of the writes. */
  async #write(changes: readonly Change[], success: Writes): Promise<number> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const { isWritten, revision } = await this.#commit(changes, success);
      if (isWritten) return revision;
      for (const key of await this.#verify(revision)) this.#busy.add(key);
    }
    throw new Error('other clients keep adding keys between those of this change; try again later');
  }

  async #commit(
    changes: readonly Change[],
    success: Writes,
  ): Promise<{ readonly isWritten: boolean; readonly revision: number }> {
    try {
      const reply = await this.#client.txn({
        compare: this.#conditions(changes),
        success,
        large: isLarge(changes),
      });
      const own = reply.succeeded ? reply.results[0]?.revision : undefined;
      return { isWritten: reply.succeeded, revision: own ?? reply.header.revision };
    } catch (error) {
      // The response was lost. The store keeps that of a failed transaction, but not one with so many results.
      const [first] = changes;
      if (
        !(error instanceof EvictedReplyError) ||
        error.revision === undefined ||
        first === undefined
      )
        throw error;
      const kv = await this.#client.get(first.key, { revision: error.revision });
      if (kv?.modRevision !== (first.type === 'delete' ? undefined : error.revision)) throw error;
      return { isWritten: true, revision: error.revision };
    }
  }

  /** Returns the conditions that no key of the ranges is newer, and as many for single keys as fit beside them. */
  #conditions(changes: readonly Change[]): Compare[] {
    const conditions = this.#plan.comparison.selectors
      .flatMap((one) =>
        'prefix' in one ? quietRanges(one.prefix, this.#expected, this.#busy) : [],
      )
      .sort((one, other) => other.count - one.count)
      .slice(0, rangesMax)
      .map(({ range }) => compare.modRevision(range, '<', this.#revision + 1));
    const large = isLarge(changes);
    const most = Math.min(
      Math.max(operationsBehindGateway, changes.length),
      limits.txnOperationsMax,
    );
    // A range covers the keys that do not exist, so these come last.
    const own = changes
      .toSorted((one, other) => Number(one.type === 'add') - Number(other.type === 'add'))
      .map(({ key }) => bytesFromArray(key));
    let room = large ? conditionBytesMax : guardedBytesMax - sizeOf(changes);
    for (const [at, key] of [...own, ...this.#plan.kept.keys()].entries()) {
      // The size of the changes includes their own conditions.
      const bytes = large || at >= own.length ? key.length : 0;
      room -= bytes;
      if (conditions.length >= most || (bytes > 0 && room < 0)) break;
      conditions.push(compare.modRevision(arrayFromBytes(key), '=', this.#expected.get(key) ?? 0));
    }
    return conditions;
  }

  /** Returns the other keys that have changed until a revision; 0 is the current one. @throws Error if one matters. */
  async #verify(revision: number): Promise<ByteString[]> {
    const { selectors, includes } = this.#plan.comparison;
    const at = { revision };
    const others: ByteString[] = [];
    const left = new Set(
      [...this.#expected].flatMap(([key, revision]) => (revision === 0 ? [] : [key])),
    );
    const modified: string[] = [];
    for await (const current of scanAll(this.#client, selectors, at, true)) {
      const key = bytesFromArray(current.keyBytes);
      const expected = this.#expected.get(key);
      left.delete(key);
      const isOther = expected === undefined && current.modRevision > this.#revision;
      const matters = isOther
        ? includes({ type: 'delete', current, target: undefined })
        : expected !== undefined && expected !== current.modRevision;
      if (isOther) others.push(key);
      if (matters)
        modified.push(
          `${printable(current.keyBytes)} was written at revision ${current.modRevision}`,
        );
    }
    modified.push(
      ...[...left].slice(0, 1_000).map((key) => `${printable(arrayFromBytes(key))} was deleted`),
    );
    this.#revision = at.revision;
    if (modified.length === 0) return others;
    throw new Error(
      `the store has changed since the difference was shown:\n  ${listed(modified, '\n  ')}`,
    );
  }
}

/** Returns the whole folder; or, if it has busy keys, the ranges of its own keys between these. */
function quietRanges(
  prefix: string,
  own: ReadonlyMap<ByteString, unknown>,
  busy: ReadonlySet<ByteString>,
): { readonly range: Selector; readonly count: number }[] {
  const start = bytesFromArray(bytesOfText(prefix));
  const gaps = [...busy].filter((key) => key.startsWith(start));
  if (gaps.length === 0) return [{ range: { prefix }, count: own.size }];
  const runs: ByteString[][] = [[]];
  for (const key of [...own.keys(), ...gaps].sort()) {
    if (busy.has(key)) runs.push([]);
    else if (key.startsWith(start)) runs.at(-1)?.push(key);
  }
  return runs.flatMap((run) => {
    const [first] = run;
    if (first === undefined) return [];
    const rangeEnd = arrayFromBytes(`${run.at(-1)}\0` as ByteString);
    return { range: { key: arrayFromBytes(first), rangeEnd }, count: run.length };
  });
}

/** Returns the new value of each change; undefined for a delete. @throws Error if a value is not the one that was compared. */
export async function newValues(
  changes: readonly Change[],
  target: Target,
): Promise<(Uint8Array | undefined)[]> {
  const puts = changes.filter(({ type }) => type !== 'delete');
  const values = new Map<Change, Uint8Array | undefined>();
  // A target may read them in one transaction.
  for (const some of transactionsOf(puts, operationsBehindGateway)) {
    const read = await target.values(some.map(({ key }) => key));
    for (const [at, change] of some.entries()) values.set(change, read[at]);
  }
  const modified = puts
    .filter((change) => values.get(change) === undefined)
    .map(({ key }) => printable(key));
  if (modified.length > 0)
    throw new Error(
      `the new value has changed since the difference was shown: ${listed(modified, ', ')}`,
    );
  return changes.map((change) => values.get(change));
}
