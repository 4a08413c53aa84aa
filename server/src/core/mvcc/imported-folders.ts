import { isTombstone, type KeyValue } from '../model.ts';
import { isTooDeep, metadataKeyName } from '../schema-keys.ts';

/** A type tag of the metadata: 1 for a string, null for no type, and anything else for JSON. */
type TypeTag = number | null | readonly unknown[];
export type RecordedName = TypeTag | 'section';

/** The total length of the type metadata that is kept parsed. */
const parsedLengthMax = 4 * 1024 * 1024;

export interface ImportedFolder {
  /** The length of the folder's prefix. */
  readonly start: number;
  readonly metadata: string;
  /** The tree of names in the metadata, or null if it has none. Undefined until it is parsed. */
  names: unknown;
}

const noFolders: readonly ImportedFolder[] = [];

/** The folders that have type metadata, and the names that imports recorded in it. */
export class ImportedFolders {
  readonly #folders = new Map<string, ImportedFolder>();
  #parsedLength = 0;
  #totalLength = 0;

  /** Whether all the metadata stays parsed, which makes asking it faster than asking the store. */
  get staysParsed(): boolean {
    return this.#totalLength <= parsedLengthMax;
  }

  /** Must be called with each new version of a key. */
  written(kv: KeyValue): void {
    if (!kv.key.endsWith(metadataKeyName)) return;
    const prefix = kv.key.slice(0, -metadataKeyName.length);
    const old = this.#folders.get(prefix);
    if (old?.names !== undefined) this.#parsedLength -= old.metadata.length;
    this.#totalLength += kv.value.length - (old?.metadata.length ?? 0);
    if (isTombstone(kv)) this.#folders.delete(prefix);
    else this.#folders.set(prefix, { start: prefix.length, metadata: kv.value, names: undefined });
  }

  /** Returns the folders around a key, outermost first, or none if it is nested too deeply. */
  around(key: string): readonly ImportedFolder[] {
    if (this.#folders.size === 0 || isTooDeep(key)) return noFolders;
    let found = noFolders;
    for (let start = 0; start >= 0; start = key.indexOf('/', start) + 1 || -1) {
      const folder = this.#folders.get(key.slice(0, start));
      if (folder !== undefined) found = [...found, folder];
    }
    return found;
  }

  /** Returns what the metadata of these folders says about a key. */
  recorded(key: string, folders: readonly ImportedFolder[]): readonly RecordedName[] {
    const found: RecordedName[] = [];
    for (const folder of folders) {
      if (folder.start <= key.length)
        collectRecords(this.#namesOf(folder), key.slice(folder.start), found);
    }
    return found;
  }

  /** Returns whether one of the folders records the key or a name above it. */
  isOnRecordedPath(key: string, folders: readonly ImportedFolder[]): boolean {
    for (const folder of folders) {
      const names = this.#namesOf(folder);
      const { start } = folder;
      for (let end = key.indexOf('/', start); end >= 0; end = key.indexOf('/', end + 1))
        if (fieldOf(names, key.slice(start, end)) !== undefined) return true;
      if (fieldOf(names, key.slice(start)) !== undefined) return true;
    }
    return false;
  }

  #namesOf(folder: ImportedFolder): unknown {
    if (folder.names !== undefined) return folder.names;
    if (this.#parsedLength > parsedLengthMax) {
      for (const other of this.#folders.values()) other.names = undefined;
      this.#parsedLength = 0;
    }
    this.#parsedLength += folder.metadata.length;
    folder.names = fieldOf(parsedJson(folder.metadata), 'shape') ?? null;
    return folder.names;
  }
}

/** A field's name may contain slashes, so a key can match several paths in the tree. */
function collectRecords(names: unknown, name: string, found: RecordedName[]): void {
  if (!isObject(names)) return;
  const own = fieldOf(names, name);
  if (own !== undefined) found.push(isObject(own) ? 'section' : (own as TypeTag));
  for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1))
    collectRecords(fieldOf(names, name.slice(0, end)), name.slice(end + 1), found);
}

/** Returns undefined if the text is not JSON. */
export function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function fieldOf(value: unknown, name: string): unknown {
  return isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}
