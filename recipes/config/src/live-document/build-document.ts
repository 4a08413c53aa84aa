/** Builds a document from the keys of its folders. Nothing here has a visible effect. */

import type { KeyValue, LiveCache } from '@lockstep/client';
import type { FieldPath } from '@lockstep/client/internal';
import { jsonText } from '@lockstep/client/internal';
import { noLease } from '@lockstep/client/internal/protocol';
import { type AgedLayer, doubtOfTypes, layeredDocument } from '../documents/layered-defaults.ts';
import type { LayoutCache } from '../documents/layout-cache.ts';
import { kindsIn } from '../documents/type-metadata.ts';
import { wholeShape } from '../documents/whole-shape.ts';
import { type FollowedFolders, outerIn } from './folder-watch.ts';
import type { LostKeys } from './lost-keys.ts';

/** Something that deserves one warning for as long as it lasts. */
export interface DocumentProblem {
  /** Stays the same while the problem lasts, even if its message changes. */
  readonly id: string;
  readonly kind: 'hidden-types' | 'omitted-key';
  readonly message: string;
}

export interface BuiltDocument {
  /** The document as JSON, before validation. */
  readonly text: string;
  readonly omitted: readonly string[];
  readonly hasEmptyFolder: boolean;
  readonly problems: readonly DocumentProblem[];
  /** Returns the stored key that holds a field, or else the key that would set it. */
  keyOf(path: FieldPath): string;
  /** Returns whether a field is the whole value of a key whose type no import has recorded. */
  isUntyped(path: FieldPath): boolean;
}

interface Layer extends AgedLayer {
  readonly folder: string;
  /** The keys whose values are not valid UTF-8. */
  readonly binaryKeys: readonly string[];
}

/** @param folders the folder, followed by its defaults folder if it has one, with their layouts. */
export function buildDocument(
  folders: ReadonlyMap<string, LayoutCache>,
  { cache, hidden }: FollowedFolders,
  lost: LostKeys['keys'],
): BuiltDocument {
  const layers = Array.from(folders, ([folder, layouts]) => layerOf(folder, layouts, cache, lost));
  const [main, defaults] = layers as [Layer, Layer?];
  const { document, displaced } = layeredDocument(main, defaults);
  const text = jsonText(document);
  const binaryKeys = layers.flatMap((layer) => layer.binaryKeys);
  const displacedKeys = displaced.map((name) => main.folder + name);
  let typed: ReadonlySet<string> | undefined;
  return {
    text,
    omitted: [...binaryKeys, ...displacedKeys],
    hasEmptyFolder: layers.some(({ values }) => values.size === 0),
    problems: [
      ...layers.flatMap((layer) => hiddenTypes(layer, hidden)),
      ...omission('places', displacedKeys, 'it conflicts with another key or is nested too deeply'),
      ...omission('encoding', binaryKeys, 'its value is not valid UTF-8'),
    ],
    keyOf: (path) => storedKeyOf(path, layers) ?? main.folder + path.join('/'),
    isUntyped: (path) => {
      typed ??= new Set(layers.flatMap(typedKeysOf));
      const name = path.join('/');
      const layer = layers.find(({ values }) => values.has(name));
      return layer !== undefined && !typed.has(layer.folder + name);
    },
  };
}

function typedKeysOf({ folder, values, outer }: Layer): string[] {
  return [...kindsIn(wholeShape(values, outer)).keys()].map((name) => folder + name);
}

function layerOf(
  folder: string,
  layouts: LayoutCache,
  cache: LiveCache,
  lost: LostKeys['keys'],
): Layer {
  const entries = [...cache.entries(), ...lost.values()];
  const keys = entries.map(({ wireKey }) => wireKey);
  const values = new Map<string, string>();
  const binaryKeys: string[] = [];
  for (const { at, name, isReserved, isRecord } of layouts.settingKeysOf(keys, folder)) {
    const { wireValue: value, lease } = entries[at] as KeyValue;
    if (name === undefined || isReserved || lease !== noLease || isRecord(value)) continue;
    if (typeof value === 'string') values.set(name, value);
    else binaryKeys.push(folder + name);
  }
  return {
    folder,
    layouts,
    values,
    binaryKeys,
    outer: outerIn(cache, folder, lost),
    // Rank keys that the store has lost as the newest, so that an existing key always wins a name
    // conflict.
    createRevisionOf: (name) =>
      cache.get(folder + name)?.createRevision ??
      2 ** 52 + (lost.get(folder + name)?.createRevision ?? 0),
  };
}

function storedKeyOf(path: FieldPath, layers: readonly Layer[]): string | undefined {
  for (let end = path.length; end > 0; end--) {
    const name = path.slice(0, end).join('/');
    const layer = layers.find(({ values }) => values.has(name));
    if (layer !== undefined) return layer.folder + name;
  }
  return undefined;
}

function hiddenTypes(layer: Layer, hidden: FollowedFolders['hidden']): DocumentProblem[] {
  const message = doubtOfTypes(layer.folder, layer, hidden);
  if (message === undefined) return [];
  return [{ id: `types of ${layer.folder}`, kind: 'hidden-types', message }];
}

function omission(id: string, [key]: readonly string[], why: string): DocumentProblem[] {
  if (key === undefined) return [];
  return [{ id, kind: 'omitted-key', message: `omits ${key}: ${why}` }];
}
