/** Encodes store replies as responses of etcd's KV service. */
import type { Header } from '@lockstep/client/protocol';
import {
  keyValueMessage,
  type OperationType,
  operations,
  operationTypes,
  type ReplyTo,
} from '../../../core/messages/requests.ts';
import { writeFields, writeNested } from '../../../etcd/messages/proto-codec.ts';
import { ProtoWriter } from '../../../etcd/messages/proto-writer.ts';
import type { KeyValue, RangeReply, TxnReply } from '../../../store.ts';
import { largeBytes } from '../../send-budget.ts';
import { EncodedResponse } from '../grpc/encoded-response.ts';
import { encodeRangeInChunks } from './incremental-encoders.ts';
import { writeHeader } from './response-header.ts';

export function encodeReply<Type extends OperationType>(
  type: Type,
  reply: ReplyTo<Type>,
  header: Header,
): EncodedResponse {
  return new EncodedResponse(() => encode(header, (writer) => writeReply(writer, type, reply)));
}

/** Encodes a Range response. A large one is spread over many event loop iterations. */
export function encodeRange(reply: RangeReply, header: Header): EncodedResponse {
  let size = 0;
  for (const { key, value } of reply.kvs) size += key.length + value.length;
  const write = (): Buffer => encode(header, (writer) => writeReply(writer, 'range', reply));
  return new EncodedResponse(
    write,
    size,
    size >= largeBytes ? encodeRangeInChunks(reply, header) : undefined,
  );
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
