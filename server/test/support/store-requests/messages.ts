/** Converts requests to messages of etcd's gRPC API. */
import { create, type DescMethod, type Message, type MessageInitShape } from '@bufbuild/protobuf';
import type { ByteString } from '@lockstep/client/protocol';
import {
  type CompareSchema,
  WatchCreateRequest_FilterType as Filter,
  KV,
  Lease,
  RangeRequest_SortOrder as Order,
  type RangeRequestSchema,
  type RequestOpSchema,
  Compare_CompareResult as Result,
  RangeRequest_SortTarget as SortTarget,
  Compare_CompareTarget as Target,
  type TxnRequestSchema,
  type WatchCreateRequestSchema,
} from '../../../src/etcd/gen/rpc_pb.ts';
import type * as requests from './requests.ts';

export interface RpcCall {
  readonly kind: 'call';
  readonly method: DescMethod;
  readonly request: Message;
}

export function rpcCall<Method extends DescMethod>(
  method: Method,
  request: MessageInitShape<Method['input']>,
): RpcCall {
  return { kind: 'call', method, request: create<Method['input']>(method.input, request) };
}

export function bytes(text: string | ByteString): Uint8Array {
  return Buffer.from(text, 'latin1');
}

const sortOrders = { none: Order.NONE, ascend: Order.ASCEND, descend: Order.DESCEND };
const sortTargets = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  create: SortTarget.CREATE,
  mod: SortTarget.MOD,
  value: SortTarget.VALUE,
};
const results = {
  '=': Result.EQUAL,
  '>': Result.GREATER,
  '<': Result.LESS,
  '!=': Result.NOT_EQUAL,
};
const targets = {
  version: Target.VERSION,
  create: Target.CREATE,
  mod: Target.MOD,
  value: Target.VALUE,
  lease: Target.LEASE,
};

const keysOf = ({ key, rangeEnd }: requests.Keys) => ({
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});

export function rangeOf(range: requests.Range): MessageInitShape<typeof RangeRequestSchema> {
  return {
    ...keysOf(range),
    limit: BigInt(range.limit),
    revision: BigInt(range.revision),
    sortOrder: sortOrders[range.sortOrder],
    sortTarget: sortTargets[range.sortTarget],
    serializable: range.serializable,
    keysOnly: range.keysOnly,
    countOnly: range.countOnly,
    minModRevision: BigInt(range.minModRevision),
    maxModRevision: BigInt(range.maxModRevision),
    minCreateRevision: BigInt(range.minCreateRevision),
    maxCreateRevision: BigInt(range.maxCreateRevision),
  };
}

function putOf({ key, value, lease, prevKv, ignoreValue, ignoreLease }: requests.Put) {
  return { key: bytes(key), value: bytes(value), lease, prevKv, ignoreValue, ignoreLease };
}

function conditionOf(condition: requests.Condition): MessageInitShape<typeof CompareSchema> {
  const base = {
    ...keysOf(condition),
    result: results[condition.operator],
    target: targets[condition.target],
  };
  switch (condition.target) {
    case 'version':
      return { ...base, targetUnion: { case: 'version', value: BigInt(condition.operand) } };
    case 'create':
      return { ...base, targetUnion: { case: 'createRevision', value: BigInt(condition.operand) } };
    case 'mod':
      return { ...base, targetUnion: { case: 'modRevision', value: BigInt(condition.operand) } };
    case 'value':
      return { ...base, targetUnion: { case: 'value', value: bytes(condition.operand) } };
    case 'lease':
      return { ...base, targetUnion: { case: 'lease', value: condition.operand } };
  }
}

function operationOf(operation: requests.Operation): MessageInitShape<typeof RequestOpSchema> {
  switch (operation.kind) {
    case 'range':
      return { request: { case: 'requestRange', value: rangeOf(operation) } };
    case 'put':
      return { request: { case: 'requestPut', value: putOf(operation) } };
    case 'deleteRange': {
      const value = { ...keysOf(operation), prevKv: operation.prevKv };
      return { request: { case: 'requestDeleteRange', value } };
    }
    case 'txn':
      return { request: { case: 'requestTxn', value: txnOf(operation) } };
  }
}

export function txnOf({
  compare,
  success,
  failure,
}: requests.Txn): MessageInitShape<typeof TxnRequestSchema> {
  return {
    compare: compare.map(conditionOf),
    success: success.map(operationOf),
    failure: failure.map(operationOf),
  };
}

export function createOf(watch: requests.Watch): MessageInitShape<typeof WatchCreateRequestSchema> {
  return {
    ...keysOf(watch),
    startRevision: BigInt(watch.startRevision),
    progressNotify: watch.progress,
    filters: [...(watch.noPut ? [Filter.NOPUT] : []), ...(watch.noDelete ? [Filter.NODELETE] : [])],
    prevKv: watch.prevKv,
  };
}

export function callOf(call: requests.Call): RpcCall {
  const { range, put, deleteRange, txn, compact } = KV.method;
  switch (call.kind) {
    case 'range':
      return rpcCall(range, rangeOf(call));
    case 'put':
      return rpcCall(put, putOf(call));
    case 'deleteRange':
      return rpcCall(deleteRange, { ...keysOf(call), prevKv: call.prevKv });
    case 'txn':
      return rpcCall(txn, txnOf(call));
    case 'compact':
      return rpcCall(compact, { revision: BigInt(call.revision), physical: call.physical });
    case 'grant':
      return rpcCall(Lease.method.leaseGrant, { ID: call.id, TTL: BigInt(call.ttl) });
    case 'revoke':
      return rpcCall(Lease.method.leaseRevoke, { ID: call.id });
    case 'keepAlive':
      return rpcCall(Lease.method.leaseKeepAlive, { ID: call.id });
    case 'timeToLive':
      return rpcCall(Lease.method.leaseTimeToLive, { ID: call.id, keys: call.keys });
    case 'leases':
      return rpcCall(Lease.method.leaseLeases, {});
  }
}
