/**
 * A document's type metadata, or *shape*, describes how a folder's keys form a document. It is
 * stored in the key `shapeName` as `{"indent": " ", "shape": {...}}`. The shape lists the
 * document's names in order, each with a type tag, or {@link Kind}, and `plainNames` lists the names
 * that are {@link Word}s. With `"overrides": true`, these kinds take precedence over those in parent
 * folders, while `null` defers to them. With `"flat": true`, the keys don't form a document.
 */

import { isJsonObject, jsonText, parseStrictJson } from '@lockstep/client/internal';
import { type DocumentObject, type DocumentValue, Word } from './document.ts';
import { isNumberWord, isWord } from './yaml-scalars.ts';

/**
 * A type tag, which says how a key's text is parsed: `1` as a string, and `0` as JSON if it is
 * valid JSON. A list works like `0`, except that scalars that look like a {@link Word} are read as
 * one. The list holds the positions, among those scalars, of any that were quoted or tagged.
 *
 * A tag never contains a value, because other users may be able to read the metadata, and it
 * outlives erased values.
 */
export type Kind = string | readonly DocumentValue[];
export const textKind = '1';
export const jsonKind = '0';
/**
 * The tag for a type that the writer couldn't determine. It fixes the name's position and leaves
 * the type to other folders' metadata.
 */
export const unknownKind = 'null';

export interface Shape {
  readonly indent: string;
  /** The document's tree of field names, with a type tag ({@link Kind}) at each leaf. */
  readonly names: DocumentObject;
  readonly plainNames: readonly string[];
  /**
   * True if these types take precedence over the parent folders' metadata, which the writer
   * couldn't update.
   */
  readonly overrides?: boolean | undefined;
  /**
   * True if the keys have types but don't form a document. `lockstep files` still writes them as a
   * flat list.
   */
  readonly isFlat?: boolean | undefined;
}

export const emptyShape: Shape = { indent: '  ', names: new Map(), plainNames: [] };

/**
 * Parses stored type metadata. Returns undefined if it is invalid, in which case the document falls
 * back to key order.
 */
export function shapeOf(text: string | undefined): Shape | undefined {
  const parsed = text === undefined ? undefined : parseStrictJson(text);
  if (parsed === undefined || !isJsonObject(parsed)) return undefined;
  const [indent, names, plain] = [
    parsed.get('indent'),
    parsed.get('shape'),
    parsed.get('plainNames'),
  ];
  if (typeof indent !== 'string' || names === undefined || !isJsonObject(names)) return undefined;
  const spaces = stringIn(indent) ?? '';
  return {
    indent: /^[ \t]{0,64}$/.test(spaces) ? spaces : '  ',
    names,
    plainNames: parsePlainNames(plain),
    overrides: parsed.get('overrides') === 'true',
    isFlat: parsed.get('flat') === 'true',
  };
}

/** Returns true if the metadata describes a nested document rather than a flat list of keys. */
export function isOfDocument(shape: Shape | undefined): boolean {
  return shape !== undefined && shape.isFlat !== true;
}

export function shapeText({ indent, names, plainNames, overrides, isFlat }: Shape): string {
  const fields = new Map<string, DocumentValue>([
    ['indent', JSON.stringify(indent)],
    ['shape', names],
  ]);
  if (plainNames.length > 0) fields.set('plainNames', JSON.stringify(plainNames));
  if (overrides) fields.set('overrides', 'true');
  if (isFlat) fields.set('flat', 'true');
  return jsonText(fields);
}

/**
 * Keeps only the names that are safe to write unquoted, so that write access to the metadata can't
 * be used to inject YAML into a file.
 */
function parsePlainNames(list: DocumentValue | undefined): string[] {
  if (!Array.isArray(list)) return [];
  return list
    .flatMap((one) => stringIn(one) ?? [])
    .filter((word) => /^(?:~|[-+.]?\w[\w.+-]*(?:[: ][\w.+-]+)*)$/.test(word));
}

/** Returns the text of a JSON string. */
export function stringIn(value: DocumentValue): string | undefined {
  return typeof value === 'string' && value.startsWith('"') ? JSON.parse(value) : undefined;
}

/** Returns the text to store for a value. */
export function storedText(value: DocumentValue): string {
  return value instanceof Word ? value.text : (stringIn(value) ?? jsonText(value));
}

export function kindOf(value: DocumentValue): Kind {
  if (stringIn(value) !== undefined) return textKind;
  const quoted: string[] = [];
  let count = 0;
  mapScalars(value, (one) => {
    if (one instanceof Word) count++;
    else if (ambiguousTextOf(one) !== undefined) quoted.push(String(count++));
    return one;
  });
  return count === quoted.length ? jsonKind : quoted;
}

/** Parses a key's stored text according to its type tag. */
export function valueIn(text: string, kind: Kind = jsonKind): DocumentValue {
  const value = (kind === textKind ? undefined : parseStrictJson(text)) ?? JSON.stringify(text);
  if (typeof kind === 'string') return value;
  if (isWord(text)) return new Word(text);
  const quoted = new Set(kind);
  let count = 0;
  return mapScalars(value, (one) => {
    const word = ambiguousTextOf(one);
    return word !== undefined && !quoted.has(String(count++)) ? new Word(word) : one;
  });
}

/** Returns true if the text parses as a string regardless of its type tag. */
export function isAlwaysText(text: string): boolean {
  return isSame(valueIn(text, textKind), valueIn(text, []));
}

/** Returns a JSON scalar's text if it would be ambiguous in unquoted YAML (a {@link Word}). */
function ambiguousTextOf(scalar: string | Word): string | undefined {
  if (scalar instanceof Word) return undefined;
  const text = stringIn(scalar);
  return (text === undefined ? isNumberWord(scalar) : isWord(text)) ? (text ?? scalar) : undefined;
}

function mapScalars(
  value: DocumentValue,
  change: (scalar: string | Word) => string | Word,
): DocumentValue {
  if (typeof value === 'string' || value instanceof Word) return change(value);
  if (!isJsonObject(value)) return value.map((item) => mapScalars(item, change));
  return new Map([...value].map(([name, item]) => [name, mapScalars(item, change)]));
}

/** Returns whether two values are equal, including their field order and YAML quoting. */
export function isSame(one: DocumentValue, other: DocumentValue): boolean {
  const marked = (value: DocumentValue): string =>
    jsonText(mapScalars(value, (each) => (each instanceof Word ? `~${each.text}` : each)));
  return marked(one) === marked(other);
}

export function typeOf(value: DocumentValue): string {
  if (value instanceof Word) return 'unquoted word';
  if (typeof value !== 'string') return isJsonObject(value) ? 'object' : 'list';
  if (value.startsWith('"')) return 'text';
  return value === 'null' ? 'null' : /^[tf]/.test(value) ? 'boolean' : 'number';
}

/** Returns the known type tags by key name. */
export function kindsIn({ names }: Pick<Shape, 'names'>): Map<string, Kind> {
  const kinds = new Map<string, Kind>();
  changedKinds(names, (path, kind) => {
    if (kind !== unknownKind && !kinds.has(path)) kinds.set(path, kind);
    return kind;
  });
  return kinds;
}

/**
 * Maps each type tag in the tree through `change`. Names mapped to undefined are removed, and so
 * are empty objects.
 */
export function changedKinds(
  names: DocumentObject,
  change: (path: string, kind: Kind) => Kind | undefined,
  before = '',
): DocumentObject {
  const changed = new Map<string, DocumentValue>();
  for (const [name, value] of names) {
    const path = before + name;
    const next = isJsonObject(value)
      ? changedKinds(value, change, `${path}/`)
      : change(path, value as Kind);
    if (next !== undefined && !(isJsonObject(next) && next.size === 0)) changed.set(name, next);
  }
  return changed;
}

/**
 * Removes deleted keys from type metadata, so that they can't shadow another folder's entries.
 * Sections keep their positions.
 */
export function living(shape: Shape, exists: (name: string) => boolean): Shape {
  const kept = (names: DocumentObject, before: string): DocumentObject => {
    const object = new Map<string, DocumentValue>();
    for (const [name, value] of names) {
      if (isJsonObject(value)) object.set(name, kept(value, `${before}${name}/`));
      else if (exists(before + name)) object.set(name, value);
    }
    return object;
  };
  return { ...shape, names: kept(shape.names, '') };
}

/**
 * Returns the type metadata that a folder inherits, like {@link describedBy}, but only for keys
 * that exist.
 */
export function outerShape(
  above: ReadonlyMap<string, Shape>,
  prefix: string,
  exists: (key: string) => boolean,
): Shape | undefined {
  const all = describedBy(above, prefix);
  const shapes = [...above].map(
    ([folder, shape]) => [folder, living(shape, (name) => exists(folder + name))] as const,
  );
  return all && { ...all, names: (describedBy(new Map(shapes), prefix) ?? emptyShape).names };
}

/**
 * Returns the part of the type metadata that describes a subfolder, or undefined if there is none.
 */
function subfolderMetadataOf(shape: Shape, folder: string): Shape | undefined {
  const below = (names: DocumentObject, rest: string): DocumentObject => {
    let found: DocumentObject = new Map();
    const cut = new Map<string, DocumentValue>();
    for (const [name, value] of names) {
      // A field name may itself contain slashes, so the folder can end inside it.
      if (name.startsWith(rest)) cut.set(name.slice(rest.length), value);
      else if (isJsonObject(value) && rest.startsWith(`${name}/`))
        found = mergeNames(below(value, rest.slice(name.length + 1)), found);
    }
    return mergeNames(cut, found);
  };
  const names = below(shape.names, folder);
  return names.size === 0 ? undefined : { ...shape, names };
}

/**
 * Returns the type metadata that a folder inherits, or undefined if no parent describes it.
 * @param above the parents' metadata, by folder.
 */
export function describedBy(above: ReadonlyMap<string, Shape>, prefix: string): Shape | undefined {
  const parts = [...above].flatMap(
    ([folder, shape]) => subfolderMetadataOf(shape, prefix.slice(folder.length)) ?? [],
  );
  const whole = parts.reduceRight<Shape | undefined>(joined, undefined);
  return whole && overridden(whole, parts);
}

/**
 * Applies the types from each of `parts` that has `overrides` set. @param parts outermost first.
 */
export function overridden(whole: Shape, parts: readonly Shape[]): Shape {
  const kinds = new Map(parts.flatMap((part) => (part.overrides ? [...kindsIn(part)] : [])));
  if (kinds.size === 0) return whole;
  return { ...whole, names: changedKinds(whole.names, (path, kind) => kinds.get(path) ?? kind) };
}

/** Wraps a value in nested objects along a path such as `db/port`. */
export function nested(path: string, value: DocumentValue): DocumentObject {
  const [name = '', ...outer] = path.split('/').reverse();
  return outer.reduce(
    (inner: DocumentObject, one) => new Map([[one, inner]]),
    new Map([[name, value]]),
  );
}

/** Merges two sets of type metadata. The field order and types in `recent` take precedence. */
export function joined(old: Shape | undefined, recent: Shape): Shape {
  if (old === undefined) return recent;
  const plainNames = [...new Set([...recent.plainNames, ...old.plainNames])];
  const overrides = recent.overrides || old.overrides;
  return {
    indent: recent.indent,
    names: mergeNames(old.names, recent.names),
    plainNames,
    overrides,
    isFlat: recent.isFlat && old.isFlat,
  };
}

function mergeNames(old: DocumentObject, recent: DocumentObject): DocumentObject {
  return addNames(new Map(recent), old);
}

/** Adds the names and type tags missing from `all`, copying any nested objects that it modifies. */
export function addNames(
  all: Map<string, DocumentValue>,
  more: DocumentObject,
): Map<string, DocumentValue> {
  for (const [name, value] of more) {
    const now = all.get(name);
    if (now === undefined || (!isJsonObject(value) && hasNoType(now))) all.set(name, value);
    else if (isJsonObject(now) && isJsonObject(value)) all.set(name, mergeNames(value, now));
  }
  return all;
}

function hasNoType(value: DocumentValue): boolean {
  const isBare = (one: DocumentValue): boolean =>
    isJsonObject(one) && [...one.values()].every(isBare);
  return value === unknownKind || isBare(value);
}
