import type {
  CompareOperator,
  Header,
  LeaseId,
  TxnOperation,
  TxnOperationResult,
  TxnParams,
  TxnResult,
  Compare as WireCompare,
} from '@lockstep/client/protocol';
import { isObject } from '../base/is-object.ts';
import {
  EvictedReplyError,
  invalid,
  LockstepError,
  misuse,
  nullOptions,
} from '../errors/errors.ts';
import { checkOptionNames } from '../options/option-warnings.ts';
import {
  type Bytes,
  type KeyValue,
  type Selector,
  toWireBytes,
  wireSelector,
} from './key-value.ts';
import { checkKeyOptions } from './option-names.ts';
import type {
  DeleteOptions,
  DeleteReply,
  KeepValueOptions,
  PutOptions,
  PutReply,
  RangeOptions,
  RangeReply,
  ReadOptions,
} from './options.ts';
import {
  deleteParams,
  deleteReply,
  putParams,
  putReply,
  rangeParams,
  rangeReply,
  refuseIfRevision,
} from './params.ts';

/** A transaction condition, created by {@link compare}. */
export class Compare {
  /** @internal */
  readonly wire: WireCompare;
  /** @internal */
  constructor(wire: WireCompare) {
    this.wire = wire;
  }
}

/**
 * Conditions on one key, or on every key in a range. For a missing key, the version, revisions and
 * lease are 0, and value conditions are false.
 */
export const compare = {
  /** True if the key exists, or if the range is not empty. */
  exists: (key: Selector): Compare => compare.version(key, '>', 0),
  /** True if the key does not exist, or if the range is empty. */
  missing: (key: Selector): Compare => compare.version(key, '=', 0),
  version: (key: Selector, operator: CompareOperator, operand: number): Compare =>
    condition(key, 'version', operator, operand),
  createRevision: (key: Selector, operator: CompareOperator, operand: number): Compare =>
    condition(key, 'create', operator, operand),
  modRevision: (key: Selector, operator: CompareOperator, operand: number): Compare =>
    condition(key, 'mod', operator, operand),
  value: (key: Selector, operator: CompareOperator, operand: Bytes): Compare =>
    condition(key, 'value', operator, toWireBytes(operand)),
  lease: (key: Selector, operator: CompareOperator, operand: LeaseId): Compare =>
    condition(key, 'lease', operator, operand),
};

function condition(
  key: Selector,
  target: WireCompare['target'],
  operator: CompareOperator,
  operand: WireCompare['operand'],
): Compare {
  return new Compare({ target, operator, operand, ...wireSelector(key) });
}

/** A transaction operation, created by {@link op}. */
export class Operation<Result> {
  /** @internal */
  readonly wire: TxnOperation;
  /** False for read-only operations. */
  readonly changes: boolean;
  readonly #read: (result: TxnOperationResult) => Result | undefined;

  /** @internal */
  constructor(
    wire: TxnOperation,
    changes: boolean,
    read: (result: TxnOperationResult) => Result | undefined,
  ) {
    this.wire = wire;
    this.changes = changes;
    this.#read = read;
  }

  /** Returns the operation with its result converted by `shape`. */
  map<Shaped>(shape: (result: Result) => Shaped): Operation<Shaped> {
    return new Operation(this.wire, this.changes, (result) => {
      const read = this.#read(result);
      return read === undefined ? undefined : shape(read);
    });
  }

  /**
   * @internal
   * @throws LockstepError `protocol_violation` if the result belongs to a different kind of
   * operation.
   */
  read(result: TxnOperationResult | undefined): Result {
    const read = result && this.#read(result);
    if (read !== undefined) return read;
    const message = 'the result does not match the operation';
    throw new LockstepError('protocol_violation', message);
  }
}

/** `revision` is the store's revision after the operation. */
export type PutOutcome = Omit<PutReply, 'header'> & { readonly revision: number };
export type RangeOutcome = Omit<RangeReply, 'header'> & { readonly revision: number };
export type DeleteOutcome = Omit<DeleteReply, 'header'> & { readonly revision: number };
export interface GetOutcome {
  /** Throws an `EvictedReplyError` if a transaction with writes had more than 4 MiB of results. */
  readonly kv: KeyValue | undefined;
  readonly revision: number;
}

/**
 * The options for one operation in a transaction. Omits the timeout, signal and condition, which
 * apply to the whole transaction.
 */
type InTxn<Options> = Omit<Options, 'timeoutMs' | 'signal' | 'ifRevision'>;

/** Writes a key, like {@link Client.put}. */
function put(key: Bytes, value: Bytes, options?: InTxn<PutOptions>): Operation<PutOutcome>;
function put(key: Bytes, value: undefined, options: InTxn<KeepValueOptions>): Operation<PutOutcome>;
function put(
  key: Bytes,
  value: Bytes | undefined,
  options: InTxn<PutOptions> = {},
): Operation<PutOutcome> {
  if (options === null) throw nullOptions('op.put()');
  const wire = { put: putParams(key, value, options) };
  checkKeyOptions('op.put()', options);
  return new Operation(wire, true, ({ put: result }) => result && putReply(result));
}

/** Reads a range, like {@link Client.range}. */
function range(selector: Selector, options: InTxn<RangeOptions> = {}): Operation<RangeOutcome> {
  checkKeyOptions('op.range()', options, selector);
  return read(selector, options);
}

function read(selector: Selector, options: InTxn<RangeOptions>): Operation<RangeOutcome> {
  return new Operation(
    { range: rangeParams(selector, options) },
    false,
    ({ range: result }) => result && rangeReply(result),
  );
}

/** Reads a key. The result's `kv` is undefined if the key does not exist. */
function get(
  key: Bytes,
  options: InTxn<ReadOptions> & { readonly keysOnly?: boolean | undefined } = {},
): Operation<GetOutcome> {
  checkKeyOptions('op.get()', options);
  return read(key, options).map(({ kvs, more, revision }) =>
    more && kvs.length === 0 ? evictedOutcome(revision) : { kv: kvs[0], revision },
  );
}

/**
 * Stands in for a read whose result was too large to return. The transaction did run, so it throws
 * only when `kv` is accessed.
 */
function evictedOutcome(revision: number): GetOutcome {
  return {
    revision,
    get kv(): never {
      throw new EvictedReplyError('the transaction ran, but its results were too large', revision);
    },
  };
}

/** Deletes a key or a range, like {@link Client.delete}. */
function remove(selector: Selector, options: InTxn<DeleteOptions> = {}): Operation<DeleteOutcome> {
  if (options === null) throw nullOptions('op.delete()');
  const wire = { deleteRange: deleteParams(selector, options) };
  checkKeyOptions('op.delete()', options, selector);
  return new Operation(wire, true, ({ deleteRange: result }) => result && deleteReply(result));
}

/** Runs a nested transaction. */
function txn<
  const Success extends Operations = readonly [],
  const Failure extends Operations = readonly [],
>(
  request: TxnRequest<Success, Failure>,
): Operation<TxnOutcome<Success, Failure> & { readonly revision: number }> {
  const { params, changes } = txnParams(request);
  return new Operation(
    { txn: params },
    changes,
    ({ txn: result }) => result && { revision: result.revision, ...txnOutcome(request, result) },
  );
}

/** The operations of a transaction. */
export const op = { put, get, range, delete: remove, txn };

export type Operations = readonly Operation<unknown>[];

/**
 * Runs the `success` operations if all conditions hold, and the `failure` operations otherwise,
 * atomically and at a single revision.
 */
export interface TxnRequest<Success extends Operations, Failure extends Operations> {
  readonly compare?: readonly Compare[] | undefined;
  readonly success?: Success | undefined;
  readonly failure?: Failure | undefined;
  /**
   * Allows up to 10,240 single-key puts and deletes in `success`, in a request of up to 4 MiB. No
   * other operations are allowed. Gateways reject this option.
   */
  readonly large?: boolean | undefined;
}

/** The results of the operations, in the same order. */
export type Results<Of extends Operations> = {
  readonly [At in keyof Of]: Of[At] extends Operation<infer Result> ? Result : never;
};

/** `succeeded` determines the type of `results`. */
export type TxnOutcome<Success extends Operations, Failure extends Operations> =
  | { readonly succeeded: true; readonly results: Results<Success> }
  | { readonly succeeded: false; readonly results: Results<Failure> };

export type TxnReply<Success extends Operations, Failure extends Operations> = TxnOutcome<
  Success,
  Failure
> & { readonly header: Header };

export function txnParams(request: TxnRequest<Operations, Operations>): {
  readonly params: TxnParams;
  readonly changes: boolean;
} {
  if (!isObject(request as unknown)) throw misuse(txnExample);
  const { compare: conditions = [], success = [], failure = [] } = request;
  if (!success || !failure) throw misuse(txnExample);
  for (const name in request) if (!Object.hasOwn(requestFields, name)) checkField(request, name);
  const params = {
    compare: wireOf(conditions),
    success: wireOf(success),
    failure: wireOf(failure),
    large: request.large || undefined,
  };
  return { params, changes: [...success, ...failure].some(({ changes }) => changes) };
}

const txnExample =
  'txn().if(compare.missing(key)).do(op.put(key, value)).commit(), or txn({ compare: [...], success: [...] })';

function wireOf<Wire>(list: readonly { readonly wire: Wire }[]): Wire[] | undefined {
  // A single condition must not be mistaken for an empty list, which always holds.
  if (list && !Array.isArray(list)) throw misuse(txnExample);
  if (!list?.length) return undefined;
  return list.map((one) => {
    if (one?.wire === undefined) throw misuse(txnExample);
    return one.wire;
  });
}

const requestFields = { compare: 1, success: 1, failure: 1, large: 1 };

/** Warns of an unknown field. @throws InvalidError if it holds a condition. */
function checkField(request: object, name: string): void {
  refuseIfRevision(request);
  if ([request[name as keyof object]].flat().some((one: unknown) => one instanceof Compare))
    throw invalid(`transaction conditions belong in "compare", not in "${name}"`);
  checkOptionNames('txn()', request, requestFields);
}

export function txnOutcome<Success extends Operations, Failure extends Operations>(
  request: TxnRequest<Success, Failure>,
  { succeeded, results }: Omit<TxnResult, 'header'>,
): TxnOutcome<Success, Failure> {
  const run = (succeeded ? request.success : request.failure) ?? [];
  const read = run.map((operation, at) => operation.read(results[at]));
  // TypeScript cannot infer that each result matches the operation at the same index.
  return { succeeded, results: read } as unknown as TxnOutcome<Success, Failure>;
}
