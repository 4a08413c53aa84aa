import { DocumentError, documentByKeys, jsonText, shapeName } from '@lockstep/client/internal';
import { type ByteString, limits, nearest, textFromBytes } from '@lockstep/client/protocol';
import { Ajv, type ErrorObject, type Options, type ValidateFunction } from 'ajv';
import { Ajv2019 } from 'ajv/dist/2019.js';
import { Ajv2020 } from 'ajv/dist/2020.js';
import formats from 'ajv-formats';
import { listed } from '../differences/listed.ts';
import { printableText } from '../printable.ts';
import { readJson } from './json.ts';
import { decode } from './text.ts';

/** A schema is invalid, or keys do not match it. The message names each key with the cause. */
export class SchemaError extends Error {}

export interface Pair {
  readonly key: ByteString;
  readonly value: ByteString;
}

/** The JSON Schema of a prefix. It describes the document that the keys with the prefix make up. */
export class Schema {
  readonly #validate: ValidateFunction;

  /** @throws SchemaError */
  constructor(file: Uint8Array, prefix: string) {
    this.#validate = asSchemaOf(prefix, () => compiled(file));
  }

  /**
   * Passes if the keys match the schema, or if there are none.
   * @param pairs all keys with the prefix, and the shapes of the folders above; undefined if there are too many to read.
   * @throws SchemaError
   */
  check(prefix: string, pairs: readonly Pair[] | undefined): void {
    if (pairs === undefined || isTooLarge(pairs)) {
      throw new SchemaError(
        `a prefix with a schema can have ${limits.schemaKeysMax} keys and ${limits.schemaKeysBytesMax} bytes, ` +
          `and ${printableText(prefix)} would have more: set schemas for its folders instead`,
      );
    }
    const problems = this.#problems(prefix, pairs);
    if (problems.length === 0) return;
    const lines = [...new Set(problems)].map((problem) => printableText(problem.slice(0, 300)));
    throw new SchemaError(
      `the schema of ${printableText(prefix)} is violated: ${listed(lines, '; ')}`,
    );
  }

  #problems(prefix: string, pairs: readonly Pair[]): string[] {
    const values = new Map<string, string>();
    for (const pair of pairs) {
      const [key, value] = [textFromBytes(pair.key), textFromBytes(pair.value)];
      if (key === undefined || value === undefined) return [`${key ?? 'a key'} is not UTF-8 text`];
      values.set(key, value);
    }
    try {
      const { document, displaced } = documentByKeys(values, prefix);
      if (document.size === 0 && displaced.length === 0) return [];
      const data: unknown = JSON.parse(jsonText(document));
      this.#validate(data);
      return [
        ...displaced.map(
          (name) =>
            `${prefix}${name.slice(0, 200)} is nested too deeply, or makes a name both a value and a folder`,
        ),
        ...(this.#validate.errors ?? []).map((error) => sentenceOf(error, prefix)),
      ];
    } catch (error) {
      if (error instanceof RangeError)
        return ['the keys or the references of the schema are nested too deeply'];
      throw error;
    }
  }
}

function isTooLarge(pairs: readonly Pair[]): boolean {
  const bytes = pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  return (
    pairs.filter(({ key }) => !key.endsWith(shapeName)).length > limits.schemaKeysMax ||
    bytes > limits.schemaKeysBytesMax
  );
}

/** Returns the content of a file with a schema, in any encoding, as text. @throws SchemaError */
export function schemaText(file: Uint8Array, prefix: string): string {
  return asSchemaOf(prefix, () => decode(file));
}

function asSchemaOf<Result>(prefix: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    // The validator reports an invalid schema with a plain Error.
    const cause = printableText((error as Error).message);
    throw new SchemaError(`the schema of ${printableText(prefix)} is invalid: ${cause}`);
  }
}

const drafts = new Map([
  // Charts of Helm name no draft in this way.
  ['json-schema.org/schema', Ajv],
  ['json-schema.org/draft-07/schema', Ajv],
  ['json-schema.org/draft/2019-09/schema', Ajv2019],
  ['json-schema.org/draft/2020-12/schema', Ajv2020],
]);

/** The validators of schemas, by draft. To compile one takes ten times as long as a small schema. */
const judges = new Map<unknown, Pick<Ajv, 'validateSchema' | 'errors'>>();

/** @throws Error if the file is no valid schema. */
function compiled(file: Uint8Array): ValidateFunction {
  if (file.length > limits.schemaBytesMax) {
    throw new DocumentError(`it has ${file.length} bytes; the limit is ${limits.schemaBytesMax}`);
  }
  const parsed: unknown = JSON.parse(jsonText(readJson(decode(file)).value));
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw new DocumentError('it must be a JSON object');
  }
  // With $async, the validator would answer with a promise.
  const { $schema, $async: _, ...schema } = parsed as Record<string, unknown>;
  const draft =
    $schema === undefined ? Ajv2020 : drafts.get(`${$schema}`.replace(/^https?:\/\/|#$/g, ''));
  if (draft === undefined) {
    throw new DocumentError(`$schema must be one of ${[...drafts.keys()].join(', ')}`);
  }
  const judge = judges.get(draft) ?? new draft({ ...options, logger: false });
  judges.set(draft, judge);
  const [fault] = judge.validateSchema(schema) ? [] : (judge.errors ?? []);
  if (fault !== undefined) throw new DocumentError(sentenceOf(fault, '#/'));
  const warnings: string[] = [];
  const note = (warning: unknown): unknown => warnings.push(`${warning}`);
  const ajv = new draft({
    ...options,
    validateSchema: false,
    logger: { log: note, warn: note, error: note },
  });
  formats.default(ajv);
  const validate = ajv.compile(schema);
  refuseMisspelt(warnings, Object.keys(ajv.RULES.keywords));
  return validate;
}

const options: Options = {
  allErrors: true,
  verbose: true,
  ownProperties: true,
  strictSchema: 'log',
  strictTypes: false,
  strictTuples: false,
  // Each use of a definition would be a copy of its code.
  inlineRefs: false,
  // Compiling takes longer than all checks.
  code: { optimize: false },
};

/** Unknown keywords are permitted, because editors add their own. A misspelt one would silently check nothing. */
function refuseMisspelt(warnings: readonly string[], keywords: readonly string[]): void {
  for (const warning of warnings) {
    const [, unknown] = /unknown keyword: "(?!x-)(.*)"/.exec(warning) ?? [];
    const meant = unknown === undefined ? undefined : nearest(unknown, keywords);
    if (meant === undefined) continue;
    throw new DocumentError(`"${unknown}" is not a keyword; did you mean "${meant}"?`);
  }
}

/** Names no value, because the writer may not have the permission to read it. */
function sentenceOf(error: ErrorObject, prefix: string): string {
  const { instancePath, keyword, params, parentSchema, data, message } = error;
  const names = instancePath.split('/').slice(1);
  const path = names.map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'));
  const keyOf = (...more: string[]): string => prefix + [...path, ...more].join('/');
  switch (keyword) {
    case 'required':
      return `${keyOf(params.missingProperty)} is missing`;
    case 'additionalProperties':
    case 'unevaluatedProperties': {
      const name: string = params.additionalProperty ?? params.unevaluatedProperty;
      const meant = nearest(name, Object.keys(parentSchema?.properties ?? {}));
      return `${keyOf(name)} is not allowed${meant === undefined ? '' : ` (did you mean ${meant}?)`}`;
    }
    case 'enum':
      return `${keyOf()} must be one of ${params.allowedValues.map((one: unknown) => JSON.stringify(one)).join(', ')}`;
    case 'type': {
      const isScalar = typeof data !== 'object' || data === null;
      const hint =
        params.type === 'string' && isScalar ? ' (import it from a file in which it is text)' : '';
      return `${keyOf()} must be ${`${params.type}`.replaceAll(',', ' or ')}, not ${typeOf(data)}${hint}`;
    }
    default:
      return `${keyOf()} ${message}`;
  }
}

function typeOf(data: unknown): string {
  if (data === null) return 'null';
  return Array.isArray(data) ? 'array' : typeof data;
}
