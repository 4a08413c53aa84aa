import {
  type Compare,
  type KeySelector,
  type PutParams,
  prefixEnd,
  type RangeParams,
  type TxnOperation,
  type TxnParams,
  type UnaryMethodName,
  type WatchCreateParams,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';
import type { Call, Condition, Keys, Operation, Put, Range, Txn, Watch } from './requests.ts';

const methods = {
  range: 'kv.range',
  put: 'kv.put',
  deleteRange: 'kv.deleteRange',
  txn: 'kv.txn',
  compact: 'kv.compact',
  grant: 'lease.grant',
  revoke: 'lease.revoke',
  keepAlive: 'lease.keepAlive',
  timeToLive: 'lease.timeToLive',
  leases: 'lease.list',
} as const satisfies Record<Call['kind'], UnaryMethodName>;

export function methodOf(call: Call): readonly [name: UnaryMethodName, params: object] {
  const { kind, ...params } = call;
  return [methods[kind], isOperation(call) ? (operationOf(call)[call.kind] ?? {}) : params];
}

function isOperation(call: Call): call is Operation {
  return ['range', 'put', 'deleteRange', 'txn'].includes(call.kind);
}

function present<Params extends object>(params: Params): Partial<Params> {
  const kept = Object.entries(params).filter(
    ([, value]) => value !== 0 && value !== false && value !== 'none',
  );
  return Object.fromEntries(kept) as Partial<Params>;
}

/** Uses `prefix` if the range is a prefix, so that both forms are tested. */
function selector({ key, rangeEnd }: Keys): KeySelector {
  if (rangeEnd === '') return { key: wireFromBytes(key) };
  if (key === '\0' && rangeEnd === '\0') return { prefix: '' };
  if (key !== '' && rangeEnd !== '\0' && rangeEnd === prefixEnd(key)) {
    return { prefix: wireFromBytes(key) };
  }
  return { key: wireFromBytes(key), rangeEnd: wireFromBytes(rangeEnd) };
}

function rangeParams(range: Range): RangeParams {
  const { kind, key, rangeEnd, sortTarget, ...options } = range;
  return {
    ...selector({ key, rangeEnd }),
    ...present(options),
    ...(sortTarget !== 'key' && { sortTarget }),
  };
}

function putParams({ key, value, lease, prevKv, ignoreValue, ignoreLease }: Put): PutParams {
  return {
    key: wireFromBytes(key),
    ...((!ignoreValue || value !== '') && { value: wireFromBytes(value) }),
    ...(lease !== '0' && { lease }),
    ...present({ prevKv, ignoreValue, ignoreLease }),
  };
}

function compareOf(condition: Condition): Compare {
  const { target, operator } = condition;
  const operand =
    condition.target === 'value' ? wireFromBytes(condition.operand) : condition.operand;
  return { ...selector(condition), target, operator, operand };
}

function txnParams({ compare, success, failure }: Txn): TxnParams {
  return {
    ...(compare.length > 0 && { compare: compare.map(compareOf) }),
    ...(success.length > 0 && { success: success.map(operationOf) }),
    ...(failure.length > 0 && { failure: failure.map(operationOf) }),
  };
}

function operationOf(operation: Operation): TxnOperation {
  switch (operation.kind) {
    case 'range':
      return { range: rangeParams(operation) };
    case 'put':
      return { put: putParams(operation) };
    case 'deleteRange':
      return { deleteRange: { ...selector(operation), ...present({ prevKv: operation.prevKv }) } };
    case 'txn':
      return { txn: txnParams(operation) };
  }
}

export function watchParams(watch: Watch): WatchCreateParams {
  const { startRevision, prevKv, noPut, noDelete, progress } = watch;
  return {
    ...selector(watch),
    // For every second watch the member chooses the id.
    ...(watch.watch % 2 === 0 && { watchId: 1_000 + watch.watch }),
    ...present({ startRevision, prevKv, noPut, noDelete, progressNotify: progress }),
  };
}
