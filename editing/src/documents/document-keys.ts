import {
  DocumentError,
  type DocumentObject,
  type DocumentValue,
  describedFolder,
  isObject,
  jsonText,
  shapeName,
} from './document.ts';
import { strictJson } from './json.ts';

/** The values of keys, by their names below the prefix. */
export type Values = ReadonlyMap<string, string>;

const isText = '1';
/** A key can have thousands of slashes, which would overflow the stack. */
const depthMax = 256;

interface Shape {
  readonly indent: string;
  readonly shape: DocumentObject;
}

/**
 * Returns a key for each value that is not an object. A list is one value, because people edit it as a whole.
 * @throws DocumentError
 */
export function keysOf(document: DocumentValue, indent: string): Values {
  if (!isObject(document)) throw new DocumentError('it must be an object with names');
  const values = new Map<string, string>();
  const add = (object: DocumentObject, before: string): DocumentObject =>
    new Map(
      [...object].map(([name, value]): [string, DocumentValue] => {
        const path = before + name;
        if (isObject(value) && value.size > 0) return [name, add(value, `${path}/`)];
        if (values.has(path)) throw new DocumentError(`two values have the key ${path}`);
        const text = textOf(value);
        values.set(path, text ?? jsonText(value));
        return [name, text !== undefined && strictJson(text) !== undefined ? isText : '0'];
      }),
    );
  values.set(shapeName, shapeText({ indent, shape: add(document, '') }));
  return values;
}

/** Returns the value of {@link shapeName} for a document that is added to another. */
export function joinedShape(known: string, added: string): string {
  const [old, recent] = [shapeOf(known), shapeOf(added)];
  if (old === undefined || recent === undefined) return added;
  return shapeText({ indent: recent.indent, shape: joined(old.shape, recent.shape) });
}

function shapeText({ indent, shape }: Shape): string {
  return jsonText(
    new Map<string, DocumentValue>([
      ['indent', JSON.stringify(indent)],
      ['shape', shape],
    ]),
  );
}

export interface Assembled {
  readonly document: DocumentObject;
  readonly indent: string;
  /** The names that are the name of a folder, too, or nested too deeply, so that they have no place in the document. */
  readonly displaced: readonly string[];
}

/** Returns the document that keys make up. Keys that the shape does not know come last. */
export function documentOf(values: Values): Assembled {
  const { indent, shape } = wholeShape(values);
  const left = new Map([...values].filter(([name]) => describedFolder(name) === undefined));
  const document = known(shape, '', left);
  return { document, indent, displaced: placeAll(document, left) };
}

/**
 * Returns the document in which each "/" of a key begins an object, also if an imported name contained it.
 * @param values by their whole keys, with the shapes of the folders above the prefix.
 */
export function documentByKeys(values: Values, prefix: string): Omit<Assembled, 'indent'> {
  const texts = new Map<string, boolean>();
  const note = (shape: DocumentObject, before: string): void => {
    for (const [name, kind] of shape) {
      if (isObject(kind)) note(kind, `${before}${name}/`);
      else if (!texts.has(before + name)) texts.set(before + name, kind === isText);
    }
  };
  // As in `wholeShape`, the shape of an outer folder wins.
  for (const key of [...values.keys()].sort((one, other) => one.length - other.length)) {
    const folder = describedFolder(key);
    if (folder !== undefined) note(shapeOf(values.get(key))?.shape ?? new Map(), folder);
  }
  const own = new Map<string, string>();
  for (const [key, value] of values) {
    if (describedFolder(key) !== undefined) continue;
    own.set(key.slice(prefix.length), texts.get(key) ? JSON.stringify(value) : value);
  }
  const document: MutableObject = new Map();
  return { document, displaced: placeAll(document, own) };
}

/** Returns the paths that have no place. */
function placeAll(document: MutableObject, values: Values): string[] {
  const displaced: string[] = [];
  for (const [path, value] of values) {
    const names = path.split('/');
    if (
      names.length > depthMax ||
      !place(document, names, strictJson(value) ?? JSON.stringify(value))
    ) {
      displaced.push(path);
    }
  }
  return displaced;
}

/** Joins the descriptions of all documents below the prefix. */
function wholeShape(values: Values): Shape {
  const whole = shapeOf(values.get(shapeName)) ?? { indent: '  ', shape: new Map() };
  let { shape } = whole;
  for (const [name, value] of values) {
    const folder = describedFolder(name);
    const inner = folder === '' || folder === undefined ? undefined : shapeOf(value);
    if (inner === undefined) continue;
    const names = folder?.split('/').slice(0, -1) ?? [];
    shape = joined(
      names.reduceRight((below, one): DocumentObject => new Map([[one, below]]), inner.shape),
      shape,
    );
  }
  return { indent: whole.indent, shape };
}

type MutableObject = Map<string, DocumentValue>;

/** Moves the values that the shape knows into their place. */
function known(shape: DocumentObject, before: string, left: Map<string, string>): MutableObject {
  const object: MutableObject = new Map();
  for (const [name, kind] of shape) {
    const path = before + name;
    if (isObject(kind)) {
      const inner = known(kind, `${path}/`, left);
      if (inner.size > 0) object.set(name, inner);
      continue;
    }
    const value = left.get(path);
    if (value === undefined) continue;
    left.delete(path);
    object.set(name, (kind === isText ? undefined : strictJson(value)) ?? JSON.stringify(value));
  }
  return object;
}

/** Returns false if a part of the path is a value. */
function place(
  object: MutableObject,
  [name = '', ...rest]: string[],
  value: DocumentValue,
): boolean {
  const present = object.get(name);
  if (rest.length === 0) {
    if (present !== undefined) return false;
    object.set(name, value);
    return true;
  }
  if (present !== undefined && !isObject(present)) return false;
  // Each object of the document was made here.
  const inner = (present ?? new Map()) as MutableObject;
  if (present === undefined) object.set(name, inner);
  return place(inner, rest, value);
}

/** The order of the added document stands first. */
function joined(old: DocumentObject, recent: DocumentObject): DocumentObject {
  const all: MutableObject = new Map(recent);
  for (const [name, value] of old) {
    const now = recent.get(name);
    if (now === undefined) all.set(name, value);
    else if (isObject(now) && isObject(value)) all.set(name, joined(value, now));
  }
  return all;
}

/** Returns undefined for an invalid description. The document then has the order of its keys. */
function shapeOf(text: string | undefined): Shape | undefined {
  const parsed = text === undefined ? undefined : strictJson(text);
  if (parsed === undefined || !isObject(parsed)) return undefined;
  const [indent, shape] = [parsed.get('indent'), parsed.get('shape')];
  if (typeof indent !== 'string' || shape === undefined || !isObject(shape)) return undefined;
  return { indent: textOf(indent) ?? '', shape };
}

/** Returns the text of a JSON string. */
function textOf(value: DocumentValue): string | undefined {
  return typeof value === 'string' && value.startsWith('"') ? JSON.parse(value) : undefined;
}
