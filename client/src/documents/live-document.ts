import { noLease } from '@lockstep/client/protocol';
import { type LiveCache, openCache } from '../cache.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../client.ts';
import { DeniedError, invalid } from '../errors.ts';
import { checkedClient } from '../for-recipes.ts';
import type { KeyValue } from '../key-value.ts';
import { checkedOptions, type OptionRules, rule } from '../option-rules.ts';
import {
  type DocumentObject,
  type DocumentValue,
  folderPrefix,
  foldersAbove,
  isObject,
  isReserved,
  jsonText,
  shapeName,
} from './document.ts';
import { documentOf } from './document-keys.ts';
import { describedBy, shapeOf } from './shape.ts';

export interface DocumentOptions extends CallOptions {
  /** A second folder, whose document has the values that the first one lacks. */
  readonly defaults?: string | undefined;
}

const optionRules: OptionRules<DocumentOptions> = {
  timeoutMs: rule.ms,
  signal: rule.signal,
  defaults: rule.filledText,
};

interface Content<Value> {
  readonly text: string;
  readonly value: Value;
  readonly omitted: readonly string[];
}

/**
 * The keys of a folder as one object that stays current: what `lockstep export` prints as JSON. `Value` is not checked; a schema
 * of the folder does that.
 */
export class LiveDocument<Value = Record<string, unknown>> implements AsyncDisposable {
  readonly #cache: LiveCache;
  /** The folder, and that of the defaults. */
  readonly #folders: readonly string[];
  #content: Content<Value> | undefined;
  #isOutdated = true;

  /**
   * Resolves when the folder has been read. A folder without keys is an empty object.
   * @throws UnavailableError at the deadline; DeniedError; the signal's reason.
   */
  static async open<Value = Record<string, unknown>>(
    client: Client,
    folder: string,
    given: DocumentOptions = {},
  ): Promise<LiveDocument<Value>> {
    const what = 'LiveDocument.open()';
    checkedClient(what, client);
    const { defaults, ...call } = checkedOptions(what, given, optionRules);
    if (typeof folder !== 'string') throw invalid(`${what} needs a folder, such as 'config/web/'`);
    const prefix = folderPrefix(folder);
    const others = defaults === undefined ? [] : [folderPrefix(defaults)];
    if (others.some((other) => other.startsWith(prefix) || prefix.startsWith(other)))
      throw invalid(`the folder and defaults ("${defaults}") select the same keys`);
    const shapes = await readableShapes(client, [prefix, ...others].flatMap(foldersAbove), call);
    const more = [...others.map((other) => ({ prefix: other })), ...shapes];
    const cache = await openCache(client, [{ prefix }, ...more], call, (kv) => kv);
    return new LiveDocument(cache, [prefix, ...others]);
  }

  private constructor(cache: LiveCache, folders: readonly string[]) {
    this.#cache = cache;
    this.#folders = folders;
    this.subscribe = cache.subscribe;
    cache.subscribe(() => {
      this.#isOutdated = true;
    });
  }

  /** The document of one revision. It is frozen, and stays the same object until it changes. @throws the error of the watch. */
  get value(): Value {
    return this.#current().value;
  }

  /** The keys that have no place in the document: one that is not text, or `a/b` beside the value `a`. */
  get omitted(): readonly string[] {
    return this.#current().omitted;
  }

  get revision(): number {
    return this.#cache.revision;
  }

  /** As {@link LiveCache.isStale}. */
  get isStale(): boolean {
    return this.#cache.isStale;
  }

  /** Calls `changed` when `value` or `isStale` may have changed. Returns a function that ends this. */
  readonly subscribe: (changed: () => void) => () => void;

  /** As {@link LiveCache.waitFor}. */
  waitFor(revision: number, options?: CallOptions): Promise<void> {
    return this.#cache.waitFor(revision, options);
  }

  /** Closes the watch. The value remains readable. */
  close(): void {
    this.#cache.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  #current(): Content<Value> {
    if (this.#content !== undefined && !this.#isOutdated) return this.#content;
    const kvs = [...this.#cache.entries()].filter(({ lease }) => lease === noLease);
    const omitted: string[] = [];
    const documents = this.#folders.map((folder) => documentIn(kvs, folder, omitted));
    const text = jsonText(documents.reduce<DocumentValue>(withDefaults, new Map()));
    const value: Value =
      text === this.#content?.text
        ? this.#content.value
        : JSON.parse(text, (_, one: unknown) => Object.freeze(one));
    this.#content = { text, value, omitted };
    this.#isOutdated = false;
    return this.#content;
  }
}

/** Returns the keys of the shapes of these folders that the user may read. */
async function readableShapes(
  client: Client,
  folders: readonly string[],
  options: CallOptions,
): Promise<string[]> {
  const found = [...new Set(folders)].map(async (folder) => {
    try {
      await client.range(folder + shapeName, { ...options, countOnly: true });
      return [folder + shapeName];
    } catch (error) {
      if (error instanceof DeniedError) return [];
      throw error;
    }
  });
  return (await Promise.all(found)).flat();
}

function documentIn(kvs: readonly KeyValue[], folder: string, omitted: string[]): DocumentObject {
  const texts = new Map<string, string>();
  for (const { wireKey: key, wireValue: value } of kvs) {
    if (typeof key !== 'string' || isReserved(key)) continue;
    if (typeof value === 'string') texts.set(key, value);
    else if (key.startsWith(folder)) omitted.push(key);
  }
  const above = foldersAbove(folder).flatMap((one) => {
    const shape = shapeOf(texts.get(one + shapeName));
    return shape === undefined ? [] : [[one, shape] as const];
  });
  const own = [...texts.keys()].filter((key) => key.startsWith(folder)).sort();
  const { document, displaced } = documentOf(
    new Map(own.map((key) => [key.slice(folder.length), texts.get(key) ?? ''])),
    describedBy(new Map(above), folder),
  );
  for (const name of displaced) omitted.push(folder + name);
  return document;
}

function withDefaults(value: DocumentValue, defaults: DocumentValue): DocumentValue {
  if (!isObject(value) || !isObject(defaults)) return value;
  const all = new Map(defaults);
  for (const [name, own] of value) all.set(name, withDefaults(own, defaults.get(name) ?? 'null'));
  return all;
}
