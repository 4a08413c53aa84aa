import {
  type DocumentObject,
  type DocumentValue,
  depthMax,
  describedFolder,
  isDocumentObject,
  shapeName,
} from './document.ts';
import {
  addNames,
  emptyShape,
  joined,
  type Kind,
  kindsIn,
  living,
  nested,
  overridden,
  type Shape,
  shapeOf,
  valueIn,
} from './shape.ts';

/** The values of keys, by their names below the prefix. */
export type Values = ReadonlyMap<string, string>;

export interface Assembled {
  readonly document: DocumentObject;
  readonly shape: Shape;
  /** The values in the document, by the names of their keys. It lacks a `{}` or a `null` whose name is a folder, too. */
  readonly placed: ReadonlyMap<string, DocumentValue>;
  /** The names that are the name of a folder, too, or nested too deeply, so that they have no place in the document. */
  readonly displaced: readonly string[];
}

type MutableObject = Map<string, DocumentValue>;

/**
 * Returns the document that keys make up. Keys that no shape knows come last.
 * @param outer what the shapes of the folders above, or of the defaults, say about these keys.
 */
export function documentOf(values: Values, outer?: Shape): Assembled {
  const shape = wholeShape(values, outer);
  const left = new Map([...values].filter(([name]) => describedFolder(name) === undefined));
  const placed: MutableObject = new Map();
  /** Moves the values that the shape knows into their place. */
  const known = (names: DocumentObject, before: string): MutableObject => {
    const object: MutableObject = new Map();
    for (const [name, kind] of names) {
      const path = before + name;
      const text = left.get(path);
      if (isDocumentObject(kind)) {
        const inner = known(kind, `${path}/`);
        if (inner.size > 0) object.set(name, inner);
      } else if (text !== undefined) {
        const value = valueIn(text, kind as Kind);
        left.delete(path);
        object.set(name, value);
        placed.set(path, value);
      }
    }
    return object;
  };
  const document = known(shape.names, '');
  const others = [...left].map(([name, text]) => [name, valueIn(text)] as const);
  return { document, shape, placed, displaced: placeAll(document, others, placed) };
}

/**
 * Returns the document in which each "/" of a key begins an object, also if an imported name contained it.
 * @param values by their whole keys, with the shapes of the folders above the prefix.
 */
export function documentByKeys(
  values: Values,
  prefix: string,
): Pick<Assembled, 'document' | 'displaced'> {
  const kinds = kindsIn(wholeShape(values));
  const own = [...values]
    .filter(([key]) => describedFolder(key) === undefined)
    .map(([key, text]) => [key.slice(prefix.length), valueIn(text, kinds.get(key))] as const);
  const document: MutableObject = new Map();
  return { document, displaced: placeAll(document, own, new Map()) };
}

/** Returns the paths that have no place. */
function placeAll(
  document: MutableObject,
  values: readonly (readonly [string, DocumentValue])[],
  placed: MutableObject,
): string[] {
  const place = (path: string, value: DocumentValue): boolean => {
    const names = path.split('/');
    if (names.length > depthMax) return false;
    const last = names.pop() ?? '';
    let object = document;
    for (const [at, name] of names.entries()) {
      const present = object.get(name);
      if (present === undefined || isEmpty(present)) {
        if (present !== undefined) placed.delete(names.slice(0, at + 1).join('/'));
        object.set(name, new Map());
      } else if (!isDocumentObject(present)) return false;
      // Each object of the document was made here.
      object = object.get(name) as MutableObject;
    }
    const present = object.get(last);
    if (present !== undefined) return isEmpty(value) && isDocumentObject(present);
    object.set(last, value);
    placed.set(path, value);
    return true;
  };
  return values.flatMap(([path, value]) => (place(path, value) ? [] : [path]));
}

/** Files have `{}` or `null` for a section that others fill in. */
function isEmpty(value: DocumentValue): boolean {
  return value === 'null' || (isDocumentObject(value) && value.size === 0);
}

/** Joins the descriptions of all documents below the prefix. That of an outer folder wins unless it is overridden, but `outer` itself comes last. */
export function wholeShape(values: Values, outer?: Shape): Shape {
  const shapeIn = (folder: string): Shape | undefined => {
    const shape = shapeOf(values.get(folder + shapeName));
    return shape && living(shape, (name) => values.has(folder + name));
  };
  const own = shapeIn('');
  const names: MutableObject = new Map(own?.names);
  const plainNames = new Set(own?.plainNames);
  const folders = [...values.keys()].flatMap((name) => describedFolder(name) || []);
  const parts: Shape[] = [];
  for (const folder of folders.sort(
    (one, other) => one.split('/').length - other.split('/').length,
  )) {
    const inner = shapeIn(folder);
    if (inner === undefined || folder.split('/').length > depthMax) continue;
    const part = { ...inner, names: nested(folder.slice(0, -1), inner.names) };
    parts.push(part);
    addNames(names, part.names);
    for (const name of inner.plainNames) plainNames.add(name);
  }
  const { indent } = own ?? outer ?? emptyShape;
  const whole = joined(outer, overridden({ indent, names, plainNames: [...plainNames] }, parts));
  // A section with a shape of its own keeps the place that the document around it gives it.
  const inOrder = (all: DocumentValue, order: DocumentValue, folder: string): DocumentValue => {
    if (!isDocumentObject(all) || !isDocumentObject(order) || values.has(folder + shapeName))
      return all;
    const ordered = new Map(order);
    for (const [name, value] of all)
      ordered.set(name, inOrder(value, order.get(name) ?? '', `${folder}${name}/`));
    return ordered;
  };
  return { ...whole, names: inOrder(whole.names, outer?.names ?? '', '') as DocumentObject };
}
