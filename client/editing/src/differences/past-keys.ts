import {
  type Client,
  CompactedError,
  KeyHistory,
  type KeyValue,
  type PastChunk,
  type WatchEvent,
  type WatchSelector,
} from '@lockstep/client';
import {
  changedKinds,
  describedBy,
  describedFolder,
  foldersAbove,
  isAlwaysText,
  jobOfKey,
  joined,
  type Shape,
  shapeName,
  shapeText,
  typeOf,
  valueIn,
} from '@lockstep/client/internal';
import {
  arrayFromBytes,
  type ByteString,
  bytesFromArray,
  noLease,
} from '@lockstep/client/protocol';
import { bytesOfText, compareBytes } from '../bytes.ts';
import { listed, printable, textOf } from '../printable.ts';
import {
  type Comparison,
  type Difference,
  isOfShape,
  isRecordAmong,
  keyIn,
  type Range,
  sideBySide,
  type Target,
  withValues,
} from './difference.ts';
import { StoredKeys, type StoredPair } from './stored-keys.ts';
import {
  currentKey,
  doubtOfWrite,
  fixedAbove,
  Kinds,
  type ReadKey,
  retypedBy,
  type Shapes,
  shapesAbove,
  shapesAmong,
} from './stored-shapes.ts';

export interface RevertRequest {
  readonly selector: Range;
  /** A revision or a time. */
  readonly moment: number | Date;
  /** Undo only what was changed from the moment until this revision. */
  readonly until?: number | undefined;
  /** Selects the revisions of the change, if others lie between them. */
  readonly isOwn?: ((revision: number) => boolean) | undefined;
  /** Whether to reset the known keys if the store no longer knows all. */
  readonly isPartial: boolean;
  /** Called with a sentence for each key that stays as it is, and for keys that may be missing. */
  note(sentence: string): void;
}

/** The store no longer knows all keys of a moment. */
export class ForgottenError extends Error {}

/** Compares keys with their values and types at an earlier moment. */
export async function revertComparison(
  client: Client,
  request: RevertRequest,
): Promise<Comparison> {
  const { selector, until } = request;
  const { revision } = (await client.range(selector, { countOnly: true })).header;
  const target = new PastKeys(new KeyHistory(client), request);
  const now = new StoredKeys(client, { selector, revision });
  // The shapes above the range are not reset, and neither is a shape with later changes.
  const inside = 'key' in selector ? `${selector.key}.` : selector.prefix;
  const home = 'key' in selector ? (foldersAbove(inside).at(-1) ?? '') : selector.prefix;
  let undone: Set<ByteString> | undefined;
  if (until !== undefined) {
    const changed = new PastKeys(new KeyHistory(client), { ...request, moment: until });
    const from = 'key' in selector ? '' : home;
    undone = await keysToUndo(
      await withTypes(target, (key) => target.earlierValue(key), inside, from),
      await withTypes(changed, (key) => changed.earlierValue(key), inside, from),
      await withTypes(now, currentKey(client, revision), inside, from),
      await keysOfOthers(client, request),
    );
  }
  const isWanted = (key: Uint8Array): boolean => undone?.has(bytesFromArray(key)) !== false;
  const comparison: Comparison<StoredPair> = {
    selectors: [selector],
    revision,
    retypedBy,
    target: {
      // Later changes of other keys do not matter.
      async *pairs() {
        for await (const pair of target.pairs()) if (isWanted(pair.key)) yield pair;
      },
      values: (keys) => target.values(keys),
    },
    includes: (one) => isWanted(keyIn(one)) && target.includes(one),
  };
  const past = await shapesAmong(target.pairs());
  const shapes: Shapes = await shapesAbove(currentKey(client, revision), inside);
  for (const [source, isReset] of [
    [await shapesAmong(now.pairs()), false],
    [past, true],
  ] as const) {
    for (const [folder, shape] of source)
      if (isWanted(bytesOfText(folder + shapeName)) === isReset) shapes.set(folder, shape);
  }
  const earlier = new Map([
    ...(await shapesAbove((key) => target.earlierValue(key), inside)),
    ...past,
  ]);
  const keys = new Set<string>();
  for await (const [key] of textsOf(comparison.target)) keys.add(key);
  const restored = partOfLostDocument(earlier, shapes, home, keys);
  if (restored !== undefined) shapes.set(home, restored);
  const [before, after] = [
    new Kinds(earlier),
    new Kinds(shapes, { fixed: await fixedAbove(client, shapes, home) }),
  ];
  const staying = new Set(keys);
  if (until !== undefined)
    for await (const [key] of textsOf(now)) if (!isWanted(bytesOfText(key))) staying.add(key);
  after.forget((key) => 'prefix' in selector && key.startsWith(home) && !staying.has(key));
  after.restoreNames(earlier, keys);
  let isInDoubt = false;
  for await (const [key, text] of textsOf(comparison.target)) {
    const kind = before.of(key, 'key' in selector ? '' : home);
    isInDoubt ||= kind === undefined && !isAlwaysText(text);
    after.keep(key, text, kind, home);
  }
  const doubt = isInDoubt ? await doubtOfWrite(client, [inside]) : undefined;
  if (doubt !== undefined) request.note(doubt);
  const texts = restored === undefined ? [] : [[home + shapeName, shapeText(restored)] as const];
  return withValues(comparison, new Map([...texts, ...after.corrected()]));
}

/** Returns a shape for the folder `home`, if only a document above it knew its keys, and that is gone. */
function partOfLostDocument(
  earlier: Shapes,
  now: Shapes,
  home: string,
  keys: ReadonlySet<string>,
): Shape | undefined {
  const [was, is] = [earlier, now].map((shapes) =>
    describedBy(
      new Map([...shapes].filter(([folder]) => folder !== home && home.startsWith(folder))),
      home,
    ),
  );
  if (was === undefined || is !== undefined) return undefined;
  const names = changedKinds(was.names, (path, kind) => (keys.has(home + path) ? kind : undefined));
  const own = now.get(home);
  return names.size === 0
    ? undefined
    : own === undefined
      ? { ...was, names }
      : joined({ ...was, names }, own);
}

/** Yields the keys and values that can be part of a document. */
async function* textsOf(target: Pairs): AsyncGenerator<readonly [string, string]> {
  for await (const pair of target.pairs()) {
    const [key, text] = [textOf(pair.key), textOf(pair.value)];
    if (
      key !== undefined &&
      text !== undefined &&
      pair.lease === noLease &&
      describedFolder(key) === undefined
    )
      yield [key, text];
  }
}

type Pairs = Pick<Target<StoredPair>, 'pairs'>;

/** Returns the pairs with the type after each value, so that a change of only the type is a difference. */
async function withTypes(keys: Pairs, read: ReadKey, inside: string, home: string): Promise<Pairs> {
  const kinds = new Kinds(
    new Map([...(await shapesAbove(read, inside)), ...(await shapesAmong(keys.pairs()))]),
  );
  return {
    async *pairs() {
      for await (const pair of keys.pairs()) {
        const [key, text] = [textOf(pair.key), textOf(pair.value)];
        if (key === undefined || text === undefined) yield pair;
        else
          yield {
            ...pair,
            value: bytesOfText(`${text} ${typeOf(valueIn(text, kinds.of(key, home)))}`),
          };
      }
    },
  };
}

/**
 * Returns the keys that other clients have written between the revisions of a change.
 * @throws Error if the change has written one of them, too.
 */
async function keysOfOthers(
  client: Client,
  { selector, moment, until = 0, isOwn }: RevertRequest,
): Promise<Set<ByteString>> {
  const [own, keys] = [new Set<ByteString>(), new Set<ByteString>()];
  let before: WatchEvent | undefined;
  for (let more = isOwn !== undefined; more; ) {
    const page = await new KeyHistory(client).changes(selector, {
      before,
      keysOnly: true,
      limit: 100_000,
    });
    for (const { revision, kv } of page.events)
      if (revision > Number(moment) && revision <= until)
        (isOwn?.(revision) ? own : keys).add(bytesFromArray(kv.keyBytes));
    before = page.events.at(-1);
    more = page.more && (before?.revision ?? 0) > Number(moment);
  }
  refuseChangedAgain([...keys].filter((key) => own.has(key)).map(arrayFromBytes));
  return keys;
}

/** @throws Error unless all of the keys are shapes. */
function refuseChangedAgain(keys: readonly Uint8Array[]): void {
  const ofValues = keys.filter((key) => !isOfShape({ key }));
  if (ofValues.length === 0) return;
  throw new Error(
    `nothing was written, because these keys were changed again: ${listed(ofValues.map(printable), ', ')}`,
  );
}

/** Returns the keys that a change has written. @throws Error if one was changed again. */
async function keysToUndo(
  before: Pairs,
  after: Pairs,
  now: Pairs,
  ofOthers: ReadonlySet<ByteString>,
): Promise<Set<ByteString>> {
  const isEqual = (one?: Uint8Array, other?: Uint8Array): boolean =>
    one && other ? compareBytes(one, other) === 0 : one === other;
  const changed = new Map<ByteString, readonly [Uint8Array | undefined, Uint8Array | undefined]>();
  for await (const [old, recent] of sideBySide(before.pairs(), ({ key }) => key, after.pairs())) {
    const { key, lease } = old ?? (recent as StoredPair);
    if (
      lease === noLease &&
      !ofOthers.has(bytesFromArray(key)) &&
      !isEqual(old?.value, recent?.value)
    )
      changed.set(bytesFromArray(key), [old?.value, recent?.value]);
  }
  if (changed.size === 0)
    throw new Error(
      'that change has not changed these keys; "lockstep history KEY" prints the revisions',
    );
  const current = new Map<ByteString, Uint8Array>();
  for await (const { key, value } of now.pairs())
    if (changed.has(bytesFromArray(key))) current.set(bytesFromArray(key), value);
  const later = [...changed]
    .filter(([key, values]) => !values.some((value) => isEqual(value, current.get(key))))
    .map(([key]) => arrayFromBytes(key));
  refuseChangedAgain(later);
  for (const key of later) changed.delete(bytesFromArray(key));
  return new Set(changed.keys());
}

class PastKeys implements Target<StoredPair> {
  readonly #history: KeyHistory;
  readonly #request: RevertRequest;
  /** The keys whose earlier value is unknown. */
  readonly #unknown = new Set<string>();
  #isComplete = true;

  constructor(history: KeyHistory, request: RevertRequest) {
    this.#history = history;
    this.#request = request;
  }

  async *pairs(): AsyncGenerator<StoredPair, void, undefined> {
    for await (const chunk of this.#chunks(this.#request.selector)) {
      this.#check(chunk);
      for (const { keyBytes: key, valueBytes: value, lease } of chunk.kvs) {
        if (!isRecordAmong([this.#request.selector], { key, value })) yield { key, value, lease };
      }
    }
  }

  values(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(
      keys.map(async (key) => (await this.#chunks({ key }).next()).value?.kvs[0]?.valueBytes),
    );
  }

  /** Returns the earlier value of a key outside the range, if it is known. */
  async earlierValue(key: string): Promise<Uint8Array | undefined> {
    return (await this.values([bytesOfText(key)]))[0];
  }

  includes({ type, current, target }: Difference<StoredPair>): boolean {
    if (current !== undefined && current.lease !== noLease) {
      if (type === 'change')
        this.#request.note(
          `skipped ${printable(current.keyBytes)}, which has the lease ${current.lease}`,
        );
      return false;
    }
    if (type === 'delete') return !this.#unknown.has(current.keyBytes.join());
    if (type === 'change' || target.lease === noLease) return true;
    // Without its lease, the key of a process that has ended would stay for ever.
    this.#request.note(`skipped ${printable(target.key)}, which had the lease ${target.lease}`);
    return false;
  }

  async *#chunks(selector: WatchSelector): AsyncGenerator<PastChunk, undefined, undefined> {
    const { moment } = this.#request;
    try {
      yield* this.#history.at(selector, moment);
    } catch (error) {
      if (!(error instanceof CompactedError) || error.compactRevision === 0) throw error;
      throw new Error(
        `revision ${moment} is compacted; the oldest revision that is left is ${error.compactRevision}`,
      );
    }
  }

  /** @throws ForgottenError */
  #check({ unknown, complete }: PastChunk): void {
    for (const kv of unknown) {
      this.#unknown.add(kv.keyBytes.join());
      // A job writes its record so often that the history may not reach back far.
      if (jobOfKey(kv.wireKey) !== undefined && 'prefix' in this.#request.selector) continue;
      // The store does not keep the history of keys with a lease.
      if (kv.lease === '0') this.#forgotten(startOf(kv), ', so it stays as it is');
    }
    if (!complete && this.#isComplete)
      this.#forgotten('keys that were deleted since may be missing');
    this.#isComplete &&= complete;
  }

  #forgotten(what: string, consequence = ''): void {
    const { moment, isPartial, note } = this.#request;
    if (isPartial) return note(what + consequence);
    const when = moment instanceof Date ? 'that time' : `revision ${moment}`;
    throw new ForgottenError(`the store no longer knows the keys of ${when}: ${what}`);
  }
}

function startOf({ keyBytes, modRevision }: KeyValue): string {
  return `the history of ${printable(keyBytes)} starts at revision ${modRevision}`;
}
