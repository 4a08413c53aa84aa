/**
 * Describes a large response as a list of fields, from which it is encoded piece by piece, as
 * protobuf or as etcd's JSON. The whole response is never in memory.
 */
import { prefixBytes, writePrefix } from '../../../etcd/messages/grpc-framing.ts';
import { ProtoWriter, varintBytes } from '../../../etcd/messages/proto-writer.ts';
import type { ReplyWeight } from '../../large-responses.ts';
import { pieceBytes } from '../../write-pieces.ts';
import type { IncrementalEncoder } from '../grpc/encoded-response.ts';

/** Items to measure between two pauses, which takes under a millisecond. */
const itemsPerSlice = 4_096;

export interface Field {
  /** Returns the exact size of the protobuf encoding. Only the first call pauses. */
  length(): Generator<undefined, number>;
  proto(): Iterable<Buffer | undefined>;
  json(): Iterable<string>;
}

/** Both formats omit a field that has its default value. */
export type Fields = readonly (Field | undefined)[];

export interface ItemCodec<Item> {
  /** Returns the size of what `write` writes, without its tag and length. */
  length(item: Item): number;
  write(writer: ProtoWriter, item: Item): void;
  json(item: Item): string;
}

export function largeMessage(weight: ReplyWeight, fields: Fields): IncrementalEncoder {
  const message = objectOf(fields);
  return {
    weight,
    *frame() {
      const prefix = Buffer.allocUnsafe(prefixBytes);
      writePrefix(prefix, yield* message.length());
      yield prefix;
      yield* message.proto();
    },
    *json() {
      let batch = '';
      for (const text of message.json()) {
        batch += text;
        if (batch.length < pieceBytes) continue;
        yield Buffer.from(batch, 'latin1');
        batch = '';
      }
      yield Buffer.from(batch, 'latin1');
    },
  };
}

/** Returns a field that is small enough to encode immediately. */
export function smallField(json: string, write: (writer: ProtoWriter) => void): Field {
  const writer = new ProtoWriter();
  write(writer);
  const bytes = writer.finish();
  return {
    // biome-ignore lint/correctness/useYield: there is no work to pause.
    *length() {
      return bytes.length;
    },
    proto: () => [bytes],
    json: () => [json],
  };
}

export function numberField(number: number, name: string, value: number): Field | undefined {
  if (value === 0) return undefined;
  return smallField(`"${name}":"${value}"`, (writer) => writer.signed(number, value));
}

export function flagField(number: number, name: string, value: boolean): Field | undefined {
  return value ? smallField(`"${name}":true`, (writer) => writer.flag(number, true)) : undefined;
}

export function listField<Item>(
  name: string,
  items: readonly Item[],
  codec: ItemCodec<Item>,
): Field | undefined {
  return items.length === 0 ? undefined : itemsField(items, codec, `"${name}":[`, ']');
}

/** Returns a field whose items are encoded only when they are needed. */
export function itemsField<Item>(
  items: readonly Item[],
  codec: ItemCodec<Item>,
  jsonStart: string,
  jsonEnd: string,
): Field {
  let length: number | undefined;
  return {
    *length() {
      if (length !== undefined) return length;
      let sum = 0;
      for (let at = 0; at < items.length; at++) {
        sum += delimitedLength(codec.length(items[at] as Item));
        if (at % itemsPerSlice === itemsPerSlice - 1) yield;
      }
      length = sum;
      return sum;
    },
    *proto() {
      let left = yield* this.length();
      // Leave room for the item that crosses the limit, or the writer would grow by copying.
      const capacity = pieceBytes + Math.ceil((1.25 * left) / items.length);
      for (let at = 0; left > 0;) {
        const writer = new ProtoWriter(Math.min(left, capacity) + 1024);
        while (at < items.length && writer.length < pieceBytes)
          codec.write(writer, items[at++] as Item);
        left = at < items.length ? left - writer.length : 0;
        yield writer.finish();
      }
    },
    *json() {
      let text = jsonStart;
      for (const [at, item] of items.entries()) {
        text += at === 0 ? codec.json(item) : `,${codec.json(item)}`;
        if (text.length < pieceBytes) continue;
        yield text;
        text = '';
      }
      yield text + jsonEnd;
    },
  };
}

export function messageField(number: number, name: string, fields: Fields): Field {
  return sequenceOf([delimited(number, objectOf(fields))], `"${name}":`, '');
}

export function messagesField(
  number: number,
  name: string,
  messages: readonly Fields[],
): Field | undefined {
  if (messages.length === 0) return undefined;
  const items = messages.map((fields) => delimited(number, objectOf(fields)));
  return sequenceOf(items, `"${name}":[`, ']');
}

function objectOf(fields: Fields): Field {
  const present = fields.filter((field) => field !== undefined);
  return sequenceOf(present, '{', '}');
}

function sequenceOf(parts: readonly Field[], jsonStart: string, jsonEnd: string): Field {
  let length: number | undefined;
  return {
    *length() {
      if (length !== undefined) return length;
      let sum = 0;
      for (const part of parts) sum += yield* part.length();
      length = sum;
      return sum;
    },
    *proto() {
      for (const part of parts) yield* part.proto();
    },
    *json() {
      yield jsonStart;
      for (const [at, part] of parts.entries()) {
        if (at > 0) yield ',';
        yield* part.json();
      }
      yield jsonEnd;
    },
  };
}

/** Adds the tag and the length that precede a nested message in protobuf. */
function delimited(number: number, message: Field): Field {
  return {
    *length() {
      return delimitedLength(yield* message.length());
    },
    *proto() {
      const writer = new ProtoWriter(32);
      writer.announce(number, yield* message.length());
      yield writer.finish();
      yield* message.proto();
    },
    json: message.json,
  };
}

/** A tag takes one byte, because no field of these messages has a number above 15. */
function delimitedLength(length: number): number {
  return 1 + varintBytes(length) + length;
}
