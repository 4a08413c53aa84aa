import { type Client, type KeyValue, type Operation, op } from '@lockstep/client';
import {
  type ByteString,
  bytesFromArray,
  describedFolder,
} from '@lockstep/client/internal/protocol';
import { recordFilter } from '@lockstep/config/internal';
import { bytesOfText, compareBytes } from '../bytes.ts';
import { textOf } from '../printable.ts';

/** A key and its desired value. */
export interface TargetPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The desired state of a key range. */
export interface Target<Pair extends TargetPair = TargetPair> {
  /** Yields the pairs in byte order of their keys. */
  pairs(): AsyncIterable<Pair>;
  /**
   * Reads values again, so that they need not stay in memory. A value that is gone or has changed
   * is undefined.
   */
  values(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]>;
}

export type Difference<Pair extends TargetPair = TargetPair> =
  | { readonly type: 'add'; readonly current: undefined; readonly target: Pair }
  | { readonly type: 'change'; readonly current: KeyValue; readonly target: Pair }
  | { readonly type: 'delete'; readonly current: KeyValue; readonly target: undefined };

/** A planned write to one key: a {@link Difference} that keeps only the size of its value. */
export interface Change {
  readonly type: Difference['type'];
  readonly key: Uint8Array;
  /** The revision of the key when it was compared; 0 if it did not exist. */
  readonly modRevision: number;
  readonly hasLease: boolean;
  /** The size of the new value. */
  readonly bytes: number;
  /** The size of the write in a request, with its quotes and escapes. */
  readonly wireBytes: number;
  /**
   * A temporary value for a type metadata key, used midway through a multi-transaction edit. It is
   * not part of the target.
   */
  readonly interim?: Uint8Array;
}

export type Range = { readonly key: string } | { readonly prefix: string };

export function startOf(range: Range): string {
  return 'key' in range ? range.key : range.prefix;
}

export function isIn(range: Range, key: string): boolean {
  return 'key' in range ? range.key === key : key.startsWith(range.prefix);
}

/**
 * Returns whether two prefixes, or two keys, select common keys, so that a copy would be part of
 * its source.
 */
export function overlap(from: string, to: string, exact: boolean): boolean {
  return exact ? from === to : from.startsWith(to) || to.startsWith(from);
}

export interface Comparison<Pair extends TargetPair = TargetPair> {
  /** The key ranges to compare, which must not overlap. */
  readonly selectors: readonly Range[];
  readonly target: Target<Pair>;
  /** The revision of the keys from which the target was made. Default: the current one. */
  readonly revision?: number | undefined;
  /**
   * True to ignore a change in indentation as long as all values, types and positions are the same.
   */
  readonly ignoresForm?: boolean | undefined;
  /** A human-readable summary of the changes to type metadata. */
  readonly retyped?: readonly TypeChange[] | undefined;
  /** True if the target is a JSON, YAML or `.env` file, which can tell `{}` from a missing map. */
  readonly isOfFile?: boolean | undefined;
  /**
   * Keys that an imported file lacks. The plan must not be written until the user has chosen to
   * keep or delete them.
   */
  readonly leftovers?: readonly string[] | undefined;
  /** Selects the differences to show and write. */
  includes(difference: Difference<Pair>): boolean;
}

/** A key whose type changes, or a folder whose exported file will be formatted differently. */
export interface TypeChange {
  readonly key: string;
  /** For example `text to number`. */
  readonly how: string;
  /** True if the key's text is unchanged, so it is not listed among the changes. */
  readonly keepsText: boolean;
}

/** The state that must be unchanged for a write to go ahead. */
export interface Baseline {
  revision: number;
  /** Maps each key that already has its target value to its modRevision. */
  readonly kept: Map<ByteString, number>;
}

/** The differences shown to the user, which must still be accurate when they are written. */
export interface Plan extends Baseline {
  readonly comparison: Comparison;
  /** All keys to write, including type metadata, which users see only as {@link retyped}. */
  readonly changes: readonly Change[];
  readonly retyped: readonly TypeChange[];
  readonly transactions: readonly (readonly Change[])[];
  readonly capacity: RequestLimits;
  /**
   * The store's lineage when the plan was made. It changes if the store is restored or replaced,
   * which invalidates the plan's revisions.
   */
  readonly history: object | undefined;
}

/** The store's limits for a single request. */
export interface RequestLimits {
  readonly requestBytesMax: number;
  readonly txnOperationsMax: number;
}

export function inKeyOrder(selectors: readonly Range[]): Range[] {
  return selectors.toSorted((one, other) =>
    compareBytes(bytesOfText(startOf(one)), bytesOfText(startOf(other))),
  );
}

/**
 * Returns a predicate that recognizes running programs' state records, which edits must leave
 * alone. Call it in key order.
 */
export function recordFilterFor(selectors: readonly Range[]): (pair: TargetPair) => boolean {
  const filters = selectors.map((range) => ({ range, isRecord: recordFilter(startOf(range)) }));
  return ({ key, value }) => {
    const name = textOf(key) ?? '';
    return filters.find(({ range }) => isIn(range, name))?.isRecord(name, textOf(value)) === true;
  };
}

/**
 * Yields the included differences between one revision of the store and the target, in byte order
 * of the keys.
 */
export async function* differencesOf<Pair extends TargetPair>(
  client: Client,
  { selectors, target, includes, revision = 0 }: Comparison<Pair>,
  compared: Baseline = { revision, kept: new Map() },
): AsyncGenerator<Difference<Pair>, void, undefined> {
  compared.revision = revision;
  const isRecord = recordFilterFor(selectors);
  for await (const [current, wanted] of joinByKey(
    scanAll(client, selectors, compared),
    ({ keyBytes }) => keyBytes,
    target.pairs(),
  )) {
    const sides = [current && { key: current.keyBytes, value: current.valueBytes }, wanted];
    if (sides.some((pair) => pair && isRecord(pair))) continue;
    const difference = differenceOf(current, wanted);
    if (difference === undefined)
      current && compared.kept.set(bytesFromArray(current.keyBytes), current.modRevision);
    else if (includes(difference)) yield difference;
  }
}

/** Reads ranges at a single revision. Revision 0 is replaced with the revision actually read. */
export async function* scanAll(
  client: Client,
  selectors: readonly Range[],
  at: { revision: number },
  keysOnly = false,
): AsyncGenerator<KeyValue, void, undefined> {
  for (const selector of inKeyOrder(selectors)) {
    const scan = client.scan(selector, { revision: at.revision, keysOnly });
    yield* scan;
    at.revision = scan.revision ?? at.revision;
  }
}

function differenceOf<Pair extends TargetPair>(
  current: KeyValue | undefined,
  target: Pair | undefined,
): Difference<Pair> | undefined {
  if (target === undefined) return current && { type: 'delete', current, target };
  if (current === undefined) return { type: 'add', current, target };
  return compareBytes(current.valueBytes, target.value) === 0
    ? undefined
    : { type: 'change', current, target };
}

/** Performs a full outer join of two inputs that are sorted by key, in byte order. */
export async function* joinByKey<Left, Right extends TargetPair>(
  lefts: AsyncIterable<Left> | Iterable<Left>,
  keyOf: (left: Left) => Uint8Array,
  rightItems: AsyncIterable<Right>,
): AsyncGenerator<readonly [Left | undefined, Right | undefined], void, undefined> {
  const others = rightItems[Symbol.asyncIterator]();
  try {
    let right = await next(others);
    for await (const left of lefts) {
      for (
        ;
        right !== undefined && compareBytes(right.key, keyOf(left)) < 0;
        right = await next(others)
      )
        yield [undefined, right];
      const isBoth = right !== undefined && compareBytes(right.key, keyOf(left)) === 0;
      yield [left, isBoth ? right : undefined];
      if (isBoth) right = await next(others);
    }
    for (; right !== undefined; right = await next(others)) yield [undefined, right];
  } finally {
    await others.return?.();
  }
}

/**
 * Returns a comparison with the given target values, even for keys outside its ranges. Undefined
 * deletes a key.
 */
export function withValues<Pair extends TargetPair>(
  comparison: Comparison<Pair>,
  values: ReadonlyMap<string, string | undefined>,
): Comparison {
  const { selectors, target, includes } = comparison;
  const isInside = (key: string): boolean => selectors.some((one) => isIn(one, key));
  const isOverridden = (key: Uint8Array): boolean => values.has(textOf(key) ?? '\0');
  const overrideOf = (key: Uint8Array): Uint8Array | undefined => {
    const text = values.get(textOf(key) ?? '');
    return text === undefined ? undefined : bytesOfText(text);
  };
  const keys = [...values.keys()].map(bytesOfText).sort(compareBytes);
  return {
    ...comparison,
    selectors: [
      ...selectors,
      ...[...values.keys()].filter((key) => !isInside(key)).map((key) => ({ key })),
    ],
    target: {
      async *pairs() {
        for await (const [key, pair] of joinByKey(keys, (one) => one, target.pairs())) {
          const value = key && overrideOf(key);
          if (key === undefined) yield pair as Pair;
          else if (value !== undefined) yield { key, value };
        }
      },
      async values(wanted) {
        const others = wanted.filter((key) => !isOverridden(key));
        const read = (others.length === 0 ? [] : await target.values(others))[Symbol.iterator]();
        return wanted.map((key) => (isOverridden(key) ? overrideOf(key) : read.next().value));
      },
    },
    includes: (difference) =>
      isOverridden(keyIn(difference)) || includes(difference as Difference<Pair>),
  };
}

export function keyIn({ current, target }: Difference): Uint8Array {
  return current?.keyBytes ?? target?.key ?? new Uint8Array();
}

export function isMetadataChange({ key }: Pick<Change, 'key'>): boolean {
  return describedFolder(textOf(key) ?? '') !== undefined;
}

export function changeOf(difference: Difference): Change {
  const { type, current, target } = difference;
  const written = {
    type,
    key: keyIn(difference),
    hasLease: current !== undefined && current.lease !== '0',
  };
  return {
    ...written,
    modRevision: current?.modRevision ?? 0,
    bytes: target?.value.length ?? 0,
    wireBytes: bytesOfText(JSON.stringify(writeOf(written, target?.value).wire)).length + 1,
  };
}

export function writeOf(
  { type, key, hasLease }: Pick<Change, 'type' | 'key' | 'hasLease'>,
  value: Uint8Array | undefined,
): Operation<{ readonly revision: number }> {
  if (type === 'delete' || value === undefined) return op.delete(key);
  return op.put(key, value, { ignoreLease: hasLease });
}

async function next<Item>(from: AsyncIterator<Item>): Promise<Item | undefined> {
  const { done, value } = await from.next();
  return done === true ? undefined : value;
}
