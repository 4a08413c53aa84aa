/** A folder with the folder of its defaults, as programs and files follow it. */

import { bytesFromWire } from '@lockstep/client/protocol';
import { shellQuoted } from '../base/shell-quoted.ts';
import { type LiveCache, openCache } from '../cache.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../client.ts';
import { DeniedError, invalid } from '../errors.ts';
import type { KeyValue } from '../key-value.ts';
import type { LockFilterOption } from '../watch/lock-filter.ts';
import {
  type DocumentObject,
  type DocumentValue,
  describedFolder,
  foldersAbove,
  isDocumentObject,
  isReserved,
  shapeName,
} from './document.ts';
import { type Assembled, documentOf, type Values, wholeShape } from './document-keys.ts';
import { recordFilter } from './records.ts';
import {
  changedKinds,
  joined,
  kindsIn,
  outerShape,
  type Shape,
  shapeOf,
  stringIn,
  textKind,
  unknownKind,
  valueIn,
} from './shape.ts';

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

/** Returns the keys of a folder in their order, without schemas and the records of programs. */
export function settingsIn(cache: LiveCache, folder: string): KeyValue[] {
  const start = bytesFromWire(folder) ?? '';
  const isRecord = recordFilter(folder);
  return [...cache.entries()]
    .map((kv) => ({ kv, key: bytesFromWire(kv.wireKey) ?? '' }))
    .filter(({ key }) => key.startsWith(start) && !isReserved(key))
    .sort((one, other) => (one.key < other.key ? -1 : 1))
    .flatMap(({ kv }) => (isRecord(kv.wireKey, kv.wireValue) ? [] : kv));
}

export function outerIn(cache: LiveCache, folder: string): Shape | undefined {
  const above = foldersAbove(folder).flatMap((one) => {
    const text = cache.get(one + shapeName)?.wireValue;
    const shape = typeof text === 'string' ? shapeOf(text) : undefined;
    return shape === undefined ? [] : [[one, shape] as const];
  });
  return outerShape(new Map(above), folder, (key) => cache.has(key));
}

/**
 * Returns why the user may not know the types of a folder, with the grant that cures this. A
 * document at the root is rare, and hidden from nearly all users, so it does not count.
 */
export function cureOfDoubt(folder: string, hidden: readonly string[]): string | undefined {
  const keys = hidden.filter(
    (one) => one !== shapeName && folder.startsWith(one.slice(0, -shapeName.length)),
  );
  if (keys.length === 0) return undefined;
  const grants = keys.map((key) => grantCommand('read', key)).join(' && ');
  return `because this user may not read ${keys.join(' and ')}, where an import keeps types. This grant helps even if there is no such key: ${grants}`;
}

export function grantCommand(right: 'read' | 'readwrite', key: string): string {
  const word = shellQuoted(key);
  return right === 'read'
    ? `lockstep role grant-permission ROLE read ${word}`
    : `lockstep role grant-permission ROLE readwrite ${word}`;
}

/** Returns a warning if a folder may be part of a document whose types the user cannot read. */
export function doubtOfTypes(
  folder: string,
  { values, outer }: Layer,
  hidden: readonly string[],
): string | undefined {
  const cure = cureOfDoubt(folder, hidden);
  if (cure === undefined) return undefined;
  const kinds = kindsIn(wholeShape(values, outer));
  const isInDoubt = ([name, text]: readonly [string, string]): boolean =>
    !kinds.has(name) &&
    describedFolder(name) === undefined &&
    valueIn(text) !== valueIn(text, textKind);
  const [name] = [...values].find(isInDoubt) ?? [];
  if (name === undefined) return undefined;
  return `cannot tell whether ${folder}${name} and other values are text, ${cure}`;
}

/** Returns the document of the own keys, in which the defaults have the names that it lacks. Each value keeps its type. */
export function layeredDocument(
  own: Layer,
  defaults: Layer | undefined,
): Omit<Assembled, 'placed'> {
  if (defaults === undefined) return documentOf(own.values, own.outer);
  const below = documentOf(defaults.values, defaults.outer);
  // An own value that no shape knows has the place of its default, but the type that a schema saw.
  const places = { ...below.shape, names: changedKinds(below.shape.names, () => unknownKind) };
  const above = documentOf(own.values, own.outer ? joined(places, own.outer) : places);
  return { ...above, document: withDefaults(above.document, below.document) as DocumentObject };
}

function withDefaults(value: DocumentValue, defaults: DocumentValue | undefined): DocumentValue {
  if (defaults === undefined || !isDocumentObject(value) || !isDocumentObject(defaults))
    return value;
  const all = new Map(
    [...value].map(([name, own]) => [name, withDefaults(own, defaults.get(name))]),
  );
  for (const [name, other] of defaults) if (!all.has(name)) all.set(name, other);
  return all;
}

/** Returns the own and the default names that a flat file or a directory has. */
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
    if (isDocumentObject(value)) value.forEach(collect);
  };
  // Each default has its name as its value. A flat file can hold both `a` and `a/b`, so the names
  // without a place in one document make up the next.
  for (let names: readonly string[] = [...defaults], count = 0; names.length !== count; ) {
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
