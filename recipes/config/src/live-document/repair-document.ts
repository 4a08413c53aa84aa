/** Replaces the fields of a document that a schema rejects, and keeps all others. */

import type { Validation } from '@lockstep/client/internal';
import { type FieldPath, fieldAt, idOf, pathsOf } from '@lockstep/client/internal';
import { copyOf, isPlainObject } from './plain-data.ts';

/** A document that passes the schema, from which fields can be taken. */
export interface Donor {
  /** How a warning refers to it. */
  readonly name: string;
  /** The document before the schema ran. */
  readonly input: unknown;
}

export interface Replacement {
  readonly path: FieldPath;
  /** Undefined if the field was removed, so that the schema's default applies. */
  readonly donor: Donor | undefined;
}

export interface Repair<Value> {
  readonly input: unknown;
  readonly value: Value;
  readonly replacements: readonly Replacement[];
}

/**
 * Takes each rejected field from the first donor that has it, or else omits it. If that doesn't
 * help, the field conflicts with its neighbors or is required, so its section is replaced in the
 * same way. Returns undefined if only the whole document is left.
 */
export function repairDocument<Value>(
  document: unknown,
  donors: readonly Donor[],
  validate: (input: unknown) => Validation<Value>,
): Repair<Value> | undefined {
  const input = copyOf(document);
  const replacements = new Map<string, Replacement>();
  const untried = (path: FieldPath): FieldPath =>
    replacements.has(idOf(path)) ? untried(path.slice(0, -1)) : path;
  const isSuperseded = ({ path }: Replacement): boolean =>
    path.some((_, end) => replacements.has(idOf(path.slice(0, end))));
  // A schema may report some issues only after others are fixed, so this takes several rounds.
  for (;;) {
    const result = validate(copyOf(input));
    if (result.issues === undefined) {
      const outermost = [...replacements.values()].filter((one) => !isSuperseded(one));
      return { input, value: result.value, replacements: outermost };
    }
    const rejected = pathsOf(result.issues).map((path) => untried(upToArray(input, path)));
    const paths = innermost(rejected.filter((path) => path.length > 0));
    if (paths.length === 0) return undefined;
    for (const path of paths) {
      const donor = donors.find((one) => fieldAt(one.input, path) !== undefined);
      replacements.set(idOf(path), { path, donor });
      setField(input, path, copyOf(fieldAt(donor?.input, path)));
    }
  }
}

/** Cuts a path at the first array, because a whole array is stored in one key. */
export function upToArray(document: unknown, path: FieldPath): FieldPath {
  const end = path.findIndex((_, at) => Array.isArray(fieldAt(document, path.slice(0, at))));
  return end < 0 ? path : path.slice(0, end);
}

/** Drops duplicates, and sections that may pass once a field inside them has been replaced. */
function innermost(paths: readonly FieldPath[]): FieldPath[] {
  const byId = new Map(paths.map((path) => [idOf(path), path]));
  for (const path of paths)
    for (let end = 1; end < path.length; end++) byId.delete(idOf(path.slice(0, end)));
  return [...byId.values()];
}

/** Sets a field, or removes it together with any section that it leaves empty. */
function setField(section: unknown, [name, ...rest]: FieldPath, value: unknown): void {
  if (name === undefined || !isPlainObject(section)) return;
  let field = value;
  if (rest.length > 0) {
    field = fieldAt(section, [name]) ?? {};
    setField(field, rest, value);
    if (value === undefined && isPlainObject(field) && Object.keys(field).length === 0)
      field = undefined;
  }
  if (field === undefined) Reflect.deleteProperty(section, name);
  // Assignment would treat a key named `__proto__` specially.
  else Object.defineProperty(section, name, { ...dataProperty, value: field });
}

const dataProperty: PropertyDescriptor = { enumerable: true, writable: true, configurable: true };
