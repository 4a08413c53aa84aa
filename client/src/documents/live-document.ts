import { noLease } from '@lockstep/client/protocol';
import type { LiveCache } from '../cache.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../client.ts';
import type { Clock } from '../clock.ts';
import { invalid } from '../errors.ts';
import { checkedClient } from '../for-recipes.ts';
import { checkedOptions, type OptionRules, rule } from '../option-rules.ts';
import { warn } from '../option-warnings.ts';
import { folderPrefix, jsonText } from './document.ts';
import {
  doubtOfTypes,
  type FollowedFolders,
  followFolders,
  type Layer,
  layeredDocument,
  outerIn,
  settingsIn,
} from './layers.ts';

export interface DocumentOptions extends CallOptions {
  /**
   * A second folder, whose document has the values that the first one lacks. A default never
   * changes the type of a value in the first folder.
   */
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
  readonly #clock: Clock;
  /** The folder, and that of the defaults. */
  readonly #folders: readonly string[];
  readonly #hidden: readonly string[];
  /** The folders about whose types the program was warned. */
  readonly #doubted = new Set<string>();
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
    const others = defaults === undefined ? undefined : folderPrefix(defaults);
    const { cache, hidden } = await followFolders(client, [prefix, others], {
      ...call,
      withShapes: true,
    });
    const folders = others === undefined ? [prefix] : [prefix, others];
    return new LiveDocument({ cache, hidden }, folders, client.clock);
  }

  private constructor(
    { cache, hidden }: FollowedFolders,
    folders: readonly string[],
    clock: Clock,
  ) {
    this.#clock = clock;
    this.#cache = cache;
    this.#folders = folders;
    this.#hidden = hidden;
    cache.subscribe(() => {
      this.#isOutdated = true;
    });
    this.#current();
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

  /**
   * Calls `changed` soon after `value`, `omitted` or `isStale` has changed. Revisions that arrive together cause one call, because
   * the time to build the document grows with its size. Returns a function that ends this.
   */
  readonly subscribe = (changed: () => void): (() => void) => {
    let seen = this.#state();
    let cancel: (() => void) | undefined;
    const compare = (): void => {
      cancel = undefined;
      const before = seen;
      seen = this.#state();
      if (seen !== before) changed();
    };
    const stop = this.#cache.subscribe(() => {
      cancel ??= this.#clock.after(0, compare);
    });
    return () => {
      stop();
      cancel?.();
    };
  };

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

  #state(): string {
    try {
      const { text, omitted } = this.#current();
      return `${this.isStale} ${JSON.stringify(omitted)} ${text}`;
    } catch (error) {
      // The subscriber gets this error when it reads `value`.
      return String(error);
    }
  }

  #current(): Content<Value> {
    if (this.#content !== undefined && !this.#isOutdated) return this.#content;
    const omitted: string[] = [];
    const [own, defaults] = this.#folders.map((folder) => {
      const layer = layerIn(this.#cache, folder, omitted);
      const doubt = !this.#doubted.has(folder) && doubtOfTypes(folder, layer, this.#hidden);
      if (doubt) {
        this.#doubted.add(folder);
        warn(`LiveDocument ${doubt}\n  after the grant, start this program again`);
      }
      return layer;
    });
    const { document, displaced } = layeredDocument(own as Layer, defaults);
    for (const name of displaced) omitted.push(this.#folders[0] + name);
    const text = jsonText(document);
    const value: Value =
      text === this.#content?.text
        ? this.#content.value
        : JSON.parse(text, (_, one: unknown) => Object.freeze(one));
    this.#content = { text, value, omitted };
    this.#isOutdated = false;
    return this.#content;
  }
}

function layerIn(cache: LiveCache, folder: string, omitted: string[]): Layer {
  const values: [string, string][] = [];
  for (const { wireKey: key, wireValue: value, lease } of settingsIn(cache, folder)) {
    if (typeof key !== 'string' || lease !== noLease) continue;
    if (typeof value === 'string') values.push([key.slice(folder.length), value]);
    else omitted.push(key);
  }
  return { values: new Map(values), outer: outerIn(cache, folder) };
}
