import { invalid } from '../errors/errors.ts';
import type { Bytes } from '../kv/key-value.ts';
import { convertOr, redacted } from './codec-errors.ts';
import { textDecoders } from './decode-value.ts';
import { preserveNumbers, stringify } from './exact-numbers.ts';
import { jsonCodecs } from './json-codecs.ts';
import { describeRejection } from './schema-issues.ts';
import { isStandardSchema, type StandardSchema, validate } from './standard-schema.ts';

export type { StandardSchema };

/** Converts a space's values to and from bytes. Errors are wrapped in a DecodeError. */
export interface Codec<Value> {
  encode(value: Value): Bytes;
  decode(bytes: Uint8Array): Value;
}

const notText = 'the value is not valid UTF-8';
const notJson = 'the value cannot be represented as JSON';

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Raw bytes. */
export const bytes: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (value) => value,
};

/** UTF-8 text. */
export const text: Codec<string> = {
  encode: (value) => value,
  decode: (value) => convertOr(notText, () => decoder.decode(value)),
};

textDecoders.set(text.decode, (value) => value);

/**
 * JSON without validation; see {@link schema}. Numbers that JavaScript would round, such as 64-bit
 * IDs, are written back exactly as long as your code does not change them. A copy made with
 * `structuredClone` keeps only the rounded values.
 */
export function json<Value>(): Codec<Value> {
  const codec = jsonWith((value) => value as Value);
  jsonCodecs.set(codec, 'plain');
  return codec;
}

/**
 * JSON, validated against a schema on every write and read. Transformations such as defaults and
 * coercion are applied on reads, so the schema must accept its own output.
 */
export function schema<Value>(of: StandardSchema<Value>): Codec<Value> {
  if (!isStandardSchema(of))
    throw invalid(
      'expected a Standard Schema, as in codecs.schema(z.object({ port: z.number() }))',
    );
  const checked = (value: unknown): Value => {
    const result = validate(of, value);
    if (result.issues === undefined) return result.value;
    const message = `the schema rejects ${describeRejection(result, value)}`;
    throw redacted(new TypeError(message), result.issues);
  };
  const codec = jsonWith(checked);
  jsonCodecs.set(codec, 'schema');
  return codec;
}

function jsonWith<Value>(check: (value: unknown) => Value): Codec<Value> {
  const parse = (given: string): Value => {
    const json = given.startsWith('\ufeff') ? given.slice(1) : given;
    const parsed = convertOr('the value is not valid JSON', () => JSON.parse(json));
    return preserveNumbers(json, check(parsed));
  };
  const decode = (value: Uint8Array): Value => parse(text.decode(value));
  textDecoders.set(decode, parse);
  return {
    encode(value) {
      const { text, isMarked } = convertOr(notJson, () => stringify(value));
      // A schema might reject the exact-number markers, so validate the value as a reader would see
      // it.
      check(isMarked ? JSON.parse(text ?? '') : value);
      if (text === undefined) throw redacted(new TypeError(notJson));
      return text;
    },
    decode,
  };
}
