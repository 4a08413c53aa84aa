import { type Client, ConflictError, type KeyValue, type WatchEvent } from '@lockstep/client';
import { follow } from '@lockstep/client/internal';
import {
  arrayFromBytes,
  type ByteString,
  emptyBytes,
  noLease,
} from '@lockstep/client/internal/protocol';
import { KeyVersions } from '../history/key-versions.ts';
import { failureText } from '../page/failure-text.ts';
import { bytesOf } from '../page/previews.ts';
import { normalizeLineBreaks } from '../values/line-breaks.ts';
import { type MergeResult, mergeJson } from '../values/three-way-merge.ts';
import { detectFormat, formatValue, parseValue, type ValueFormat } from '../values/value-format.ts';
import type { KeyWriter, Write } from './key-writer.ts';

const retryMs = 1_000;

export const unsavedWarning = 'You have unsaved changes. Save or cancel them first.';

export interface Draft {
  readonly text: string;
  readonly form: ValueFormat;
  /** The version that a save replaces; undefined if the key does not exist. */
  readonly base: KeyValue | undefined;
  /** The original value, whose line breaks and JSON formatting are preserved. */
  readonly model: ByteString;
  /** The value of `base` in the draft's format, for detecting unsaved changes. */
  readonly unchanged: string | undefined;
  /** The earlier version that the edit started from, if it isn't `base`. */
  readonly earlier?: KeyValue | undefined;
}

/** The open key: its current version, its history, and the draft of a new value. */
export class OpenKey {
  readonly key: ByteString;
  readonly history: KeyVersions;
  /** Whether the user has revealed this key's secrets. */
  showsSecrets = false;
  readonly #client: Client;
  readonly #writer: KeyWriter;
  readonly #changed: () => void;
  readonly #stop = new AbortController();
  #state: 'reading' | 'present' | 'absent' = 'reading';
  #kv: KeyValue | undefined;
  #fault: string | undefined;
  #form: ValueFormat | undefined;
  #bestForm: { readonly of: KeyValue | undefined; readonly form: ValueFormat } | undefined;
  #shownVersion: KeyValue | undefined;
  #draft: Draft | undefined;
  /** The version whose deletion is awaiting confirmation. */
  #toDelete: KeyValue | undefined;
  #isBusy = false;
  #editError: string | undefined;

  constructor(client: Client, writer: KeyWriter, key: ByteString, changed: () => void) {
    this.key = key;
    this.#client = client;
    this.#writer = writer;
    this.#changed = changed;
    this.history = new KeyVersions(client, arrayFromBytes(key), changed, this.#stop.signal);
    this.#follow(this.#stop.signal).catch(() => {});
  }

  get state(): 'reading' | 'present' | 'absent' {
    return this.#state;
  }

  /** The current version; undefined if the key does not exist. */
  get kv(): KeyValue | undefined {
    return this.#kv;
  }

  /** The version on display: the chosen one, the current one, or the last one of a deleted key. */
  get shown(): KeyValue | undefined {
    const deleted = this.#state === 'absent' ? this.history.latest?.prevKv : undefined;
    return this.#shownVersion ?? this.#kv ?? deleted;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /** The earlier version that is compared with the current one, if any. */
  get shownVersion(): KeyValue | undefined {
    return this.#shownVersion;
  }

  get draft(): Draft | undefined {
    return this.#draft;
  }

  get isDirty(): boolean {
    return this.#draft !== undefined && this.#draft.text !== this.#draft.unchanged;
  }

  get isAskingToDelete(): boolean {
    return this.#toDelete !== undefined;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Why the last change failed. */
  get refusal(): string | undefined {
    return this.#editError;
  }

  /** True if another client has changed the key since the edit began. */
  get hasConflict(): boolean {
    return (
      this.#draft !== undefined &&
      !this.#isBusy &&
      this.#state !== 'reading' &&
      !isSameVersion(this.#kv, this.#draft.base)
    );
  }

  get form(): ValueFormat {
    const { shown } = this;
    if (this.#bestForm === undefined || this.#bestForm.of !== shown) {
      this.#bestForm = { of: shown, form: detectFormat(valueIn(shown)) };
    }
    return this.#form ?? this.#bestForm.form;
  }

  choose(form: ValueFormat): void {
    this.#form = form;
    this.#changed();
  }

  showVersion(kv: KeyValue | undefined): void {
    this.#shownVersion = kv;
    this.#changed();
  }

  /** A deleted leased key can't be restored, because it would stay forever without its lease. */
  canRestore(version: KeyValue): boolean {
    return this.#state === 'present' || (this.#state === 'absent' && version.lease === noLease);
  }

  /** Starts an edit with the value on display. */
  edit(): void {
    const { shown } = this;
    const value = valueIn(shown);
    this.#setDraft(
      value,
      'fault' in formatValue(value, this.form) ? detectFormat(value) : this.form,
      {
        base: this.#kv,
        earlier: shown === this.#kv ? undefined : shown,
      },
    );
    this.#shownVersion = undefined;
  }

  type(text: string): void {
    if (this.#draft === undefined) return;
    if (!this.#isBusy) this.#draft = { ...this.#draft, text };
    this.#setEditError(undefined);
  }

  /** Converts the draft to another format, such as hex, if the draft is valid. */
  chooseDraft(form: ValueFormat): void {
    if (this.#draft === undefined || this.#isBusy) return this.#changed();
    const typed = parseValue(this.#draft.text, this.#draft.form, this.#draft.model);
    if ('fault' in typed) this.#setEditError(typed.fault);
    else this.#setDraft(typed.bytes, form, this.#draft);
  }

  remind(): void {
    this.#setEditError(unsavedWarning);
  }

  /** Does nothing during a write, which cannot be taken back. */
  cancel(): void {
    if (this.#isBusy) return;
    this.#draft = undefined;
    this.#toDelete = undefined;
    this.#setEditError(undefined);
  }

  /** Writes the draft if the key has not changed since the edit began. Never rejects. */
  async save(): Promise<void> {
    const draft = this.#draft;
    if (draft === undefined || this.hasConflict) return;
    const typed = parseValue(draft.text, draft.form, draft.model);
    if ('fault' in typed) this.#setEditError(typed.fault);
    else if (await this.#write({ seen: draft.base, value: typed.bytes, outcome: 'was saved' }))
      this.cancel();
  }

  /** Bases the draft on the current version, so that it can be saved after a conflict. */
  keepDraft(): void {
    if (this.#draft === undefined) return;
    this.#draft = { ...this.#draft, base: this.#kv, unchanged: undefined };
    this.#setEditError(undefined);
  }

  /**
   * Returns the draft with the changes of the current version. Undefined if the values are not
   * JSON objects.
   */
  get merged(): MergeResult | undefined {
    const draft = this.#draft;
    if (draft?.base === undefined || (draft.form !== 'text' && draft.form !== 'json'))
      return undefined;
    const [base, theirs] = [draft.base, this.#kv].map(
      (kv) => kv && formatValue(valueIn(kv), draft.form),
    );
    if (!base || !theirs || 'fault' in base || 'fault' in theirs) return undefined;
    return mergeJson(base.text, draft.text, normalizeLineBreaks(theirs.text));
  }

  /** Merges the current version's changes into the draft. The user still has to save it. */
  mergeDraft(): void {
    const { merged } = this;
    if (this.#draft === undefined || merged === undefined) return;
    this.#draft = { ...this.#draft, text: merged.text, model: valueIn(this.#kv) };
    this.keepDraft();
  }

  /** Continues a draft that was begun before a new login. */
  resume(draft: Draft | undefined): void {
    this.#draft = draft;
  }

  askToDelete(): void {
    this.#toDelete = this.#kv;
    this.#setEditError(undefined);
  }

  /** Deletes the key unless it has changed since the user was asked to confirm. Never rejects. */
  async delete(): Promise<void> {
    const seen = this.#toDelete;
    this.#toDelete = undefined;
    if (seen === undefined) return;
    const isReplaced = seen.modRevision === this.#kv?.modRevision && !isSameVersion(seen, this.#kv);
    if (isReplaced)
      this.#setEditError('Nothing was deleted because the value has changed in the meantime.');
    else await this.#write({ seen, value: undefined, outcome: 'was deleted' });
  }

  close(): void {
    this.#stop.abort();
  }

  #setDraft(
    model: ByteString,
    form: ValueFormat,
    { base, earlier }: Pick<Draft, 'base' | 'earlier'>,
  ): void {
    const [shown, old] = [formatValue(model, form), base && formatValue(valueIn(base), form)];
    if ('text' in shown) {
      const unchanged =
        old !== undefined && 'text' in old ? normalizeLineBreaks(old.text) : undefined;
      this.#draft = {
        text: normalizeLineBreaks(shown.text),
        form,
        base,
        model,
        unchanged,
        earlier,
      };
    }
    this.#setEditError('fault' in shown ? shown.fault : undefined);
  }

  #setEditError(why: string | undefined): void {
    this.#editError = why;
    this.#changed();
  }

  /** Returns whether the key was written. */
  async #write(write: Omit<Write, 'key'>): Promise<boolean> {
    if (this.#isBusy) return false;
    this.#isBusy = true;
    this.#setEditError(undefined);
    try {
      await this.#writer.write({ key: this.key, ...write });
      return true;
    } catch (error) {
      // A conflicting draft needs no error message, because the editor shows the conflict as soon
      // as the watch reports the other value.
      const isShown = error instanceof ConflictError && this.#draft !== undefined;
      if (!isShown) this.#editError = failureText(error, 'change this key');
      return false;
    } finally {
      this.#isBusy = false;
      this.#settleLateWrite();
      this.#changed();
    }
  }

  /** Completes a save that timed out, once the store turns out to have applied it. */
  #settleLateWrite(): void {
    const [kv, draft] = [this.#kv, this.#draft];
    if (this.#isBusy || kv === undefined || !this.#writer.recognize(kv)) return;
    const typed = draft && parseValue(draft.text, draft.form, draft.model);
    if (typed === undefined || ('bytes' in typed && typed.bytes === valueIn(kv))) this.cancel();
    else this.keepDraft();
  }

  /**
   * Keeps the open key up to date. It has its own watch, because the key list may not include it.
   */
  async #follow(signal: AbortSignal): Promise<void> {
    const retryAfter = (error: unknown): number => {
      this.#fault = failureText(error, 'read this key');
      this.#changed();
      return retryMs;
    };
    const all = follow(this.#client, [arrayFromBytes(this.key)], { signal, retryAfter });
    for await (const { events, isFirst } of all) {
      if (isFirst && this.#state !== 'reading') this.history.reread();
      if (isFirst && events.length === 0) {
        this.#kv = undefined;
        this.#state = 'absent';
      }
      for (const event of events) this.#apply(event);
      this.#settleLateWrite();
      this.#fault = undefined;
      this.#changed();
    }
  }

  #apply({ type, kv }: WatchEvent): void {
    const follows = type === 'delete' || this.#kv?.version === kv.version - 1;
    this.history.add({ type, kv, prevKv: follows ? this.#kv : undefined });
    this.#kv = type === 'put' ? kv : undefined;
    this.#state = type === 'put' ? 'present' : 'absent';
  }
}

export function valueIn(kv: KeyValue | undefined): ByteString {
  return kv === undefined ? emptyBytes : bytesOf(kv.wireValue);
}

/**
 * Compares values as well as revisions, because a store that has lost its data reuses revisions.
 */
function isSameVersion(one: KeyValue | undefined, other: KeyValue | undefined): boolean {
  return one?.modRevision === other?.modRevision && valueIn(one) === valueIn(other);
}
