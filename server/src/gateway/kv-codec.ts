/**
 * Encodes requests and decodes replies for etcd's KV service, several times faster than the
 * protobuf library.
 */
import { count, flag, Message, required } from '../core/messages/message-schema.ts';
import {
  type OperationType,
  operations,
  operationTypes,
  type ReplyTo,
} from '../core/messages/requests.ts';
import type { ResponseHeader } from '../etcd/gen/rpc_pb.ts';
import { readFields, writeFields } from '../etcd/messages/proto-codec.ts';
import { ProtoReader } from '../etcd/messages/proto-reader.ts';
import { ProtoWriter } from '../etcd/messages/proto-writer.ts';
import { arrayOf } from '../etcd/messages/scalars.ts';
import type {
  Compare,
  KeyRange,
  Stamp,
  Stamped,
  TxnOperation,
  TxnOperationReply,
  TxnReply,
} from '../store.ts';

const { range, put, deleteRange } = operations;

// The numbers of fields and enum values in etcd's rpc.proto.
const txnRequestFields = { compare: 1, success: 2, failure: 3 } as const;
const txnResponseFields = { header: 1, succeeded: 2, responses: 3 } as const;
/** The same in RequestOp and ResponseOp. */
const operationFields = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const;
const compareFields = { result: 1, target: 2, key: 3, rangeEnd: 64 } as const;
const operandFields = { version: 4, create: 5, mod: 6, value: 7, lease: 8 } as const;
const compareResults = { '=': 0, '>': 1, '<': 2, '!=': 3 } as const;
const compareTargets = { version: 0, create: 1, mod: 2, value: 3, lease: 4 } as const;

const localRangeMessage = new Message({ ...range.request.shape, serializable: flag(7) });

/** @param serializable read the state of the connected member; only without writes. */
export function encodeOperation(operation: TxnOperation, serializable = false): Buffer {
  const { type, request } = operation;
  const bytes = type === 'put' ? request.key.length + request.value.length : 0;
  const writer = new ProtoWriter(128 + bytes);
  writeRequest(writer, operation, serializable);
  return writer.finish();
}

function writeRequest(
  writer: ProtoWriter,
  { type, request }: TxnOperation,
  serializable: boolean,
): void {
  if (type === 'range' && serializable) {
    return writeFields(writer, localRangeMessage, { ...request, serializable });
  }
  if (type !== 'txn') return writeFields<object>(writer, operations[type].request, request);
  for (const compare of request.compares) writeCompare(writer, compare);
  for (const branch of ['success', 'failure'] as const) {
    for (const operation of request[branch]) {
      const start = writer.begin(txnRequestFields[branch]);
      const own = writer.begin(operationFields[operation.type]);
      writeRequest(writer, operation, serializable);
      writer.end(own);
      writer.end(start);
    }
  }
}

function writeCompare(writer: ProtoWriter, compare: Compare): void {
  const { key, rangeEnd, operator, target, operand } = compare;
  const start = writer.begin(txnRequestFields.compare);
  writer.number(compareFields.result, compareResults[operator]);
  writer.number(compareFields.target, compareTargets[target]);
  writer.bytes(compareFields.key, key);
  // etcd ignores a condition without an operand, so write it even if it is zero or empty.
  if (target === 'value') writer.bytesOperand(operandFields.value, operand);
  else if (target === 'lease') writer.bigOperand(operandFields.lease, BigInt(operand));
  else writer.operand(operandFields[target], operand);
  writer.bytes(compareFields.rangeEnd, rangeEnd);
  writer.end(start);
}

const stampMessage = new Message({ revision: count(3), term: count(4) });
/** The response header. */
const stamp = required(1, stampMessage);
const answers = {
  range: new Message({ stamp, ...range.reply.shape }),
  put: new Message({ stamp, ...put.reply.shape }),
  deleteRange: new Message({ stamp, ...deleteRange.reply.shape }),
};

/** @throws RangeError for invalid bytes. */
export function decodeReply<Type extends OperationType>(
  type: Type,
  bytes: Buffer,
): Stamped<ReplyTo<Type>> {
  const reply: object =
    type === 'txn'
      ? decodeTxn(bytes)
      : readFields<object>(bytes, answers[type as Exclude<OperationType, 'txn'>]);
  return reply as Stamped<ReplyTo<Type>>;
}

/** @param revision of the whole transaction, because the responses of nested ones have none. */
function decodeTxn(bytes: Buffer, revision = 0): Stamped<TxnReply> {
  const reader = new ProtoReader(bytes);
  const responses: Buffer[] = [];
  let [own, succeeded] = [stamp.empty, false];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === txnResponseFields.header) own = readFields(reader.bytes(), stampMessage);
    else if (field === txnResponseFields.succeeded) succeeded = reader.number() !== 0;
    else if (field === txnResponseFields.responses) responses.push(reader.bytes());
    else reader.skip();
  }
  const results = responses.map((each) => decodeOperation(each, own.revision || revision));
  return { succeeded, results, stamp: own };
}

function decodeOperation(bytes: Buffer, revision: number): TxnOperationReply {
  const reader = new ProtoReader(bytes);
  const field = reader.next();
  const type = operationTypes.find((one) => operationFields[one] === field);
  const content = reader.bytes();
  if (type === undefined) throw new RangeError('an operation returned an unknown response type');
  const { stamp, ...reply } =
    type === 'txn' ? decodeTxn(content, revision) : decodeReply(type, content);
  return { type, reply, revision: stamp.revision || revision } as TxnOperationReply;
}

export function rangeMessage({ key, rangeEnd }: KeyRange): {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
} {
  return { key: arrayOf(key), rangeEnd: arrayOf(rangeEnd) };
}

export function stampOf(header: ResponseHeader | undefined): Stamp {
  return { revision: Number(header?.revision ?? 0n), term: Number(header?.raftTerm ?? 0n) };
}
