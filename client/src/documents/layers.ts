/** A folder with the folder of its defaults, as programs and files follow it. */

import { type LiveCache, openCache } from '../cache.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../client.ts';
import { DeniedError, invalid } from '../errors.ts';
import type { LockFilterOption } from '../watch/lock-filter.ts';
import {
  type DocumentObject,
  type DocumentValue,
  describedFolder,
  foldersAbove,
  isObject,
  shapeName,
} from './document.ts';
import { type Assembled, documentOf, type Values, wholeShape } from './document-keys.ts';
import { describedBy, joined, kindsIn, type Shape, shapeOf, textKind, valueIn } from './shape.ts';

export interface Layer {
  readonly values: Values;
  /** What the shapes of the folders above say about the keys. */
  readonly outer: Shape | undefined;
}

export interface FollowedFolders {
  /** Has the keys of the folders, and the shapes above them. */
  readonly cache: LiveCache;
  /** The keys of the shapes that the user may not read. */
  readonly hidden: readonly string[];
}

/** @param withShapes false if no type matters. @throws InvalidError if the folders overlap; as {@link LiveCache.open}. */
export async function followFolders(
  client: Client,
  [prefix, defaults]: readonly [prefix: string, defaults?: string | undefined],
  {
    withShapes,
    withoutLocks,
    ...call
  }: CallOptions & LockFilterOption & { readonly withShapes: boolean },
): Promise<FollowedFolders> {
  const others = defaults === undefined ? [] : [defaults];
  if (others.some((other) => other.startsWith(prefix) || prefix.startsWith(other)))
    throw invalid(`the folder and defaults ("${defaults}") select the same keys`);
  const above = withShapes ? new Set([prefix, ...others].flatMap(foldersAbove)) : [];
  const shapes = [...above].map((folder) => folder + shapeName);
  const hidden = await deniedAmong(client, shapes, call);
  const more = [
    ...others.map((other) => ({ prefix: other })),
    ...shapes.filter((key) => !hidden.includes(key)),
  ];
  return {
    cache: await openCache(client, [{ prefix }, ...more], { ...call, withoutLocks }, (kv) => kv),
    hidden,
  };
}

export async function deniedAmong<Key extends string | { readonly prefix: string }>(
  client: Client,
  keys: readonly Key[],
  options: CallOptions = {},
): Promise<Key[]> {
  const denied = keys.map(async (key) => {
    try {
      await client.range(key, { ...options, countOnly: true, serializable: true });
      return [];
    } catch (error) {
      if (error instanceof DeniedError) return [key];
      throw error;
    }
  });
  return (await Promise.all(denied)).flat();
}

export function outerIn(cache: LiveCache, folder: string): Shape | undefined {
  const above = foldersAbove(folder).flatMap((one) => {
    const text = cache.get(one + shapeName)?.wireValue;
    const shape = typeof text === 'string' ? shapeOf(text) : undefined;
    return shape === undefined ? [] : [[one, shape] as const];
  });
  return describedBy(new Map(above), folder);
}

/**
 * Returns a warning if a folder may be part of a document whose types the user cannot read. A document at the root is rare, and
 * hidden from nearly all users, so it does not count.
 */
export function doubtOfTypes(
  folder: string,
  { values, outer }: Layer,
  hidden: readonly string[],
): string | undefined {
  const key = hidden.findLast(
    (one) => one !== shapeName && folder.startsWith(one.slice(0, -shapeName.length)),
  );
  if (key === undefined) return undefined;
  const kinds = kindsIn(wholeShape(values, outer));
  const isInDoubt = ([name, text]: readonly [string, string]): boolean =>
    !kinds.has(name) &&
    describedFolder(name) === undefined &&
    valueIn(text) !== valueIn(text, textKind);
  const [name] = [...values].find(isInDoubt) ?? [];
  if (name === undefined) return undefined;
  return `cannot tell whether ${folder}${name} and other values are text, because this user may not read ${key}: grant the right to read that key`;
}

/** Returns the document of the own keys, in which the defaults have the names that it lacks. Each value keeps its type. */
export function layeredDocument(
  own: Layer,
  defaults: Layer | undefined,
): Omit<Assembled, 'placed'> {
  if (defaults === undefined) return documentOf(own.values, own.outer);
  const below = documentOf(defaults.values, defaults.outer);
  // An own value that no shape knows has the type of its default.
  const above = documentOf(
    own.values,
    own.outer === undefined ? below.shape : joined(below.shape, own.outer),
  );
  return { ...above, document: withDefaults(above.document, below.document) as DocumentObject };
}

function withDefaults(value: DocumentValue, defaults: DocumentValue | undefined): DocumentValue {
  if (defaults === undefined || !isObject(value) || !isObject(defaults)) return value;
  const all = new Map(
    [...value].map(([name, own]) => [name, withDefaults(own, defaults.get(name))]),
  );
  for (const [name, other] of defaults) if (!all.has(name)) all.set(name, other);
  return all;
}

/**
 * Returns the own and the default names that a flat file or a directory has, by the rule of {@link layeredDocument}: an own value
 * replaces a section of the defaults and the reverse, but an own `{}` only stands for the section.
 */
export function layeredNames(
  own: Values,
  defaults: Iterable<string>,
): { readonly own: Set<string>; readonly defaults: Set<string> } {
  const sectionsOf = (name: string): string[] =>
    foldersAbove(name)
      .slice(1)
      .map((folder) => folder.slice(0, -1));
  const sections = new Set([...own.keys()].flatMap(sectionsOf));
  const isReplaced = (name: string): boolean =>
    own.has(name) ||
    sections.has(name) ||
    sectionsOf(name).some((one) => (own.get(one) ?? '{}') !== '{}');
  const left = [...defaults].filter((name) => !isReplaced(name));
  const filled = new Set(left.flatMap(sectionsOf));
  return {
    own: new Set([...own.keys()].filter((name) => !filled.has(name))),
    defaults: new Set(left),
  };
}
