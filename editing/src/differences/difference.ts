import type { Client, KeyValue, WatchSelector } from '@lockstep/client';
import { compareBytes } from '../bytes.ts';

/** A key with the value that it should have. */
export interface TargetPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The state that a range of keys should have. */
export interface Target<Pair extends TargetPair = TargetPair> {
  /** Yields the pairs in byte order of their keys. */
  pairs(): AsyncIterable<Pair>;
  /** Reads values again, so that they need not stay in memory. A value that is gone or has changed is undefined. */
  values(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]>;
}

export type Difference<Pair extends TargetPair = TargetPair> =
  | { readonly type: 'add'; readonly current: undefined; readonly target: Pair }
  | { readonly type: 'change'; readonly current: KeyValue; readonly target: Pair }
  | { readonly type: 'delete'; readonly current: KeyValue; readonly target: undefined };

/** A difference without its values. */
export interface Change {
  readonly type: Difference['type'];
  readonly key: Uint8Array;
  /** The revision of the key when it was compared; 0 if it did not exist. */
  readonly modRevision: number;
  readonly hasLease: boolean;
  /** The size of the new value. */
  readonly bytes: number;
}

export interface Comparison<Pair extends TargetPair = TargetPair> {
  /** In the order of their keys, without overlaps. */
  readonly selectors: readonly WatchSelector[];
  readonly target: Target<Pair>;
  /** Selects the differences to show and write. */
  includes(difference: Difference<Pair>): boolean;
}

/** Yields the included differences between the store and the target, in byte order of the keys. */
export async function* differencesOf<Pair extends TargetPair>(
  client: Client,
  { selectors, target, includes }: Comparison<Pair>,
): AsyncGenerator<Difference<Pair>, void, undefined> {
  for await (const difference of differences(scanAll(client, selectors), target.pairs())) {
    if (includes(difference)) yield difference;
  }
}

async function* scanAll(
  client: Client,
  selectors: readonly WatchSelector[],
): AsyncGenerator<KeyValue, void, undefined> {
  for (const selector of selectors) yield* client.scan(selector);
}

/** Both inputs must be in byte order of their keys. */
async function* differences<Pair extends TargetPair>(
  current: AsyncIterable<KeyValue>,
  target: AsyncIterable<Pair>,
): AsyncGenerator<Difference<Pair>, void, undefined> {
  const stored = current[Symbol.asyncIterator]();
  const wanted = target[Symbol.asyncIterator]();
  try {
    let [left, right] = [await next(stored), await next(wanted)];
    while (left !== undefined || right !== undefined) {
      const order = orderOf(left, right);
      if (order < 0 && left !== undefined) {
        yield { type: 'delete', current: left, target: undefined };
      } else if (order > 0 && right !== undefined) {
        yield { type: 'add', current: undefined, target: right };
      } else if (left !== undefined && right !== undefined && !isEqual(left, right)) {
        yield { type: 'change', current: left, target: right };
      }
      if (order <= 0) left = await next(stored);
      if (order >= 0) right = await next(wanted);
    }
  } finally {
    await stored.return?.();
    await wanted.return?.();
  }
}

export function changeOf({ type, current, target }: Difference): Change {
  return {
    type,
    key: current?.keyBytes ?? target?.key ?? new Uint8Array(),
    modRevision: current?.modRevision ?? 0,
    hasLease: current !== undefined && current.lease !== '0',
    bytes: target?.value.length ?? 0,
  };
}

/** Returns for example "2 keys to add, 1 to delete". */
export function summary(changes: readonly Change[]): string {
  const parts = (['add', 'change', 'delete'] as const).flatMap((type) => {
    const count = changes.filter((change) => change.type === type).length;
    return count === 0 ? [] : [{ type, count }];
  });
  return parts
    .map(
      ({ type, count }, at) => `${count}${at > 0 ? '' : count === 1 ? ' key' : ' keys'} to ${type}`,
    )
    .join(', ');
}

async function next<Item>(from: AsyncIterator<Item>): Promise<Item | undefined> {
  const { done, value } = await from.next();
  return done === true ? undefined : value;
}

function orderOf(left: KeyValue | undefined, right: TargetPair | undefined): number {
  if (left === undefined) return 1;
  return right === undefined ? -1 : compareBytes(left.keyBytes, right.key);
}

function isEqual(left: KeyValue, right: TargetPair): boolean {
  return compareBytes(left.valueBytes, right.value) === 0;
}
