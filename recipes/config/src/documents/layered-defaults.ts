/** Builds a document by layering a folder over its defaults folder. */

import { isJsonObject, shellQuoted } from '@lockstep/client/internal';
import { describedFolder, shapeName } from '@lockstep/client/internal/protocol';
import { type Assembled, documentOf } from './assemble-document.ts';
import { type DocumentObject, type DocumentValue, foldersAbove, type Values } from './document.ts';
import { isInexact } from './inexact-numbers.ts';
import type { LayoutCache } from './layout-cache.ts';
import {
  changedKinds,
  joined,
  kindsIn,
  type Shape,
  stringIn,
  textKind,
  typeOf,
  unknownKind,
  valueIn,
} from './type-metadata.ts';
import { wholeShape } from './whole-shape.ts';

export interface Layer {
  readonly values: Values;
  /** The type metadata inherited from parent folders. */
  readonly outer: Shape | undefined;
}

/**
 * A layer that knows when its keys were created. If the value `a` conflicts with the section `a/b`,
 * the older one wins.
 */
export interface AgedLayer extends Layer {
  readonly createRevisionOf: (name: string) => number;
  readonly layouts?: LayoutCache | undefined;
}

/**
 * Explains why a folder's types may be hidden from the user, and which permission would fix that. A
 * root-level document is ignored, because it is rare and hidden from almost everyone.
 */
export function remedyForDoubt(folder: string, hidden: readonly string[]): string | undefined {
  const keys = hidden.filter(
    (one) => one !== shapeName && folder.startsWith(one.slice(0, -shapeName.length)),
  );
  if (keys.length === 0) return undefined;
  const grants = keys.map((key) => grantCommand('read', key)).join(' && ');
  return `because this user cannot read the type metadata in ${keys.join(' and ')}. Grant read access, even if no such key exists: ${grants}`;
}

export function grantCommand(right: 'read' | 'readwrite', key: string): string {
  const word = shellQuoted(key);
  return right === 'read'
    ? `lockstep role grant-permission ROLE read ${word}`
    : `lockstep role grant-permission ROLE readwrite ${word}`;
}

/**
 * Returns a warning if a folder may be part of a document whose types the user cannot read.
 * @param matters selects the names whose types the caller needs.
 */
export function doubtOfTypes(
  folder: string,
  { values, outer }: Layer,
  hidden: readonly string[],
  matters: (name: string) => boolean = () => true,
): string | undefined {
  const remedy = remedyForDoubt(folder, hidden);
  if (remedy === undefined) return undefined;
  const kinds = kindsIn(wholeShape(values, outer));
  const untyped = [...values].filter(
    ([name]) => !kinds.has(name) && describedFolder(name) === undefined,
  );
  const isAmbiguous = ([name, text]: readonly [string, string]): boolean =>
    matters(name) && valueIn(text) !== valueIn(text, textKind);
  const [name] = untyped.find(isAmbiguous) ?? [];
  if (name === undefined) return undefined;
  return `cannot tell whether ${folder}${name} and other values are strings, ${remedy}`;
}

/**
 * Returns the folder's document, with missing names filled in from the defaults. Each value keeps
 * its type.
 */
export function layeredDocument(
  own: AgedLayer,
  defaults: AgedLayer | undefined,
): Omit<Assembled, 'placed'> {
  if (defaults === undefined) return documentByAge(own);
  const below = documentByAge(defaults);
  // An override without type metadata takes its default's position, but keeps the type that a
  // schema validated. It stays a string, like its default, only if parsing it as a number would
  // change it.
  const names = changedKinds(below.shape.names, (name, kind) =>
    kind === textKind && isChangedAsNumber(own.values.get(name) ?? '') ? kind : unknownKind,
  );
  const places = { ...below.shape, names };
  const above = documentByAge({ ...own, outer: own.outer ? joined(places, own.outer) : places });
  return { ...above, document: withDefaults(above.document, below.document) as DocumentObject };
}

export function isChangedAsNumber(text: string): boolean {
  if (typeOf(valueIn(text)) !== 'number') return false;
  const json = text.trim();
  return isInexact(json) || String(Number(json)) !== json;
}

export function documentByAge({ values, outer, createRevisionOf, layouts }: AgedLayer): Assembled {
  const inOrder = documentOf(values, outer, layouts);
  if (inOrder.displaced.length === 0) return inOrder;
  const byAge = [...values].sort(
    ([one], [other]) => createRevisionOf(one) - createRevisionOf(other),
  );
  const { displaced } = documentOf(new Map(byAge), outer);
  const placed = new Map(values);
  for (const name of displaced) placed.delete(name);
  return { ...documentOf(placed, outer), displaced };
}

function withDefaults(value: DocumentValue, defaults: DocumentValue | undefined): DocumentValue {
  if (defaults === undefined || !isJsonObject(value) || !isJsonObject(defaults)) return value;
  const all = new Map(
    [...value].map(([name, own]) => [name, withDefaults(own, defaults.get(name))]),
  );
  for (const [name, other] of defaults) if (!all.has(name)) all.set(name, other);
  return all;
}

/**
 * Returns the folder's own names and the default names to include in a flat file or a directory.
 */
export function layeredNames(
  own: Values,
  defaults: Iterable<string>,
): { readonly own: Set<string>; readonly defaults: Set<string> } {
  const above = documentOf(
    new Map([...own].map(([name, text]) => [name, text === '{}' ? text : '0'])),
  );
  const left = new Set<string>();
  const collect = (value: DocumentValue): void => {
    const name = stringIn(value);
    if (name !== undefined && !own.has(name)) left.add(name);
    if (isJsonObject(value)) value.forEach(collect);
  };
  // Find the defaults that survive the merge by giving each its own name as its value. A flat file
  // can hold both `a` and `a/b`, so conflicting names are retried in the next round.
  for (let names: readonly string[] = [...defaults], count = 0; names.length !== count;) {
    const below = documentOf(new Map(names.map((name) => [name, JSON.stringify(name)])));
    collect(withDefaults(above.document, below.document));
    [names, count] = [below.displaced, names.length];
  }
  const filled = new Set([...left].flatMap(foldersAbove));
  return {
    own: new Set([...own.keys()].filter((name) => !filled.has(`${name}/`))),
    defaults: left,
  };
}
