/**
 * A map without entries has no keys, so a folder schema must accept its absence even if it is
 * required.
 */

import { TypoFinder } from '@lockstep/config/internal';
import type { ErrorObject } from 'ajv';

type Subschema = Readonly<Record<string, unknown>>;

/** Bounds the nested sections and references that are followed, because a schema may recurse. */
const levelsMax = 8;
const mapKeywords = ['additionalProperties', 'patternProperties', 'propertyNames'];
const combiningKeywords = ['allOf', 'anyOf', 'oneOf', 'if', 'then', 'else'];

/** Stands for a reference that isn't followed, which may declare any field at any depth. */
const unknownSchema: Subschema = {
  get additionalProperties(): Subschema {
    return unknownSchema;
  },
};

/** The required maps that one document lacks. */
export class MissingMaps {
  readonly #root: unknown;
  readonly #typos = new TypoFinder();

  /** @param root the whole schema, for resolving references. */
  constructor(root: unknown) {
    this.#root = root;
  }

  /** If the error reports a missing map that isn't misspelled, returns an empty one. */
  standInFor(error: ErrorObject): object | undefined {
    return this.misspellingOf(error) === undefined ? this.#emptyValueFor(error) : undefined;
  }

  /** Adds that empty map to the validated data, and returns whether there is one. */
  add(error: ErrorObject): boolean {
    const value = this.standInFor(error);
    if (value === undefined) return false;
    // Assignment would treat a key named `__proto__` specially.
    const field = { value, enumerable: true, configurable: true };
    Object.defineProperty(error.data, error.params.missingProperty, field);
    return true;
  }

  /** If the error reports a missing map, returns the ignored section that resembles it, if any. */
  misspellingOf(error: ErrorObject): string | undefined {
    if (this.#emptyValueFor(error) === undefined) return undefined;
    return this.#typos
      .similar(Object(error.data), error.params.missingProperty)
      .find((name) => this.#schemasOfParent(error).every((schema) => ignores(schema, name)));
  }

  #emptyValueFor({ keyword, params, parentSchema }: ErrorObject): object | undefined {
    if (keyword !== 'required') return undefined;
    const schema = fieldOf(parentSchema?.properties, params.missingProperty);
    return emptyValueOf(schema, this.#root, levelsMax);
  }

  /** A field may be declared apart from the map, for example in another part of an `allOf`. */
  #schemasOfParent({ instancePath, parentSchema }: ErrorObject): Subschema[] {
    let schemas = [this.#root];
    for (const name of namesIn(instancePath))
      schemas = withParts(schemas, this.#root).flatMap((schema) => [
        fieldOf(schema.properties, name) ?? schema.additionalProperties,
        ...Object.values(Object(schema.patternProperties)),
      ]);
    return withParts([...schemas, parentSchema], this.#root);
  }
}

function ignores(schema: Subschema, name: string): boolean {
  return (
    fieldOf(schema.properties, name) === undefined &&
    ![schema.required, fieldOf(schema.propertyNames, 'enum')].flat().includes(name) &&
    schema.patternProperties === undefined &&
    (schema.additionalProperties ?? schema.unevaluatedProperties ?? true) === true
  );
}

/** Adds the subschemas that may apply to the same value as these schemas. */
function withParts(schemas: readonly unknown[], root: unknown): Subschema[] {
  const all = new Set(schemas);
  // The loop also visits the entries that it adds, once each.
  for (const one of all) {
    const schema: Subschema = Object(one);
    const parts = [
      ...combiningKeywords.flatMap((keyword) => schema[keyword] ?? []),
      ...Object.values(Object(schema.dependentSchemas ?? schema.dependencies)),
      ...[schema.$ref, schema.$dynamicRef, schema.$recursiveRef].flatMap((reference) =>
        typeof reference === 'string' ? [resolve(reference, root) ?? unknownSchema] : [],
      ),
    ];
    for (const part of parts) all.add(part);
  }
  return [...all].map(Object);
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
  return namesIn(reference).reduce(fieldOf, root);
}

/** Splits a JSON pointer. */
export function namesIn(pointer: string): string[] {
  const names = pointer.split('/').slice(1);
  return names.map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'));
}

function fieldOf(parent: unknown, name: string): unknown {
  return Object.hasOwn(Object(parent), name) ? Object(parent)[name] : undefined;
}
