import { isTombstone, type KeyValue } from '../model.ts';
import { isTooDeep, metadataKeyName } from '../schema-keys.ts';

/** A type tag of the metadata: 1 for a string, null for no type, and anything else for JSON. */
type TypeTag = number | null | readonly unknown[];
export type RecordedName = TypeTag | 'section';

const noNames: readonly RecordedName[] = [];
/** The total length of the type metadata that is kept parsed. */
const parsedLengthMax = 4 * 1024 * 1024;

/** The folders that have type metadata, and the names that imports recorded in it. */
export class ImportedFolders {
  readonly #metadata = new Map<string, string>();
  readonly #parsed = new Map<string, unknown>();
  #parsedLength = 0;

  /** Must be called with each new version of a key. */
  written(kv: KeyValue): void {
    if (!kv.key.endsWith(metadataKeyName)) return;
    const folder = kv.key.slice(0, -metadataKeyName.length);
    this.#parsed.delete(folder);
    if (isTombstone(kv)) this.#metadata.delete(folder);
    else this.#metadata.set(folder, kv.value);
  }

  /**
   * Returns the length of the outermost imported folder that contains the key, or -1 if there is
   * none or the key is nested too deeply.
   */
  startOfName(key: string): number {
    if (this.#metadata.size === 0 || isTooDeep(key)) return -1;
    let start = 0;
    while (!this.#metadata.has(key.slice(0, start))) {
      start = key.indexOf('/', start) + 1;
      if (start === 0) return -1;
    }
    return start;
  }

  /** Returns what the metadata of each enclosing folder says about a key. */
  recorded(key: string): readonly RecordedName[] {
    const found: RecordedName[] = [];
    let start = 0;
    do {
      found.push(...recordedIn(this.#namesOf(key.slice(0, start)), key.slice(start)));
      start = key.indexOf('/', start) + 1;
    } while (start > 0);
    return found;
  }

  #namesOf(folder: string): unknown {
    const text = this.#metadata.get(folder);
    if (text !== undefined && !this.#parsed.has(folder)) {
      if (this.#parsedLength > parsedLengthMax) {
        this.#parsed.clear();
        this.#parsedLength = 0;
      }
      this.#parsedLength += text.length;
      this.#parsed.set(folder, fieldOf(parsedJson(text), 'shape'));
    }
    return this.#parsed.get(folder);
  }
}

/** A field's name may contain slashes, so a key can match several paths in the tree. */
function recordedIn(names: unknown, name: string): readonly RecordedName[] {
  if (!isObject(names)) return noNames;
  const own = fieldOf(names, name);
  const found: RecordedName[] = [];
  if (own !== undefined) found.push(isObject(own) ? 'section' : (own as TypeTag));
  for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1))
    found.push(...recordedIn(fieldOf(names, name.slice(0, end)), name.slice(end + 1)));
  return found;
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
