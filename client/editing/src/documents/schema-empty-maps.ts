/**
 * A map without entries has no keys, so a folder schema must accept its absence even if it is
 * required.
 */

import type { ErrorObject } from 'ajv';

type Subschema = Readonly<Record<string, unknown>>;

/** Bounds the nested sections and references that are followed, because a schema may recurse. */
const levelsMax = 8;
const mapKeywords = ['additionalProperties', 'patternProperties', 'propertyNames'];

/**
 * If the error reports a missing map, adds an empty one to the validated data and returns true.
 * @param root the whole schema, for resolving references.
 */
export function addMissingMap(error: ErrorObject, root: unknown): boolean {
  if (error.keyword !== 'required') return false;
  const name: string = error.params.missingProperty;
  const value = emptyValueOf(fieldOf(error.parentSchema?.properties, name), root, levelsMax);
  if (value === undefined) return false;
  // Assignment would treat a key named `__proto__` specially.
  Object.defineProperty(error.data, name, { value, enumerable: true, configurable: true });
  return true;
}

/**
 * Returns the empty value of a map, or of a section that holds nothing but required maps. A section
 * with any other setting has none, because its readers would switch to their defaults.
 */
function emptyValueOf(given: unknown, root: unknown, levels: number): object | undefined {
  if (levels === 0) return undefined;
  const schema: Subschema = Object(given);
  const inner = (one: unknown): object | undefined => emptyValueOf(one, root, levels - 1);
  const required = [schema.required ?? []].flat();
  const names = new Set([...Object.keys(Object(schema.properties)), ...required.map(String)]);
  if (names.size > 0) {
    const fields = [...names].map((name) => [name, inner(fieldOf(schema.properties, name))]);
    const isComplete = names.size === required.length && fields.every(([, value]) => value);
    return isComplete ? Object.fromEntries(fields) : undefined;
  }
  if (typeof schema.$ref === 'string') return inner(resolve(schema.$ref, root));
  const choices = [schema.anyOf ?? schema.oneOf ?? []].flat();
  if (choices.length > 0) return choices.map(inner).find((value) => value !== undefined);
  const isObject = [schema.type ?? 'object'].flat().includes('object');
  // An object schema that says nothing about its entries may be a section that must exist.
  const isMap = isObject && mapKeywords.some((one) => (schema[one] ?? false) !== false);
  return isMap && schema.allOf === undefined ? {} : undefined;
}

/** Resolves a JSON pointer within the schema. Other references count as unknown. */
function resolve(reference: string, root: unknown): unknown {
  if (!reference.startsWith('#/')) return undefined;
  const names = reference.slice(2).split('/');
  return names.reduce(
    (parent, name) => fieldOf(parent, name.replaceAll('~1', '/').replaceAll('~0', '~')),
    root,
  );
}

function fieldOf(parent: unknown, name: string): unknown {
  return Object.hasOwn(Object(parent), name) ? Object(parent)[name] : undefined;
}
