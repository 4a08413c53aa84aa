/** Decides whether the readers of an imported document would ignore or misread a put. */

import { isJsonObject, parseStrictJson } from '@lockstep/client/internal';
import { describedFolder, shapeName } from '@lockstep/client/internal/protocol';
import {
  type DocumentObject,
  type DocumentValue,
  documentByAge,
  foldersAbove,
  isPlaceholder,
  isProgramRecord,
  isReserved,
  isSame,
  kindsIn,
  shapeOf,
  textKind,
  typeOf,
  type Values,
  valueIn,
  wholeShape,
} from '@lockstep/config/internal';
import { sectionsOf } from '../entries/entries.ts';

export interface Put {
  readonly key: string;
  readonly text: string;
  readonly isLeased: boolean;
  /** True if the value may change the setting's type, as it may under a schema that allows it. */
  readonly mayRetype: boolean;
}

export type PutConflict =
  | { readonly kind: 'lease' | 'section' }
  | { readonly kind: 'below-value'; readonly above: string }
  | { readonly kind: 'not-json'; readonly type: 'boolean' | 'number' };

export interface NearbyKey {
  readonly key: string;
  readonly text: string;
  readonly createRevision: number;
}

/** Reads the store for {@link keysNear}. Both methods leave out keys with a lease. */
export interface NearbyReader {
  key(key: string): Promise<readonly NearbyKey[]>;
  /** May stop after some keys, since any one of them shows that the name is a section. */
  folder(prefix: string): Promise<readonly NearbyKey[]>;
}

/** Returns the keys that decide how a document shows `key`, or none if no import is above it. */
export async function keysNear(key: string, read: NearbyReader): Promise<NearbyKey[]> {
  const readAll = async (keys: readonly string[]): Promise<NearbyKey[]> =>
    (await Promise.all(keys.map((one) => read.key(one)))).flat();
  const metadata = await readAll(foldersAbove(`${key}.`).map((folder) => folder + shapeName));
  if (metadata.length === 0) return [];
  const onPath = await readAll([...sectionsOf(key).filter((name) => name !== ''), key]);
  const sections = new Set([...onPath.map((one) => one.key), key]);
  const below = await Promise.all([...sections].map((one) => read.folder(`${one}/`)));
  const all = [...metadata, ...onPath, ...below.flat()];
  return [...new Map(all.map((one) => [one.key, one])).values()];
}

/**
 * Only names that an import recorded can conflict, because programs keep their own keys in the same
 * folders.
 * @param nearby the result of {@link keysNear}.
 */
export function putConflict(put: Put, nearby: readonly NearbyKey[]): PutConflict | undefined {
  const { key, text } = put;
  if (!isSetting(put)) return undefined;
  const metadata = nearby.filter((one) => describedFolder(one.key) !== undefined);
  const around = nearby.filter(isSetting);
  // Parsing the metadata is most of the work.
  if (put.mayRetype && !put.isLeased && around.every((one) => one.key === key)) return undefined;
  const isRecorded = recordedNames(metadata);
  const above = around.filter((one) => key.startsWith(`${one.key}/`) && isRecorded(one.key));
  const own = around.filter((one) => one.key === key);
  const below = isRecorded(key) ? around.filter((one) => one.key.startsWith(`${key}/`)) : [];
  // These may already hide a value above.
  const beside = around.filter(
    (one) => !isOnPath(one.key, key) && above.some((top) => one.key.startsWith(`${top.key}/`)),
  );
  // Only the presence of other keys matters, and their values may be large.
  const others = [...below, ...beside].map((one) => ({ ...one, text: '' }));
  const keys = [...metadata, ...above, ...own, ...others];
  const before: Values = new Map(keys.map((one) => [one.key, one.text]));
  const shape = wholeShape(before);
  if (put.isLeased)
    return own.length > 0 && listedValue(shape.names, key) ? { kind: 'lease' } : undefined;

  const ages = new Map(keys.map((one) => [one.key, one.createRevision]));
  const createRevisionOf = (name: string): number => ages.get(name) ?? Number.MAX_SAFE_INTEGER;
  const was = documentByAge({ values: before, outer: undefined, createRevisionOf }).placed;
  const values = new Map(before).set(key, text);
  const after = documentByAge({ values, outer: undefined, createRevisionOf });
  const kind = kindsIn(after.shape).get(key);
  const shown = after.placed.get(key);
  const isLost = (one: NearbyKey): boolean => {
    const value = was.get(one.key);
    return value !== undefined && !isPlaceholder(value) && !after.placed.has(one.key);
  };
  if (
    shown === undefined ||
    !isSame(shown, valueIn(text, kind)) ||
    [...above, ...below].some(isLost)
  ) {
    const blocking = above.findLast((one) => was.has(one.key));
    const isSection = below.some((one) => was.has(one.key) || after.placed.has(one.key));
    return isSection || blocking === undefined
      ? { kind: 'section' }
      : { kind: 'below-value', above: blocking.key };
  }

  const old = was.get(key);
  if (put.mayRetype || old === undefined || kind === undefined || kind === textKind)
    return undefined;
  const type = typeOf(old);
  const isJsonOnly = type === 'boolean' || type === 'number';
  return isJsonOnly && parseStrictJson(text) === undefined ? { kind: 'not-json', type } : undefined;
}

function isOnPath(one: string, other: string): boolean {
  return `${one}/`.startsWith(`${other}/`) || other.startsWith(`${one}/`);
}

function isSetting({ key, text }: Pick<NearbyKey, 'key' | 'text'>): boolean {
  return describedFolder(key) === undefined && !isReserved(key) && !isProgramRecord(key, text);
}

/** Returns a test of whether an enclosing folder's metadata lists a key as a value or a section. */
function recordedNames(metadata: readonly NearbyKey[]): (key: string) => boolean {
  const shapes = metadata.map(({ key, text }) => ({
    folder: describedFolder(key) ?? '',
    names: shapeOf(text)?.names ?? new Map(),
  }));
  const known = new Map<string, boolean>();
  return (key) => {
    const isRecorded =
      known.get(key) ??
      shapes.some(
        ({ folder, names }) =>
          key.startsWith(folder) && fieldsAt(names, key.slice(folder.length)).length > 0,
      );
    known.set(key, isRecorded);
    return isRecorded;
  };
}

function listedValue(names: DocumentObject, key: string): boolean {
  return fieldsAt(names, key).some((field) => !isJsonObject(field));
}

/** A field's name may contain slashes, so a key can match several paths in the tree. */
function fieldsAt(names: DocumentObject, key: string): DocumentValue[] {
  return [...names].flatMap(([name, field]) => {
    if (name === key) return [field];
    const isInside = isJsonObject(field) && key.startsWith(`${name}/`);
    return isInside ? fieldsAt(field, key.slice(name.length + 1)) : [];
  });
}
