/** Encodes store replies as responses of etcd's KV service. */
import type { Header } from '@lockstep/client/protocol';
import { shownRange, totalsOf } from '../../../core/messages/reply-pairs.ts';
import {
  keyValueMessage,
  type OperationType,
  operations,
  operationTypes,
  type ReplyTo,
  rangeReplyMessage,
} from '../../../core/messages/requests.ts';
import { writeFields, writeNested } from '../../../etcd/messages/proto-codec.ts';
import { ProtoWriter } from '../../../etcd/messages/proto-writer.ts';
import type { KeyValue, RangeReply, TxnReply } from '../../../store.ts';
import { droppedResponseError } from '../../large-responses.ts';
import { largeBytes } from '../../send-budget.ts';
import { pieceBytes } from '../../write-pieces.ts';
import { EncodedResponse } from '../grpc/encoded-response.ts';
import { storageVersion } from '../version.ts';
import { encodeLeaderInChunks, encodeReplyInChunks, weightOfList } from './incremental-encoders.ts';
import { writeHeader } from './response-header.ts';

/**
 * @param isRead whether the request can't have changed keys.
 * @throws RequestError `answer_too_large` if the store had to omit a range.
 */
export function encodeReply<Type extends OperationType>(
  type: Type,
  reply: ReplyTo<Type>,
  header: Header,
  isRead = type === 'range',
): EncodedResponse {
  const write = (): Buffer => encode(header, (writer) => writeReply(writer, type, reply));
  const { pairs, shownBytes, hiddenBytes, hasOmittedRange } = totalsOf(reply);
  if (hasOmittedRange) throw droppedResponseError();
  if (shownBytes < (type === 'range' ? largeBytes : pieceBytes)) return new EncodedResponse(write);
  const list = weightOfList(pairs, shownBytes, isRead);
  const weight = { ...list, dataBytes: list.dataBytes + hiddenBytes };
  return new EncodedResponse(write, encodeReplyInChunks(type, reply, header, weight));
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

/** Encodes a part of a snapshot. The protobuf library would copy its bytes twice. */
export function encodeSnapshotPart(
  header: Header,
  blob: Uint8Array,
  remainingBytes: number,
): EncodedResponse {
  return new EncodedResponse(() => {
    const writer = new ProtoWriter(blob.length + 128);
    writeHeader(writer, header);
    writer.number(2, remainingBytes);
    writer.announce(3, blob.length);
    writer.raw(Buffer.from(blob.buffer, blob.byteOffset, blob.length));
    writer.text(4, storageVersion);
    return writer.finish();
  });
}

/** Encodes the leader of an election. */
export function encodeLeader(kv: KeyValue, header: Header): EncodedResponse {
  const write = (writer: ProtoWriter): void => writeNested(writer, 2, keyValueMessage, kv);
  const large = kv.value.length < largeBytes ? undefined : encodeLeaderInChunks(kv, header);
  return new EncodedResponse(() => encode(header, write), large);
}

function encode(header: Header, write: (writer: ProtoWriter) => void): Buffer {
  const writer = new ProtoWriter();
  writeHeader(writer, header);
  write(writer);
  return writer.finish();
}

function writeReply(writer: ProtoWriter, type: OperationType, reply: ReplyTo<OperationType>): void {
  if (type === 'txn') writeTxn(writer, reply as TxnReply);
  else if (type === 'range')
    writeFields(writer, rangeReplyMessage, shownRange(reply as RangeReply));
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
