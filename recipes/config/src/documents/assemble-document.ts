import { depthMax, isJsonObject } from '@lockstep/client/internal';
import { describedFolder } from '@lockstep/client/internal/protocol';
import type { DocumentObject, DocumentValue, Values } from './document.ts';
import type { Section } from './layout.ts';
import { LayoutCache } from './layout-cache.ts';
import { kindsIn, type Shape, valueIn } from './type-metadata.ts';
import { wholeShape } from './whole-shape.ts';

export interface Assembled {
  readonly document: DocumentObject;
  readonly shape: Shape;
  /** The document's values by key name. Omits any `{}` or `null` whose name is also a folder. */
  readonly placed: ReadonlyMap<string, DocumentValue>;
  /** Names left out of the document because they are also folder names or are nested too deeply. */
  readonly displaced: readonly string[];
}

type MutableObject = Map<string, DocumentValue>;

/**
 * Assembles keys into a document. Keys that aren't listed in any type metadata come last.
 * @param outer the type metadata inherited from parent folders or from the defaults.
 * @param layouts pass the same one for each version of a document.
 */
export function documentOf(
  values: Values,
  outer?: Shape,
  layouts: LayoutCache = new LayoutCache(),
): Assembled {
  const { shape, listed, unlisted } = layouts.layoutOf(values, outer);
  const texts = [...values.values()];
  const placed: MutableObject = new Map();
  const fill = (section: Section): MutableObject => {
    const object: MutableObject = new Map();
    for (const field of section) {
      const value =
        'section' in field ? fill(field.section) : valueIn(texts[field.at] as string, field.kind);
      object.set(field.name, value);
      if ('path' in field) placed.set(field.path, value);
    }
    return object;
  };
  const document = fill(listed);
  const displaced = unlisted
    .filter((key) => !place(document, key, valueIn(texts[key.at] as string), placed))
    .map(({ path }) => path);
  return { document, shape, placed, displaced };
}

/**
 * Assembles a document in which every "/" in a key starts a nested object, even if it was part of
 * an imported name.
 * @param values keyed by full key, including the parent folders' type metadata.
 */
export function documentByKeys(
  values: Values,
  prefix: string,
): Pick<Assembled, 'document' | 'displaced'> {
  const kinds = kindsIn(wholeShape(values));
  const document: MutableObject = new Map();
  const placed: MutableObject = new Map();
  const displaced: string[] = [];
  for (const [key, text] of values) {
    if (describedFolder(key) !== undefined) continue;
    const path = key.slice(prefix.length);
    const value = valueIn(text, kinds.get(key));
    if (!place(document, { path, names: path.split('/') }, value, placed)) displaced.push(path);
  }
  return { document, displaced };
}

/** Inserts a value at its path. Returns false if the path conflicts or is nested too deeply. */
function place(
  document: MutableObject,
  { path, names }: { readonly path: string; readonly names: readonly string[] },
  value: DocumentValue,
  placed: MutableObject,
): boolean {
  if (names.length > depthMax) return false;
  let object = document;
  for (let at = 0; at < names.length - 1; at++) {
    const name = names[at] as string;
    const present = object.get(name);
    if (present === undefined || isPlaceholder(present)) {
      if (present !== undefined) placed.delete(names.slice(0, at + 1).join('/'));
      object.set(name, new Map());
    } else if (!isJsonObject(present)) return false;
    // The cast is safe, because every object in the document was created during this assembly.
    object = object.get(name) as MutableObject;
  }
  const last = names.at(-1) as string;
  const present = object.get(last);
  if (present !== undefined) return isPlaceholder(value) && isJsonObject(present);
  object.set(last, value);
  placed.set(path, value);
  return true;
}

/**
 * Returns true for `{}` or `null`, which files use as a placeholder for a section that is filled in
 * elsewhere.
 */
export function isPlaceholder(value: DocumentValue): boolean {
  return value === 'null' || (isJsonObject(value) && value.size === 0);
}
