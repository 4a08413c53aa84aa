import { noLease } from '@lockstep/client/protocol';
import type { LiveCache } from '../cache.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../client.ts';
import type { Clock } from '../clock.ts';
import { invalid } from '../errors.ts';
import { checkedClient } from '../for-recipes.ts';
import { checkedOptions, type OptionRules, rule } from '../option-rules.ts';
import { warn } from '../option-warnings.ts';
import { isKeyOfTypes } from '../space-keys.ts';
import { folderPrefix, jsonText } from './document.ts';
import { type FollowedFolders, followFolders, outerIn, settingsAmong } from './followed-folders.ts';
import { type AgedLayer, doubtOfTypes, layeredDocument } from './layers.ts';
import { LostKeys } from './lost-keys.ts';
import { joined } from './shape.ts';

export interface DocumentOptions extends CallOptions {
  /**
   * A second folder, whose document has the values that the first one lacks. If a default is text,
   * digits in the first folder that a number would change, such as `1.20`, are text too.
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
 *
 * Like a {@link LiveCache}, a document is current or stale until its program ends it.
 */
export class LiveDocument<Value = Record<string, unknown>> implements AsyncDisposable {
  readonly #followed: FollowedFolders;
  readonly #cache: LiveCache;
  readonly #lost: LostKeys;
  readonly #clock: Clock;
  /** The folder, and that of the defaults. */
  readonly #folders: readonly string[];
  /** What the warnings of the present document are about, so that each is given once. */
  #troubles: ReadonlySet<string> = new Set();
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
    const folders = others === undefined ? [prefix] : [prefix, others];
    const lost = new LostKeys(client, folders);
    let cache: LiveCache | undefined;
    const followed = await followFolders(client, [prefix, others], {
      ...call,
      withShapes: true,
      beforeChanges: (changes) => lost.apply(changes, () => cache?.entries() ?? []),
      report: ({ message }) =>
        warn(
          `LiveDocument of "${prefix}" is stale, and keeps its value until the store serves it again: ${message}`,
        ),
    });
    cache = followed.cache;
    return new LiveDocument(followed, lost, folders, client.clock);
  }

  private constructor(
    followed: FollowedFolders,
    lost: LostKeys,
    folders: readonly string[],
    clock: Clock,
  ) {
    this.#followed = followed;
    this.#cache = followed.cache;
    this.#lost = lost;
    this.#folders = folders;
    this.#clock = clock;
    this.#cache.subscribe(() => {
      this.#isOutdated = true;
    });
    this.#current();
  }

  /** The document of one revision. It is frozen, and stays the same object until it changes. */
  get value(): Value {
    return this.#current().value;
  }

  /** The keys that have no place in the document: one that is not text, or the newer one of `a` and `a/b`. */
  get omitted(): readonly string[] {
    return this.#current().omitted;
  }

  get revision(): number {
    return this.#cache.revision;
  }

  /** As {@link LiveCache.isStale}. Also true after the store has lost its data: `value` then keeps each lost key until it exists again. */
  get isStale(): boolean {
    return this.#cache.isStale || this.#lost.keys.size > 0;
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
    const layers = this.#folders.map((folder) => this.#layerOf(folder, omitted));
    const { document, displaced } = layeredDocument(layers[0] as AgedLayer, layers[1]);
    for (const name of displaced) omitted.push(this.#folders[0] + name);
    this.#warnOfTroubles(layers, displaced);
    const text = jsonText(document);
    const value: Value =
      text === this.#content?.text
        ? this.#content.value
        : JSON.parse(text, (_, one: unknown) => Object.freeze(one));
    this.#content = { text, value, omitted };
    this.#isOutdated = false;
    return this.#content;
  }

  #layerOf(folder: string, omitted: string[]): AgedLayer {
    const lost = [...this.#lost.keys.values()].filter((kv) => !isKeyOfTypes(kv));
    const values = new Map<string, string>();
    for (const kv of settingsAmong([...this.#cache.entries(), ...lost], folder)) {
      const { wireKey: key, wireValue: value } = kv;
      if (typeof key !== 'string' || kv.lease !== noLease) continue;
      if (typeof value === 'string') values.set(key.slice(folder.length), value);
      else omitted.push(key);
    }
    const others = new Map([
      ...(this.#followed.formerShapes ?? []),
      ...lost.map((kv) => [kv.key, kv] as const),
    ]);
    const outer = outerIn(this.#cache, folder, others);
    const former = this.#lost.shapeOf(folder, values);
    return {
      values,
      outer: former && outer ? joined(former, outer) : (former ?? outer),
      // A lost key gives way to any key that exists.
      createRevisionOf: (name) =>
        this.#cache.get(folder + name)?.createRevision ?? Number.MAX_SAFE_INTEGER,
    };
  }

  #warnOfTroubles(layers: readonly AgedLayer[], displaced: readonly string[]): void {
    const [prefix] = this.#folders;
    const troubles = new Map<string, string>();
    for (const [at, folder] of this.#folders.entries()) {
      const doubt = doubtOfTypes(folder, layers[at] as AgedLayer, this.#followed.hidden);
      if (doubt !== undefined) troubles.set(`types of ${folder}`, doubt);
    }
    if (displaced.length > 0) {
      const why = 'another key has its place, or it is nested too deeply';
      troubles.set('places', `leaves out ${prefix}${displaced[0]}: ${why}`);
    }
    if (this.#lost.keys.size > 0) {
      const text = `of "${prefix}" is stale: the store has lost its data, and the document keeps each value until its key exists again`;
      troubles.set('loss', text);
    }
    for (const [id, text] of troubles) if (!this.#troubles.has(id)) warn(`LiveDocument ${text}`);
    this.#troubles = new Set(troubles.keys());
  }
}
