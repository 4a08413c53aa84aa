import { type Client, KeyHistory, type KeyValue } from '@lockstep/client';
import { follow, pause, readVisibleShape } from '@lockstep/client/internal';
import { shapeName } from '@lockstep/client/internal/protocol';
import {
  deniedAmong,
  describedBy,
  foldersAbove,
  isAlwaysText,
  type Kind,
  kindsIn,
  remedyForDoubt,
  type Shape,
  shapeOf,
  typeOf,
  valueIn,
} from '@lockstep/config/internal';

const retryMs = 1_000;
const pollMs = 2_000;
/** The cache is cleared once it holds more folders than this. */
const foldersMax = 500;

/**
 * Looks up the type that each value has in its document. Watches the type metadata (`Shape`) of
 * every folder that has been looked up.
 */
export class ValueTypes {
  readonly #client: Client;
  readonly #changed: () => void;
  /** The folders whose type metadata the next watch will cover. */
  readonly #watchedFolders = new Set<string>();
  #reading: AbortController | undefined;
  /** Has each folder that was read; undefined if it has no shape that the user may read. */
  readonly #typeMetadata = new Map<string, Shape | undefined>();
  readonly #deniedKeys = new Set<string>();
  readonly #kinds = new Map<string, ReadonlyMap<string, Kind>>();
  readonly #earlierTypes = new WeakMap<KeyValue, string | undefined>();

  constructor(client: Client, changed: () => void) {
    this.#client = client;
    this.#changed = changed;
  }

  /**
   * Returns the type that `LiveDocument` and exports give a value, such as `text` or `boolean`.
   * Undefined for binary values, until the shapes are loaded, or if the store hides them.
   */
  of({
    wireKey: key,
    wireValue: text,
  }: Pick<KeyValue, 'wireKey' | 'wireValue'>): string | undefined {
    if (typeof key !== 'string' || typeof text !== 'string') return undefined;
    if (isAlwaysText(text)) return 'text';
    const folders = foldersAbove(`${key}.`);
    const folder = folders.at(-1) ?? '';
    if (!folders.every((one) => this.#typeMetadata.has(one))) return this.#watchFolders(folders);
    const kind = this.#kindsIn(folder, folders).get(key.slice(folder.length));
    if (kind === undefined && remedyForDoubt(folder, [...this.#deniedKeys]) !== undefined)
      return undefined;
    return typeOf(valueIn(text, kind));
  }

  /** Returns the type that a version had when it was written; undefined until that is known. */
  ofEarlier(version: KeyValue): string | undefined {
    if (!this.#earlierTypes.has(version)) {
      this.#earlierTypes.set(version, undefined);
      this.#readEarlier(version).catch(() => {});
    }
    return this.#earlierTypes.get(version);
  }

  close(): void {
    this.#reading?.abort();
  }

  async #readEarlier(version: KeyValue): Promise<void> {
    const { wireKey: key, wireValue: text, modRevision } = version;
    if (typeof key !== 'string' || typeof text !== 'string') return;
    const history = new KeyHistory(this.#client);
    const read = async (folder: string): Promise<[string, string | undefined]> => {
      const visible = await readVisibleShape(this.#client, folder, modRevision);
      if (visible !== undefined) return [folder, visible.shape?.text];
      return [
        folder,
        (await history.at({ key: folder + shapeName }, modRevision).next()).value?.kvs[0]?.value,
      ];
    };
    const metadata = await Promise.all(foldersAbove(`${key}.`).map(read));
    this.#earlierTypes.set(version, typesFrom(metadata)(key, text));
    this.#changed();
  }

  #kindsIn(folder: string, folders: readonly string[]): ReadonlyMap<string, Kind> {
    const known = this.#kinds.get(folder);
    if (known !== undefined) return known;
    const above = folders.flatMap((one) => {
      const shape = this.#typeMetadata.get(one);
      return shape === undefined ? [] : [[one, shape] as const];
    });
    const kinds = kindsIn(describedBy(new Map(above), folder) ?? { names: new Map() });
    this.#kinds.set(folder, kinds);
    return kinds;
  }

  #watchFolders(folders: readonly string[]): undefined {
    if (folders.every((one) => this.#watchedFolders.has(one))) return;
    if (this.#typeMetadata.size > foldersMax) {
      this.#typeMetadata.clear();
      this.#watchedFolders.clear();
      this.#changed();
    }
    for (const one of folders) this.#watchedFolders.add(one);
    this.#reading?.abort();
    const reading = new AbortController();
    this.#reading = reading;
    // Defer the read, so that a single one covers all rows in this render.
    queueMicrotask(() => {
      if (!reading.signal.aborted) this.#follow(reading.signal).catch(() => {});
    });
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const folders = [...this.#watchedFolders];
    const keys = folders.map((folder) => folder + shapeName);
    let denied: readonly string[] = [];
    let isPolling = false;
    const source = async (): Promise<{ readonly ranges: readonly string[] }> => {
      denied = await deniedAmong(this.#client, keys, { signal });
      if (!isPolling && denied.length > 0) {
        isPolling = true;
        void this.#poll(() => denied, signal);
      }
      const ranges = keys.filter((key) => !denied.includes(key));
      // A watch needs at least one key.
      if (ranges.length === 0) await pause(this.#client.clock, Infinity, signal);
      return { ranges };
    };
    for await (const { events, isFirst } of follow(this.#client, source, {
      signal,
      retryAfter: () => retryMs,
    })) {
      for (const key of isFirst ? keys : []) if (!denied.includes(key)) this.#set(key, undefined);
      for (const { type, kv } of events)
        this.#set(
          kv.key,
          type === 'put' && typeof kv.wireValue === 'string' ? kv.wireValue : undefined,
        );
      if (isFirst || events.length > 0) this.#changed();
    }
  }

  /** Asks for the visible parts of the shapes that the user may not watch. Never rejects. */
  async #poll(keys: () => readonly string[], signal: AbortSignal): Promise<void> {
    const read = async (key: string): Promise<void> => {
      const reply = await readVisibleShape(this.#client, key.slice(0, -shapeName.length));
      if (signal.aborted) return;
      this.#set(key, reply?.shape?.text);
      if (reply === undefined) this.#deniedKeys.add(key);
    };
    while (!signal.aborted) {
      if (!document.hidden) await Promise.allSettled(keys().map(read));
      this.#changed();
      await pause(this.#client.clock, pollMs, signal);
    }
  }

  #set(key: string, text: string | undefined): void {
    this.#typeMetadata.set(key.slice(0, -shapeName.length), shapeOf(text));
    this.#deniedKeys.delete(key);
    this.#kinds.clear();
  }
}

/** Returns a lookup of the types that this type metadata, given by folder, assigns to values. */
export function typesFrom(
  metadata: readonly (readonly [folder: string, text: string | undefined])[],
): (key: string, text: string) => string {
  const shapes = new Map<string, Shape>();
  for (const [folder, text] of metadata) {
    const shape = shapeOf(text);
    if (shape !== undefined) shapes.set(folder, shape);
  }
  const kindsByFolder = new Map<string, ReadonlyMap<string, Kind>>();
  return (key, text) => {
    const folder = foldersAbove(`${key}.`).at(-1) ?? '';
    const kinds =
      kindsByFolder.get(folder) ?? kindsIn(describedBy(shapes, folder) ?? { names: new Map() });
    kindsByFolder.set(folder, kinds);
    return typeOf(valueIn(text, kinds.get(key.slice(folder.length))));
  };
}
