import {
  type Client,
  type Compare,
  compare,
  EvictedReplyError,
  LockstepError,
  type Operation,
  type Selector,
} from '@lockstep/client';
import { historyOf } from '@lockstep/client/internal';
import {
  arrayFromBytes,
  type ByteString,
  bytesFromArray,
  describedFolder,
} from '@lockstep/client/internal/protocol';
import { bytesOfText } from '../bytes.ts';
import { printable, shortList } from '../printable.ts';
import { type Change, type Plan, recordFilterFor, scanAll, writeOf } from './diff.ts';
import { batchBytesMax, batchesOf, isLarge, sizeOf } from './transactions.ts';

const conditionBytesMax = 32 * 1024;
const rangesMax = 100;
const attemptsMax = 50;

type Writes = readonly Operation<{ readonly revision: number }>[];

/**
 * Applies a plan unless another client has changed a key that the plan compared or would delete. If
 * two edits race, at most one succeeds.
 */
export class GuardedWrite {
  /** The revisions of the committed transactions. */
  readonly revisions: number[] = [];
  /** The number of keys written so far. */
  written = 0;
  readonly #client: Client;
  readonly #plan: Plan;
  /** Maps each key in the plan to its expected modRevision, or to 0 if it must not exist. */
  readonly #expected: Map<ByteString, number>;
  /** No relevant key has changed up to this revision. */
  #revision: number;
  /**
   * Unrelated keys that have changed, such as lock keys. Range conditions skip the gaps that
   * contain them.
   */
  readonly #unrelated = new Set<ByteString>();

  constructor(client: Client, plan: Plan) {
    this.#client = client;
    this.#plan = plan;
    this.#revision = plan.revision;
    this.#expected = new Map(plan.kept);
    for (const { key, modRevision } of plan.changes)
      this.#expected.set(bytesFromArray(key), modRevision);
  }

  /** @throws Error listing the keys that have changed, or any write error. */
  async run(signal?: AbortSignal): Promise<void> {
    // Check for concurrent changes up front, because range conditions don't detect deletions.
    await this.#verify(0);
    for (const changes of this.#plan.transactions) {
      signal?.throwIfAborted();
      if (historyOf(this.#client) !== this.#plan.history)
        throw new Error('the store was restored or lost its data after the diff was shown');
      const values = await readNewValues(changes, this.#plan);
      const success = changes.map((change, at) => writeOf(change, values[at]));
      const revision = await this.#write(changes, success);
      this.#revision = revision;
      this.revisions.push(revision);
      this.written += changes.filter(({ interim }) => interim === undefined).length;
      for (const { type, key } of changes)
        this.#expected.set(bytesFromArray(key), type === 'delete' ? 0 : revision);
    }
  }

  /** Describes how much was written before {@link run} failed. */
  progress(error: unknown): string {
    const { length } = this.#plan.changes;
    const count = `${this.written} of ${length} ${length === 1 ? 'key was' : 'keys were'} written`;
    if (!(error instanceof LockstepError && error.ambiguous)) return count;
    return this.written === 0 ? 'the change may have been written' : `at least ${count}`;
  }

  /**
   * Commits one transaction and returns its revision. Retries if only unrelated keys have changed.
   */
  async #write(changes: readonly Change[], success: Writes): Promise<number> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const { isWritten, revision } = await this.#commit(changes, success);
      if (isWritten) return revision;
      for (const key of await this.#verify(revision)) this.#unrelated.add(key);
    }
    throw new Error('other clients keep adding keys in the range being changed; try again later');
  }

  async #commit(
    changes: readonly Change[],
    success: Writes,
  ): Promise<{ readonly isWritten: boolean; readonly revision: number }> {
    try {
      const reply = await this.#client.txn({
        compare: this.#conditions(changes),
        success,
        large: isLarge(changes, this.#plan.capacity),
      });
      const own = reply.succeeded ? reply.results[0]?.revision : undefined;
      return { isWritten: reply.succeeded, revision: own ?? reply.header.revision };
    } catch (error) {
      // If the response was lost and too large for the store to retain, read the first key to
      // confirm the write. A failed transaction's response is small enough to be retained.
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

  /** Returns range conditions that detect newer keys, plus as many single-key conditions as fit. */
  #conditions(changes: readonly Change[]): Compare[] {
    const most = this.#plan.capacity.txnOperationsMax;
    const conditions = this.#plan.comparison.selectors
      .flatMap((one) =>
        'prefix' in one ? rangesToGuard(one.prefix, this.#expected, this.#unrelated) : [],
      )
      .sort((one, other) => other.count - one.count)
      .slice(0, Math.min(rangesMax, most))
      .map(({ range }) => compare.modRevision(range, '<', this.#revision + 1));
    const large = isLarge(changes, this.#plan.capacity);
    // New keys come last, because the range conditions already cover them.
    const own = changes
      .toSorted((one, other) => Number(one.type === 'add') - Number(other.type === 'add'))
      .map(({ key }) => bytesFromArray(key));
    let capacity = large ? conditionBytesMax : batchBytesMax(this.#plan.capacity) - sizeOf(changes);
    for (const [at, key] of [...own, ...this.#plan.kept.keys()].entries()) {
      // Don't count a changed key twice: `sizeOf(changes)` already includes its condition.
      const bytes = large || at >= own.length ? key.length : 0;
      capacity -= bytes;
      if (conditions.length >= most || (bytes > 0 && capacity < 0)) break;
      conditions.push(compare.modRevision(arrayFromBytes(key), '=', this.#expected.get(key) ?? 0));
    }
    return conditions;
  }

  /** Returns true if the key holds type metadata that may apply to a key in the plan. */
  #affectsTypes(key: ByteString): boolean {
    const folder = describedFolder(key);
    return (
      folder !== undefined &&
      this.#plan.changes.some((one) => bytesFromArray(one.key).startsWith(folder))
    );
  }

  /**
   * Returns the unrelated keys that changed up to `revision` (0 means now).
   * @throws Error if a relevant key changed.
   */
  async #verify(revision: number): Promise<ByteString[]> {
    const { selectors, includes } = this.#plan.comparison;
    const at = { revision };
    const others: ByteString[] = [];
    const left = new Set(
      [...this.#expected].flatMap(([key, revision]) => (revision === 0 ? [] : [key])),
    );
    const modified: string[] = [];
    const isRecord = recordFilterFor(selectors);
    for await (const current of scanAll(this.#client, selectors, at, true)) {
      const key = bytesFromArray(current.keyBytes);
      const expected = this.#expected.get(key);
      left.delete(key);
      const isOther = expected === undefined && current.modRevision > this.#revision;
      const isSetting = !isRecord({ key: current.keyBytes, value: new Uint8Array() });
      const matters = isOther
        ? this.#affectsTypes(key) ||
          (isSetting && includes({ type: 'delete', current, target: undefined }))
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
      `the store has changed since the diff was shown:\n  ${shortList(modified, '\n  ')}`,
    );
  }
}

/**
 * Returns the ranges to put conditions on: the whole folder or, if it contains unrelated keys that
 * have changed (`busy`), the runs of planned keys between them.
 */
function rangesToGuard(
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

/**
 * Returns the new value of each change; undefined for a delete.
 * @throws Error if a value is not the one that was compared.
 */
export async function readNewValues(
  changes: readonly Change[],
  { comparison: { target }, capacity }: Plan,
): Promise<(Uint8Array | undefined)[]> {
  const puts = changes.filter(({ type, interim }) => type !== 'delete' && interim === undefined);
  const values = new Map<Change, Uint8Array | undefined>();
  // Read the values in batches, because a target may fetch each batch in a single transaction.
  for (const some of batchesOf(puts, capacity)) {
    const read = await target.values(some.map(({ key }) => key));
    for (const [at, change] of some.entries()) values.set(change, read[at]);
  }
  const modified = puts
    .filter((change) => values.get(change) === undefined)
    .map(({ key }) => printable(key));
  if (modified.length > 0)
    throw new Error(
      `the new value has changed since the diff was shown: ${shortList(modified, ', ')}`,
    );
  return changes.map((change) => change.interim ?? values.get(change));
}
