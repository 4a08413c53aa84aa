import {
  type ByteString,
  type Header,
  limits,
  RequestError,
  type TxnOperationResult,
} from '@lockstep/client/internal/protocol';
import { type PairTotals, shownRange, totalsOf } from '../../core/messages/reply-pairs.ts';
import { type OperationType, operations, type ReplyTo } from '../../core/messages/requests.ts';
import type { Service } from '../../service/service.ts';
import type { KeyValue, Stamped } from '../../store.ts';
import { pairOverheadBytes, wirePair, wirePairs } from './key-value-codec.ts';
import type { CallContext } from './methods/method-types.ts';

export interface ResultBuilder<Reply, Result> {
  /** Whether the request may have changed keys, so that its response cannot be refused any more. */
  readonly isWrite: boolean;
  /**
   * Returns the estimated size of the result, or undefined if it is far smaller than the reply.
   * @throws RequestError if it is too large.
   */
  readonly bytes: (reply: Reply) => number | undefined;
  /** @param values see {@link CallContext.values}. */
  readonly result: (reply: Reply, values?: ByteString[]) => Result;
}

/**
 * Builds the result only once the connection can send it, so that a waiting response takes little
 * memory.
 */
export function buildWhenWritable<Reply, Result>(
  replied: Promise<Reply>,
  context: CallContext,
  answer: ResultBuilder<Reply, Result>,
): Promise<Result> {
  return replied.then((reply) => {
    const bytes = answer.bytes(reply);
    const reserved =
      bytes === undefined ? undefined : context.reserveAnswer?.(bytes, answer.isWrite);
    return reserved === undefined
      ? answer.result(reply, context.values)
      : reserved.then(() => answer.result(reply, context.values));
  });
}

type ResultOf<Type extends OperationType> = Omit<
  NonNullable<TxnOperationResult[Type]>,
  'revision'
> & { readonly header: Header };

/**
 * Builds the result of a key operation. A request that may have written cannot be refused, so an
 * oversized result omits its key-value pairs.
 */
export function resultBuilder<Type extends OperationType>(
  service: Pick<Service, 'header'>,
  type: Type,
  isWrite: boolean,
): ResultBuilder<Stamped<ReplyTo<Type>>, ResultOf<Type>> {
  return {
    isWrite,
    bytes: (reply) => {
      const totals = totalsOf(reply);
      if (!isTooLarge(totals)) return Math.min(resultBytes(totals), limits.answerBytesMax);
      if (isWrite) return undefined;
      throw tooLarge(totals);
    },
    result: (reply, values) => {
      // Only deletes and writing transactions need a size check here: an oversized read was already
      // rejected, and a put returns at most one pair.
      const isWhole = !(isWrite && type !== 'put' && isTooLarge(totalsOf(reply)));
      return addReplyFields(
        { header: service.header(reply.stamp) },
        type,
        reply,
        isWhole,
        values,
      ) as ResultOf<Type>;
    },
  };
}

function resultBytes({ pairs, shownBytes }: PairTotals): number {
  return shownBytes + pairs * pairOverheadBytes;
}

function isTooLarge(totals: PairTotals): boolean {
  return totals.pairs > 1 && resultBytes(totals) > limits.answerBytesMax;
}

function tooLarge(totals: PairTotals): RequestError {
  const [pairs, bytes] = [totals.pairs, resultBytes(totals)];
  return new RequestError(
    'answer_too_large',
    `the response (${pairs} keys, ${bytes} bytes) exceeds the limit of ${limits.answerBytesMax} ` +
      'bytes. Read in chunks with kv.scan, or use limit, keysOnly or countOnly',
  );
}

/**
 * Adds a reply's fields to `result` in place, since copying a result takes longer than building it.
 * @param isWhole false to omit the key-value pairs.
 * @param largeValues collects values to send as raw bytes; only for a range outside a transaction.
 */
function addReplyFields(
  result: Record<string, unknown>,
  type: OperationType,
  reply: ReplyTo<OperationType>,
  isWhole: boolean,
  largeValues?: ByteString[],
): object {
  if ('results' in reply) {
    result.succeeded = reply.succeeded;
    result.results = reply.results.map(({ type, reply, revision }) => ({
      [type]: addReplyFields({ revision }, type, reply, isWhole),
    }));
    return result;
  }
  if ('kvs' in reply) {
    const { kvs, more, count } = reply;
    result.kvs = isWhole ? wirePairs(shownRange(reply).kvs, largeValues) : [];
    result.more = more || (!isWhole && kvs.length > 0);
    result.count = count;
    return result;
  }
  const values = reply as Readonly<Record<string, unknown>>;
  // Copy the fields of a put or delete reply, whose only nested messages are key-value pairs.
  for (const { name, kind } of operations[type as Exclude<OperationType, 'txn'>].reply.fields) {
    const value = values[name];
    if (kind === 'messages') {
      const pairs = value as readonly KeyValue[];
      if (pairs.length > 0 && !isWhole) result[`${name}Omitted`] = true;
      else if (pairs.length > 0) result[name] = pairs.map(wirePair);
    } else if (name === 'kept') {
      if (value !== 0) result[name] = value;
    } else if (kind !== 'message') result[name] = value;
    else if (value !== undefined && isWhole) result[name] = wirePair(value as KeyValue);
  }
  return result;
}
