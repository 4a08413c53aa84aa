import type { CallOptions, Client, Clock, LiveCache } from '@lockstep/client';
import { DeniedError, type StandardSchema, UnauthenticatedError } from '@lockstep/client';
import {
  addressesOf,
  checkedClient,
  checkedOptions,
  invalid,
  isStandardSchema,
  misuse,
  type OptionRules,
  optionRule,
  warn,
} from '@lockstep/client/internal';
import type { ReaderState } from '@lockstep/client/internal/protocol';
import { openCacheFile } from '#cache-file';
import { folderPrefix } from '../documents/document.ts';
import { LayoutCache } from '../documents/layout-cache.ts';
import { buildDocument } from './build-document.ts';
import type { CacheFile } from './cache-file.ts';
import { DocumentWarnings } from './document-warnings.ts';
import { EmptiedFolders } from './emptied-folders.ts';
import { type FollowedFolders, followFolders } from './folder-watch.ts';
import { withLatestWinning } from './latest-wins.ts';
import { LostKeys, valuesAmong } from './lost-keys.ts';
import { incompleteFolder, provesSameStore } from './other-endpoints.ts';
import { isSameData } from './plain-data.ts';
import { reportChanges } from './reader-report.ts';
import { ValidValue } from './valid-value.ts';

export interface DocumentOptions extends CallOptions {
  /**
   * A second folder that supplies any values missing from the first. If a default is a string, an
   * overriding value that would change when parsed as a number, such as `1.20`, stays a string too.
   */
  readonly defaults?: string | undefined;
  /**
   * The path of a file that keeps the last valid document, so that a restarted process has the same
   * settings as one that kept running. The file holds the values in plain text and is created with mode 0600.
   * Replicas may share it. Node only.
   */
  readonly cacheFile?: string | undefined;
}

export interface FallbackOptions<Value> extends DocumentOptions {
  /**
   * The value to start with if there is no usable `cacheFile` and the folder cannot be loaded
   * within `timeoutMs`. If the folder loads but `schema` rejects some keys, the document combines
   * the other stored values with the fallback's. It emits a warning, and is stale until it has a
   * valid value from the store. The fallback passes through `schema`, so `{}` selects the schema's
   * defaults.
   */
  readonly fallback?: Value | undefined;
}

export interface SchemaOptions<Value> extends FallbackOptions<object> {
  /**
   * A synchronous Standard Schema, such as a zod schema, that supplies the type, defaults and
   * coercion. After an invalid update, the document keeps its last valid value and emits a warning
   * that names the key.
   */
  readonly schema: StandardSchema<Value>;
}

const optionRules: OptionRules<SchemaOptions<unknown>> = {
  timeoutMs: optionRule.ms,
  signal: optionRule.signal,
  defaults: {
    ...optionRule.filledText,
    must: 'the name of a folder; for default values, use schema',
  },
  cacheFile: { ...optionRule.filledText, must: 'the path of a file' },
  schema: {
    must: 'a Standard Schema, such as z.object({ port: z.number() })',
    accepts: isStandardSchema,
  },
  fallback: optionRule.object,
};

interface Content<Value> {
  readonly value: Value;
  readonly omitted: readonly string[];
}

/**
 * A folder's keys as a single object that stays up to date, the same object that `lockstep export`
 * prints as JSON. Pass `schema` to validate it, and `cacheFile` or `fallback` to start during an
 * outage or while a key is invalid.
 *
 * Like a {@link LiveCache}, a document may go stale but keeps running until your code stops it.
 * @example
 * import { Client, LiveDocument } from 'lockstep';
 * import { z } from 'zod';
 *
 * const client = Client.fromEnv();
 * const schema = z.object({ port: z.number().default(8080) });
 * const config = await LiveDocument.open(client, 'config/', { schema, cacheFile: 'config.cache' });
 * config.onChange(({ port }, previous) => {
 *   if (port !== previous.port) console.log(`the port is now ${port}`);
 * });
 */
export class LiveDocument<Value = Record<string, unknown>> implements AsyncDisposable {
  readonly #followed: FollowedFolders;
  readonly #cache: LiveCache;
  readonly #lost: LostKeys;
  readonly #valid: ValidValue<Value>;
  readonly #file: CacheFile | undefined;
  #emptiedFolders: EmptiedFolders | undefined;
  readonly #clock: Clock;
  /** The folder and its defaults folder. */
  readonly #folders: readonly string[];
  readonly #layouts: ReadonlyMap<string, LayoutCache>;
  readonly #warnings = new DocumentWarnings();
  /** Undefined if the cache has changed since the last refresh. */
  #content: Content<Value> | undefined;
  /** The latest revision that the schema accepted. */
  #validRevision = 0;

  /**
   * Resolves once the folder has been loaded. An empty folder yields an empty object.
   * @throws UnavailableError on timeout, or DecodeError if the folder does not match `schema`,
   * unless there is a `fallback` or a usable `cacheFile`.
   * @throws UnauthenticatedError, DeniedError or the signal's abort reason, even with those
   * options.
   */
  static open<Value>(
    client: Client,
    folder: string,
    options: SchemaOptions<Value>,
  ): Promise<LiveDocument<Value>>;
  static open<Value = Record<string, unknown>>(
    client: Client,
    folder: string,
    options?: FallbackOptions<Value>,
  ): Promise<LiveDocument<Value>>;
  static async open<Value>(
    client: Client,
    folder: string,
    given: FallbackOptions<unknown> & Partial<Pick<SchemaOptions<Value>, 'schema'>> = {},
  ): Promise<LiveDocument<Value>> {
    const what = 'LiveDocument.open()';
    checkedClient(what, client);
    if (isStandardSchema(given))
      throw invalid('pass the schema as an option: LiveDocument.open(client, folder, { schema })');
    const { defaults, schema, fallback, cacheFile, ...call } = checkedOptions(
      what,
      given,
      optionRules,
    );
    if (typeof folder !== 'string')
      throw invalid(`${what} requires a folder, such as 'config/web/'`);
    const prefix = folderPrefix(folder);
    const others = defaults === undefined ? undefined : folderPrefix(defaults);
    const folders = others === undefined ? [prefix] : [prefix, others];
    const valid = new ValidValue(prefix, schema, fallback);
    const file =
      cacheFile === undefined ? undefined : openCacheFile(cacheFile, folders, addressesOf(client));
    const lost = new LostKeys(client, folders, file?.path);
    const resume = (from: CacheFile): void => {
      valid.load(from);
      if (valid.lastValid !== undefined) lost.resume(from.saved?.store);
    };
    if (file !== undefined) resume(file);
    const isResumed = valid.lastValid !== undefined;
    const warnOfOutage = ({ message }: Error): void =>
      warn(
        `LiveDocument for "${prefix}" is using its ${isResumed ? 'cache file' : 'fallback'} until it catches up: ${message}`,
        'LOCKSTEP_STARTED_OFFLINE',
      );
    let followed: FollowedFolders | undefined;
    followed = await followFolders(client, [prefix, others], {
      ...call,
      withShapes: true,
      onOpenTimeout: valid.current && warnOfOutage,
      beforeChanges: (changes) => {
        const isInitial = (followed?.cache.revision ?? 0) === 0;
        if (isInitial && file?.other && provesSameStore(client, file.other, changes.revision)) {
          file.acceptOther();
          resume(file);
        }
        lost.apply(changes, followed?.cache);
      },
      report: ({ message }) =>
        warn(
          `LiveDocument for "${prefix}" is stale and will keep its last value until it catches up: ${message}`,
          'LOCKSTEP_STALE',
        ),
    }).catch((error: unknown) => {
      file?.ignoreOther({ mayReplace: false });
      throw error;
    });
    try {
      const { cache } = followed;
      const incomplete = (): string | undefined =>
        file?.other && valid.accepts(file.other.saved)
          ? incompleteFolder(client, cache, folders, file.other)
          : undefined;
      const partialFolder = cache.revision > 0 ? incomplete() : undefined;
      if (partialFolder !== undefined)
        throw invalid(
          `"${partialFolder}" lacks keys that ${file?.path} saved ${file?.other?.origin}; if that store has moved, import your settings, and otherwise delete the file`,
        );
      file?.ignoreOther({ mayReplace: cache.revision > 0 });
      // After a start without the store, keep the file for as long as it may be the only copy.
      if (file?.other !== undefined)
        cache.subscribe(() => {
          if (cache.revision > 0) file.ignoreOther({ mayReplace: incomplete() === undefined });
        });
      const document = new LiveDocument(followed, lost, valid, file, folders, client.clock);
      // Validate even while nobody reads, so that the last valid value is a recent one.
      if ((schema ?? fallback ?? file) !== undefined) document.#refreshOnChanges();
      reportChanges(client, cache, folders, () => document.#readerState());
      return document;
    } catch (error) {
      followed.cache.close();
      throw error;
    }
  }

  private constructor(
    followed: FollowedFolders,
    lost: LostKeys,
    valid: ValidValue<Value>,
    file: CacheFile | undefined,
    folders: readonly string[],
    clock: Clock,
  ) {
    if (clock === undefined) throw misuse('await LiveDocument.open(client, folder)');
    this.#followed = followed;
    this.#cache = followed.cache;
    this.#lost = lost;
    this.#valid = valid;
    this.#folders = folders;
    this.#layouts = new Map(folders.map((folder) => [folder, new LayoutCache()]));
    this.#clock = clock;
    this.#file = file;
    this.#cache.subscribe(() => this.#onCacheChange());
    this.#onCacheChange();
    this.#refresh();
  }

  /**
   * The document at a single revision. It is frozen, and keeps its identity until it changes. A
   * number that JavaScript cannot hold is given as its text, unless the schema asks for a number.
   */
  get value(): Value {
    return this.#refresh().value;
  }

  /**
   * Keys that cannot be represented in the document: those whose value is not valid UTF-8, and the
   * newer of two conflicting keys such as `a` and `a/b`.
   */
  get omitted(): readonly string[] {
    return this.#refresh().omitted;
  }

  /** The store revision that the document has caught up to; 0 until the folder is loaded. */
  get revision(): number {
    return this.#cache.revision;
  }

  /** True if `value` may differ from what the store holds; {@link staleReason} says why. */
  get isStale(): boolean {
    return this.staleReason !== undefined;
  }

  /**
   * Why the document is stale, or undefined if it is up to date. The first reason that applies:
   * - `closed`: the document or its client was closed.
   * - `denied`: the store rejects the credentials or denies access.
   * - `unavailable`: no member serves the folder, or missed changes are still being replayed.
   * - `data-lost`: the store lost its data. `value` retains each lost key until it is written again
   *   or its folder is imported.
   * - `invalid`: the schema rejects the folder.
   */
  get staleReason(): 'closed' | 'denied' | 'unavailable' | 'data-lost' | 'invalid' | undefined {
    const { isClosed, refusal, isStale, revision } = this.#cache;
    if (isClosed) return 'closed';
    if (refusal instanceof DeniedError || refusal instanceof UnauthenticatedError) return 'denied';
    if (isStale || revision === 0) return 'unavailable';
    if (this.#lost.keys.size > 0) return 'data-lost';
    if (this.#valid.hasSchema) this.#refresh();
    return this.#valid.isRejected ? 'invalid' : undefined;
  }

  /**
   * Calls `listener` shortly after `value` changes, with the new value and the previous one. Changes
   * that arrive together trigger a single call. Plain objects and arrays are compared by content,
   * and class instances from a transform by identity. Returns an unsubscribe function.
   *
   * Calls of an async listener may overlap. If the last one to settle had an outdated value, the
   * listener is called again, with that value as `previous`. A rejection is left unhandled.
   */
  onChange(listener: (value: Value, previous: Value) => void): () => void {
    if (typeof listener !== 'function') throw misuse('onChange((value, previous) => { ... })');
    // Unlike `value`, this doesn't throw after an abort.
    const read = (): Value => {
      this.#tryRefresh();
      return this.#valid.current?.value as Value;
    };
    let isSubscribed = true;
    const call = withLatestWinning(listener, {
      latest: () => (isSubscribed && !this.#cache.isClosed ? { value: seen } : undefined),
      isSame: isSameData,
    });
    const unsubscribe = this.subscribe(() => {
      const previous = seen;
      seen = read();
      if (!isSameData(seen, previous)) call(seen, previous);
    });
    let seen = read();
    return () => {
      isSubscribed = false;
      unsubscribe();
    };
  }

  /**
   * Calls `changed` shortly after `value`, `omitted` or `staleReason` changes. Revisions that
   * arrive together trigger a single call, because rebuilding a large document is expensive.
   * Returns an unsubscribe function. To follow only the value, use {@link onChange}.
   */
  readonly subscribe = (changed: () => void): (() => void) => {
    if (typeof changed !== 'function') throw misuse('subscribe(() => { ... })');
    let seen = this.#fingerprint();
    let cancel: (() => void) | undefined;
    const compare = (): void => {
      cancel = undefined;
      const before = seen;
      seen = this.#fingerprint();
      if (seen.some((part, at) => part !== before[at])) changed();
    };
    const stop = this.#cache.subscribe(() => {
      cancel ??= this.#clock.after(0, compare);
    });
    return () => {
      stop();
      cancel?.();
    };
  };

  /** See {@link LiveCache.waitFor}. */
  waitFor(revision: number, options?: CallOptions): Promise<void> {
    return this.#cache.waitFor(revision, options);
  }

  /** Closes the watch. The value remains readable. */
  close(): void {
    this.#cache.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    // The refresh that saves the latest changes may still be pending.
    if (this.#file !== undefined) this.#tryRefresh();
    await this.#file?.settled();
  }

  /** @internal Makes `console.log` show the fields, which are all getters. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    const { staleReason, isStale, revision } = this;
    const View = Object.defineProperty(class {}, 'name', { value: 'LiveDocument' });
    // Unlike `value`, the fingerprint doesn't throw after an abort.
    const [value] = this.#fingerprint();
    return Object.assign(new View(), {
      value,
      revision,
      isStale,
      staleReason,
    });
  }

  /** Created after the first load, which may still prove that the cache file is this store's. */
  get #emptied(): EmptiedFolders {
    this.#emptiedFolders ??= new EmptiedFolders(this.#file?.saved?.filled);
    return this.#emptiedFolders;
  }

  #onCacheChange(): void {
    this.#content = undefined;
    if (this.#cache.isClosed) this.#file?.close();
    else if (this.revision > 0)
      this.#emptied.update(this.#folders.filter((folder) => this.#hasKeys(folder)));
  }

  /** Stops at the first key, because this runs after every change. */
  #hasKeys(folder: string): boolean {
    for (const keys of [this.#cache.entries(), this.#lost.keys.values()])
      for (const kv of keys) if (valuesAmong([kv], folder).length > 0) return true;
    return false;
  }

  /** Without a schema, nothing can be rejected, so this doesn't rebuild the document. */
  #readerState(): ReaderState {
    const { isClosed, revision: seenRevision } = this.#cache;
    if (isClosed) return { revision: seenRevision, seenRevision, staleReason: 'closed' };
    if (this.#valid.hasSchema && !this.#tryRefresh())
      return {
        revision: this.#validRevision,
        seenRevision,
        staleReason: 'invalid',
        rejectedKeys: [],
      };
    const { rejectedKeys } = this.#valid;
    const revision = rejectedKeys === undefined ? seenRevision : this.#validRevision;
    return { revision, seenRevision, staleReason: this.staleReason, rejectedKeys };
  }

  #fingerprint(): readonly unknown[] {
    try {
      const { value, omitted } = this.#refresh();
      return [value, this.staleReason, JSON.stringify(omitted)];
    } catch (error) {
      // The subscriber gets this error when it reads `value`.
      return [String(error)];
    }
  }

  /**
   * Brings the content up to date if the cache has changed: rebuilds and validates the document,
   * warns about its problems, and saves it to the cache file.
   */
  #refresh(): Content<Value> {
    if (this.#content !== undefined) return this.#content;
    const { current } = this.#valid;
    if (current !== undefined && this.revision === 0) return { value: current.value, omitted: [] };

    const built = buildDocument(this.#layouts, this.#followed, this.#lost.keys);
    this.#warnings.report(built);
    const { text, omitted, hasEmptyFolder, keyOf, isUntyped } = built;
    const { isIntact, filled } = this.#emptied;
    const value = this.#valid.update({ text, isIntact, hasEmptyFolder, keyOf, isUntyped });
    const { lastValid, isRejected } = this.#valid;
    if (!isRejected) this.#validRevision = this.revision;
    if (lastValid !== undefined) {
      const valid = isRejected ? undefined : { text: lastValid, filled, isIntact };
      this.#file?.save(this.#lost.toSaved(this.#cache), valid);
    }
    this.#content = { value, omitted };
    return this.#content;
  }

  /** Refreshes the content, leaving any error, such as an abort, to the next read of `value`. */
  #tryRefresh(): boolean {
    try {
      this.#refresh();
      return true;
    } catch {
      return false;
    }
  }

  /** Refreshes the content shortly after each change, even while nobody reads it. */
  #refreshOnChanges(): void {
    let isDue = false;
    this.#cache.subscribe(() => {
      if (isDue) return;
      isDue = true;
      this.#clock.after(0, () => {
        isDue = false;
        this.#tryRefresh();
      });
    });
  }
}
