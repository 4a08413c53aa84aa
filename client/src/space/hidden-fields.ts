/**
 * Keeps the stored form of the fields that a `modify` callback didn't change. Decoding and encoding
 * a value would drop the fields that a schema hides, such as those of a newer release, and would
 * write back its defaults and coercions.
 */

import type { Bytes, KeyValue } from '../kv/key-value.ts';
import type { Codec } from './codec.ts';
import { jsonCodecs } from './json-codecs.ts';
import type { JsonTree } from './json-tree.ts';
import { isJsonObject, jsonText, parseStrictJson } from './json-tree.ts';
import type { FieldPath } from './schema-issues.ts';

interface Merge {
  readonly encoded: Bytes;
  /** The paths of the stored fields that `encoded` lacks. */
  readonly lost: readonly string[];
}

/** A field that the callback didn't change, but that encoding would. */
interface UntouchedField {
  readonly path: FieldPath;
  /** Undefined if the value is only a default. */
  readonly stored: JsonTree | undefined;
  /** True if the callback couldn't see the field. */
  readonly isHidden: boolean;
}

/** Restores the untouched fields of a stored value in its replacement, where that is safe. */
export function withHiddenFields<Value>(
  codec: Codec<Value>,
  { wireValue: storedText }: KeyValue,
  encoded: Bytes,
): Merge {
  if (typeof storedText !== 'string') return { encoded, lost: [] };
  const isJson = jsonCodecs.has(codec);
  const decoded = (text: string): Bytes | undefined => {
    try {
      const value = codec.decode(new TextEncoder().encode(text));
      return isJson ? JSON.stringify(value) : codec.encode(value);
    } catch {
      return undefined;
    }
  };
  // Decode again, because the callback may have changed its argument.
  const seenText = decoded(storedText);
  if (seenText === storedText) return { encoded, lost: [] };
  if (isJson && seenText === rounded(encoded as string)) return { encoded: storedText, lost: [] };
  const [stored, seen, next] = [storedText, seenText, encoded].map(treeOf);
  if (stored === undefined || seen === undefined || next === undefined)
    return { encoded, lost: [] };
  const { untouched, inArrays } = new FieldComparison(stored, seen, next);
  if (!isJson) {
    const hidden = untouched.filter(({ isHidden }) => isHidden);
    return { encoded, lost: [...hidden.map(nameOf), ...inArrays] };
  }
  const nextText = jsonText(next);
  const intended = [decoded(nextText), rounded(nextText)].filter((text) => text !== undefined);
  const kept = acceptedAmong(untouched, (fields) =>
    intended.includes(decoded(restore(nextText, fields)) ?? ''),
  );
  const isKept = new Set(kept);
  const lost = untouched.filter((field) => !isKept.has(field) && field.stored !== undefined);
  return { encoded: restore(nextText, kept), lost: [...lost.map(nameOf), ...inArrays] };
}

/** Compares a stored value, what the callback saw of it, and what the callback returned. */
class FieldComparison {
  readonly untouched: UntouchedField[] = [];
  /** Hidden fields of changed arrays. Items may have moved, so their fields cannot be matched. */
  readonly inArrays = new Set<string>();

  constructor(stored: JsonTree, seen: JsonTree, next: JsonTree) {
    this.#compare([], stored, seen, next);
  }

  #compare(path: FieldPath, stored: JsonTree, seen: JsonTree, next: JsonTree): void {
    if (Array.isArray(stored) && Array.isArray(seen) && Array.isArray(next) && next.length > 0) {
      const name = path.join('.');
      const known = new Set([...fieldsIn(seen, name), ...fieldsIn(next, name)]);
      for (const field of fieldsIn(stored, name)) if (!known.has(field)) this.inArrays.add(field);
    }
    if (!isJsonObject(stored) || !isJsonObject(seen) || !isJsonObject(next)) return;
    for (const name of new Set([...stored.keys(), ...next.keys()])) {
      const [original, before, after] = [stored, seen, next].map((object) => object.get(name));
      const field = { path: [...path, name], stored: original, isHidden: before === undefined };
      if (before === undefined && after === undefined) this.untouched.push(field);
      if (before === undefined || after === undefined) continue;
      const afterText = jsonText(after);
      if (original !== undefined && jsonText(original) === afterText) continue;
      const isSection = original !== undefined && [original, after].every(isJsonObject);
      if (!isSection && rounded(jsonText(before)) === rounded(afterText))
        this.untouched.push(field);
      else this.#compare(field.path, original ?? new Map(), before, after);
    }
  }
}

/** Returns as many of the fields as the check accepts together, by bisecting those it rejects. */
function acceptedAmong(
  fields: readonly UntouchedField[],
  isAccepted: (fields: readonly UntouchedField[]) => boolean,
  accepted: readonly UntouchedField[] = [],
): readonly UntouchedField[] {
  const all = [...accepted, ...fields];
  if (fields.length === 0 || isAccepted(all)) return all;
  if (fields.length === 1) return accepted;
  const half = fields.length >> 1;
  const first = acceptedAmong(fields.slice(0, half), isAccepted, accepted);
  return acceptedAmong(fields.slice(half), isAccepted, first);
}

/** Returns the JSON with these fields in their stored form. */
function restore(text: string, fields: readonly UntouchedField[]): string {
  const tree = fields.length === 0 ? undefined : treeOf(text);
  if (tree === undefined) return text;
  for (const { path, stored } of fields) {
    type Section = Map<string, JsonTree>;
    const section = path
      .slice(0, -1)
      .reduce((at, name) => at.get(name) as Section, tree as Section);
    const name = path.at(-1) ?? '';
    if (stored === undefined) section.delete(name);
    else section.set(name, stored);
  }
  return jsonText(tree);
}

/** Returns JSON as JavaScript would write it after parsing it, which rounds long numbers. */
function rounded(text: string): string {
  return JSON.stringify(JSON.parse(text));
}

function nameOf({ path }: UntouchedField): string {
  return path.join('.');
}

function fieldsIn(value: JsonTree, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsIn(item, `${path}[]`));
  if (!isJsonObject(value)) return [];
  return [...value].flatMap(([name, item]) => [
    fieldPath(path, name),
    ...fieldsIn(item, fieldPath(path, name)),
  ]);
}

function fieldPath(parent: string, name: string): string {
  return parent === '' ? name : `${parent}.${name}`;
}

function treeOf(bytes: Bytes | undefined): JsonTree | undefined {
  const text = (typeof bytes === 'string' ? bytes : new TextDecoder().decode(bytes)).trim();
  if (!/^[[{]/.test(text)) return undefined;
  try {
    // Unlike `JSON.parse`, `parseStrictJson` keeps all digits, but rejects duplicate names.
    return parseStrictJson(text) ?? parseStrictJson(JSON.stringify(JSON.parse(text)));
  } catch {
    return undefined;
  }
}
