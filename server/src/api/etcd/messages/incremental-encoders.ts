/** The fields of the responses that may be large. */
import type { ByteString, Header, LeaseId } from '@lockstep/client/protocol';
import {
  keyValueMessage,
  type OperationType,
  operationTypes,
  type ReplyTo,
} from '../../../core/messages/requests.ts';
import { withoutValue } from '../../../core/model.ts';
import { lengthOf, writeNested } from '../../../etcd/messages/proto-codec.ts';
import { bigVarintBytes } from '../../../etcd/messages/proto-writer.ts';
import type {
  KeyValue,
  LeaseTimeToLiveReply,
  RangeReply,
  TxnOperationReply,
} from '../../../store.ts';
import type { ReplyWeight } from '../../large-responses.ts';
import type { IncrementalEncoder } from '../grpc/encoded-response.ts';
import {
  type Field,
  type Fields,
  flagField,
  type ItemCodec,
  itemsField,
  largeMessage,
  listField,
  messageField,
  messagesField,
  numberField,
  smallField,
} from './large-message.ts';
import { writeHeader } from './response-header.ts';

/** Size of an item without its key and value. */
const itemOverheadBytes = 64;
/** What a list needs to refer to an item. */
const referenceBytes = 8;

export function weightOfList(items: number, textBytes: number, isRead = true): ReplyWeight {
  const dataBytes = textBytes + items * itemOverheadBytes;
  return { ownBytes: items * referenceBytes, dataBytes, encodedBytes: dataBytes, isRead };
}

/** Encodes a response of the KV service. */
export function encodeReplyInChunks<Type extends OperationType>(
  type: Type,
  reply: ReplyTo<Type>,
  header: Header,
  weight: ReplyWeight,
): IncrementalEncoder {
  return largeMessage(weight, [headerField(header), ...replyFields[type](reply)]);
}

/** Encodes the response of Election.Leader. */
export function encodeLeaderInChunks(kv: KeyValue, header: Header): IncrementalEncoder {
  const weight = weightOfList(1, kv.value.length);
  return largeMessage(weight, [headerField(header), pairField(2, 'kv', kv)]);
}

/** Encodes the response of Lease.LeaseLeases. */
export function encodeLeasesInChunks(ids: readonly LeaseId[], header: Header): IncrementalEncoder {
  const leases = listField('leases', ids, {
    length: (id) => 1 + bigVarintBytes(BigInt(id)),
    write: (writer, id) => {
      const start = writer.begin(2);
      writer.big(1, BigInt(id));
      writer.end(start);
    },
    json: (id) => `{"ID":"${id}"}`,
  });
  return largeMessage(weightOfList(ids.length, 0), [headerField(header), leases]);
}

/** Encodes the response of Lease.LeaseTimeToLive for a lease that exists and has keys. */
export function encodeLeaseKeysInChunks(
  id: LeaseId,
  { ttl, grantedTtl, keys }: LeaseTimeToLiveReply,
  header: Header,
): IncrementalEncoder {
  const size = keys.reduce((sum, key) => sum + key.length, 0);
  return largeMessage(weightOfList(keys.length, size), [
    headerField(header),
    smallField(`"ID":"${id}"`, (writer) => writer.big(2, BigInt(id))),
    numberField(3, 'TTL', ttl),
    numberField(4, 'grantedTTL', grantedTtl),
    listField<ByteString>('keys', keys, {
      length: (key) => key.length,
      write: (writer, key) => writer.bytes(5, key),
      json: (key) => `"${btoa(key)}"`,
    }),
  ]);
}

type ShowPair = (kv: KeyValue) => KeyValue;

function rangeFields({ kvs, more, count, hidesValues }: RangeReply): Fields {
  return [
    pairsField(2, 'kvs', kvs, hidesValues ? withoutValue : undefined),
    flagField(3, 'more', more),
    numberField(4, 'count', count),
  ];
}

const replyFields: { readonly [Type in OperationType]: (reply: ReplyTo<Type>) => Fields } = {
  range: rangeFields,
  put: ({ prevKv }) => [prevKv && pairField(2, 'prev_kv', prevKv)],
  deleteRange: ({ deleted, prevKvs }) => [
    numberField(2, 'deleted', deleted),
    pairsField(3, 'prev_kvs', prevKvs),
  ],
  txn: ({ succeeded, results }) => [
    flagField(2, 'succeeded', succeeded),
    messagesField(3, 'responses', results.map(resultFields)),
  ],
};

const resultNames: Readonly<Record<OperationType, string>> = {
  range: 'response_range',
  put: 'response_put',
  deleteRange: 'response_delete_range',
  txn: 'response_txn',
};

function resultFields<Type extends OperationType>({
  type,
  reply,
  revision,
}: Pick<TxnOperationReply, 'revision'> & { type: Type; reply: ReplyTo<Type> }): Fields {
  const header = type === 'txn' ? [] : [numberField(3, 'revision', revision)];
  const fields = [messageField(1, 'header', header), ...replyFields[type](reply)];
  return [messageField(operationTypes.indexOf(type) + 1, resultNames[type], fields)];
}

function headerField(header: Header): Field {
  const { clusterId, memberId, revision, term } = header;
  const numbers = { cluster_id: clusterId, member_id: memberId, revision, raft_term: term };
  const texts = Object.entries(numbers).flatMap(([name, value]) =>
    String(value) === '0' ? [] : `"${name}":"${value}"`,
  );
  return smallField(`"header":{${texts.join()}}`, (writer) => writeHeader(writer, header));
}

function pairField(number: number, name: string, kv: KeyValue): Field {
  return itemsField([kv], pairCodec(number), `"${name}":`, '');
}

function pairsField(
  number: number,
  name: string,
  kvs: readonly KeyValue[],
  show?: ShowPair,
): Field | undefined {
  return listField(name, kvs, pairCodec(number, show));
}

function pairCodec(number: number, show: ShowPair = (kv) => kv): ItemCodec<KeyValue> {
  return {
    length: (kv) => lengthOf(keyValueMessage, show(kv)),
    write: (writer, kv) => writeNested(writer, number, keyValueMessage, show(kv)),
    json: (kv) => keyValueJson(show(kv)),
  };
}

const keyValueFields = keyValueMessage.byNumber.map(({ name, kind, empty }) => ({
  name: name as keyof KeyValue,
  jsonName: name.replace(/[A-Z]/, (letter) => `_${letter.toLowerCase()}`),
  isBytes: kind === 'bytes',
  empty,
}));

function keyValueJson(kv: KeyValue): string {
  let json = '';
  for (const { name, jsonName, isBytes, empty } of keyValueFields) {
    const value = kv[name];
    if (value === empty) continue;
    json += `${json === '' ? '' : ','}"${jsonName}":"${isBytes ? btoa(`${value}`) : value}"`;
  }
  return `{${json}}`;
}
