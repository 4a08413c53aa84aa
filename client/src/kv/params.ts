/** Conversions between call options and wire parameters. Unset options are omitted. */

import { checkParams } from '#platform';
import {
  type DeleteRangeParams,
  type DeleteRangeResult,
  type KeySelector,
  noLease,
  type PutParams,
  type PutResult,
  type RangeParams,
  type RangeResult,
} from '../../protocol/index.ts';
import { invalid } from '../errors/errors.ts';
import { type Bytes, KeyValue, type Selector, toWireBytes, wireSelector } from './key-value.ts';
import type {
  DeleteOptions,
  DeleteReply,
  PutOptions,
  PutReply,
  RangeOptions,
  RangeReply,
} from './options.ts';

/** Requires every field, even if undefined, so that the compiler catches a forgotten new field. */
type AllFields<Params> = { readonly [Name in keyof Required<Params>]: Params[Name] };

export function putParams(
  key: Bytes,
  value: Bytes | undefined,
  options: PutOptions & { readonly ignoreValue?: boolean | undefined },
): AllFields<Omit<PutParams, 'once'>> {
  refuseIfRevision(options);
  const { lease = noLease } = options;
  return {
    key: toWireBytes(key),
    value: value === undefined ? undefined : toWireBytes(value),
    lease: lease === noLease ? undefined : lease,
    ...pickNonDefault(options, ['prevKv', 'ignoreValue', 'ignoreLease']),
  };
}

const rangeOptionNames = [
  'limit',
  'revision',
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
  'serializable',
  'keysOnly',
  'countOnly',
] as const;

type OtherRangeParams = Omit<
  RangeParams,
  keyof KeySelector | 'minRevision' | 'sortOrder' | 'sortTarget'
>;

export function rangeParams(selector: Selector, options: RangeOptions): RangeParams {
  const { sortOrder = 'none', sortTarget = 'key' } = options;
  const others: AllFields<OtherRangeParams> = pickNonDefault(options, rangeOptionNames);
  const range = Object.assign(wireSelector(selector), others);
  if (sortOrder !== 'none') Object.assign(range, { sortOrder });
  if (sortTarget !== 'key') Object.assign(range, { sortTarget });
  return range;
}

export function deleteParams(selector: Selector, options: DeleteOptions): DeleteRangeParams {
  refuseIfRevision(options);
  return Object.assign(wireSelector(selector), pickNonDefault(options, ['prevKv']));
}

/**
 * @throws InvalidError if a write's options include a condition that its request cannot express.
 */
export function refuseIfRevision(options: object): void {
  if ('ifRevision' in Object(options))
    throw invalid('only put, update and delete accept ifRevision; in a transaction, use compare');
}

/**
 * Picks the options that are set. False and 0 are the defaults on the wire, so they are omitted
 * too.
 */
export function pickNonDefault<Options extends object, const Name extends keyof Options>(
  options: Options,
  names: readonly Name[],
): { readonly [Each in Name]-?: Exclude<Options[Each], undefined> | undefined } {
  checkParams(options);
  const found: { [Each in Name]?: Exclude<Options[Each], undefined> } = {};
  for (const name of names) {
    const value = options?.[name];
    if (value) found[name] = value as Exclude<Options[Name], undefined>;
  }
  return found as Required<typeof found>;
}

/**
 * Converts the result to a reply in place, because copying it would cost more than everything else.
 */
export function putReply<Result extends Omit<PutResult, 'header'>>(
  result: Result,
): Omit<Result, 'prevKv'> & Pick<PutReply, 'prevKv'> {
  const { prevKv } = result;
  return Object.assign(result, { prevKv: prevKv && new KeyValue(prevKv) });
}

export function rangeReply<Result extends Omit<RangeResult, 'header'>>(
  result: Result,
): Omit<Result, 'kvs'> & Pick<RangeReply, 'kvs'> {
  return Object.assign(result, { kvs: result.kvs.map((wire) => new KeyValue(wire)) });
}

export function deleteReply<Result extends Omit<DeleteRangeResult, 'header'>>(
  result: Result,
): Omit<Result, 'prevKvs' | 'prevKvsOmitted'> & Pick<DeleteReply, 'prevKvs' | 'prevKvsOmitted'> {
  const { prevKvs = [], prevKvsOmitted = false } = result;
  const pairs = prevKvs.map((wire) => new KeyValue(wire));
  return Object.assign(result, { prevKvs: pairs, prevKvsOmitted });
}
