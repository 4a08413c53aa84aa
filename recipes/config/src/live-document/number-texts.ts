/**
 * Decides which stored numbers reach the program as their text. A Standard Schema cannot be asked
 * what it expects, so these functions try it on variants of the document.
 */

import type { Validation } from '@lockstep/client/internal';
import {
  type FieldPath,
  fieldAt,
  idOf,
  isJsonObject,
  jsonText,
  mayBeRounded,
  parseStrictJson,
  pathsOf,
  prefixesOf,
} from '@lockstep/client/internal';
import type { DocumentValue } from '../documents/document.ts';
import { isInexact } from '../documents/inexact-numbers.ts';
import { copyOf } from './plain-data.ts';

type Validate<Value> = (input: unknown) => Validation<Value>;

interface StoredNumber {
  readonly path: FieldPath;
  readonly json: string;
}

/** A stand-in for a number, and how to recognize it in the schema's output. */
interface Probe {
  inputFor(json: string): unknown;
  survives(output: unknown, json: string): boolean;
}

/** `z.number().catch(1)` accepts the digits too, but only by replacing them. */
const digits: Probe = {
  inputFor: (json) => json,
  survives: (output, json) => (typeof output === 'bigint' ? String(output) : output) === json,
};

/** Passes `z.unknown()`, but not `z.number().or(z.string())`, which gives each type a meaning. */
const anything: Probe = {
  inputFor: () => Symbol(),
  survives: (output) => typeof output === 'symbol',
};

/**
 * Returns the JSON with quotes around each number that the schema accepts only as a string. A
 * schema cannot overrule an imported file about a number that JavaScript can hold, because the
 * file's text may differ from the stored one, as `0x10` does.
 */
export function quoteRejected(
  text: string,
  validate: Validate<unknown>,
  isUntyped: (path: FieldPath) => boolean,
): string {
  const rejectedIn = (json: string): Set<string> =>
    new Set(pathsOf(validate(JSON.parse(json)).issues ?? []).map(idOf));
  const asNumbers = rejectedIn(text);
  const rejected = numbersIn(text).filter(
    ({ path, json }) => asNumbers.has(idOf(path)) && (isInexact(json) || isUntyped(path)),
  );
  if (rejected.length === 0) return text;
  const asTexts = rejectedIn(withQuotes(text, rejected));
  const accepted = rejected.filter(({ path }) => !asTexts.has(idOf(path)));
  return withQuotes(text, accepted);
}

/**
 * Returns the output for a valid document, with the digits of each number that JavaScript would
 * round, unless the schema asks for a number there.
 * @param valid the output with all of them rounded, and the input if it differs from the text.
 */
export function withoutRounding<Value>(
  text: string,
  valid: { readonly value: Value; readonly input?: unknown },
  validate: Validate<Value>,
): { readonly value: Value; readonly rounded: readonly FieldPath[] } {
  const { value } = valid;
  if (!mayBeRounded.test(text)) return { value, rounded: [] };
  const input = valid.input ?? JSON.parse(text);
  const inexact = numbersIn(text).filter(
    ({ path, json }) => isInexact(json) && fieldAt(input, path) === Number(json),
  );
  const validateWith = (numbers: Iterable<StoredNumber>, probe: Probe): Validation<Value> => {
    const copy = copyOf(input);
    for (const { path, json } of numbers)
      Object(fieldAt(copy, path.slice(0, -1)))[String(path.at(-1))] = probe.inputFor(json);
    return validate(copy);
  };
  const passing = (numbers: readonly StoredNumber[], probe: Probe): StoredNumber[] => {
    if (numbers.length === 0) return [];
    const result = validateWith(numbers, probe);
    if (result.issues === undefined)
      return numbers.filter(({ path, json }) => probe.survives(fieldAt(result.value, path), json));
    const rejected = new Set(pathsOf(result.issues).map(idOf));
    const rest = numbers.filter(
      ({ path }) => !prefixesOf(path).some((one) => rejected.has(idOf(one))),
    );
    return rest.length < numbers.length ? passing(rest, probe) : [];
  };
  const texts = passing(inexact, digits);
  const unchecked = new Set(passing(texts, anything));
  const isCoerced = ({ path, json }: StoredNumber): boolean => {
    const output = fieldAt(value, path);
    return typeof output === 'bigint' || output === String(Number(json));
  };
  const exact = new Set(texts.filter((one) => unchecked.has(one) || isCoerced(one)));
  const result = exact.size > 0 ? validateWith(exact, digits) : { value };
  const isUsed = result.issues === undefined;
  return {
    value: isUsed ? result.value : value,
    rounded: inexact.filter((one) => !(isUsed && exact.has(one))).map(({ path }) => path),
  };
}

function numbersIn(text: string): StoredNumber[] {
  const numbers: StoredNumber[] = [];
  mapNumbers(text, (number) => {
    numbers.push(number);
    return number.json;
  });
  return numbers;
}

function withQuotes(text: string, numbers: readonly StoredNumber[]): string {
  const ids = new Set(numbers.map(({ path }) => idOf(path)));
  return mapNumbers(text, ({ path, json }) => (ids.has(idOf(path)) ? `"${json}"` : json));
}

function mapNumbers(text: string, jsonOf: (number: StoredNumber) => string): string {
  const visit = (value: DocumentValue, path: FieldPath): DocumentValue => {
    if (Array.isArray(value)) return value.map((item, at) => visit(item, [...path, `${at}`]));
    if (isJsonObject(value))
      return new Map([...value].map(([name, item]) => [name, visit(item, [...path, name])]));
    const json = jsonText(value);
    return /^[-\d]/.test(json) ? jsonOf({ path, json }) : json;
  };
  const document = parseStrictJson(text);
  return document === undefined ? text : jsonText(visit(document, []));
}
