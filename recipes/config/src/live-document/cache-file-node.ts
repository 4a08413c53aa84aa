/// <reference lib="es2026.json" />
/**
 * A document's cache file, which holds one JSON object:
 *
 *     { "folders": ["app/", "common/"], "filled": ["app/"], "document": { ... }, "store": { ... } }
 *
 * `document` is the last valid document, and `store` is a {@link SavedKeys}.
 * While a folder is empty, `document` keeps its old keys so that they can be restored, and another
 * field, `emptied`, has the document without them. `endpoints`, which files from 1.x lack, says
 * which store the file belongs to. Environments may share an endpoint's name, so `inode`, which
 * files from before 3.0 lack, identifies the file's directory and thereby reveals a copy.
 */

import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { WarningCode } from '@lockstep/client/internal';
import { messageOf, warnWithCause } from '@lockstep/client/internal';
import type {
  CacheFile,
  OtherContent,
  SavedDocument,
  SavedKeys,
  ValidDocument,
} from './cache-file.ts';
import { CacheFileWriter, type Update } from './cache-file-writer-node.ts';
import { isPlainObject } from './plain-data.ts';

const opening = '{"folders":';

/** Reads the file. Never throws: a service must start even if its cache file is unusable. */
export function openCacheFile(
  path: string,
  folders: readonly string[],
  endpoints: readonly string[],
): CacheFile {
  return new LocalCacheFile(resolve(path), folders, endpoints);
}

class LocalCacheFile implements CacheFile {
  saved: SavedDocument | undefined;
  readonly path: string;
  other: OtherContent | undefined;
  readonly #folders: readonly string[];
  readonly #endpoints: readonly string[];
  readonly #writer: CacheFileWriter;
  /** True if the path names something other than a cache file, which must not be replaced. */
  #isForeign = false;
  #documents: Omit<SavedDocument, 'store'> | undefined;
  /** The content of the latest update apart from its revision, and that revision. */
  #latest: { readonly state: string; readonly revision: number } | undefined;
  /** The latest update, without the fields that say where the file belongs. */
  #update: Update | undefined;
  #inode: string | undefined;
  /** True from a warning until the next successful write. */
  #hasWarned = false;

  constructor(path: string, folders: readonly string[], endpoints: readonly string[]) {
    this.path = path;
    this.#endpoints = endpoints;
    this.#folders = folders;
    this.#writer = new CacheFileWriter(path, {
      written: () => {
        this.#hasWarned = false;
        this.#followDirectory();
      },
      failed: (error, isFinal) =>
        this.ignore(new Error(`it cannot be updated: ${messageOf(error)}`), isFinal),
    });
    try {
      this.saved = this.#read();
      this.#documents = this.saved;
    } catch (error) {
      this.ignore(error as Error);
    }
  }

  acceptOther(): void {
    this.saved = this.other?.saved;
    this.#documents = this.saved;
    this.other = undefined;
  }

  ignoreOther({ mayReplace }: { readonly mayReplace: boolean }): void {
    if (this.other === undefined) return;
    this.ignore(new Error(`it was saved ${this.other.origin}`));
    if (mayReplace) this.other = undefined;
  }

  ignore(cause: Error, isFinal = false): void {
    if (!this.#hasWarned) {
      const message = `LiveDocument for "${this.#folders[0]}" is ignoring its cache file ${this.path}: ${cause.message}`;
      (isFinal ? warnImmediately : warnWithCause)(message, 'LOCKSTEP_CACHE_FILE', cause);
    }
    this.#hasWarned = true;
  }

  save(store: SavedKeys, valid: ValidDocument | undefined): void {
    if (valid !== undefined) this.#documents = documentsAfter(this.#documents, valid);
    if (this.#isForeign || this.other !== undefined || this.#documents === undefined) return;
    const { filled, document, emptied } = this.#documents;
    const fields = [
      opening + JSON.stringify(this.#folders),
      `"filled":${JSON.stringify(filled)}`,
      `"document":${document}`,
      ...(emptied === undefined ? [] : [`"emptied":${emptied}`]),
    ];
    const documents = `${fields.join(',')},"store":`;
    const { revision, ...keys } = store;
    const state = documents + JSON.stringify(keys).slice(0, -1);
    // A put that changes no value must not cause a write.
    if (state !== this.#latest?.state || revision < this.#latest.revision)
      this.#latest = { state, revision };
    const content = `${state},"revision":${this.#latest.revision}}`;
    // Another release that shares the file may accept the folder, and so have a newer document.
    const hasOtherDocument = (text: string): boolean =>
      text.startsWith(opening) && !text.startsWith(documents);
    if (this.#update === undefined) this.#inode = directoryInode(this.path);
    this.#update = { content, yieldsTo: valid === undefined ? hasOtherDocument : undefined };
    this.#write(this.#update);
  }

  close(): void {
    this.#writer.close();
  }

  settled(): Promise<void> {
    return this.#writer.settled();
  }

  #write({ content, yieldsTo }: Update): void {
    const origin = JSON.stringify({ endpoints: this.#endpoints, inode: this.#inode }).slice(1);
    this.#writer.write({ content: `${content},${origin}\n`, yieldsTo });
  }

  /**
   * Saves again if the directory has been recreated. This runs after a write rather than before, so
   * that a volume that hangs doesn't block the event loop.
   */
  #followDirectory(): void {
    const inode = directoryInode(this.path);
    if (inode === undefined || inode === this.#inode || this.#update === undefined) return;
    this.#inode = inode;
    this.#write(this.#update);
  }

  #read(): SavedDocument | undefined {
    const directory = dirname(this.path);
    const stats = statSync(this.path, { throwIfNoEntry: false });
    if (stats?.isFile() === false) return this.#leaveAlone();
    const text = stats && readFileSync(this.path, 'utf8');
    const content = text === undefined ? undefined : objectIn(text);
    const { folders, filled, document, emptied, store, endpoints, inode } = content ?? {};
    if (text !== undefined && folders === undefined && !isRemnant(text)) return this.#leaveAlone();
    // A file that cannot be updated may hold settings of any age.
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    accessSync(directory, constants.W_OK);
    if (text === undefined) return undefined;
    if (!Array.isArray(filled) || !isPlainObject(document)) throw new Error('it is damaged');
    if (JSON.stringify(folders) !== JSON.stringify(this.#folders))
      throw new Error('it was saved for another folder; give each document its own file');
    this.#writer.assume(text);
    const exact = JSON.parse(text, keepNumberText);
    const saved = {
      document: JSON.stringify(exact.document),
      emptied: isPlainObject(emptied) ? JSON.stringify(exact.emptied) : undefined,
      filled,
      store: isSavedKeys(store) ? store : undefined,
    };
    if (!Array.isArray(endpoints)) return saved;
    const isCopy = inode !== undefined && inode !== directoryInode(this.path);
    if (!isCopy && this.#endpoints.some((one) => endpoints.includes(one))) return saved;
    const origin = `for the store at ${endpoints.join(', ')}`;
    this.other = { saved, origin: isCopy ? `in another directory, ${origin}` : origin };
    return undefined;
  }

  #leaveAlone(): never {
    this.#isForeign = true;
    throw new Error('it is not a cache file, and will not be replaced; choose another path');
  }
}

/**
 * Returns the inode of the directory that holds the file, or its target if it is a symbolic link.
 * The device number and birth time would be stricter, but they change when a container restarts.
 */
function directoryInode(path: string): string | undefined {
  try {
    const directory = dirname(existsSync(path) ? realpathSync(path) : path);
    return String(statSync(directory, { bigint: true }).ino);
  } catch {
    return undefined;
  }
}

/** A number's text decides its type: `1e16` is a number, but its 17 digits are a string. */
function keepNumberText(_: string, value: unknown, context?: { source?: string }): unknown {
  return typeof value === 'number' ? JSON.rawJSON(String(context?.source)) : value;
}

/** Returns whether the text is empty, or what a crash or a full disk may leave of a cache file. */
function isRemnant(text: string): boolean {
  const start = text.replaceAll('\0', '').trim();
  return start === '{}' || start.startsWith(opening) || opening.startsWith(start);
}

function documentsAfter(
  before: Omit<SavedDocument, 'store'> | undefined,
  { text, filled, isIntact }: ValidDocument,
): Omit<SavedDocument, 'store'> {
  const isEmptied = !isIntact && before !== undefined && before.filled.length > 0;
  return isEmptied ? { ...before, emptied: text } : { document: text, filled, emptied: undefined };
}

function isSavedKeys(store: unknown): store is SavedKeys {
  const isKey = (key: unknown): boolean =>
    Array.isArray(key) && key.map((part) => typeof part).join() === 'string,string,number';
  return (
    isPlainObject(store) &&
    [store.keys, store.lost].every((keys) => Array.isArray(keys) && keys.every(isKey))
  );
}

/** Discards the parser's error, because it quotes the text. */
function objectIn(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isPlainObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** `process.emitWarning` waits for the next tick, which never comes after `process.exit()`. */
function warnImmediately(text: string, code: WarningCode, cause: Error): void {
  process.emit('warning', Object.assign(new Error(text, { cause }), { name: 'Warning', code }));
}
