import type { Client } from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  schemaKeyStart,
} from '@lockstep/client/internal/protocol';
import { LazyModule } from '../page/lazy-module.ts';
import { bytesOf } from '../page/previews.ts';
import { folderOf, pathTo } from '../page/url-fragment.ts';
import { parseValue, type ValueFormat } from '../values/value-format.ts';

export const editingLibrary = new LazyModule(() => import('@lockstep/editing'));

const debounceMs = 150;
/** How long a folder's schemas and other keys are cached. */
const cacheMs = 3_000;

/** A schema, and the keys that it describes. */
export interface SchemaScope {
  readonly folder: ByteString;
  readonly schema: ByteString;
  readonly values: ReadonlyMap<ByteString, ByteString>;
}

export type SchemaRequest = { readonly id: number; readonly scopes: readonly SchemaScope[] } & (
  | { readonly key: ByteString; readonly value: ByteString }
  /** The changes of an import, where undefined marks a delete. */
  | { readonly imported: ReadonlyMap<ByteString, ByteString | undefined> }
);

export interface SchemaResponse {
  readonly id: number;
  readonly problems: readonly string[];
  /** For an import, the required maps that it would empty by omitting them. */
  readonly omissions: readonly string[];
}

export interface Input {
  readonly key: ByteString;
  readonly text: string;
  readonly form: ValueFormat;
}

export interface Validation {
  readonly key: ByteString;
  /** The readable schemas of the key's parent folders, innermost last. */
  readonly scopes: readonly SchemaScope[];
  /** The parse error, if the text is invalid in the selected format. */
  readonly fault?: string;
  /** The schema violations. Undefined if the value hasn't been checked. */
  readonly problems?: readonly string[];
}

/**
 * Checks a value while it is typed. This is only advice: the member decides when the value is
 * saved.
 */
export class SchemaCheck {
  readonly #client: Client;
  readonly #changed: () => void;
  #input: Input | undefined;
  #id = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #validation: Validation | undefined;
  #cachedScopes: { folder: ByteString; at: number; scopes: Promise<SchemaScope[]> } | undefined;
  #worker: Worker | undefined;

  constructor(client: Client, changed: () => void) {
    this.#client = client;
    this.#changed = changed;
  }

  /**
   * Returns the latest result for a key in this folder, and starts a check if the input has
   * changed.
   */
  validate(input: Input): Validation | undefined {
    const { key, text, form } = this.#input ?? {};
    if (input.key !== key || input.text !== text || input.form !== form) {
      this.#input = input;
      const id = ++this.#id;
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.#check(input, id), debounceMs);
    }
    const validation = this.#validation;
    return validation && folderOf(validation.key) === folderOf(input.key) ? validation : undefined;
  }

  /**
   * Stops the worker and clears the cache. Call it when editing ends, because the schemas may
   * change before the next edit.
   */
  stop(): void {
    clearTimeout(this.#timer);
    this.#id++;
    this.#worker?.terminate();
    this.#input = this.#validation = this.#cachedScopes = this.#worker = undefined;
  }

  async #check({ key, text, form }: Input, id: number): Promise<void> {
    const scopes = await this.#scopesOf(folderOf(key));
    if (id !== this.#id) return;
    const typed = parseValue(text, form, undefined);
    const show = (result: Pick<Validation, 'fault' | 'problems'>): void => {
      this.#validation = { key, scopes, ...result };
      this.#changed();
    };
    if ('fault' in typed) return show(text === '' ? {} : typed);
    if (scopes.length === 0 || key.endsWith('/')) return show({});
    if (this.#validation === undefined) show({});
    this.#worker ??= newWorker();
    this.#worker.onmessage = ({ data }: MessageEvent<SchemaResponse>) => {
      if (data.id === this.#id) show({ problems: data.problems });
    };
    this.#worker.postMessage({ id, scopes, key, value: typed.bytes } satisfies SchemaRequest);
  }

  #scopesOf(folder: ByteString): Promise<SchemaScope[]> {
    if (
      this.#cachedScopes?.folder !== folder ||
      performance.now() > this.#cachedScopes.at + cacheMs
    ) {
      const all = pathTo(folder).map((one) => scopeOf(this.#client, one).catch(() => undefined));
      const scopes = Promise.all(all).then((found) => found.filter((one) => one !== undefined));
      this.#cachedScopes = { folder, at: performance.now(), scopes };
    }
    return this.#cachedScopes.scopes;
  }
}

async function scopeOf(client: Client, folder: ByteString): Promise<SchemaScope | undefined> {
  const schema = await client.get(arrayFromBytes((schemaKeyStart + folder) as ByteString));
  if (schema === undefined) return undefined;
  const { readScope } = await editingLibrary.load();
  return { folder, schema: bytesOf(schema.wireValue), values: await readScope(client, folder) };
}

interface TrustedTypes {
  createPolicy(name: string, rules: UrlPolicy): UrlPolicy;
}

interface UrlPolicy {
  createScriptURL(input: string): string;
}

let policy: UrlPolicy | undefined;

/**
 * Starts the validation worker. The content security policy requires its URL to come from this
 * Trusted Types policy.
 */
export function newWorker(): Worker {
  const rules = { createScriptURL: () => 'console-schema-worker.js' };
  const { trustedTypes } = globalThis as { trustedTypes?: TrustedTypes };
  policy ??= trustedTypes?.createPolicy('schema-worker', rules) ?? rules;
  return new Worker(policy.createScriptURL(''));
}
