import { describedFolder } from '@lockstep/client/internal/protocol';
import { doubtOfTypes, layeredNames, type Shape } from '@lockstep/config/internal';
import { compareBytes } from '../bytes.ts';
import { printableText, textOf } from '../printable.ts';

/** A key-value pair of the store; its name is the key without the prefix. */
export interface NamedValue {
  /** Undefined if the key is not valid UTF-8. */
  readonly name: string | undefined;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
}

export interface Layout {
  /** The content of each file, by its path relative to the directory. */
  readonly files: ReadonlyMap<string, Uint8Array>;
  /** Why keys, or the whole file, cannot be written. */
  readonly problems: readonly string[];
}

/** Returns false for a type metadata key, and true for any other key. */
export function isValue({ name }: NamedValue): boolean {
  return name === undefined || describedFolder(name) === undefined;
}

/** Sorts keys by creation, oldest first. */
export function byAge(one: NamedValue, other: NamedValue): number {
  return one.createRevision - other.createRevision || compareBytes(one.key, other.key);
}

export function namedValue(
  kv: {
    readonly keyBytes: Uint8Array;
    readonly valueBytes: Uint8Array;
    readonly createRevision: number;
  },
  prefix: string,
): NamedValue {
  const { keyBytes: key, valueBytes: value, createRevision } = kv;
  return { name: textOf(key)?.slice(prefix.length), key, value, createRevision };
}

/** Merges a folder's values with its defaults, for a flat file or a directory. */
export function layeredValues(
  own: readonly NamedValue[],
  defaults: readonly NamedValue[],
): readonly [readonly NamedValue[], readonly NamedValue[]] {
  if (defaults.length === 0) return [own, defaults];
  const texts = own.flatMap(({ name, value }) =>
    name === undefined ? [] : [[name, textOf(value) ?? ''] as const],
  );
  const names = layeredNames(
    new Map(texts),
    defaults.flatMap(({ name }) => name ?? []),
  );
  const among = (values: readonly NamedValue[], wanted: ReadonlySet<string>): NamedValue[] =>
    values.filter(({ name }) => name === undefined || wanted.has(name));
  return [among(own, names.own), among(defaults, names.defaults)];
}

/**
 * Returns a warning if these values' types may be in metadata keys that the user cannot read
 * (`hidden`).
 */
export function typeWarning(
  prefix: string,
  values: readonly NamedValue[],
  outer: Shape | undefined,
  hidden: readonly string[],
): string | undefined {
  if (hidden.length === 0) return undefined;
  const layer = {
    values: new Map(values.map(({ name = '', value }) => [name, textOf(value) ?? ''])),
    outer,
  };
  const warning = doubtOfTypes(prefix, layer, hidden);
  return warning && printableText(warning);
}
