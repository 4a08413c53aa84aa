import { jsonText } from '@lockstep/client/internal';
import {
  type ByteString,
  describedFolder,
  limits,
  nearest,
  shapeName,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import {
  type Assembled,
  DocumentError,
  type DocumentObject,
  documentByKeys,
  documentOf,
  foldersAbove,
  LayoutCache,
  outerShape,
  type Shape,
  shapeOf,
  type Values,
} from '@lockstep/config/internal';
import { Ajv, type ErrorObject, type Options, type ValidateFunction } from 'ajv';
import { Ajv2019 } from 'ajv/dist/2019.js';
import { Ajv2020 } from 'ajv/dist/2020.js';
import formats from 'ajv-formats';
import { printableText } from '../printable.ts';
import { readJson } from './json-reader.ts';
import { MissingMaps, namesIn } from './schema-empty-maps.ts';
import { problemsMax, withBoundedErrors } from './schema-error-limit.ts';
import { multipleOf } from './schema-multiple-of.ts';
import { decode } from './text-encoding.ts';

export { LayoutCache, problemsMax };

/** A schema is invalid, or keys do not match it. The message names each key with the cause. */
export class SchemaError extends Error {}

/** A single schema violation. */
export interface Problem {
  /** The invalid or missing key. A trailing "/" denotes a folder. */
  readonly subject: string;
  /**
   * The error message. It never includes a value, but may include field names from within the
   * subject's value.
   */
  readonly sentence: string;
  /** True if the only fault is that an imported file leaves out a required map with entries. */
  readonly isOmission?: boolean;
}

/**
 * The two ways to assemble keys into a document for validation. `byKeys` is the behavior before
 * 1.2, which treated every "/" as a nesting level, even inside a name.
 */
const documentBuilders = { exported: exportedDocument, byKeys: documentByKeys } as const;
export type NestingMode = keyof typeof documentBuilders;

/**
 * Returns the document as applications see it.
 * @param values includes the parent folders' type metadata.
 */
function exportedDocument(values: Values, prefix: string, layouts: LayoutCache): Assembled {
  const [own, above] = [new Map<string, string>(), new Map<string, Shape>()];
  for (const folder of foldersAbove(prefix)) {
    const shape = shapeOf(values.get(folder + shapeName));
    if (shape !== undefined) above.set(folder, shape);
  }
  const texts = [...values.values()];
  for (const { at, name = '', isRecord } of layouts.settingKeysOf([...values.keys()], prefix))
    if (!isRecord(texts[at])) own.set(name, texts[at] as string);
  return documentOf(
    own,
    outerShape(above, prefix, (key) => values.has(key)),
    layouts,
  );
}

/** The JSON Schema of a prefix. It describes the document that the keys with the prefix make up. */
export class Schema {
  readonly #validate: ValidateFunction;
  readonly #layouts: LayoutCache;

  /**
   * @param layouts schemas may share one, which bounds their memory.
   * @throws SchemaError
   */
  constructor(file: Uint8Array, prefix: string, layouts: LayoutCache = new LayoutCache()) {
    this.#layouts = layouts;
    this.#validate = withSchemaError(prefix, () => compileSchema(file));
  }

  /**
   * Validates the keys and returns the violations. An empty folder is valid. The list may be
   * incomplete if it has `problemsMax` entries or more.
   * @param stored all keys with the prefix, and the parent folders' type metadata.
   * @param replaced the keys before an import. Its file must say `{}` to empty one of their maps.
   */
  problems(
    prefix: string,
    stored: ReadonlyMap<ByteString, ByteString>,
    reading: NestingMode = 'exported',
    replaced: ReadonlyMap<ByteString, ByteString> = new Map(),
  ): Problem[] {
    const values = new Map<string, string>();
    const metadata = new Map<string, string>();
    const problems: Problem[] = [];
    const add = (subject: string, what: string): unknown =>
      problems.push({ subject, sentence: `${subject.slice(0, 200)} ${what}` });
    for (const [keyBytes, valueBytes] of stored) {
      const [key, value] = [textFromBytes(keyBytes), textFromBytes(valueBytes)];
      if (key === undefined || value === undefined) add(key ?? prefix, 'is not valid UTF-8');
      else {
        values.set(key, value);
        if (describedFolder(key)?.startsWith(prefix)) metadata.set(key, value);
      }
    }
    for (const key of this.#layouts.damagedAmong(metadata)) {
      add(key, 'does not contain valid document metadata');
      values.delete(key);
    }
    try {
      const { document, displaced } = documentBuilders[reading](values, prefix, this.#layouts);
      for (const name of displaced)
        add(prefix + name, 'is nested too deeply, or uses the same name for a value and a folder');
      if (document.size === 0) return problems;
      problems.push(...this.#violations(document, prefix, values, filledFolders(replaced)));
      if (reading === 'byKeys' || !mayHaveSlashNames(values)) return problems;
      // Validate again with every "/" as a nesting level. A field named "db/port" is stored in the
      // same key as `port` under `db`, so the same rule must apply to it.
      const known = new Set(problems.map(({ sentence }) => sentence));
      const split = documentByKeys(values, prefix);
      const conflicting = new Set(split.displaced.map((name) => prefix + name));
      const ofKeys = this.#violations(split.document, prefix, values).filter(
        ({ subject, sentence, isOfValue }) =>
          isOfValue && !conflicting.has(subject) && !known.has(sentence),
      );
      return [...problems, ...ofKeys];
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      throw new SchemaError(
        `the keys under ${printableText(prefix)} or the references in their schema are nested too deeply`,
      );
    }
  }

  /** @param filled the folders whose maps don't count as empty if they are missing. */
  #violations(
    document: DocumentObject,
    prefix: string,
    values: Values,
    filled: ReadonlySet<string> = new Set(),
  ): (Problem & { readonly isOfValue: boolean })[] {
    const data = parseClamped(jsonText(document));
    const maps = new MissingMaps(this.#validate.schema);
    const subjectAt = (path: readonly string[]): string => subjectOf(path, prefix, values, data);
    // A map that is missing inside a key's value was left out by whoever wrote that value.
    const mayBeEmptied = (error: ErrorObject): boolean => !values.has(subjectAt(pathOf(error)));
    const isOmitted = (error: ErrorObject): boolean =>
      filled.has(`${prefix}${pathOf(error).join('/')}/`);
    const fillsMaps = (all: ErrorObject[]): boolean =>
      all.filter((error) => mayBeEmptied(error) && !isOmitted(error) && maps.add(error)).length > 0;
    let errors = this.#errorsIn(data);
    // A truncated list may hide more missing maps.
    for (let hasMore = true; hasMore && fillsMaps(errors); errors = this.#errorsIn(data))
      hasMore = errors.length >= problemsMax;
    return errors.flatMap((error) => {
      const [path, parent] = [pathOf(error), namesIn(error.instancePath)];
      const violation = {
        subject: subjectAt(path),
        sentence: describeViolation(error, prefix),
        isOfValue: path.length === parent.length && isInKey(path, prefix, values),
      };
      const empty = mayBeEmptied(error) && isOmitted(error) && maps.standInFor(error);
      if (empty) {
        const sentence = `${violation.sentence} (to delete all of its entries, set it to ${JSON.stringify(empty)} in the file)`;
        return { ...violation, sentence, isOmission: true };
      }
      const typo = mayBeEmptied(error) ? maps.misspellingOf(error) : undefined;
      if (typo === undefined) return violation;
      // A separate problem, because the user may be allowed to read only one of the two.
      const subject = subjectAt([...parent, typo]);
      const sentence = `${subject} looks like a misspelling of ${path.at(-1)} (rename it, or add it to the schema if it is intended)`;
      return [violation, { subject, sentence, isOfValue: false }];
    });
  }

  #errorsIn(data: unknown): ErrorObject[] {
    this.#validate(data);
    const errors = this.#validate.errors ?? [];
    this.#validate.errors = null;
    return errors;
  }
}

/** Returns the folders that have entries, whether as keys of their own or inside one value. */
function filledFolders(stored: ReadonlyMap<ByteString, ByteString>): Set<string> {
  return new Set(
    [...stored].flatMap(([keyBytes, value]) => {
      const key = textFromBytes(keyBytes) ?? '';
      if (describedFolder(key) !== undefined) return [];
      return foldersAbove(/^\s*\{\s*"/.test(value) ? `${key}/entry` : key);
    }),
  );
}

export function mayHaveSlashNames(values: Values): boolean {
  return values.keys().some((key) => key.endsWith(shapeName) && values.get(key)?.includes('/'));
}

/**
 * Parses JSON and clamps overflowing numbers such as 1e999, because the validator doesn't consider
 * Infinity a number.
 */
function parseClamped(text: string): unknown {
  if (!/e\+?\d{3}|\d{200}/i.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown) =>
    typeof value === 'number'
      ? Math.max(-Number.MAX_VALUE, Math.min(value, Number.MAX_VALUE))
      : value,
  );
}

function pathOf({ instancePath, params }: ErrorObject): string[] {
  const path = namesIn(instancePath);
  const name: string | undefined =
    params.missingProperty ?? params.additionalProperty ?? params.unevaluatedProperty;
  return name === undefined ? path : [...path, name];
}

/** A name may end with "/", so a key can look like the folder that `subjectOf` returns. */
function isInKey(path: readonly string[], prefix: string, values: Values): boolean {
  return path.some((_, at) => values.has(prefix + path.slice(0, at + 1).join('/')));
}

function subjectOf(path: readonly string[], prefix: string, values: Values, data: unknown): string {
  let [folder, inner] = [prefix, data];
  for (const name of path) {
    const object = inner as Record<string, unknown>;
    if (values.has(folder + name) || !Object.hasOwn(object, name)) return folder + name;
    [folder, inner] = [`${folder}${name}/`, object[name]];
  }
  return folder;
}

/** Decodes a schema file, whatever its encoding. @throws SchemaError */
export function schemaText(file: Uint8Array, prefix: string): string {
  return withSchemaError(prefix, () => decode(file));
}

function withSchemaError<Result>(prefix: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    // The validator reports an invalid schema with a plain Error.
    const cause = printableText((error as Error).message);
    throw new SchemaError(`the schema for ${printableText(prefix)} is invalid: ${cause}`);
  }
}

const drafts = new Map([
  // Helm charts use this URL, which doesn't specify a draft.
  ['json-schema.org/schema', Ajv],
  ['json-schema.org/draft-07/schema', Ajv],
  ['json-schema.org/draft/2019-09/schema', Ajv2019],
  ['json-schema.org/draft/2020-12/schema', Ajv2020],
]);

/**
 * Meta-schema validators, cached by draft. Each takes ten times as long to compile as a small
 * schema.
 */
const metaValidators = new Map<unknown, Pick<Ajv, 'validateSchema' | 'errors'>>();

/** @throws Error if the file is not a valid schema. */
function compileSchema(file: Uint8Array): ValidateFunction {
  if (file.length > limits.schemaBytesMax) {
    throw new DocumentError(`it is ${file.length} bytes; the limit is ${limits.schemaBytesMax}`);
  }
  const parsed: unknown = JSON.parse(jsonText(readJson(decode(file)).value));
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw new DocumentError('it must be a JSON object');
  }
  // Drop `$async`, which would make the validator return a promise.
  const { $schema, $async: _, ...schema } = parsed as Record<string, unknown>;
  const draft =
    $schema === undefined ? Ajv2020 : drafts.get(`${$schema}`.replace(/^https?:\/\/|#$/g, ''));
  if (draft === undefined) {
    throw new DocumentError(`$schema must be one of ${[...drafts.keys()].join(', ')}`);
  }
  const metaValidator = metaValidators.get(draft) ?? new draft({ ...options, logger: false });
  metaValidators.set(draft, metaValidator);
  const [fault] = metaValidator.validateSchema(schema) ? [] : (metaValidator.errors ?? []);
  if (fault !== undefined) throw new DocumentError(describeViolation(fault, '#/'));
  const warnings: string[] = [];
  const note = (warning: unknown): unknown => warnings.push(`${warning}`);
  const ajv = new draft({
    ...options,
    validateSchema: false,
    logger: { log: note, warn: note, error: note },
  });
  formats.default(ajv);
  ajv.removeKeyword('multipleOf').addKeyword(multipleOf);
  // Standard formats that the library cannot validate.
  for (const name of ['iri', 'iri-reference', 'idn-hostname', 'idn-email'])
    ajv.addFormat(name, true);
  const validate = ajv.compile(schema);
  refuseMisspelled(warnings, Object.keys(ajv.RULES.keywords));
  return validate;
}

const options: Options = {
  allErrors: true,
  verbose: true,
  ownProperties: true,
  strictSchema: 'log',
  strictTypes: false,
  strictTuples: false,
  // Inlining would duplicate a definition's code at every use.
  inlineRefs: false,
  // Skip optimization, because compiling already takes longer than all the validation.
  code: { optimize: false, process: withBoundedErrors },
};

/**
 * Rejects unknown keywords that resemble a real one, because a typo would silently check nothing.
 * Other unknown keywords are allowed, since editors add their own.
 */
function refuseMisspelled(warnings: readonly string[], keywords: readonly string[]): void {
  for (const warning of warnings) {
    const [, unknown] = /unknown keyword: "(?!x-)(.*)"/.exec(warning) ?? [];
    const meant = unknown === undefined ? undefined : nearest(unknown, keywords);
    if (meant === undefined) continue;
    throw new DocumentError(`"${unknown}" is not a keyword; did you mean "${meant}"?`);
  }
}

function describeViolation(error: ErrorObject, prefix: string): string {
  const { keyword, params, parentSchema, data, message } = error;
  const path = pathOf(error);
  const key = prefix + path.join('/');
  switch (keyword) {
    case 'required':
    case 'dependencies':
    case 'dependentRequired':
      return `${key} is missing`;
    case 'additionalProperties':
    case 'unevaluatedProperties': {
      const meant = nearest(path.at(-1) ?? '', Object.keys(parentSchema?.properties ?? {}));
      return `${key} is not allowed${meant === undefined ? '' : ` (did you mean ${meant}?)`}`;
    }
    case 'const':
      return `${key} must be ${JSON.stringify(params.allowedValue)}`;
    case 'enum':
      return `${key} must be one of ${params.allowedValues
        .slice(0, 100)
        .map((one: unknown) => JSON.stringify(one))
        .join(', ')}`;
    case 'type': {
      const isScalar = typeof data !== 'object' || data === null;
      const hint =
        params.type === 'string' && isScalar ? ' (to store a string, put it in double quotes)' : '';
      return `${key} must be ${`${params.type}`.replaceAll(',', ' or ')}, not ${typeOf(data)}${hint}`;
    }
    default:
      return `${key} ${message}`;
  }
}

function typeOf(data: unknown): string {
  if (data === null) return 'null';
  return Array.isArray(data) ? 'array' : typeof data;
}
