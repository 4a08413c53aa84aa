/**
 * Builds the comparison of current and desired keys for each bulk operation. The CLI uses the same
 * comparisons.
 */

import type { Client } from '@lockstep/client';
import { messageOf } from '@lockstep/client/internal';
import {
  type ByteString,
  bytesFromArray,
  noLease,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { isReserved } from '@lockstep/config/internal';
import {
  bytesOfText,
  type Change,
  type Comparison,
  type Difference,
  inKeyOrder,
  isMetadataChange,
  keyIn,
  overlap,
  planOf,
  StoredKeys,
} from '@lockstep/editing';
import type { DocumentFormat } from '@lockstep/editing/formats';
import { copyComparison, revertComparison } from '@lockstep/editing/moves';
import { DocumentFile, type OtherKeys } from '@lockstep/editing/read';
import { keyText } from '../page/key-text.ts';

export type BulkOperation =
  | {
      readonly kind: 'copy' | 'rename' | 'import' | 'delete' | 'restore' | 'revert';
      /**
       * The source folder, or a key if `exact` is set. For an import, the default destination
       * folder.
       */
      readonly from: string;
      readonly exact?: boolean;
      /** For `revert`: the change to undo. For the `restore` of a key: the version to return to. */
      readonly revision?: number;
    }
  | { readonly kind: 'undo'; readonly comparison: Comparison };

export const formatLabels: Readonly<Record<DocumentFormat, string>> = {
  json: 'JSON',
  yaml: 'YAML',
  env: '.env',
};

/** What the user has entered. */
export interface TransferChoices {
  readonly to: string;
  readonly others: OtherKeys;
  readonly text: string;
  readonly format: DocumentFormat;
  /** For `restore`: the time to return to, in milliseconds since the Unix epoch. */
  readonly time: number | undefined;
  /** The revision to restore, used instead of `time` if the store has no timestamps. */
  readonly revision?: number | undefined;
  /** Whether to restore the keys that still have history, if others don't. */
  readonly isPartial: boolean;
}

/** Returns the folder or key that an operation writes to. */
export function targetOf(job: BulkOperation, { to }: TransferChoices): string {
  const isKey = job.kind !== 'undo' && job.exact === true;
  return isKey || to === '' || to.endsWith('/') ? to : `${to}/`;
}

/**
 * Returns the comparison for an operation, or undefined while the user's input is incomplete.
 * @param note called with each remark about what is not written.
 * @throws Error for invalid choices.
 */
export async function comparisonOf(
  client: Client,
  job: BulkOperation,
  choices: TransferChoices,
  note: (text: string) => void,
): Promise<Comparison | undefined> {
  if (job.kind === 'undo') return job.comparison;
  const { kind, from, exact = false } = job;
  const { others, text, format } = choices;
  const to = targetOf(job, choices);
  const noteSkipped = (key: Uint8Array): void =>
    note(`${keyText(bytesFromArray(key))} is skipped because it belongs to a running program.`);
  const noteOf = (sentence: string): void =>
    note(`${sentence.charAt(0).toUpperCase()}${sentence.slice(1)}.`);
  if (kind === 'delete') return deleteComparison(from, noteSkipped);
  if (kind === 'restore' || kind === 'revert')
    return reversalComparison(client, job, choices, noteOf);
  if (kind === 'import') {
    if (text.trim() === '') return undefined;
    const file = readFile(text, format, to);
    if (file.isEmpty) throw new Error('the file contains no values');
    for (const text of file.notes) noteOf(text);
    return file.comparison(client, others, noteOf);
  }
  if (to === from || (exact && to === '')) return undefined;
  if (overlap(from, to, exact))
    throw new Error('one of these folders is inside the other; choose a different name');
  return copyComparison(client, {
    from,
    to,
    exact,
    renames: kind === 'rename',
    deletes: others === 'delete',
    note: noteOf,
  });
}

/** @throws Error for invalid text, which names the format that can read it, if any. */
function readFile(text: string, format: DocumentFormat, prefix: string): DocumentFile {
  const bytes = bytesOfText(text);
  const isValidAs = (other: DocumentFormat): boolean => {
    try {
      return !new DocumentFile(bytes, other, prefix).isEmpty;
    } catch {
      return false;
    }
  };
  try {
    return new DocumentFile(bytes, format, prefix);
  } catch (error) {
    // YAML would accept many mistakes in JSON, with another meaning.
    const others = /^\s*\{/.test(text) ? (['json'] as const) : (['env', 'yaml'] as const);
    const other = others.find((one) => one !== format && isValidAs(one));
    if (other === undefined) throw error;
    throw new Error(`${messageOf(error)}; if this is ${formatLabels[other]}, select that format`);
  }
}

/** Compares as `lockstep revert` does with `--at` or `--change`. A restore leaves schemas alone. */
async function reversalComparison(
  client: Client,
  { kind, from, exact, revision }: Exclude<BulkOperation, { kind: 'undo' }>,
  { time, revision: chosen, isPartial }: Pick<TransferChoices, 'time' | 'revision' | 'isPartial'>,
  note: (sentence: string) => void,
): Promise<Comparison | undefined> {
  const until = kind === 'revert' ? revision : undefined;
  const moment = until !== undefined ? until - 1 : (revision ?? chosen ?? (time && new Date(time)));
  if (!moment) return undefined;
  const selector = exact ? { key: from } : { prefix: from };
  const request = { selector, moment, until, isPartial, note };
  const comparison = await revertComparison(client, request);
  if (kind === 'revert') return comparison;
  const isSchemaChange = (one: Difference): boolean =>
    isReserved(textFromBytes(bytesFromArray(keyIn(one))) ?? '');
  return { ...comparison, includes: (one) => !isSchemaChange(one) && comparison.includes(one) };
}

/**
 * Returns whether a restore might change type metadata as well as values. Returns true if unsure.
 */
export async function mayChangeTypes(
  client: Client,
  job: Exclude<BulkOperation, { kind: 'undo' }>,
): Promise<boolean> {
  try {
    const comparison = await reversalComparison(
      client,
      job,
      { time: undefined, isPartial: false },
      () => {},
    );
    return (
      comparison === undefined ||
      (await planOf(client, comparison, () => {})).changes.some(isMetadataChange)
    );
  } catch {
    return true;
  }
}

function deleteComparison(prefix: string, noteSkipped: (key: Uint8Array) => void): Comparison {
  return {
    selectors: [{ prefix }],
    target: { async *pairs() {}, values: async () => [] },
    includes: ({ current }) => {
      if (current !== undefined && current.lease !== noLease) noteSkipped(current.keyBytes);
      return current?.lease === noLease;
    },
  };
}

/**
 * Returns the comparison that undoes a bulk operation, by returning the written keys to their state
 * before `revisions`. Other keys are left alone. Comparing fails if someone has since deleted one
 * of the written keys, or given it another value.
 */
export function undoComparison(
  client: Client,
  { selectors }: Comparison,
  written: readonly Change[],
  revisions: readonly number[],
): Comparison {
  const revision = (revisions[0] ?? 1) - 1;
  const changes = new Map(written.map((change) => [bytesFromArray(change.key), change]));
  const parts = inKeyOrder(selectors).map(
    (selector) => new StoredKeys(client, { selector, revision }),
  );
  let ownValues: ReadonlyMap<ByteString, ByteString> = new Map();
  return {
    selectors,
    target: {
      async *pairs() {
        // A comparison reads the first pair before it calls `includes`, which cannot await.
        ownValues = await overwrittenValues(client, selectors, changes, revisions);
        for (const part of parts)
          for await (const pair of part.pairs())
            if (changes.has(bytesFromArray(pair.key))) yield pair;
      },
      // Any of the readers can look up any key at that revision, so use the first.
      values: async (wanted) => (await parts[0]?.values(wanted)) ?? [],
    },
    includes: (one) => {
      const key = keyIn(one);
      const own = changes.get(bytesFromArray(key));
      if (own === undefined) return false;
      const { current } = one;
      if (current ? revisions.includes(current.modRevision) : own.type === 'delete') return true;
      if (current && ownValues.get(bytesFromArray(key)) === bytesFromArray(current.valueBytes))
        return true;
      // Recent changes can merge type metadata, whereas restoring it would drop newer types.
      throw new Error(
        isMetadataChange({ key })
          ? 'this document has been modified since your change; undo it from Recent changes instead'
          : `nothing was written because ${keyText(bytesFromArray(key))} has been ${current ? 'modified' : 'deleted'} since your change`,
      );
    },
  };
}

/** Returns the values that `revisions` wrote, for only those keys that have been written again. */
async function overwrittenValues(
  client: Client,
  selectors: Comparison['selectors'],
  changes: ReadonlyMap<ByteString, Change>,
  revisions: readonly number[],
): Promise<ReadonlyMap<ByteString, ByteString>> {
  const values = new Map<ByteString, ByteString>();
  for (const selector of selectors) {
    const overwritten = new Set<ByteString>();
    for await (const { keyBytes, modRevision } of client.scan(selector, { keysOnly: true })) {
      const key = bytesFromArray(keyBytes);
      if (changes.has(key) && !revisions.includes(modRevision)) overwritten.add(key);
    }
    if (overwritten.size === 0) continue;
    for await (const kv of client.scan(selector, { revision: revisions.at(-1) ?? 0 })) {
      const key = bytesFromArray(kv.keyBytes);
      if (overwritten.has(key) && revisions.includes(kv.modRevision))
        values.set(key, bytesFromArray(kv.valueBytes));
    }
  }
  return values;
}
