/** Protects stored fields that a codec drops when it decodes, such as those of a newer release. */

import { type DocumentValue, isDocumentObject, jsonText } from '../documents/document.ts';
import { parseStrictJson } from '../documents/strict-json.ts';
import type { Bytes, KeyValue } from '../kv/key-value.ts';
import type { Codec } from './codec.ts';
import { jsonCodecs } from './json-codecs.ts';

interface Merge {
  readonly encoded: Bytes;
  /** The paths of the hidden fields that `encoded` lacks. */
  readonly lost: readonly string[];
}

/** Adds the hidden fields of a stored value to its replacement, where that is safe. */
export function withHiddenFields<Value>(
  codec: Codec<Value>,
  current: KeyValue,
  encoded: Bytes,
): Merge {
  const kind = jsonCodecs.get(codec);
  const { wireValue } = current;
  const stored = kind !== 'plain' && typeof wireValue === 'string' ? treeOf(wireValue) : undefined;
  if (typeof stored !== 'object') return { encoded, lost: [] };
  const decoded = (text: string): Bytes | undefined => {
    try {
      const value = codec.decode(new TextEncoder().encode(text));
      return kind === 'schema' ? JSON.stringify(value) : codec.encode(value);
    } catch {
      return undefined;
    }
  };
  // Decode again, because the callback may have changed its argument.
  const [seen, next] = [treeOf(decoded(current.value)), treeOf(encoded)];
  if (seen === undefined || next === undefined) return { encoded, lost: [] };
  const fields = new HiddenFields();
  const merged = jsonText(fields.merge(stored, seen, next, ''));
  const { added, inArrays } = fields;
  const result = kind === 'schema' && added.length > 0 ? decoded(merged) : undefined;
  return result !== undefined && result === decoded(jsonText(next))
    ? { encoded: merged, lost: [...inArrays] }
    : { encoded, lost: [...added, ...inArrays] };
}

class HiddenFields {
  readonly added: string[] = [];
  /** Items may have moved, so their fields cannot be matched. */
  readonly inArrays = new Set<string>();

  merge(
    stored: DocumentValue,
    seen: DocumentValue,
    next: DocumentValue,
    path: string,
  ): DocumentValue {
    if (Array.isArray(stored) && Array.isArray(seen) && Array.isArray(next) && next.length > 0) {
      const known = new Set([...fieldsIn(seen, path), ...fieldsIn(next, path)]);
      for (const field of fieldsIn(stored, path)) if (!known.has(field)) this.inArrays.add(field);
    }
    if (!isDocumentObject(stored) || !isDocumentObject(seen) || !isDocumentObject(next))
      return next;
    const merged = new Map(next);
    for (const [name, value] of stored) {
      const [before, after] = [seen.get(name), next.get(name)];
      if (before !== undefined && after !== undefined)
        merged.set(name, this.merge(value, before, after, fieldPath(path, name)));
      else if (before === undefined && after === undefined) {
        merged.set(name, value);
        this.added.push(fieldPath(path, name));
      }
    }
    return merged;
  }
}

function fieldsIn(value: DocumentValue, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsIn(item, `${path}[]`));
  if (!isDocumentObject(value)) return [];
  return [...value].flatMap(([name, item]) => [
    fieldPath(path, name),
    ...fieldsIn(item, fieldPath(path, name)),
  ]);
}

function fieldPath(parent: string, name: string): string {
  return parent === '' ? name : `${parent}.${name}`;
}

function treeOf(bytes: Bytes | undefined): DocumentValue | undefined {
  const text = (typeof bytes === 'string' ? bytes : new TextDecoder().decode(bytes)).trim();
  if (!/^[[{]/.test(text)) return undefined;
  try {
    // Unlike `JSON.parse`, `strictJson` keeps all digits, but rejects duplicate names.
    return parseStrictJson(text) ?? parseStrictJson(JSON.stringify(JSON.parse(text)));
  } catch {
    return undefined;
  }
}
