/**
 * Describes what a schema rejects without revealing any value. Many libraries quote the value in
 * their messages, so only the issues' paths are used.
 */

import type { SchemaIssue, Validation } from './standard-schema.ts';

export type FieldPath = readonly string[];
export type Rejection = Exclude<Validation<unknown>, { readonly value: unknown }>;

const namedMax = 10;

/** Returns the paths of the fields that the issues name. */
export function pathsOf(issues: readonly SchemaIssue[]): FieldPath[] {
  // Copy first, because arktype's subclass of Array has its own `flatMap`.
  return [...issues].flatMap((issue) => {
    const path = [...(issue.path ?? [])].map((part) =>
      String(typeof part === 'object' ? part.key : part),
    );
    // zod reports unknown fields on their parent object.
    const { keys } = issue as { readonly keys?: unknown };
    return Array.isArray(keys) ? keys.map((name) => [...path, String(name)]) : [path];
  });
}

/** Returns a text that identifies a path, for use in sets. */
export function idOf(path: FieldPath): string {
  return JSON.stringify(path);
}

/** Returns the paths of a field's sections, outermost first, and its own. */
export function prefixesOf(path: FieldPath): FieldPath[] {
  return path.map((_, at) => path.slice(0, at + 1));
}

/** Returns the field at a path, or undefined if there is none. */
export function fieldAt(value: unknown, path: FieldPath): unknown {
  return path.reduce(
    (parent, name) =>
      typeof parent === 'object' && parent !== null && Object.hasOwn(parent, name)
        ? parent[name as keyof object]
        : undefined,
    value,
  );
}

/** Joins names for a message, without duplicates and up to a limit. */
export function listOf(names: readonly string[]): string {
  const unique = [...new Set(names)];
  const more = unique.length > namedMax ? ` and ${unique.length - namedMax} more` : '';
  return unique.slice(0, namedMax).join(', ') + more;
}

/**
 * Lists the rejected fields with their types, as in `"db.port" (a string), "region" (missing)`.
 * @param nameOf returns the text that stands for a field.
 */
export function describeRejection(
  { issues, failure }: Rejection,
  value: unknown,
  nameOf: (path: FieldPath) => string = fieldName,
): string {
  if (failure !== undefined) return `${nameOf([])}: ${failure}`;
  return listOf(pathsOf(issues).map((path) => `${nameOf(path)} (${typeOf(fieldAt(value, path))})`));
}

function fieldName(path: FieldPath): string {
  return path.length === 0 ? 'the whole value' : JSON.stringify(path.join('.'));
}

function typeOf(value: unknown): string {
  if (value === undefined) return 'missing';
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
