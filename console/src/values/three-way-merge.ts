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

type Fields = ReadonlyMap<string, JsonTree>;
/** Undefined stands for a missing field. */
type Field = JsonTree | undefined;

/** Returns undefined unless all three texts are JSON objects without duplicate names. */
export function mergeJson(base: string, mine: string, theirs: string): MergeResult | undefined {
  const [was, own, other] = [base, mine, theirs].map(parseStrictJson);
  if (!(isFields(was) && isFields(own) && isFields(other))) return undefined;
  const conflicts: Conflict[] = [];
  let taken = 0;

  function mergeField(path: readonly string[], was: Field, own: Field, other: Field): Field {
    if (isFields(was) && isFields(own) && isFields(other))
      return mergeFields(path, was, own, other);
    if (isSame(was, other)) return own;
    if (isSame(was, own) || isSame(own, other)) {
      taken++;
      return other;
    }
    conflicts.push({ path, theirs: other === undefined ? undefined : jsonText(other) });
    return own;
  }

  function mergeFields(path: readonly string[], was: Fields, own: Fields, other: Fields): Fields {
    const merged = new Map<string, JsonTree>();
    const takesOrder = isInOrder(own, was) && !isInOrder(other, was);
    if (takesOrder) taken++;
    for (const name of takesOrder ? interleave(other, own) : interleave(own, other)) {
      const value = mergeField([...path, name], was.get(name), own.get(name), other.get(name));
      if (value !== undefined) merged.set(name, value);
    }
    return merged;
  }

  const [indent = ''] = /(?<=\n)[ \t]+(?=")/.exec(`${mine}\n${theirs}`) ?? [];
  const ending = mine.slice(mine.trimEnd().length);
  return { text: jsonText(mergeFields([], was, own, other), indent) + ending, conflicts, taken };
}

function isFields(value: Field): value is Fields {
  return value !== undefined && isJsonObject(value);
}

/** Ignores the order of an object's fields, which tools such as `jq -S` change. */
function isSame(a: Field, b: Field): boolean {
  if (isFields(a) && isFields(b))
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
