/**
 * A map without entries has no keys, so the store cannot tell it from a missing section. Only the
 * schema can.
 */

import type { SchemaIssue, Validation } from '@lockstep/client/internal';
import {
  type FieldPath,
  fieldAt,
  idOf,
  jsonText,
  parseStrictJson,
  pathsOf,
  prefixesOf,
} from '@lockstep/client/internal';
import type { DocumentValue } from '../documents/document.ts';
import { TypoFinder } from '../documents/typo-finder.ts';
import { isPlainObject } from './plain-data.ts';

/** How many sections may vanish along with the map inside them. Bounds a recursive schema. */
const levelsMax = 8;
/** How many missing sections get a validation each, which reads the whole document. */
const triedAloneMax = 16;

type Validate = (input: unknown) => Validation<unknown>;

export interface Validated<Value> {
  /** The JSON that `result` is about. */
  readonly text: string;
  readonly result: Validation<Value>;
  /** The maps that would have counted as empty, had they not looked misspelled. */
  readonly misspelled?: readonly MisspelledMap[] | undefined;
}

export interface MisspelledMap {
  readonly path: FieldPath;
  /** The name of the section beside it. */
  readonly typo: string;
}

/**
 * Validates a document, with `{}` in place of each missing section whose output is then empty too.
 * A section that would get default values, whose fields are merely optional, or that looks
 * misspelled, stays missing.
 */
export function validateWithEmptyMaps<Value>(
  text: string,
  validate: (input: unknown) => Validation<Value>,
): Validated<Value> {
  const plain = { text, result: validate(JSON.parse(text)) };
  const { issues } = plain.result;
  if (issues === undefined) return plain;
  const document = parseStrictJson(text);
  if (document === undefined) return plain;

  const added = new Map<string, FieldPath>();
  let completed: Validated<Value> = plain;
  for (let level = 0; level < levelsMax && completed.result.issues !== undefined; level++) {
    const missing = pathsOf(completed.result.issues).filter((path) => addSection(document, path));
    if (missing.length === 0) break;
    for (const path of missing) added.set(idOf(path), path);
    const next = jsonText(document);
    completed = { text: next, result: validate(JSON.parse(next)) };
  }

  const { result } = completed;
  if (completed === plain || 'failure' in result) return plain;
  const isAdded = (path: FieldPath): boolean => added.has(idOf(path));
  const failing: FieldPath[] = pathsOf(result.issues ?? []);
  const misspelled: MisspelledMap[] = [];
  if (result.issues === undefined) {
    const empty = [...added.values()].filter((path) => isEmptyAt(result.value, path, isAdded));
    const sections = new Set(nonMapsAmong(completed.text, empty, validate));
    const maps = new Set(empty.filter((path) => !sections.has(path)));
    misspelled.push(...misspelledAmong([...maps], text, completed.text, result.value, validate));
    for (const { path } of misspelled) maps.delete(path);
    for (const path of added.values()) if (!maps.has(path)) failing.push(path);
    if (failing.length === 0) return completed;
  }

  // Report an unsuitable section as missing, as it was at first, and don't mention the empty maps.
  const unsuitable = new Set(failing.flatMap(prefixesOf).map(idOf));
  const names = (issue: SchemaIssue, test: (path: FieldPath) => boolean): boolean =>
    pathsOf([issue]).some(test);
  const missing = [...issues].filter((issue) =>
    names(issue, (path) => isAdded(path) && unsuitable.has(idOf(path))),
  );
  const others = [...(result.issues ?? [])].filter(
    (issue) => !names(issue, (path) => prefixesOf(path).some(isAdded)),
  );
  const remaining = [...missing, ...others];
  return {
    text,
    result: remaining.length === 0 ? plain.result : { issues: remaining },
    misspelled,
  };
}

/**
 * Tells empty maps from empty sections with optional fields, and returns the sections. Trying many
 * together is inexact if a transform relates one to another, so that alone rejects no document.
 */
function nonMapsAmong(text: string, paths: readonly FieldPath[], validate: Validate): FieldPath[] {
  const dropsAlone = (path: FieldPath): boolean =>
    droppingEntries(text, [path], validate).length > 0;
  if (paths.length <= triedAloneMax) return paths.filter(dropsAlone);
  const suspects = droppingEntries(text, paths, validate);
  return suspects.some(dropsAlone) ? suspects : [];
}

/** A map keeps or rejects an entry with an arbitrary name, but a section silently drops it. */
function droppingEntries(
  text: string,
  paths: readonly FieldPath[],
  validate: Validate,
): FieldPath[] {
  if (paths.length === 0) return [];
  const input: unknown = JSON.parse(text);
  const tried = paths.filter((path) => {
    const section = fieldAt(input, path);
    return isPlainObject(section) && Object.keys(section).length === 0;
  });
  for (const path of tried) Object(fieldAt(input, path))['any entry'] = true;
  const result = validate(input);
  if (result.issues === undefined)
    return tried.filter((path) => isEmptyAt(result.value, path, () => false));
  if (tried.length <= 1) return [];
  const rest = withoutCulprits(tried, pathsOf(result.issues));
  const groups = rest.length < tried.length ? [rest] : split(rest);
  return groups.flatMap((group) => droppingEntries(text, group, validate));
}

/** Leaves out each section that an issue lies in, or that is the only one below an issue. */
function withoutCulprits(
  sections: readonly FieldPath[],
  issues: readonly FieldPath[],
): FieldPath[] {
  const below = new Map<string, FieldPath | undefined>();
  for (const path of sections)
    for (const id of prefixesOf(path).map(idOf)) below.set(id, below.has(id) ? undefined : path);
  const containing = new Set(issues.flatMap(prefixesOf).map(idOf));
  const only = new Set(issues.map((path) => below.get(idOf(path))));
  return sections.filter((path) => !containing.has(idOf(path)) && !only.has(path));
}

/** Separates siblings, whose parent may be rejected as a whole, or else all of the sections. */
function split(sections: readonly FieldPath[]): FieldPath[][] {
  const byName = Map.groupBy(sections, (path) => path.at(-1));
  return byName.size > 1 ? [...byName.values()] : sections.map((path) => [path]);
}

/**
 * Finds the maps beside a similar section that the schema never reads, and doesn't pass on unread
 * either.
 * @param completed the valid JSON, which has the maps.
 */
function misspelledAmong(
  maps: readonly FieldPath[],
  text: string,
  completed: string,
  output: unknown,
  validate: Validate,
): MisspelledMap[] {
  const [stored, typos] = [JSON.parse(text), new TypoFinder()];
  const similar = maps.flatMap((path) => {
    const parent = path.slice(0, -1);
    return typos
      .similar(Object(fieldAt(stored, parent)), String(path.at(-1)))
      .filter((typo) => !Object.hasOwn(Object(fieldAt(output, parent)), typo))
      .map((typo) => ({ path, typo, field: [...parent, typo] }));
  });
  if (similar.length === 0) return [];
  const input: unknown = JSON.parse(completed);
  const read = new Set<string>();
  const sections = similar.map(({ field, typo }) => {
    const parent = Object(fieldAt(input, field.slice(0, -1)));
    return { id: idOf(field), parent, typo, value: parent[typo] };
  });
  for (const { id, parent, typo, value } of sections)
    Object.defineProperty(parent, typo, { get: () => read.add(id) && value });
  if (validate(input).issues !== undefined) return [];
  const found = new Map<FieldPath, MisspelledMap>();
  for (const { path, typo, field } of similar)
    if (!read.has(idOf(field)) && !found.has(path)) found.set(path, { path, typo });
  return [...found.values()];
}

/** Returns false, and changes nothing, if the field exists or lies inside another kind of value. */
function addSection(section: DocumentValue, [name, ...rest]: FieldPath): boolean {
  if (name === undefined || !(section instanceof Map)) return false;
  const isMissing = !section.has(name);
  if (isMissing) section.set(name, new Map());
  return addSection(section.get(name), rest) || isMissing;
}

/** A transform may turn a map into a collection. An object may hold other added sections. */
function isEmptyAt(
  output: unknown,
  path: FieldPath,
  isAdded: (path: FieldPath) => boolean,
): boolean {
  const value = fieldAt(output, path);
  if (value instanceof Map || value instanceof Set) return value.size === 0;
  if (Array.isArray(value)) return value.length === 0;
  return (
    isPlainObject(value) &&
    Object.entries(value).every(([name, item]) => item === undefined || isAdded([...path, name]))
  );
}
