/** Encodes store replies as responses of etcd's KV service. */
import type { Header } from '@lockstep/client/protocol';
import {
  keyValueMessage,
  type OperationType,
  operations,
  operationTypes,
  pairsIn,
  type ReplyTo,
} from '../../../core/messages/requests.ts';
import { writeFields, writeNested } from '../../../etcd/messages/proto-codec.ts';
import { ProtoWriter } from '../../../etcd/messages/proto-writer.ts';
import type { KeyValue, RangeReply, TxnReply } from '../../../store.ts';
import { largeBytes } from '../../send-budget.ts';
import { EncodedResponse } from '../grpc/encoded-response.ts';
import { encodeReplyInChunks, itemOverheadBytes } from './incremental-encoders.ts';
import { writeHeader } from './response-header.ts';

/** Below this size, the reply to a write overtakes its connection's large responses. */
const largeWriteBytes = 4 * 1024 * 1024;

export function encodeReply<Type extends OperationType>(
  type: Type,
  reply: ReplyTo<Type>,
  header: Header,
): EncodedResponse {
  const pairs = pairsIn(reply);
  let size = 0;
  for (const { key, value } of pairs) size += key.length + value.length;
  const write = (): Buffer => encode(header, (writer) => writeReply(writer, type, reply));
  if (size < (type === 'range' ? largeBytes : largeWriteBytes)) return new EncodedResponse(write);
  const encodedSize = size + pairs.length * itemOverheadBytes;
  return new EncodedResponse(write, size, encodeReplyInChunks(type, reply, header, encodedSize));
}

/** Encodes a part of a streamed range. Only the last part has a header, as in etcd. */
export function encodeRangePart(reply: RangeReply, header?: Header): EncodedResponse {
  return new EncodedResponse(() => {
    const writer = new ProtoWriter();
    const start = writer.begin(1);
    if (header !== undefined) writeHeader(writer, header);
    writeReply(writer, 'range', reply);
    writer.end(start);
    return writer.finish();
  });
}

/** Encodes the leader of an election. */
export function encodeLeader(kv: KeyValue, header: Header): EncodedResponse {
  const write = (writer: ProtoWriter): void => writeNested(writer, 2, keyValueMessage, kv);
  return new EncodedResponse(() => encode(header, write), kv.value.length);
}

function encode(header: Header, write: (writer: ProtoWriter) => void): Buffer {
  const writer = new ProtoWriter();
  writeHeader(writer, header);
  write(writer);
  return writer.finish();
}

function writeReply(writer: ProtoWriter, type: OperationType, reply: ReplyTo<OperationType>): void {
  if (type === 'txn') writeTxn(writer, reply as TxnReply);
  else writeFields<object>(writer, operations[type].reply, reply);
}

function writeTxn(writer: ProtoWriter, { succeeded, results }: TxnReply): void {
  writer.flag(2, succeeded);
  for (const { type, reply, revision } of results) {
    const operation = writer.begin(3);
    const response = writer.begin(operationTypes.indexOf(type) + 1);
    const header = writer.begin(1);
    // The header of an operation has only a revision, and that of a nested transaction is empty, as
    // in etcd.
    if (type !== 'txn') writer.number(3, revision);
    writer.end(header);
    writeReply(writer, type, reply);
    writer.end(response);
    writer.end(operation);
  }
}
