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
import { withoutValue } from '../../../core/model.ts';
import { writeFields, writeNested } from '../../../etcd/messages/proto-codec.ts';
import { ProtoWriter } from '../../../etcd/messages/proto-writer.ts';
import type { KeyValue, RangeReply, TxnReply } from '../../../store.ts';
import { largeBytes } from '../../send-budget.ts';
import { pieceBytes } from '../../write-pieces.ts';
import { EncodedResponse } from '../grpc/encoded-response.ts';
import { storageVersion } from '../version.ts';
import {
  encodeKeysInChunks,
  encodeLeaderInChunks,
  encodeReplyInChunks,
  weightOfList,
} from './incremental-encoders.ts';
import { writeHeader } from './response-header.ts';

/** The memory of a pair that was copied to remove its value. */
const copyBytes = 96;

/** @param isRead whether the request can't have changed keys. */
export function encodeReply<Type extends OperationType>(
  type: Type,
  reply: ReplyTo<Type>,
  header: Header,
  isRead = type === 'range',
): EncodedResponse {
  const write = (): Buffer => encode(header, (writer) => writeReply(writer, type, reply));
  const { pairs, keyBytes, valueBytes, bare } = totalsOf(reply);
  if (keyBytes + valueBytes < (type === 'range' ? largeBytes : pieceBytes)) {
    return new EncodedResponse(write);
  }
  const list = weightOfList(pairs, keyBytes + valueBytes, isRead);
  // Any pair without a value may come from a transaction's keys-only range.
  const weight = type === 'txn' ? { ...list, ownBytes: list.ownBytes + bare * copyBytes } : list;
  return new EncodedResponse(write, encodeReplyInChunks(type, reply, header, weight));
}

/** Encodes a keys-only range from pairs that may still have their values. */
export function encodeKeys(reply: RangeReply, header: Header): EncodedResponse {
  const { pairs, keyBytes, valueBytes } = totalsOf(reply);
  if (keyBytes < largeBytes) {
    return encodeReply('range', { ...reply, kvs: reply.kvs.map(withoutValue) }, header);
  }
  const keys = weightOfList(pairs, keyBytes);
  const weight = { ...keys, dataBytes: keys.dataBytes + valueBytes };
  return EncodedResponse.large(encodeKeysInChunks(reply, header, weight));
}

interface Totals {
  pairs: number;
  keyBytes: number;
  valueBytes: number;
  /** The number of pairs without a value. */
  bare: number;
}

function totalsOf(
  reply: ReplyTo<OperationType>,
  totals: Totals = { pairs: 0, keyBytes: 0, valueBytes: 0, bare: 0 },
): Totals {
  if ('results' in reply) {
    for (const result of reply.results) totalsOf(result.reply, totals);
    return totals;
  }
  for (const { key, value } of pairsIn(reply)) {
    totals.pairs++;
    totals.keyBytes += key.length;
    totals.valueBytes += value.length;
    if (value.length === 0) totals.bare++;
  }
  return totals;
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
