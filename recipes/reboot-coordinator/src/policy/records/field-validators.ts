/** Field validators, from which the validators for stored records are built. */
import { isObject } from '@lockstep/client/internal/base';
import { PolicyError } from '../policy-error.ts';

export type Field<Value> = (value: unknown) => value is Value;
export type Fields = Readonly<Record<string, Field<unknown>>>;

/** A validator for each field of a type. */
export type FieldsOf<Value> = { readonly [Name in keyof Value]-?: Field<Value[Name]> };

export const anyText: Field<string> = (value) => typeof value === 'string';
export const text: Field<string> = (value): value is string => anyText(value) && value !== '';
export const texts: Field<readonly string[]> = listOf(text);
export const flag: Field<boolean> = (value) => typeof value === 'boolean';
export const duration: Field<number> = (value): value is number =>
  Number.isFinite(value) && Number(value) >= 0;
/** A timestamp in milliseconds, within the range of a `Date`. */
export const time: Field<number> = (value): value is number => duration(value) && value <= 8.64e15;
export const count: Field<number> = (value): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;

export function optional<Value>(is: Field<Value>): Field<Value | undefined> {
  return (value) => value === undefined || is(value);
}

/** A string enum to which later versions may add values. */
export function openEnum<Word extends string>(): Field<Word> {
  return text as Field<Word>;
}

export function oneOf<const Word extends string>(words: readonly Word[]): Field<Word> {
  return (value): value is Word => words.some((openEnum) => openEnum === value);
}

export function listOf<Value>(is: Field<Value>): Field<readonly Value[]> {
  return (value): value is readonly Value[] => Array.isArray(value) && value.every(is);
}

/** Returns a validator for an object. It accepts unknown fields, which later versions may write. */
export function record<Value>(fields: FieldsOf<Value>): Field<Value> {
  return (value): value is Value => isObject(value) && invalidField(fields, value) === undefined;
}

/**
 * Parses and validates a stored record.
 * @throws PolicyError if it is invalid, because ignoring the record could permit a reboot.
 */
export type Reader<Value> = (json: string) => Value;

export function reader<Value>(what: string, fields: FieldsOf<Value> | Fields): Reader<Value> {
  return (json) => {
    let value: unknown;
    try {
      value = JSON.parse(json);
    } catch {
      throw new PolicyError(`the ${what} is not valid JSON`);
    }
    if (!isObject(value)) throw new PolicyError(`the ${what} is not a JSON object`);
    const name = invalidField(fields, value);
    if (name === undefined) return value as Value;
    throw new PolicyError(`the ${what} has an invalid ${name}: ${JSON.stringify(value[name])}`);
  };
}

function invalidField(
  fields: Fields,
  value: Readonly<Record<string, unknown>>,
): string | undefined {
  return Object.keys(fields).find((name) => !fields[name]?.(value[name]));
}
