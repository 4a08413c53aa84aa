import type { Message } from '../../core/messages/message-schema.ts';
import { ProtoReader } from './proto-reader.ts';
import { bigVarintBytes, type ProtoWriter, varintBytes } from './proto-writer.ts';
import { bytesOf, countOf } from './scalars.ts';

/** Writes a message of the store in protobuf, with the fields in the order of their numbers. */
export function writeFields<Value extends object>(
  writer: ProtoWriter,
  { byNumber }: Message<Value>,
  message: Value,
): void {
  const values = message as Readonly<Record<string, unknown>>;
  for (const { name, kind, number, empty, words, inner } of byNumber) {
    const value = values[name];
    if (value === empty) continue;
    switch (kind) {
      case 'bytes':
        writer.bytes(number, value as string);
        break;
      case 'count':
        writer.number(number, value as number);
        break;
      case 'lease':
        writer.big(number, BigInt(value as string));
        break;
      case 'choice':
        writer.number(number, words.indexOf(value as string));
        break;
      case 'flag':
      case 'bit':
        writer.flag(number, value as boolean);
        break;
      case 'message':
        writeNested(writer, number, inner as Message<object>, value as object);
        break;
      case 'messages':
        for (const item of value as readonly object[]) {
          writeNested(writer, number, inner as Message<object>, item);
        }
    }
  }
}

export function writeNested<Value extends object>(
  writer: ProtoWriter,
  number: number,
  schema: Message<Value>,
  message: Value,
): void {
  const start = writer.begin(number);
  writeFields(writer, schema, message);
  writer.end(start);
}

/**
 * Returns the number of bytes that {@link writeFields} writes, for a message without nested
 * messages.
 */
export function lengthOf<Value extends object>(
  { byNumber }: Message<Value>,
  message: Value,
): number {
  const values = message as Readonly<Record<string, unknown>>;
  let length = 0;
  for (const { name, kind, number, empty } of byNumber) {
    const value = values[name];
    if (value === empty) continue;
    length += varintBytes(number * 8);
    if (kind === 'bytes') {
      const { length: bytes } = value as string;
      length += varintBytes(bytes) + bytes;
    } else if (kind === 'count') length += varintBytes(value as number);
    else if (kind === 'lease') length += bigVarintBytes(BigInt(value as string));
    else length++;
  }
  return length;
}

/** Reads a protobuf message and ignores unknown fields. @throws RangeError for invalid bytes. */
export function readFields<Value extends object>(bytes: Buffer, schema: Message<Value>): Value {
  return readFrom(new ProtoReader(bytes), schema);
}

function readFrom<Value extends object>(reader: ProtoReader, schema: Message<Value>): Value {
  const message = { ...schema.empty } as Record<string, unknown>;
  for (let number = reader.next(); number !== 0; number = reader.next()) {
    const field = schema.numbered[number];
    if (field === undefined) {
      reader.skip();
      continue;
    }
    const { name, kind, words, inner, empty } = field;
    switch (kind) {
      case 'bytes':
        message[name] = reader.latin1();
        break;
      case 'count':
        message[name] = reader.number();
        break;
      case 'lease':
        message[name] = String(reader.big());
        break;
      case 'choice':
        message[name] = enumNameAt(words, reader.number());
        break;
      case 'flag':
      case 'bit':
        message[name] = reader.number() !== 0;
        break;
      case 'message':
        message[name] = readNested(reader, inner as Message<object>);
        break;
      case 'messages': {
        // The empty list is shared, so allocate a new one for the first item.
        if (message[name] === empty) message[name] = [];
        const items = message[name] as object[];
        items.push(readNested(reader, inner as Message<object>));
      }
    }
  }
  return message as Value;
}

function enumNameAt(words: readonly string[], at: number): string {
  const word = words[at];
  if (word === undefined) throw new RangeError(`a field has an unknown value (${at})`);
  return word;
}

function readNested(reader: ProtoReader, schema: Message<object>): object {
  const outer = reader.enter();
  const message = readFrom(reader, schema);
  reader.leave(outer);
  return message;
}

/**
 * Converts a message decoded by the protobuf library to the store's type. @throws RangeError for an
 * unknown value of a `choice`.
 */
export function messageOf<Value extends object>(
  schema: Message<Value>,
  decoded: { readonly [Name in keyof Value]?: unknown },
): Value {
  const values: Readonly<Record<string, unknown>> = decoded;
  const message = { ...schema.empty } as Record<string, unknown>;
  for (const { name, kind, words, inner } of schema.fields) {
    const value = values[name];
    if (value === undefined) continue;
    switch (kind) {
      case 'bytes':
        message[name] = bytesOf(value as Uint8Array);
        break;
      case 'count':
        message[name] = countOf(value as bigint);
        break;
      case 'choice':
        message[name] = enumNameAt(words, value as number);
        break;
      case 'message':
        message[name] = messageOf(inner as Message<object>, value as object);
        break;
      default:
        message[name] = value;
    }
  }
  return message as Value;
}
