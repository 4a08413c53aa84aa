import { type Client, DeniedError } from '@lockstep/client';
import { readVisibleShape } from '@lockstep/client/internal';
import { describedFolder, noLease, shapeName } from '@lockstep/client/internal/protocol';
import {
  type DocumentValue,
  describedBy,
  documentByAge,
  doubtOfTypes,
  emptyShape,
  foldersAbove,
  isAlwaysText,
  outerShape,
  recordFilter,
  remedyForDoubt,
  type Shape,
  shapeOf,
  unknownKind,
  type Values,
  wholeShape,
} from '@lockstep/config/internal';
import { type Range, startOf } from '../diff/diff.ts';
import type { StoredPair } from '../diff/stored-keys.ts';
import { printableText, textOf } from '../printable.ts';
import type { Entry, FileStyle, FolderContent } from './entries.ts';
import { leavesOf } from './type-tree.ts';

/** The entries of a range of keys at one moment. */
export interface Folder extends FolderContent {
  readonly range: Range;
  /** The innermost folder that contains the whole range. Names are relative to it. */
  readonly prefix: string;
  /** The values that an export includes, by key name. */
  readonly exported: ReadonlyMap<string, DocumentValue>;
  /** The file style of the folder's own or enclosing document. */
  readonly form: FileStyle | undefined;
  /** The type metadata inside the range, by relative folder name. */
  readonly within: ReadonlyMap<string, Shape>;
  /** The type metadata of the enclosing folders, by folder, outermost first. */
  readonly around: ReadonlyMap<string, Shape>;
  /** The folders in `around` whose shapes lack the keys that the user cannot read. */
  readonly partial: ReadonlySet<string>;
  /**
   * The enclosing folders' shape keys about which the store reveals nothing. They may not exist.
   */
  readonly hidden: readonly string[];
}

type EnclosingShapes = Pick<Folder, 'around' | 'partial' | 'hidden'>;

/** Reads shapes, now or at an earlier moment. */
export interface ShapeReader {
  whole(key: string): Promise<Uint8Array | undefined>;
  visible(folder: string): ReturnType<typeof readVisibleShape>;
}

export function shapesAt(client: Client, revision = 0): ShapeReader {
  return {
    whole: async (key) => (await client.get(key, { revision }))?.valueBytes,
    visible: (folder) => readVisibleShape(client, folder, revision),
  };
}

/** Returns the entries in a range. @param values the range's keys, in key order. */
export async function readEntries(
  range: Range,
  values: Values,
  read: ShapeReader,
): Promise<Folder> {
  return folderOf(range, values, await readParentMetadata(range, read));
}

export async function readParentMetadata(
  range: Range,
  read: ShapeReader,
): Promise<EnclosingShapes> {
  const folders = foldersAbove('key' in range ? `${range.key}.` : range.prefix);
  const results = await Promise.allSettled(folders.map((folder) => read.whole(folder + shapeName)));
  const around = new Map<string, Shape>();
  const partial = new Set<string>();
  const hidden: string[] = [];
  for (const [at, result] of results.entries()) {
    const folder = folders[at] ?? '';
    let shape: Shape | undefined;
    if (result.status === 'fulfilled') shape = result.value && shapeOf(textOf(result.value));
    else if (result.reason instanceof DeniedError) {
      const visible = await read.visible(folder);
      if (visible === undefined) hidden.push(folder + shapeName);
      shape = shapeOf(visible?.shape?.text);
      if (shape !== undefined) partial.add(folder);
    } else throw result.reason;
    if (shape !== undefined) around.set(folder, shape);
  }
  return { around, partial, hidden };
}

export function folderOf(
  range: Range,
  values: Values,
  { around, partial, hidden }: EnclosingShapes,
  createRevisionOf: (name: string) => number = () => 0,
): Folder {
  const prefix = foldersAbove(`${startOf(range)}.`).at(-1) ?? '';
  const texts = new Map([...values].map(([key, text]) => [key.slice(prefix.length), text]));
  const outer = outerShape(around, prefix, (key) => values.has(key));
  const whole = wholeShape(texts, outer);
  const exported = documentByAge({ values: texts, outer, createRevisionOf }).placed;
  const within = new Map<string, Shape>();
  for (const [name, text] of texts) {
    const folder = describedFolder(name);
    if (folder === undefined) continue;
    within.set(folder, shapeOf(text) ?? emptyShape);
    texts.delete(name);
  }
  const documents = new Map<string, string>();
  const innermostFirst = [...within].sort(([one], [other]) => other.length - one.length);
  for (const [folder, { names }] of [...innermostFirst, ['', outer ?? emptyShape] as const])
    for (const { name } of leavesOf(names)) documents.set(folder + name, folder);
  const entries = new Map<string, Entry>();
  for (const { name, path, kind } of leavesOf(whole.names)) {
    const text = texts.get(name);
    if (text !== undefined && !entries.has(name))
      entries.set(name, { name, path, kind, text, document: documents.get(name) });
  }
  for (const [name, text] of texts) {
    if (entries.has(name)) continue;
    entries.set(name, {
      name,
      path: name.split('/'),
      kind: unknownKind,
      text,
      document: undefined,
    });
  }
  const described = [within.get(''), describedBy(around, prefix)].flatMap((one) => one ?? []);
  const form = described[0] && {
    indent: described[0].indent,
    plainNames: whole.plainNames,
    isFlat: described.every(({ isFlat }) => isFlat),
  };
  return { range, prefix, entries, exported, forms: within, form, within, around, partial, hidden };
}

/**
 * Values longer than this many characters are kept in memory only if their type affects how they
 * are parsed.
 */
const keptLengthMax = 256;

/**
 * Collects the settings in a range, skipping leased keys and programs' state records. Long strings
 * are blanked to save memory, so callers must read the actual bytes from the store.
 */
export async function settingsAmong(
  pairs: AsyncIterable<StoredPair>,
  range: Range,
): Promise<Values> {
  const values = new Map<string, string>();
  const isRecord = recordFilter(startOf(range));
  for await (const pair of pairs) {
    const [key, text = ''] = [textOf(pair.key), textOf(pair.value)];
    if (key === undefined || isRecord(key, text) || pair.lease !== noLease) continue;
    values.set(key, text.length > keptLengthMax && isAlwaysText(text) ? '' : text);
  }
  return values;
}

/** Returns a warning if the type of a selected entry may be in a hidden shape. */
export function hiddenTypesWarning(
  { prefix, entries, hidden }: Folder,
  matters: (name: string) => boolean,
): string | undefined {
  const untyped = [...entries.values()].filter(({ kind }) => kind === unknownKind);
  const values = new Map(untyped.map(({ name, text }) => [name, text]));
  const warning = doubtOfTypes(prefix, { values, outer: undefined }, hidden, matters);
  return warning && printableText(warning);
}

/** @throws Error if the type of an entry depends on a key that the user may not read. */
export function requireKnownTypes({ prefix, hidden }: Folder, entries: Iterable<Entry>): void {
  const remedy = remedyForDoubt(prefix, hidden);
  for (const { name, kind, text } of remedy === undefined ? [] : entries) {
    if (kind !== unknownKind || isAlwaysText(text)) continue;
    throw new Error(
      printableText(
        `nothing was written: cannot tell whether ${prefix}${name} is a string, ${remedy}`,
      ),
    );
  }
}
