/**
 * Encodes requests and decodes replies for etcd's KV service, several times faster than the
 * protobuf library.
 */
import { count, flag, Message, required } from '../core/messages/message-schema.ts';
import {
  compareTargets,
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
const operators = ['=', '>', '<', '!='] as const;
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
  for (const [at, branch] of [request.success, request.failure].entries()) {
    for (const operation of branch) {
      const start = writer.begin(2 + at);
      const own = writer.begin(operationTypes.indexOf(operation.type) + 1);
      writeRequest(writer, operation, serializable);
      writer.end(own);
      writer.end(start);
    }
  }
}

function writeCompare(writer: ProtoWriter, compare: Compare): void {
  const { key, rangeEnd, operator, target, operand } = compare;
  const start = writer.begin(1);
  writer.number(1, operators.indexOf(operator));
  writer.number(2, compareTargets.indexOf(target));
  writer.bytes(3, key);
  // etcd ignores a condition without an operand, so write it even if it is zero or empty.
  if (target === 'value') writer.bytesOperand(7, operand);
  else if (target === 'lease') writer.bigOperand(8, BigInt(operand));
  else writer.operand(4 + compareTargets.indexOf(target), operand);
  writer.bytes(64, rangeEnd);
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
    if (field === 1) own = readFields(reader.bytes(), stampMessage);
    else if (field === 2) succeeded = reader.number() !== 0;
    else if (field === 3) responses.push(reader.bytes());
    else reader.skip();
  }
  const results = responses.map((each) => decodeOperation(each, own.revision || revision));
  return { succeeded, results, stamp: own };
}

function decodeOperation(bytes: Buffer, revision: number): TxnOperationReply {
  const reader = new ProtoReader(bytes);
  const type = operationTypes[reader.next() - 1];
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
