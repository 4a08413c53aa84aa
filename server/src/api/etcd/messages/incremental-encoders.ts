/**
 * Responses with long lists are encoded over many event loop iterations, so that other requests run
 * in between.
 */
import type { ByteString, Header, LeaseId } from '@lockstep/client/protocol';
import { keyValueMessage } from '../../../core/messages/requests.ts';
import { prefixBytes, writePrefix } from '../../../etcd/messages/grpc-framing.ts';
import { writeNested } from '../../../etcd/messages/proto-codec.ts';
import { ProtoWriter } from '../../../etcd/messages/proto-writer.ts';
import type { KeyValue, LeaseTimeToLiveReply, RangeReply } from '../../../store.ts';
import type { IncrementalEncoder } from '../grpc/encoded-response.ts';
import { writeHeader } from './response-header.ts';

/** Bytes to encode before yielding to the event loop: about a millisecond of work. */
const sliceBytes = 256 * 1024;
/** Size of an item without its key and value. */
const itemOverheadBytes = 64;

interface LongList<Item> {
  readonly items: readonly Item[];
  /** Size of the keys and values of an item. */
  size(item: Item): number;
  /** Writes the fields between the header and the list. */
  writeStart?(writer: ProtoWriter): void;
  writeItem(writer: ProtoWriter, item: Item): void;
  /** Writes the fields after the list. */
  writeEnd?(writer: ProtoWriter): void;
  readonly jsonStart: string;
  jsonItem(item: Item): string;
  readonly jsonEnd: string;
}

/** Encodes the response of a large range. */
export function encodeRangeInChunks(
  { kvs, more, count }: RangeReply,
  header: Header,
): IncrementalEncoder {
  return createEncoder(header, {
    items: kvs,
    size: ({ key, value }) => key.length + value.length,
    writeItem: (writer, kv) => writeNested(writer, 2, keyValueMessage, kv),
    writeEnd: (writer) => {
      writer.flag(3, more);
      writer.number(4, count);
    },
    jsonStart: '"kvs":[',
    jsonItem: keyValueJson,
    jsonEnd: `]${more ? ',"more":true' : ''},"count":"${count}"`,
  });
}

/** Encodes the response of Lease.LeaseLeases. */
export function encodeLeasesInChunks(ids: readonly LeaseId[], header: Header): IncrementalEncoder {
  return createEncoder(header, {
    items: ids,
    size: () => 0,
    writeItem: (writer, id) => {
      const start = writer.begin(2);
      writer.big(1, BigInt(id));
      writer.end(start);
    },
    jsonStart: '"leases":[',
    jsonItem: (id) => `{"ID":"${id}"}`,
    jsonEnd: ']',
  });
}

/** Encodes the response of Lease.LeaseTimeToLive for a lease that exists and has keys. */
export function encodeLeaseKeysInChunks(
  id: LeaseId,
  { ttl, grantedTtl, keys }: LeaseTimeToLiveReply,
  header: Header,
): IncrementalEncoder {
  const ttlJson = ttl === 0 ? '' : `"TTL":"${ttl}",`;
  return createEncoder<ByteString>(header, {
    items: keys,
    size: (key) => key.length,
    writeStart: (writer) => {
      writer.big(2, BigInt(id));
      writer.number(3, ttl);
      writer.number(4, grantedTtl);
    },
    writeItem: (writer, key) => writer.bytes(5, key),
    jsonStart: `"ID":"${id}",${ttlJson}"grantedTTL":"${grantedTtl}","keys":[`,
    jsonItem: (key) => `"${btoa(key)}"`,
    jsonEnd: ']',
  });
}

function createEncoder<Item>(header: Header, list: LongList<Item>): IncrementalEncoder {
  const { items } = list;
  let size = items.length * itemOverheadBytes;
  for (const item of items) size += list.size(item);
  const inSlices = async (write: (item: Item) => void): Promise<void> => {
    let left = sliceBytes;
    for (const item of items) {
      write(item);
      left -= list.size(item) + itemOverheadBytes;
      if (left > 0) continue;
      await new Promise((resolve) => setImmediate(resolve));
      left = sliceBytes;
    }
  };
  const frame = async (): Promise<Buffer> => {
    const writer = new ProtoWriter(512 + size);
    writer.raw(Buffer.alloc(prefixBytes));
    writeHeader(writer, header);
    list.writeStart?.(writer);
    await inSlices((item) => list.writeItem(writer, item));
    list.writeEnd?.(writer);
    const bytes = writer.finish();
    writePrefix(bytes, bytes.length - prefixBytes);
    return bytes;
  };
  const json = async (): Promise<string> => {
    const { clusterId, memberId, revision, term } = header;
    const head = `"cluster_id":"${clusterId}","member_id":"${memberId}","revision":"${revision}","raft_term":"${term}"`;
    const texts: string[] = [];
    await inSlices((item) => texts.push(list.jsonItem(item)));
    return `{"header":{${head}},${list.jsonStart}${texts.join()}${list.jsonEnd}}`;
  };
  return { size, frame, json };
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
