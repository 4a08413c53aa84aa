/** The options of put, get and del, on the command line and in the input of `txn`. */

import type {
  PutOptions as ClientPut,
  RangeOptions,
  SortOrder,
  SortTarget,
} from '@lockstep/client';
import { type OptionsOf, UsageError, wholeNumber } from '../framework/index.ts';
import { parseLeaseId } from '../leases/lease-id.ts';
import { selectionOptions } from './key-selector.ts';

export const putOptions = {
  '--prev-kv': 'print the previous key-value pair',
  '--lease <id>': 'attach the key to this lease',
  '--ignore-value': "keep the key's current value",
  '--ignore-lease': "keep the key's current lease",
};

export const getOptions = {
  ...selectionOptions,
  '--keys-only': 'print only keys, one per line',
  '--print-value-only': 'print only values',
  '--count-only': 'print only the number of keys',
  '--limit <count>': 'maximum number of keys',
  '--order <order>': 'sort order: ASCEND or DESCEND',
  '--sort-by <target>': 'sort by CREATE, KEY, MODIFY, VALUE or VERSION',
  '--rev <revision>': 'read at this revision',
  '--consistency <level>': {
    help: 'l: linearizable; s: serializable, without a quorum',
    choices: ['l', 's'],
    default: 'l',
  },
} as const;

export const delOptions = {
  ...selectionOptions,
  '--prev-kv': 'print the deleted key-value pairs',
};

export type PutOptions = OptionsOf<typeof putOptions>;
export type GetOptions = OptionsOf<typeof getOptions>;
export type DelOptions = OptionsOf<typeof delOptions>;

const sortOrders: Readonly<Record<string, SortOrder>> = { ASCEND: 'ascend', DESCEND: 'descend' };
const sortTargets: Readonly<Record<string, SortTarget>> = {
  CREATE: 'create',
  KEY: 'key',
  MODIFY: 'mod',
  VALUE: 'value',
  VERSION: 'version',
};

/** Validates the flags of `put` and converts them to client options. @throws UsageError */
export function checkedPutOptions(
  options: PutOptions,
  hasValue: boolean,
): ClientPut & { ignoreValue: boolean } {
  const { lease, ignoreValue = false } = options;
  if (ignoreValue && hasValue) {
    throw new UsageError('a value and --ignore-value cannot be used together');
  }
  if (options.ignoreLease === true && lease !== undefined) {
    throw new UsageError('--lease and --ignore-lease cannot be used together');
  }
  return {
    ...options,
    ignoreValue,
    lease: lease === undefined ? undefined : parseLeaseId(lease, '--lease'),
  };
}

type ReadRange = {
  readonly [Name in
    | 'limit'
    | 'revision'
    | 'serializable'
    | 'keysOnly'
    | 'countOnly'
    | 'sortOrder'
    | 'sortTarget']: NonNullable<RangeOptions[Name]>;
};

/** Validates the flags of `get` and converts them to client options. @throws UsageError */
export function rangeOptions(options: GetOptions): ReadRange {
  const { keysOnly = false, printValueOnly = false, countOnly = false } = options;
  const outputFlags = [
    ...(keysOnly ? ['--keys-only'] : []),
    ...(printValueOnly ? ['--print-value-only'] : []),
    ...(countOnly ? ['--count-only'] : []),
  ];
  if (outputFlags.length > 1) {
    throw new UsageError(`${outputFlags.join(' and ')} cannot be used together`);
  }
  return {
    limit: wholeNumber(options.limit, '--limit'),
    revision: wholeNumber(options.rev, '--rev'),
    serializable: options.consistency === 's',
    keysOnly,
    countOnly,
    sortOrder: parseChoice(sortOrders, options.order, '--order') ?? 'none',
    sortTarget: parseChoice(sortTargets, options.sortBy, '--sort-by') ?? 'key',
  };
}

function parseChoice<Value>(
  values: Readonly<Record<string, Value>>,
  given: string | undefined,
  flag: string,
): Value | undefined {
  if (given === undefined) return undefined;
  const name = given.toUpperCase();
  const value = Object.hasOwn(values, name) ? values[name] : undefined;
  if (value !== undefined) return value;
  throw new UsageError(
    `${flag} is "${given}"; it must be ${Object.keys(values)
      .join(', ')
      .replace(/, (?=\w+$)/, ' or ')}`,
  );
}
