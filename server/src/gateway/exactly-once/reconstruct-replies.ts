import { RequestError } from '@lockstep/client/internal/protocol';
import { overlap, singleKeySpan, spanOf } from '../../core/key-spans.ts';
import { putReplyMessage, rangeMessage } from '../../core/messages/requests.ts';
import { emptyBytes } from '../../core/model.ts';
import type {
  KeyRange,
  RangeReply,
  RangeRequest,
  Store,
  TxnOperation,
  TxnOperationReply,
} from '../../store.ts';

/**
 * Builds an operation's reply from the state that it read. `before` is the revision after the
 * previous operation.
 */
interface ReplyBuilder {
  readonly read: RangeRequest | undefined;
  reply(state: RangeReply, before: number): TxnOperationReply;
}

/**
 * Reconstructs the original replies of operations that ran at `revision` from the key history.
 * @throws RequestError (rejects) `reply_evicted` if the history is compacted, the caller may no
 * longer read the keys, or an operation depends on the other operations.
 */
export async function reconstructReplies(
  store: Pick<Store, 'run'>,
  operations: readonly TxnOperation[],
  revision: number,
): Promise<readonly TxnOperationReply[]> {
  const flat = operations.flatMap((operation) => flattenOperation(operation, revision));
  const replies = await repliesOf(store, flat, revision);
  return nestReplies(operations, replies[Symbol.iterator]());
}

/** Flattens nested transactions into their operations. Throws if one has conditions. */
function flattenOperation(operation: TxnOperation, revision: number): readonly TxnOperation[] {
  if (operation.type !== 'txn') return [operation];
  const { compares, success } = operation.request;
  // Give up on a nested transaction with conditions, since the receipt doesn't record which branch
  // ran.
  if (compares.length > 0) throw evictedError(revision);
  return success.flatMap((inner) => flattenOperation(inner, revision));
}

/** Puts the replies of nested operations into the replies of their transactions. */
function nestReplies(
  operations: readonly TxnOperation[],
  replies: Iterator<TxnOperationReply>,
): readonly TxnOperationReply[] {
  let before = 0;
  return operations.flatMap((operation) => {
    if (operation.type !== 'txn') {
      const { value } = replies.next();
      before = value?.revision ?? before;
      return value === undefined ? [] : [value];
    }
    const results = nestReplies(operation.request.success, replies);
    before = results.at(-1)?.revision ?? before;
    return [{ type: 'txn', reply: { succeeded: true, results }, revision: before } as const];
  });
}

async function repliesOf(
  store: Pick<Store, 'run'>,
  operations: readonly TxnOperation[],
  revision: number,
): Promise<readonly TxnOperationReply[]> {
  const steps = operations.map((_, at) => builderOf(operations, at, revision));
  const reads = steps.flatMap(({ read }) => (read === undefined ? [] : [read]));
  const states = await readAll(store, reads, revision);
  let before = revision - 1;
  let next = 0;
  return steps.map(({ read, reply }) => {
    const state = read === undefined ? emptyReply : (states[next++] ?? emptyReply);
    const replied = reply(state, before);
    before = replied.revision;
    return replied;
  });
}

const emptyReply: RangeReply = { kvs: [], more: false, count: 0 };

async function readAll(
  store: Pick<Store, 'run'>,
  reads: readonly RangeRequest[],
  revision: number,
): Promise<readonly RangeReply[]> {
  if (reads.length === 0) return [];
  const success = reads.map((request) => ({ type: 'range', request }) as const);
  try {
    const { results } = await store.run('kv.txn', { compares: [], success, failure: [] });
    return results.flatMap((result) => (result.type === 'range' ? [result.reply] : []));
  } catch (error) {
    const isGone =
      error instanceof RequestError && /^(compacted|permission_denied)$/.test(error.code);
    throw isGone ? evictedError(revision) : error;
  }
}

function builderOf(
  operations: readonly TxnOperation[],
  at: number,
  revision: number,
): ReplyBuilder {
  const operation = operations[at];
  switch (operation?.type) {
    case 'put': {
      const { key, prevKv } = operation.request;
      return {
        read: prevKv ? readAt({ key, rangeEnd: emptyBytes }, revision - 1) : undefined,
        reply: ({ kvs }) => ({
          type: 'put',
          reply: putReplyMessage.of({ prevKv: kvs[0] }),
          revision,
        }),
      };
    }
    case 'deleteRange': {
      const { prevKv, ...range } = operation.request;
      if (writesTo(operations.slice(0, at), range)) throw evictedError(revision);
      return {
        read: { ...readAt(range, revision - 1), countOnly: !prevKv },
        reply: ({ kvs, count }, before) => ({
          type: 'deleteRange',
          reply: { deleted: count, kept: 0, prevKvs: kvs },
          revision: count > 0 ? revision : before,
        }),
      };
    }
    case 'range': {
      const { request } = operation;
      const read = { ...request, revision: request.revision || readRevision() };
      return { read, reply: (reply, before) => ({ type: 'range', reply, revision: before }) };
    }
    default:
      throw evictedError(revision);
  }

  /**
   * Returns the revision that reproduces what a range saw: the transaction's earlier writes, but
   * not its later ones.
   */
  function readRevision(): number {
    const range = operation?.request as KeyRange;
    if (!writesTo(operations.slice(0, at), range)) return revision - 1;
    if (writesTo(operations.slice(at + 1), range)) throw evictedError(revision);
    return revision;
  }
}

/** Returns a request to read a range at `revision`, or at the current revision if it is 0. */
export function readAt({ key, rangeEnd }: KeyRange, revision: number): RangeRequest {
  return rangeMessage.of({ key, rangeEnd, revision });
}

/** Returns true if an operation writes a key of the range. */
function writesTo(operations: readonly TxnOperation[], range: KeyRange): boolean {
  const read = spanOf(range);
  return operations.some(({ type, request }) => {
    if (type === 'put') return overlap(singleKeySpan(request.key), read);
    return type === 'deleteRange' && overlap(spanOf(request), read);
  });
}

function evictedError(revision: number): RequestError {
  return new RequestError('reply_evicted', undefined, { revision });
}
