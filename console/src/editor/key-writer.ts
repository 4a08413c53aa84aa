import {
  type Client,
  ConflictError,
  compare,
  type KeyValue,
  LockstepError,
  op,
} from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  noLease,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { failureText } from '../page/failure-text.ts';
import { keyText } from '../page/key-text.ts';
import { bytesOf } from '../page/previews.ts';
import type { Toast } from '../page/toast.ts';
import { checkPut } from './put-check.ts';

const booleanPairs = [
  ['true', 'false'],
  ['on', 'off'],
] as const;

/** Parses a boolean value (true/false or on/off). Returns undefined for any other value. */
export function flagOf({
  wireValue,
}: KeyValue): { readonly isOn: boolean; readonly opposite: string } | undefined {
  const [on, off] = booleanPairs.find((pair) => pair.some((word) => word === wireValue)) ?? [];
  if (on === undefined || off === undefined) return undefined;
  return { isOn: wireValue === on, opposite: wireValue === on ? off : on };
}

export interface Write {
  readonly key: ByteString;
  /** The version that the user has seen; undefined if the key does not exist. */
  readonly seen: KeyValue | undefined;
  /** The new value, or undefined to delete the key. */
  readonly value: ByteString | undefined;
  /** What to tell the user, after the name of the key: "was saved". */
  readonly outcome: string;
  /** True if the key has had this value before, possibly with another type. */
  readonly isRestored?: boolean;
}

/**
 * Writes individual keys, provided they haven't changed since the user saw them, and offers to undo
 * each write. A key keeps its lease.
 */
export class KeyWriter {
  readonly #client: Client;
  readonly #toast: Toast;
  /** The keys with a running write, so that a double click writes once. */
  readonly #pendingKeys = new Set<ByteString>();
  /** The writes that got no response, and may still be applied. */
  readonly #unanswered = new Set<Write>();

  constructor(client: Client, toast: Toast) {
    this.#client = client;
    this.#toast = toast;
  }

  /**
   * @throws ConflictError if the key has changed, Error if programs would ignore or misread the
   * value, and any error of the store.
   */
  async write(write: Write): Promise<void> {
    const { key, seen, value, isRestored = false } = write;
    const name = textFromBytes(key);
    if (name !== undefined && value !== undefined && (seen?.lease ?? noLease) === noLease) {
      const text = textFromBytes(value) ?? '';
      await checkPut(this.#client, { key: name, text, mayRetype: isRestored });
    }
    try {
      this.#announce(write, await this.#writeIfUnchanged(key, seen?.modRevision ?? 0, value));
    } catch (error) {
      if (error instanceof LockstepError && error.ambiguous) this.#unanswered.add(write);
      // A retry conflicts with the first attempt, if that was applied after all.
      const isRetry = error instanceof ConflictError && this.#unanswered.size > 0;
      const kv = isRetry ? await this.#client.get(arrayFromBytes(key)) : undefined;
      if (kv === undefined || bytesOf(kv.wireValue) !== value || !this.recognize(kv)) throw error;
    }
  }

  /** Returns true, and reports the success, if an unanswered write has made this version. */
  recognize({ wireKey, wireValue, version, modRevision }: KeyValue): boolean {
    const rivals = [...this.#unanswered].filter(
      ({ key, seen }) => key === bytesOf(wireKey) && version === (seen?.version ?? 0) + 1,
    );
    for (const write of rivals) this.#unanswered.delete(write);
    const applied = rivals.find(({ value }) => value === bytesOf(wireValue));
    if (applied !== undefined) this.#announce(applied, modRevision);
    return applied !== undefined;
  }

  /** Runs {@link write} in the background, and shows any error in a toast. */
  start(write: Write): void {
    this.#runWithErrorToast(write.key, () => this.write(write));
  }

  /** Toggles a boolean value. Does nothing for any other value. */
  flip(seen: KeyValue): void {
    const value = flagOf(seen)?.opposite as ByteString | undefined;
    if (value !== undefined)
      this.start({ key: bytesOf(seen.wireKey), seen, value, outcome: `is now ${value}` });
  }

  #announce({ key, seen, value, outcome }: Write, revision: number): void {
    // This restores only the value. If an import has dropped the key's type in the meantime, only
    // the undo under "Recent changes" brings that back.
    const undo = () =>
      this.#runWithErrorToast(key, async () => {
        await this.#writeIfUnchanged(
          key,
          value === undefined ? 0 : revision,
          seen && bytesOf(seen.wireValue),
        );
        this.#toast.show({ text: `The change to ${keyText(key)} was undone.` });
      });
    // Deleting a leased key can't be undone: it would come back without its lease and never expire.
    const canUndo = value !== undefined || seen?.lease === noLease;
    this.#toast.show({ text: `${keyText(key)} ${outcome}.`, undo: canUndo ? undo : undefined });
  }

  #runWithErrorToast(key: ByteString, write: () => Promise<void>): void {
    if (this.#pendingKeys.has(key)) return;
    this.#pendingKeys.add(key);
    write()
      .catch((error: unknown) =>
        this.#toast.show({ text: failureText(error, 'change this key'), isFault: true }),
      )
      .finally(() => this.#pendingKeys.delete(key));
  }

  /**
   * Writes or deletes the key if it is still at `modRevision`. Returns the revision of the write.
   */
  async #writeIfUnchanged(
    key: ByteString,
    modRevision: number,
    value: ByteString | undefined,
  ): Promise<number> {
    const bytes = arrayFromBytes(key);
    const write =
      value === undefined
        ? op.delete(bytes)
        : op.put(bytes, arrayFromBytes(value), { ignoreLease: modRevision > 0 });
    const reply = await this.#client
      .txn()
      .if(compare.modRevision(bytes, '=', modRevision))
      .do(write)
      .else(op.get(bytes, { keysOnly: true }))
      .commit();
    if (reply.succeeded) return reply.results[0].revision;
    const { kv } = reply.results[0];
    const how =
      kv === undefined ? 'deleted' : `changed${kv.author === undefined ? '' : ` by ${kv.author}`}`;
    throw new ConflictError(
      `nothing was written because ${keyText(key)} was ${how} in the meantime`,
      kv?.modRevision ?? 0,
    );
  }
}
