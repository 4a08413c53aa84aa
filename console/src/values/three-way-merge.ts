/**
 * Merges two edits of a JSON object, field by field. Anything else is a single value: the items of a
 * list and the lines of a text have no names, so nothing says which of them an edit was meant for.
 */
import { isJsonObject, type JsonTree, jsonText, parseStrictJson } from '@lockstep/client/internal';

export interface MergeResult {
  /** Has the value of `mine` in each conflict. */
  readonly text: string;
  readonly conflicts: readonly Conflict[];
  /** The number of changes in `theirs` that the result includes. */
  readonly taken: number;
}

export interface Conflict {
  /** The names that lead to the field. */
  readonly path: readonly string[];
  /** Their value as JSON; undefined if they have removed the field. */
  readonly theirs: string | undefined;
}

/** An object's members as they were typed. `head` has the name and the whitespace around it. */
type Fields = ReadonlyMap<string, { readonly head: string; readonly value: string }>;
/** A value's JSON text; undefined for a missing field. */
type Field = string | undefined;

/**
 * Each field keeps the formatting of the side that it comes from. Returns undefined unless all
 * three texts are JSON objects without duplicate names.
 */
export function mergeJson(base: string, mine: string, theirs: string): MergeResult | undefined {
  if (![base, mine, theirs].every((text) => isObject(parseStrictJson(text)))) return undefined;
  const conflicts: Conflict[] = [];
  let taken = 0;

  function mergeField(path: readonly string[], was: Field, own: Field, other: Field): Field {
    if (was?.startsWith('{') && own?.startsWith('{') && other?.startsWith('{'))
      return mergeObjects(path, was, own, other);
    const [old, a, b] = [was, own, other].map((text) => text && parseStrictJson(text));
    if (isSame(old, b)) return own;
    if (isSame(old, a) || isSame(a, b)) {
      taken++;
      return other;
    }
    conflicts.push({ path, theirs: b && jsonText(b) });
    return own;
  }

  function mergeObjects(
    path: readonly string[],
    base: string,
    mine: string,
    theirs: string,
  ): string {
    const [was, own, other] = [fieldsOf(base), fieldsOf(mine), fieldsOf(theirs)];
    const takesOrder = isInOrder(own, was) && !isInOrder(other, was);
    if (takesOrder) taken++;
    const [first, second] = takesOrder ? [other, own] : [own, other];
    const members = interleave(first, second).flatMap((name) => {
      const [old, a, b] = [was, own, other].map((fields) => fields.get(name)?.value);
      const value = mergeField([...path, name], old, a, b);
      return value === undefined ? [] : `${(first.get(name) ?? second.get(name))?.head}${value}`;
    });
    const model = own.size > 0 || members.length === 0 ? mine : theirs;
    const end = model.slice(model.slice(0, model.lastIndexOf('}')).trimEnd().length);
    return `${model.slice(0, model.indexOf('{'))}{${members.join(',')}${end}`;
  }

  return { text: mergeObjects([], base, mine, theirs), conflicts, taken };
}

/** @param object valid JSON. */
function fieldsOf(object: string): Fields {
  const fields = new Map<string, { head: string; value: string }>();
  let [depth, start, colon] = [0, object.indexOf('{'), -1];
  for (const { 0: token, index } of object.matchAll(/"(?:[^"\\]|\\.)*"|[{}[\],:]/g)) {
    if (depth === 1 && token === ':') colon = index;
    if (depth === 1 && colon > start && (token === ',' || token === '}')) {
      const value = object.slice(colon + 1, index).trim();
      const head = object.slice(start + 1, object.indexOf(value, colon + 1));
      fields.set(JSON.parse(object.slice(start + 1, colon)), { head, value });
      start = index;
    }
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
  }
  return fields;
}

function isObject(value: JsonTree | undefined): value is ReadonlyMap<string, JsonTree> {
  return value !== undefined && isJsonObject(value);
}

/** Ignores the order of an object's fields, which tools such as `jq -S` change. */
function isSame(a: JsonTree | undefined, b: JsonTree | undefined): boolean {
  if (isObject(a) && isObject(b))
    return a.size === b.size && [...a].every(([name, value]) => isSame(value, b.get(name)));
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, at) => isSame(item, b[at]));
  return a === b;
}

/** Returns whether the fields that both objects have are in the same order. */
function isInOrder(a: Fields, b: Fields): boolean {
  const ofB = [...b.keys()].filter((name) => a.has(name));
  return [...a.keys()].filter((name) => b.has(name)).every((name, at) => name === ofB[at]);
}

/** Returns the names of `first` in order, with each other name before the one it precedes there. */
function interleave(first: Fields, second: Fields): string[] {
  const before = new Map<string, string[]>();
  const pending: string[] = [];
  for (const name of second.keys()) {
    if (first.has(name)) before.set(name, pending.splice(0));
    else pending.push(name);
  }
  return [...[...first.keys()].flatMap((name) => [...(before.get(name) ?? []), name]), ...pending];
}
