import type { ByteString } from '@lockstep/client/protocol';
import type { Command } from '../../../server/src/core/commands/command.ts';
import type { Reply } from '../../../server/src/core/commands/reply.ts';
import {
  type Compare,
  emptyBytes,
  type KeyValue,
  noLease,
  type RangeRequest,
  type TxnOperation,
  type TxnOperationReply,
  type TxnRequest,
} from '../../../server/src/core/model.ts';
import type {
  Answer,
  Condition,
  Keys,
  Pair,
  RangeOp,
  Request,
  RequestOp,
} from '../../support/checkers/history.ts';

/** Returns undefined for reads and renewals, which are not commands. */
export function commandOf(request: Request): Command | undefined {
  switch (request.type) {
    case 'put':
    case 'delete':
    case 'txn': {
      const operation = operationOf(request);
      if (operation.type === 'range') return undefined;
      return { type: operation.type, ...operation.request } as Command;
    }
    case 'grant':
      return { type: 'leaseGrant', id: noLease, ttl: Math.ceil(request.ttlMs / 1_000) };
    case 'revoke':
      return { type: 'leaseRevoke', id: request.lease };
    case 'compact':
      return { type: 'compact', revision: request.revision };
    default:
      return undefined;
  }
}

export function readOf(op: RangeOp): TxnRequest {
  return { compares: [], success: [operationOf(op)], failure: [] };
}

function operationOf(op: RequestOp): TxnOperation {
  switch (op.type) {
    case 'range':
      return { type: 'range', request: rangeOf(op) };
    case 'put': {
      const { lease = noLease, prevKv = false } = op;
      const kept = { ignoreValue: false, ignoreLease: false };
      const bytes = { key: op.key as ByteString, value: op.value as ByteString };
      return { type: 'put', request: { ...bytes, lease, prevKv, ...kept } };
    }
    case 'delete':
      return {
        type: 'deleteRange',
        request: { ...keysOf(op), prevKv: op.prevKv ?? false },
      };
    case 'txn':
      return {
        type: 'txn',
        request: {
          compares: op.compare.map(compareOf),
          success: op.success.map(operationOf),
          failure: op.failure.map(operationOf),
        },
      };
  }
}

function rangeOf(op: RangeOp): RangeRequest {
  return {
    ...keysOf(op),
    limit: op.limit ?? 0,
    revision: op.revision ?? 0,
    keysOnly: false,
    countOnly: false,
    sortOrder: 'none',
    sortTarget: 'key',
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
}

function keysOf({ key, rangeEnd }: Keys): { key: ByteString; rangeEnd: ByteString } {
  return { key: key as ByteString, rangeEnd: (rangeEnd ?? emptyBytes) as ByteString };
}

function compareOf({ key, target, operator, operand }: Condition): Compare {
  // The type of the operand matches the target.
  return { key, rangeEnd: emptyBytes, target, operator, operand } as Compare;
}

/** Returns undefined for a refusal. */
export function answerOf(reply: Reply): Answer | undefined {
  switch (reply.type) {
    case 'put':
    case 'deleteRange':
    case 'txn':
      return ranAs({ type: reply.type, reply, revision: 0 } as TxnOperationReply);
    case 'leaseGrant':
      return { type: 'grant', lease: reply.id };
    case 'refused':
      return undefined;
    default:
      return { type: 'done' };
  }
}

export function ranAs(result: TxnOperationReply): Answer {
  switch (result.type) {
    case 'range': {
      const { kvs, count, more } = result.reply;
      return { type: 'range', pairs: kvs.map(pairOf), count, more };
    }
    case 'put': {
      const { prevKv } = result.reply;
      return { type: 'put', ...(prevKv === undefined ? {} : { prev: pairOf(prevKv) }) };
    }
    case 'deleteRange': {
      const { deleted, prevKvs } = result.reply;
      return {
        type: 'delete',
        deleted,
        ...(prevKvs.length === 0 ? {} : { prev: prevKvs.map(pairOf) }),
      };
    }
    case 'txn': {
      const { succeeded, results } = result.reply;
      return { type: 'txn', succeeded, answers: results.map(ranAs) };
    }
  }
}

export function pairOf({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease,
}: KeyValue): Pair {
  const pair = { key, value, createRevision, modRevision, version };
  return lease === noLease ? pair : { ...pair, lease };
}
