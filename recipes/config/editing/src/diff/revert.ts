import {
  type Client,
  CompactedError,
  KeyHistory,
  type KeyValue,
  type PastChunk,
  type WatchEvent,
  type WatchSelector,
} from '@lockstep/client';
import { jobOfKey, readVisibleShape } from '@lockstep/client/internal';
import {
  arrayFromBytes,
  type ByteString,
  bytesFromArray,
  noLease,
  schemaKeyStart,
  shapeName,
} from '@lockstep/client/internal/protocol';
import { deniedAmong, isAlwaysText, typeOf } from '@lockstep/config/internal';
import { bytesOfText, compareBytes } from '../bytes.ts';
import {
  byName,
  type Entries,
  type FolderContent,
  filterEntries,
  isSameKind,
  typedValue,
} from '../entries/entries.ts';
import { mergeEntries, reorderedSections } from '../entries/entry-order.ts';
import {
  type Folder,
  hiddenTypesWarning,
  readEntries,
  settingsAmong,
  shapesAt,
} from '../entries/read-entries.ts';
import { writeEntries } from '../entries/write-entries.ts';
import { printable, shortList, textOf } from '../printable.ts';
import { remediable } from '../remedies.ts';
import {
  type Comparison,
  type Difference,
  isMetadataChange,
  joinByKey,
  keyIn,
  type Range,
  recordFilterFor,
  type Target,
  withValues,
} from './diff.ts';
import { StoredKeys, type StoredPair } from './stored-keys.ts';
import { mayWrite } from './transactions.ts';

export interface RevertRequest {
  readonly selector: Range;
  /** The revision or time to revert to. */
  readonly moment: number | Date;
  /** Undo only the changes between `moment` and this revision. */
  readonly until?: number | undefined;
  /**
   * Returns true for revisions that belong to the change being undone, rather than to interleaved
   * writes.
   */
  readonly isOwn?: ((revision: number) => boolean) | undefined;
  /** Whether to revert the known keys even if the history of others is gone. */
  readonly isPartial: boolean;
  /**
   * Called with a message for each key that is left unchanged, may be missing, or may lose its
   * type.
   */
  note(sentence: string): void;
}

/** The store no longer has the full history for the requested point in time. */
export class ForgottenError extends Error {}

/** Compares keys with their values and types at an earlier moment. */
export async function revertComparison(
  client: Client,
  request: RevertRequest,
): Promise<Comparison> {
  const { selector, until } = request;
  const { revision } = (await client.range(selector, { countOnly: true })).header;
  const target = new PastKeys(client, request);
  const past = await target.state();
  const keys = new StoredKeys(client, { selector, revision });
  const values = await settingsAmong(keys.pairs(), selector);
  const now = { keys, folder: await readEntries(selector, values, shapesAt(client, revision)) };
  const origin = past.folder;
  const comparison: Comparison<StoredPair> = {
    selectors: [selector],
    revision,
    target,
    includes: (one) => target.includes(one),
  };
  const keyOf = (name: string): Uint8Array => bytesOfText(origin.prefix + name);
  if (until === undefined) {
    target.warnOfHiddenTypes(origin, now.folder, () => true);
    const staying = filterEntries(now.folder.entries, ({ name }) =>
      target.hasForgotten(keyOf(name)),
    );
    const forms = new Map([...(staying.size > 0 ? now.folder.forms : []), ...origin.forms]);
    const entries = withKeptEntries(origin.entries, staying, now.folder.entries);
    return writeEntries(client, comparison, now.folder, { entries, forms, origin });
  }
  const changed = new PastKeys(client, { ...request, moment: until });
  const after = await changed.state();
  const undone = await keysToUndo(
    withTypes(past),
    withTypes(after),
    withTypes(now),
    await keysWrittenByOthers(client, request),
  );
  const schemas = await schemasToUndo(client, request, revision);
  if (
    undone.size + schemas.size + reorderedSections(origin.entries, after.folder.entries).length ===
    0
  )
    throw remediable(Error, 'that change did not affect these keys', { kind: 'see-history' });
  const isUndone = (key: Uint8Array): boolean => undone.has(bytesFromArray(key));
  const undoComparison: Comparison<StoredPair> = {
    ...comparison,
    target: {
      // Yield only the keys being undone, so that later changes to other keys are kept.
      async *pairs() {
        for await (const pair of target.pairs()) if (isUndone(pair.key)) yield pair;
      },
      values: (keys) => target.values(keys),
    },
    includes: (one) => isUndone(keyIn(one)) && target.includes(one),
  };
  target.warnOfHiddenTypes(origin, now.folder, (name) => isUndone(keyOf(name)));
  const wanted = withoutChange(
    origin,
    after.folder,
    now.folder,
    (name) => isUndone(keyOf(name)) && !target.hasForgotten(keyOf(name)),
  );
  return withValues(
    await writeEntries(client, undoComparison, now.folder, { ...wanted, origin }),
    schemas,
  );
}

/** Adds the entries that aren't being reverted to the earlier ones, in their current positions. */
function withKeptEntries(earlier: Entries, staying: Entries, now: Entries): Entries {
  if (staying.size === 0) return earlier;
  const places = [...now.keys()].flatMap((name) => staying.get(name) ?? earlier.get(name) ?? []);
  return mergeEntries(byName(places), earlier);
}

/** Returns the current content with the change from `before` to `after` undone. */
function withoutChange(
  before: Folder,
  after: Folder,
  now: Folder,
  isUndone: (name: string) => boolean,
): FolderContent {
  const earlier = [...before.entries.values()].flatMap((old) => {
    const [changed, entry] = [after.entries.get(old.name), now.entries.get(old.name)];
    const isUntouched =
      entry?.text === old.text &&
      changed?.text === old.text &&
      changed.document === entry.document &&
      isSameKind(changed.kind, entry.kind) &&
      typeOf(typedValue(old)) === typeOf(typedValue(entry));
    return isUndone(old.name) || isUntouched ? old : (entry ?? []);
  });
  const restored = byName(earlier);
  const present = byName(
    [...now.entries.values()].flatMap(
      (entry) => restored.get(entry.name) ?? (isUndone(entry.name) ? [] : entry),
    ),
  );
  const hasLaterOrder = reorderedSections(after.entries, now.entries).length > 0;
  const entries = hasLaterOrder ? mergeEntries(restored, present) : mergeEntries(present, restored);
  const used = new Set([...entries.values()].map(({ document }) => document));
  const forms = new Map(now.forms);
  for (const folder of new Set([...before.forms.keys(), ...after.forms.keys()])) {
    const form = before.forms.get(folder);
    const isReset = isUndone(folder + shapeName);
    if (form !== undefined && (isReset || !forms.has(folder))) forms.set(folder, form);
    else if (isReset && (folder === '' || !used.has(folder))) forms.delete(folder);
  }
  return { entries, forms };
}

/** Returns the previous values of the folder's schemas that a change wrote. */
async function schemasToUndo(
  client: Client,
  request: RevertRequest,
  revision: number,
): Promise<Map<string, string | undefined>> {
  const schemas = new Map<string, string | undefined>();
  const { selector: folder, moment, until = 0 } = request;
  if ('key' in folder || schemaKeyStart.startsWith(folder.prefix)) return schemas;
  const all = { prefix: schemaKeyStart + folder.prefix };
  const denied = await deniedAmong(client, [all, all.prefix]);
  if (denied.length === 2) return schemas;
  const selector = denied.length === 0 ? all : { key: all.prefix };
  const own = { ...request, selector, isPartial: true, note: () => {} };
  const [before, after] = [moment, until].map(
    (one) => new PastKeys(client, { ...own, moment: one }),
  ) as [PastKeys, PastKeys];
  const now = new StoredKeys(client, { selector, revision });
  for (const id of await keysToUndo(before, after, now, await keysWrittenByOthers(client, own))) {
    const key = arrayFromBytes(id);
    const [value] = await before.values([key]);
    if (before.hasForgotten(key)) continue;
    // A user who may write only the folder can still undo its values. One who may write neither
    // just views the diff.
    const isOwn =
      (await mayWrite(client, [key])) || !(await mayWrite(client, [bytesOfText(folder.prefix)]));
    if (isOwn) schemas.set(textOf(key) ?? '', value && textOf(value));
    else request.note(`kept ${printable(key)}: you do not have permission to write it`);
  }
  return schemas;
}

type Pairs = Pick<Target<StoredPair>, 'pairs'>;

/** The selected keys at one moment. */
interface RangeSnapshot {
  readonly keys: Pairs;
  readonly folder: Folder;
}

/** Appends the type to each value, so that a type change shows up as a difference. */
function withTypes({ keys, folder }: RangeSnapshot): Pairs {
  return {
    async *pairs() {
      for await (const pair of keys.pairs()) {
        const entry = folder.entries.get(textOf(pair.key)?.slice(folder.prefix.length) ?? '');
        const text = textOf(pair.value);
        if (entry === undefined || text === undefined) yield pair;
        else yield { ...pair, value: bytesOfText(`${text} ${typeOf(typedValue(entry))}`) };
      }
    },
  };
}

/**
 * Returns the keys that other clients have written between the revisions of a change.
 * @throws Error if the change has written one of them, too.
 */
async function keysWrittenByOthers(
  client: Client,
  request: RevertRequest,
): Promise<Set<ByteString>> {
  const { isOwn } = request;
  const [own, keys] = [new Set<ByteString>(), new Set<ByteString>()];
  if (isOwn === undefined) return keys;
  for await (const { revision, kv } of eventsOfChange(client, request))
    (isOwn(revision) ? own : keys).add(bytesFromArray(kv.keyBytes));
  refuseChangedAgain([...keys].filter((key) => own.has(key)).map(arrayFromBytes));
  return keys;
}

/** Yields the events within a change's revision range, newest first. */
async function* eventsOfChange(
  client: Client,
  { selector, moment, until = 0 }: RevertRequest,
): AsyncGenerator<WatchEvent, void, undefined> {
  let before: WatchEvent | undefined;
  for (let more = true; more;) {
    const options = { before, keysOnly: true, limit: 100_000 };
    const page = await new KeyHistory(client).changes(selector, options);
    yield* page.events.filter(({ revision }) => revision > Number(moment) && revision <= until);
    before = page.events.at(-1);
    more = page.more && (before?.revision ?? 0) > Number(moment);
  }
}

/**
 * Rejects an undo because these keys were modified again. @throws Error unless they are all type
 * metadata.
 */
function refuseChangedAgain(keys: readonly Uint8Array[]): void {
  const valueKeys = keys.filter((key) => !isMetadataChange({ key }));
  if (valueKeys.length === 0) return;
  throw new Error(
    `nothing was written because these keys have been modified since that change: ${shortList(valueKeys.map(printable), ', ')}`,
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
  for await (const [old, recent] of joinByKey(before.pairs(), ({ key }) => key, after.pairs())) {
    const { key, lease } = old ?? (recent as StoredPair);
    if (
      lease === noLease &&
      !ofOthers.has(bytesFromArray(key)) &&
      !isEqual(old?.value, recent?.value)
    )
      changed.set(bytesFromArray(key), [old?.value, recent?.value]);
  }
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
  readonly #client: Client;
  readonly #history: KeyHistory;
  readonly #request: RevertRequest;
  /**
   * The oldest known version of each key whose history doesn't go back far enough, by
   * `keyBytes.join()`.
   */
  readonly #unknown = new Map<string, KeyValue>();
  #isComplete = true;

  constructor(client: Client, request: RevertRequest) {
    this.#client = client;
    this.#history = new KeyHistory(client);
    this.#request = request;
  }

  async *pairs(): AsyncGenerator<StoredPair, void, undefined> {
    const isRecord = recordFilterFor([this.#request.selector]);
    for await (const chunk of this.#chunks(this.#request.selector)) {
      this.#checkComplete(chunk);
      for (const { keyBytes: key, valueBytes: value, lease } of chunk.kvs) {
        if (!isRecord({ key, value })) yield { key, value, lease };
      }
    }
  }

  values(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(
      keys.map(async (key) => (await this.#chunks({ key }).next()).value?.kvs[0]?.valueBytes),
    );
  }

  /**
   * Reads the past entries. If the type metadata's history is gone, its oldest known version is
   * used.
   */
  async state(): Promise<RangeSnapshot> {
    const { selector } = this.#request;
    const values = new Map(await settingsAmong(this.pairs(), selector));
    const needsTypes = ![...values.values()].every(isAlwaysText);
    for (const kv of this.#unknown.values()) {
      const shape = isMetadataChange({ key: kv.keyBytes }) ? await this.#withValue(kv) : undefined;
      if (shape !== undefined) values.set(shape.key, shape.value);
    }
    const folder = await readEntries(selector, values, {
      whole: async (key) => {
        const chunk = (await this.#chunks({ key }).next()).value;
        const oldest = chunk?.unknown[0];
        if (oldest === undefined) return chunk?.kvs[0]?.valueBytes;
        if (needsTypes) this.#reportTruncated(oldest);
        return (await this.#withValue(oldest))?.valueBytes;
      },
      visible: async (above) => {
        const reply = await readVisibleShape(this.#client, above, this.#request.moment);
        if (needsTypes && reply?.shape?.isLater)
          this.#reportTruncated({
            keyBytes: bytesOfText(above + shapeName),
            modRevision: reply.shape.modRevision,
          });
        return reply;
      },
    });
    return { keys: this, folder };
  }

  async #withValue({ keyBytes: key, modRevision }: KeyValue): Promise<KeyValue | undefined> {
    return (await this.#history.at({ key }, modRevision).next()).value?.kvs[0];
  }

  /** Warns if a value is reverted but its type is in metadata that the user cannot read. */
  warnOfHiddenTypes(past: Folder, now: Folder, isReverted: (name: string) => boolean): void {
    const warning = hiddenTypesWarning(
      past,
      (name) => isReverted(name) && now.entries.get(name)?.text !== past.entries.get(name)?.text,
    );
    if (warning !== undefined) this.#request.note(warning);
  }

  hasForgotten(key: Uint8Array): boolean {
    return this.#unknown.size > 0 && this.#unknown.has(key.join());
  }

  includes({ type, current, target }: Difference<StoredPair>): boolean {
    if (current !== undefined && current.lease !== noLease) {
      if (type === 'change') this.#skip(current.keyBytes, `is attached to lease ${current.lease}`);
      return false;
    }
    if (type === 'delete') return !this.hasForgotten(current.keyBytes);
    if (type === 'change' || target.lease === noLease) return true;
    // Don't recreate a leased key. It would have no lease, so it would never be deleted.
    this.#skip(target.key, `was attached to lease ${target.lease}`);
    return false;
  }

  /** @throws Error if the key was selected by name, rather than as part of a folder. */
  #skip(key: Uint8Array, why: string): void {
    const { selector, note } = this.#request;
    if ('key' in selector)
      throw new Error(
        `nothing was written: ${printable(key)} ${why}, so it cannot be reverted; write the old value instead`,
      );
    note(`skipped ${printable(key)}, which ${why}`);
  }

  async *#chunks(selector: WatchSelector): AsyncGenerator<PastChunk, undefined, undefined> {
    const { moment } = this.#request;
    try {
      yield* this.#history.at(selector, moment);
    } catch (error) {
      if (!(error instanceof CompactedError) || error.compactRevision === 0) throw error;
      throw new Error(
        `revision ${moment} has been compacted; the oldest available revision is ${error.compactRevision}`,
      );
    }
  }

  /**
   * Records and reports gaps in a chunk's history. @throws ForgottenError unless `isPartial` is
   * set.
   */
  #checkComplete({ unknown, complete }: PastChunk): void {
    for (const kv of unknown) {
      this.#unknown.set(kv.keyBytes.join(), kv);
      // Ignore gaps for job records, which are written so often that their history is short.
      if (jobOfKey(kv.wireKey) !== undefined && 'prefix' in this.#request.selector) continue;
      // Ignore gaps for leased keys, because the store doesn't keep their history.
      if (kv.lease === '0') this.#reportTruncated(kv);
    }
    if (!complete && this.#isComplete)
      this.#reportHistoryGap('keys deleted since then may be missing');
    this.#isComplete &&= complete;
  }

  #reportTruncated({
    keyBytes: key,
    modRevision,
  }: Pick<KeyValue, 'keyBytes' | 'modRevision'>): void {
    this.#reportHistoryGap(
      `the history of ${printable(key)} starts at revision ${modRevision}`,
      isMetadataChange({ key })
        ? ', so the types from that revision are used'
        : ', so it is left unchanged',
    );
  }

  #reportHistoryGap(what: string, consequence = ''): void {
    const { moment, isPartial, note } = this.#request;
    if (isPartial) return note(what + consequence);
    const when = moment instanceof Date ? 'that time' : `revision ${moment}`;
    throw new ForgottenError(`the store no longer has complete history for ${when}: ${what}`);
  }
}
