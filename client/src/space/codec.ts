import type { Bytes } from '../kv/key-value.ts';
import { keepNumbers, stringify } from './exact-numbers.ts';

/** Converts a space's values to and from bytes. Errors are wrapped in a DecodeError. */
export interface Codec<Value> {
  encode(value: Value): Bytes;
  decode(bytes: Uint8Array): Value;
}

/** The Standard Schema v1 interface, implemented by zod, valibot, arktype and others. */
export interface StandardSchema<Value> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Value> | Promise<SchemaResult<Value>>;
    readonly types?: { readonly input: unknown; readonly output: Value } | undefined;
  };
}

type SchemaResult<Value> =
  | { readonly value: Value; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const bytes: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (value) => value,
};

/** UTF-8 text. */
export const text: Codec<string> = {
  encode: (value) => value,
  decode: (value) => decoder.decode(value),
};

/** Skips a byte order mark. */
const jsonDecoder = new TextDecoder('utf-8', { fatal: true });

/**
 * JSON without validation; see {@link schema}. Numbers that JavaScript would round, such as 64-bit
 * IDs, are written back exactly as long as your code does not change them. A copy made with
 * `structuredClone` keeps only the rounded values.
 */
export function json<Value>(): Codec<Value> {
  return jsonWith((value) => value as Value);
}

/**
 * JSON, validated against a schema on every write and read. Transformations such as defaults and
 * coercion are applied on reads, so the schema must accept its own output.
 */
export function schema<Value>(of: StandardSchema<Value>): Codec<Value> {
  const checked = (value: unknown): Value => {
    const result = of['~standard'].validate(value);
    if (result instanceof Promise) {
      // The promise is not awaited; avoid an unhandled rejection.
      result.catch(() => {});
      throw new TypeError('the schema is asynchronous; use a synchronous one');
    }
    if (result.issues === undefined) return result.value;
    throw new TypeError(result.issues.map(issueText).join('; '));
  };
  return jsonWith(checked);
}

function jsonWith<Value>(check: (value: unknown) => Value): Codec<Value> {
  return {
    encode(value) {
      const { text, isMarked } = stringify(value);
      // A schema might reject the exact-number markers, so validate the value as a reader would see
      // it.
      check(isMarked ? JSON.parse(text ?? '') : value);
      if (text === undefined) throw new TypeError('the value cannot be represented as JSON');
      return text;
    },
    decode(value) {
      const text = jsonDecoder.decode(value);
      return keepNumbers(text, check(JSON.parse(text)));
    },
  };
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const at = path.map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
  return at === '' ? message : `${at}: ${message}`;
}
