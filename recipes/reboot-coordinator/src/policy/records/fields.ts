/** Declares the fields of a stored record once: both its type and its check follow from them. */
import { PolicyError } from '../fault.ts';

export type Field<Value> = (value: unknown) => value is Value;
export type Fields = Readonly<Record<string, Field<unknown>>>;

type ValueOf<Given> = Given extends Field<infer Value> ? Value : never;

/** The type of a record. A field that accepts `undefined` is optional. */
export type RecordOf<Given> = {
  readonly [Name in keyof Given as undefined extends ValueOf<Given[Name]> ? never : Name]: ValueOf<
    Given[Name]
  >;
} & {
  readonly [Name in keyof Given as undefined extends ValueOf<Given[Name]> ? Name : never]?: ValueOf<
    Given[Name]
  >;
};

export const anyText: Field<string> = (value) => typeof value === 'string';
export const text: Field<string> = (value): value is string => anyText(value) && value !== '';
export const texts: Field<readonly string[]> = listOf(text);
export const flag: Field<boolean> = (value) => typeof value === 'boolean';
export const time: Field<number> = (value): value is number =>
  Number.isFinite(value) && Number(value) >= 0;
export const count: Field<number> = (value): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;

export function optional<Value>(is: Field<Value>): Field<Value | undefined> {
  return (value) => value === undefined || is(value);
}

/**
 * An optional field that accepts any value, as released versions do. A check could refuse a stored
 * record, and one refused record stops the fleet.
 */
export function unchecked<Value>(): Field<Value | undefined> {
  return (_): _ is Value | undefined => true;
}

export function oneOf<const Word extends string>(words: readonly Word[]): Field<Word> {
  return (value): value is Word => words.some((word) => word === value);
}

export function listOf<Value>(is: Field<Value>): Field<readonly Value[]> {
  return (value): value is readonly Value[] => Array.isArray(value) && value.every(is);
}

/** Accepts further fields, which later versions may write. */
export function record<Given extends Fields>(fields: Given): Field<RecordOf<Given>> {
  return (value): value is RecordOf<Given> =>
    isObject(value) && invalidField(fields, value) === undefined;
}

/** @throws PolicyError for an invalid record, because ignoring the record could permit a reboot. */
export type Reader<Value> = (json: string) => Value;

export function reader<Given extends Fields>(what: string, fields: Given): Reader<RecordOf<Given>> {
  return (json) => {
    let value: unknown;
    try {
      value = JSON.parse(json);
    } catch {
      throw new PolicyError(`the ${what} is not JSON`);
    }
    if (!isObject(value)) throw new PolicyError(`the ${what} is not a JSON object`);
    const name = invalidField(fields, value);
    if (name === undefined) return value as RecordOf<Given>;
    throw new PolicyError(`the ${what} has an invalid ${name}: ${JSON.stringify(value[name])}`);
  };
}

function invalidField(
  fields: Fields,
  value: Readonly<Record<string, unknown>>,
): string | undefined {
  return Object.keys(fields).find((name) => !fields[name]?.(value[name]));
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
