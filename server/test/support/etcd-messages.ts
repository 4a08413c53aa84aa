/** Converts requests and replies of the store to messages of the protobuf library. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { KeyValueSchema } from '../../src/etcd/gen/kv_pb.ts';
import {
  type CompareSchema,
  type DeleteRangeRequestSchema,
  type DeleteRangeResponseSchema,
  type PutRequestSchema,
  type PutResponseSchema,
  type RangeRequestSchema,
  type RangeResponseSchema,
  type RequestOpSchema,
  type ResponseHeaderSchema,
  type ResponseOpSchema,
  Compare_CompareTarget as Target,
  type TxnRequestSchema,
  type TxnResponseSchema,
} from '../../src/etcd/gen/rpc_pb.ts';
import { arrayOf } from '../../src/etcd/messages/scalars.ts';
import { rangeMessage } from '../../src/gateway/kv-codec.ts';
import type {
  Compare,
  DeleteRangeReply,
  DeleteRangeRequest,
  KeyValue,
  PutReply,
  PutRequest,
  RangeReply,
  RangeRequest,
  TxnOperation,
  TxnOperationReply,
  TxnReply,
  TxnRequest,
} from '../../src/store.ts';

const sortOrders = { none: 0, ascend: 1, descend: 2 } as const;
const sortTargets = { key: 0, version: 1, create: 2, mod: 3, value: 4 } as const;
const operators = { '=': 0, '>': 1, '<': 2, '!=': 3 } as const;

export function rangeRequestMessage(
  request: RangeRequest,
  serializable = false,
): MessageInitShape<typeof RangeRequestSchema> {
  return {
    ...rangeMessage(request),
    limit: BigInt(request.limit),
    revision: BigInt(request.revision),
    keysOnly: request.keysOnly,
    countOnly: request.countOnly,
    sortOrder: sortOrders[request.sortOrder],
    sortTarget: sortTargets[request.sortTarget],
    minModRevision: BigInt(request.minModRevision),
    maxModRevision: BigInt(request.maxModRevision),
    minCreateRevision: BigInt(request.minCreateRevision),
    maxCreateRevision: BigInt(request.maxCreateRevision),
    serializable,
  };
}

export function putMessage(request: PutRequest): MessageInitShape<typeof PutRequestSchema> {
  const { lease, prevKv, ignoreValue, ignoreLease } = request;
  const { key, value } = request;
  return {
    key: arrayOf(key),
    value: arrayOf(value),
    lease,
    prevKv,
    ignoreValue,
    ignoreLease,
  };
}

export function deleteMessage(
  request: DeleteRangeRequest,
): MessageInitShape<typeof DeleteRangeRequestSchema> {
  return { ...rangeMessage(request), prevKv: request.prevKv };
}

export function txnMessage(
  request: TxnRequest,
  serializable = false,
): MessageInitShape<typeof TxnRequestSchema> {
  const operation = (one: TxnOperation) => operationMessage(one, serializable);
  return {
    compare: request.compares.map(compareMessage),
    success: request.success.map(operation),
    failure: request.failure.map(operation),
  };
}

function operationMessage(
  operation: TxnOperation,
  serializable: boolean,
): MessageInitShape<typeof RequestOpSchema> {
  switch (operation.type) {
    case 'range': {
      const value = rangeRequestMessage(operation.request, serializable);
      return { request: { case: 'requestRange', value } };
    }
    case 'put':
      return { request: { case: 'requestPut', value: putMessage(operation.request) } };
    case 'deleteRange':
      return { request: { case: 'requestDeleteRange', value: deleteMessage(operation.request) } };
    case 'txn':
      return { request: { case: 'requestTxn', value: txnMessage(operation.request) } };
  }
}

function compareMessage(compare: Compare): MessageInitShape<typeof CompareSchema> {
  const range = { ...rangeMessage(compare), result: operators[compare.operator] };
  const { target, operand } = compare;
  switch (target) {
    case 'version':
      return {
        ...range,
        target: Target.VERSION,
        targetUnion: { case: 'version', value: BigInt(operand) },
      };
    case 'create':
      return {
        ...range,
        target: Target.CREATE,
        targetUnion: { case: 'createRevision', value: BigInt(operand) },
      };
    case 'mod':
      return {
        ...range,
        target: Target.MOD,
        targetUnion: { case: 'modRevision', value: BigInt(operand) },
      };
    case 'value':
      return {
        ...range,
        target: Target.VALUE,
        targetUnion: { case: 'value', value: arrayOf(operand) },
      };
    case 'lease':
      return {
        ...range,
        target: Target.LEASE,
        targetUnion: { case: 'lease', value: operand },
      };
  }
}

type HeaderMessage = MessageInitShape<typeof ResponseHeaderSchema>;

export function pairOf(kv: KeyValue): MessageInitShape<typeof KeyValueSchema> {
  return {
    key: arrayOf(kv.key),
    value: arrayOf(kv.value),
    createRevision: BigInt(kv.createRevision),
    modRevision: BigInt(kv.modRevision),
    version: BigInt(kv.version),
    lease: kv.lease,
  };
}

export function rangeAnswerOf(
  { kvs, more, count }: RangeReply,
  header: HeaderMessage,
): MessageInitShape<typeof RangeResponseSchema> {
  return { header, kvs: kvs.map(pairOf), more, count: BigInt(count) };
}

export function putAnswerOf(
  { prevKv }: PutReply,
  header: HeaderMessage,
): MessageInitShape<typeof PutResponseSchema> {
  return prevKv === undefined ? { header } : { header, prevKv: pairOf(prevKv) };
}

export function deleteAnswerOf(
  { deleted, prevKvs }: DeleteRangeReply,
  header: HeaderMessage,
): MessageInitShape<typeof DeleteRangeResponseSchema> {
  return { header, deleted: BigInt(deleted), prevKvs: prevKvs.map(pairOf) };
}

export function txnAnswerOf(
  { succeeded, results }: TxnReply,
  header: HeaderMessage,
): MessageInitShape<typeof TxnResponseSchema> {
  return { header, succeeded, responses: results.map(operationAnswerOf) };
}

/** The header of an operation has only a revision, as in etcd. */
function operationAnswerOf(result: TxnOperationReply): MessageInitShape<typeof ResponseOpSchema> {
  const header = { revision: BigInt(result.revision) };
  switch (result.type) {
    case 'range':
      return {
        response: { case: 'responseRange', value: rangeAnswerOf(result.reply, header) },
      };
    case 'put':
      return { response: { case: 'responsePut', value: putAnswerOf(result.reply, header) } };
    case 'deleteRange':
      return {
        response: { case: 'responseDeleteRange', value: deleteAnswerOf(result.reply, header) },
      };
    case 'txn':
      // etcd leaves the header of a nested transaction empty.
      return { response: { case: 'responseTxn', value: txnAnswerOf(result.reply, {}) } };
  }
}
