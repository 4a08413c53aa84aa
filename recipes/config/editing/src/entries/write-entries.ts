/**
 * Computes the type metadata (*shapes*) to write for a folder's entries, so that a value has the
 * same type no matter which folder it is read from.
 */

import type { Client } from '@lockstep/client';
import { jsonText } from '@lockstep/client/internal';
import { describedFolder, shapeName } from '@lockstep/client/internal/protocol';
import {
  deniedAmong,
  describedBy,
  emptyShape,
  foldersAbove,
  grantCommand,
  isAlwaysText,
  isSame,
  jsonKind,
  kindsIn,
  remedyForDoubt,
  type Shape,
  shapeText,
  unknownKind,
  valueIn,
} from '@lockstep/config/internal';
import { bytesOfText } from '../bytes.ts';
import {
  type Comparison,
  isIn,
  keyIn,
  startOf,
  type TargetPair,
  withValues,
} from '../diff/diff.ts';
import { mayWrite } from '../diff/transactions.ts';
import { printableText, textOf } from '../printable.ts';
import { remediable } from '../remedies.ts';
import {
  byName,
  canHaveFields,
  clashesIn,
  type Entries,
  type Entry,
  type FileStyle,
  type FolderContent,
  isSameKind,
  type Leaf,
  sectionsOf,
  typedValue,
} from './entries.ts';
import type { Folder } from './read-entries.ts';
import { typeChangesOf } from './type-changes.ts';
import { leavesOf, splitPath, treeOf } from './type-tree.ts';

export interface DesiredContent extends FolderContent {
  /** Where the entries come from: another folder, or this one at an earlier moment. */
  readonly origin?: Folder | undefined;
}

/** Maps each folder to its new type metadata, or to undefined to delete it. */
type MetadataWrites = Map<string, Shape | undefined>;

/**
 * Returns the comparison that gives a folder the desired entries, including their type metadata.
 * Nothing is written yet.
 * @param valueDiff compares the values' bytes.
 * @throws Error if a name would be both a value and a section.
 */
export async function writeEntries<Pair extends TargetPair>(
  client: Client,
  valueDiff: Comparison<Pair>,
  now: Folder,
  wanted: DesiredContent,
): Promise<Comparison> {
  // If the user selects a type metadata key explicitly, treat it as raw bytes.
  if (describedFolder(startOf(now.range)) !== undefined) return valueDiff;
  refuseClashes(now, wanted);
  if (now.entries.size === 0 && wanted.entries.size > 0)
    await refuseNameInUse(client, valueDiff, now);
  const shapes = await planMetadataWrites(client, now, wanted);
  if (shapes.has(now.prefix) && 'key' in now.range) await refuseUnwritable(client, now, now.prefix);
  const comparison: Comparison<Pair> = {
    ...valueDiff,
    retyped: typeChangesOf(now, wanted, wanted.origin !== undefined),
    includes(difference) {
      const key = textOf(keyIn(difference)) ?? '';
      const isOwnShape = describedFolder(key) !== undefined && isIn(now.range, key);
      return !isOwnShape && valueDiff.includes(difference);
    },
  };
  return withValues(
    comparison,
    new Map([...shapes].map(([folder, shape]) => [folder + shapeName, shape && shapeText(shape)])),
  );
}

/** @throws Error if the user may write the range, but not the folder's type metadata. */
async function refuseUnwritable(client: Client, { range }: Folder, folder: string): Promise<void> {
  const key = folder + shapeName;
  if (await mayWrite(client, [bytesOfText(key)])) return;
  // A read-only user can still view the diff.
  if (!(await mayWrite(client, [bytesOfText(startOf(range))]))) return;
  throw new Error(
    printableText(
      `nothing was written: this user cannot write ${key}, which stores the types of these values. To grant access: ${grantCommand('readwrite', key)}`,
    ),
  );
}

function refuseClashes(now: Folder, { entries, origin }: DesiredContent): void {
  for (const pair of clashesIn(entries)) {
    const isOld = [now, origin].some((one) => pair.every(({ name }) => one?.entries.has(name)));
    if (isOld || pair.every(({ document }) => document === undefined)) continue;
    throw remediable(Error, clashText(now.prefix + pair[0].name), { kind: 'delete-others' });
  }
}

/** @throws Error if an enclosing document already uses the new range's name for something else. */
async function refuseNameInUse(
  client: Client,
  { selectors }: Pick<Comparison, 'selectors'>,
  { range, around }: Folder,
): Promise<void> {
  const start = startOf(range);
  for (const [folder, { names }] of around) {
    for (const { name, path, kind } of leavesOf(names)) {
      const key = folder + name;
      const isAbove = start.startsWith(`${key}/`);
      const section = `${start.slice(folder.length)}/`;
      const isBelow =
        'key' in range && name.startsWith(section) && splitPath(path, section)[0].at(-1) === '';
      if (!(isAbove || isBelow) || selectors.some((one) => isIn(one, key))) continue;
      const [denied] = await deniedAmong(client, [key]);
      const text = denied === undefined ? (await client.get(key))?.wireValue : undefined;
      if (typeof text !== 'string' || (isAbove && canHaveFields(valueIn(text, kind)))) continue;
      throw new Error(`${clashText(isAbove ? key : start)}; delete the old one first`);
    }
  }
}

function clashText(key: string): string {
  return `nothing was written: ${printableText(key)} would be both a value and a section`;
}

/** Returns the type metadata that must change, in this folder, its parents and its subfolders. */
async function planMetadataWrites(
  client: Client,
  now: Folder,
  wanted: DesiredContent,
): Promise<MetadataWrites> {
  const { prefix, around, partial, hidden } = now;
  const { origin } = wanted;
  const changed = [...wanted.entries.values()].filter(({ name, text, kind }) => {
    const old = now.entries.get(name);
    return old === undefined || old.text !== text || jsonText(old.kind) !== jsonText(kind);
  });
  const unwritable = new Map<string, Shape>();
  for (const [folder, shape] of around)
    if (partial.has(folder) || !(await mayWrite(client, [bytesOfText(folder + shapeName)])))
      unwritable.set(folder, shape);
  // Never guess a type that a hidden shape may have.
  const source = origin ?? now;
  const isOriginHidden = remedyForDoubt(source.prefix, source.hidden) !== undefined;
  const needsPin = ({ text, kind }: Entry): boolean =>
    !isAlwaysText(text) && !(isOriginHidden && kind === unknownKind);
  // Pin these entries' types in the folder's own metadata, to override parent metadata that the
  // user cannot update.
  const pinned = new Set([
    ...(remedyForDoubt(prefix, hidden) ? changed.filter(needsPin) : []),
    ...[...unwritable].flatMap(([folder, shape]) =>
      mistypedLeaves(shape, prefix.slice(folder.length), wanted.entries.values()),
    ),
  ]);
  const entries = pinTypes(wanted.entries, pinned);
  const stale = [...around].some(
    ([folder, shape]) => mistypedLeaves(shape, prefix.slice(folder.length), changed).length > 0,
  );
  const isSameLayout = serializeLayout(now) === serializeLayout(wanted);
  if (isSameLayout && changed.length === 0) return new Map();

  const own = [...entries.values()].filter(({ document }) => document === '');
  const forms = new Map(wanted.forms);
  const shapes: MetadataWrites = new Map();
  for (const [folder, shape] of isSameLayout && !stale ? [] : around) {
    const next = unwritable.has(folder)
      ? undefined
      : updateParentMetadata(folder, shape, now, { ...wanted, entries });
    if (next !== undefined) shapes.set(folder, next);
  }
  const isRecorded = isSameLayout || shapes.size > 0;
  const overrides = hidden.length + unwritable.size > 0 && changed.length > 0;
  const needsOwn = pinned.size > 0 || (!isRecorded && (await needsOwnMetadata(client, now, own)));
  const form = origin?.form ?? now.form ?? flatStyle;
  if (isIn(now.range, prefix + shapeName)) {
    if (needsOwn && !forms.has('')) forms.set('', form);
  } else if (needsOwn || (overrides && shapes.has(prefix))) {
    const shape = around.get(prefix) ?? { ...emptyShape, ...(now.form ?? flatStyle) };
    const names = treeOf(replaceRange(prefix, shape, now, { ...wanted, entries }));
    shapes.set(prefix, { ...shape, names, overrides: shape.overrides || overrides });
  }
  const inner = innerMetadataWrites(
    now,
    { ...wanted, entries, forms },
    overrides || pinned.size > 0,
  );
  return new Map([...shapes, ...inner]);
}

function needsExplicitType(entry: Entry): boolean {
  return !isSame(typedValue(entry), valueIn(entry.text));
}

const flatStyle: FileStyle = { ...emptyShape, isFlat: true };

/**
 * Returns whether the folder needs its own type metadata for entries that no parent's metadata
 * covers.
 */
async function needsOwnMetadata(
  client: Client,
  now: Folder,
  own: readonly Entry[],
): Promise<boolean> {
  if ('prefix' in now.range) return own.length > 0;
  const typed = own.filter(({ kind }) => !isSameKind(kind, jsonKind));
  if (typed.some(needsExplicitType)) return true;
  return typed.length > 0 && mayWrite(client, [bytesOfText(now.prefix + shapeName)]);
}

/** Gives the pinned entries an explicit type in the folder's own metadata. */
function pinTypes(entries: Entries, pinned: ReadonlySet<Entry>): Entries {
  const all = new Map(entries);
  for (const entry of pinned) {
    const kind = entry.kind === unknownKind ? jsonKind : entry.kind;
    all.set(entry.name, { ...entry, document: '', kind });
  }
  return all;
}

/**
 * Returns the items whose type differs from the one in `shape`.
 * @param lead the prefix of their names in `shape`.
 */
function mistypedLeaves<Item extends Leaf>(
  shape: Shape,
  lead: string,
  items: Iterable<Item>,
): Item[] {
  const kinds = kindsIn(shape);
  return [...items].filter(({ name, kind }) => !isSameKind(kinds.get(lead + name) ?? kind, kind));
}

/** Serializes everything that type metadata records about the entries, for comparison. */
function serializeLayout({ entries, forms }: FolderContent): string {
  const placed = [...entries.values()].filter(({ document }) => document !== undefined);
  const described = [...forms].map(([folder, form]) => folder + serializeStyle(form));
  return serializeTree(placed) + described.sort().join();
}

function serializeTree(leaves: readonly Leaf[]): string {
  return jsonText(treeOf(leaves));
}

function serializeStyle({ indent, plainNames, isFlat = false }: FileStyle): string {
  return JSON.stringify([indent, plainNames, isFlat]);
}

interface SubfolderLeaves {
  /** A subfolder's entries, with names relative to it. */
  readonly all: Leaf[];
  /** The entries in `all` that belong in the subfolder's type metadata. */
  readonly placed: Leaf[];
}

function leavesBySubfolder({ entries, forms }: FolderContent): Map<string, SubfolderLeaves> {
  const parts = new Map<string, SubfolderLeaves>(
    [...forms.keys()].map((one) => [one, { all: [], placed: [] }]),
  );
  for (const { name, path, kind, document } of parts.size === 0 ? [] : entries.values()) {
    for (const folder of foldersAbove(`${name}.`)) {
      const part = parts.get(folder);
      if (part === undefined) continue;
      const leaf = { name: name.slice(folder.length), path: splitPath(path, folder)[1], kind };
      part.all.push(leaf);
      if (document !== undefined && folder.startsWith(document)) part.placed.push(leaf);
    }
  }
  return parts;
}

/** Returns the type metadata inside the range that must change. */
function innerMetadataWrites(
  now: Folder,
  wanted: FolderContent,
  mustOverride: boolean,
): MetadataWrites {
  const shapes: MetadataWrites = new Map();
  for (const folder of now.within.keys())
    if (!wanted.forms.has(folder)) shapes.set(now.prefix + folder, undefined);
  const [before, after] = [leavesBySubfolder(now), leavesBySubfolder(wanted)];
  for (const [folder, form] of wanted.forms) {
    const { all = [], placed = [] } = after.get(folder) ?? {};
    const old = now.within.get(folder);
    const overrides = old?.overrides === true || mustOverride;
    const names = treeOf(placed);
    const isUpToDate =
      old?.overrides === overrides &&
      !mustOverride &&
      serializeStyle(old) === serializeStyle(form) &&
      serializeTree(before.get(folder)?.placed ?? []) === jsonText(names) &&
      mistypedLeaves(old, '', all).length === 0;
    if (isUpToDate) continue;
    shapes.set(now.prefix + folder, all.length > 0 ? { ...form, names, overrides } : undefined);
  }
  return shapes;
}

/**
 * Returns a parent folder's type metadata updated with the desired entries, or undefined if it
 * needs no change.
 */
function updateParentMetadata(
  folder: string,
  shape: Shape,
  now: Folder,
  wanted: DesiredContent,
): Shape | undefined {
  const isPart =
    leavesOf(shape.names).some(({ name }) => isIn(now.range, folder + name)) ||
    namesBeforeOrigin(folder, now, wanted) !== undefined ||
    ('key' in now.range && describedBy(new Map([[folder, shape]]), now.prefix) !== undefined);
  if (!isPart) return undefined;
  const leaves = replaceRange(folder, shape, now, wanted);
  // Avoid needless writes to the parent's metadata, which would make edits to different sections
  // conflict.
  if (wanted.forms.has('') && now.entries.size > 0 && matchesLeaves(shape, leaves))
    return undefined;
  const added = (wanted.forms.get('') ?? wanted.origin?.form)?.plainNames ?? [];
  return {
    ...shape,
    names: treeOf(leaves),
    plainNames: [...new Set([...shape.plainNames, ...added])],
  };
}

/**
 * Returns whether a parent's metadata yields these leaves once a subfolder's metadata supplies the
 * missing names.
 */
function matchesLeaves({ names }: Shape, leaves: readonly Leaf[]): boolean {
  const wanted = byName(leaves);
  const sections = new Set(leaves.flatMap(({ name }) => sectionsOf(name)));
  const old = leavesOf(names);
  const isInTheWay = ({ name }: Leaf): boolean =>
    sections.has(name) || sectionsOf(name).some((one) => wanted.has(one) || !sections.has(one));
  const order = leavesOf(treeOf([...old, ...leaves])).filter(({ name }) => wanted.has(name));
  return !old.some(isInTheWay) && serializeTree(order) === serializeTree(leaves);
}

/**
 * Returns the leaves of a parent's type metadata, with the desired entries replacing the range's
 * old ones.
 */
function replaceRange(folder: string, shape: Shape, now: Folder, wanted: DesiredContent): Leaf[] {
  const lead = now.prefix.slice(folder.length);
  const leaves = leavesOf(shape.names);
  const isOld = ({ name }: Leaf): boolean => isIn(now.range, folder + name);
  const earlier = leavesOf(wanted.origin?.around.get(folder)?.names ?? new Map());
  const known = byName([...earlier, ...leaves].filter(({ name }) => name.startsWith(lead)));
  const [sibling] = known.values();
  const added = [...wanted.entries.values()].flatMap(({ name, path, kind, document }) => {
    if (document !== '') return [];
    const [start] = splitPath((known.get(lead + name) ?? sibling)?.path ?? lead.split('/'), lead);
    const [first, ...rest] = path;
    return {
      name: lead + name,
      path: [...start.slice(0, -1), `${start.at(-1)}${first}`, ...rest],
      kind,
    };
  });
  // A single key takes over the name of a section that has no keys left.
  const section = 'key' in now.range && added.length > 0 ? added[0]?.path : undefined;
  const stays = (leaf: Leaf): boolean =>
    !isOld(leaf) && !section?.every((name, at) => name === leaf.path[at]);
  const at = rangeStartIndex(leaves, folder, now, wanted);
  return [...leaves.slice(0, at).filter(stays), ...added, ...leaves.slice(at).filter(stays)];
}

/**
 * Returns the index in `leaves` where the range belongs. A new range goes right after the one it
 * was copied from.
 */
function rangeStartIndex(
  leaves: readonly Leaf[],
  folder: string,
  now: Folder,
  wanted: DesiredContent,
): number {
  const present = leaves.findIndex(({ name }) => isIn(now.range, folder + name));
  const before = now.entries.size === 0 ? namesBeforeOrigin(folder, now, wanted) : undefined;
  if (before === undefined) return present < 0 ? leaves.length : present;
  const parent = parentOf(now);
  const isSibling = ({ name }: Leaf): boolean => (folder + name).startsWith(parent);
  const first = leaves.findIndex(isSibling);
  const last = leaves.findLastIndex(
    (leaf) => before.has(leaf.name) && (first < 0 || isSibling(leaf)),
  );
  return Math.max(first, last + 1);
}

/**
 * Returns the names in a parent's metadata up to the end of the source range, or undefined unless
 * the source is a sibling that is listed there.
 */
function namesBeforeOrigin(
  folder: string,
  now: Folder,
  { origin }: DesiredContent,
): Set<string> | undefined {
  if (origin === undefined || parentOf(origin) !== parentOf(now)) return undefined;
  const names = leavesOf(origin.around.get(folder)?.names ?? new Map()).map(({ name }) => name);
  const last = names.findLastIndex((name) => isIn(origin.range, folder + name));
  return last < 0 ? undefined : new Set(names.slice(0, last + 1));
}

function parentOf({ range }: Folder): string {
  return foldersAbove(startOf(range)).at(-1) ?? '';
}
