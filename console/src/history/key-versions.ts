import { type Client, KeyHistory } from '@lockstep/client';
import { failureText } from '../page/failure-text.ts';
import type { KeyChange } from './key-change.ts';

const changesPerRead = 10;
/** How long the rows stay in place after the pointer moves. */
const holdMs = 1_500;

/** The changes of one key, newest first. */
export class KeyVersions {
  readonly #history: KeyHistory;
  readonly #key: Uint8Array;
  readonly #changed: () => void;
  readonly #signal: AbortSignal;
  #changes: readonly KeyChange[] = [];
  #limit = 0;
  #state: 'reading' | 'partial' | 'complete' = 'reading';
  #fault: string | undefined;
  #held: readonly KeyChange[] | undefined;
  #holdTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(client: Client, key: Uint8Array, changed: () => void, signal: AbortSignal) {
    this.#history = new KeyHistory(client);
    this.#key = key;
    this.#changed = changed;
    this.#signal = signal;
    this.readMore();
  }

  /** The changes to list, which lag behind during a {@link hold}. */
  get changes(): readonly KeyChange[] {
    return this.#held ?? this.#changes;
  }

  get latest(): KeyChange | undefined {
    return this.#changes[0];
  }

  get state(): 'reading' | 'partial' | 'complete' {
    return this.#state;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /** Briefly freezes the list, so that a new version doesn't move a button under the pointer. */
  hold(): void {
    if (this.#state !== 'reading') this.#held ??= this.#changes;
    clearTimeout(this.#holdTimer);
    this.#holdTimer = setTimeout(() => this.release(), holdMs);
  }

  release(): void {
    this.#held = undefined;
    this.#changed();
  }

  /** Adds a change that the watch of the key has reported. */
  add(change: KeyChange): void {
    const { latest } = this;
    const isAfterGap =
      latest !== undefined &&
      change.kv.modRevision > latest.kv.modRevision &&
      change.kv.version > latest.kv.version + 1;
    this.#merge([change]);
    if (isAfterGap) this.#read().catch(() => {});
  }

  /**
   * Discards the loaded changes and reads them again, because a restored store may not have them.
   */
  reread(): void {
    this.#changes = [];
    this.#read().catch(() => {});
  }

  readMore(): void {
    this.#limit += changesPerRead;
    this.#read().catch(() => {});
  }

  async #read(): Promise<void> {
    this.#state = 'reading';
    this.#fault = undefined;
    this.#changed();
    try {
      const options = { limit: this.#limit, signal: this.#signal };
      const { events, more } = await this.#history.changes(this.#key, options);
      this.#state = more ? 'partial' : 'complete';
      this.#merge(events);
    } catch (error) {
      this.#state = 'partial';
      this.#fault = failureText(error, 'read this key');
    }
    this.#changed();
  }

  #merge(changes: readonly KeyChange[]): void {
    const byRevision = new Map(this.#changes.map((change) => [change.kv.modRevision, change]));
    for (const change of changes) {
      if (byRevision.get(change.kv.modRevision)?.prevKv === undefined)
        byRevision.set(change.kv.modRevision, change);
    }
    const all = [...byRevision.values()].sort((a, b) => b.kv.modRevision - a.kv.modRevision);
    this.#changes = all.slice(0, this.#limit);
    if (all.length > this.#limit && this.#state === 'complete') this.#state = 'partial';
  }
}
