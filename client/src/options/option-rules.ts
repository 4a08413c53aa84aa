/** Shared option validation. Each function that takes options describes them in a rule table. */
import { isObject } from '../base/is-object.ts';
import { invalid } from '../errors/errors.ts';
import { checkOptionNames, requireOptionsObject } from './option-warnings.ts';
import { warnOnce } from './warnings.ts';

export interface OptionRule {
  /** Completes the sentence "it must be". */
  readonly must: string;
  accepts(value: unknown): boolean;
  /**
   * Coerces a wrongly typed value that happened to work in 1.0. Returns undefined for anything
   * else.
   */
  readonly convert?: ((value: unknown) => unknown) | undefined;
  readonly isRequired?: true | undefined;
}

/**
 * Maps each option to its validation rule, or to `true` if it is checked elsewhere or can be
 * anything.
 */
export type OptionRules<Options = Record<string, unknown>> = {
  readonly [Name in keyof Required<Options>]: OptionRule | true;
};

function number(must: string, accepts: (value: number) => boolean): OptionRule {
  return { must, accepts: (value) => typeof value === 'number' && accepts(value) };
}

function wholeFrom(least: number, unit = ''): OptionRule {
  const accepts = (value: number): boolean => Number.isSafeInteger(value) && value >= least;
  return number(`a whole number${unit}, ${least} or more`, accepts);
}

function flagOf(value: unknown): boolean | undefined {
  if (value === 0 || value === '') return false;
  return /^(true|yes|on|1)$/i.test(String(value)) ? true : undefined;
}

const text: OptionRule = { must: 'a string', accepts: (value) => typeof value === 'string' };

export const rule = {
  text,
  filledText: {
    must: 'a non-empty string',
    accepts: (value: unknown): boolean => text.accepts(value) && value !== '',
  },
  texts: {
    must: 'an object with string values',
    accepts: (value: unknown): boolean =>
      isObject(value) && Object.values(value).every(text.accepts),
  },
  flag: {
    must: 'true or false',
    accepts: (value: unknown): boolean => typeof value === 'boolean',
    convert: flagOf,
  },
  object: { must: 'an object', accepts: isObject },
  function: {
    must: 'a function',
    accepts: (value: unknown): boolean => typeof value === 'function',
  },
  signal: {
    must: 'an AbortSignal, such as controller.signal',
    accepts: (value: unknown): boolean => isObject(value) && 'aborted' in value,
  },
  /** A positive duration, where Infinity means no limit. */
  ms: number('a positive number of milliseconds', (ms) => ms > 0),
  finiteMs: number('a positive, finite number of milliseconds', (ms) => ms > 0 && ms < Infinity),
  delayMs: number('a finite number of milliseconds, 0 or more', (ms) => ms >= 0 && ms < Infinity),
  ttl: wholeFrom(1, ' of seconds'),
  number,
  wholeFrom,
  oneOf(...words: readonly string[]): OptionRule {
    const quoted = words.map((word) => `'${word}'`);
    const must = `${quoted.slice(0, -1).join(', ')} or ${quoted.at(-1)}`;
    return { must, accepts: (value) => words.includes(value as string) };
  },
  required: (given: OptionRule): OptionRule => ({ ...given, isRequired: true }),
  /** Extends a rule to accept numeric strings, such as from an environment variable. */
  orText: (given: OptionRule): OptionRule => ({
    ...given,
    convert: (value) =>
      typeof value === 'string' && value.trim() !== '' ? Number(value) : undefined,
  }),
} as const;

/**
 * Validates the options and coerces them to the declared types, returning the same object if
 * nothing changes. `null` counts as omitted.
 * @param what the function's name for messages, such as `acquire()`.
 * @throws InvalidError naming the unknown, invalid or missing option.
 */
export function checkedOptions<Options extends object>(
  what: string,
  options: Options,
  rules: OptionRules,
): Options {
  if (!isOmitted(options)) checkOptionNames(what, options, rules);
  const checked = checkedValues(what, options, rules);
  for (const name in rules) {
    const one = rules[name];
    if (one === true || one?.isRequired !== true) continue;
    if (checked[name as keyof Options] === undefined) throw optionError(what, name, undefined, one);
  }
  return checked;
}

/** Like {@link checkedOptions}, for an object that may also have the options of other functions. */
export function checkedValues<Options extends object>(
  what: string,
  options: Options,
  rules: OptionRules,
): Options {
  if (isOmitted(options)) return {} as Options;
  requireOptionsObject(what, options, rules);
  let checked = options;
  for (const name in options) {
    const [value, one] = [options[name], rules[name]];
    if (value === undefined || typeof one !== 'object' || one.accepts(value)) continue;
    checked = {
      ...checked,
      [name]: value === null ? undefined : convertValue(what, name, value, one),
    };
  }
  return checked;
}

export const callRules: OptionRules = { timeoutMs: rule.ms, signal: rule.signal };

/** Checks `{ timeoutMs, signal }` under the name of the method that was called. */
export function checkedCall<Options extends object>(what: string, options: Options): Options {
  return checkedValues(what, options, callRules);
}

/** Also true for the result of `condition && { ... }`, which has nothing that could be dropped. */
function isOmitted(options: unknown): boolean {
  return options === undefined || options === null || options === false || options === '';
}

function convertValue(what: string, name: string, value: unknown, one: OptionRule): unknown {
  const result = one.convert?.(value);
  if (result === undefined || !one.accepts(result)) throw optionError(what, name, value, one);
  warnOnce(
    `${what} ${name}`,
    `${what}: ${name} is ${describeValue(value)}; it should be ${one.must}`,
    'LOCKSTEP_OPTION_TYPE',
  );
  return result;
}

function optionError(what: string, name: string, value: unknown, { must }: OptionRule): Error {
  return invalid(`${what}: ${name} is ${describeValue(value)}; it must be ${must}`);
}

const shownMax = 40;

function describeValue(value: unknown): string {
  if (typeof value === 'string') {
    return JSON.stringify(value.length > shownMax ? `${value.slice(0, shownMax)}...` : value);
  }
  if (typeof value === 'function') return 'a function';
  if (typeof value === 'bigint') return `${value}n`;
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'an object' : String(value);
}
