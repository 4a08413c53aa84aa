/**
 * The encoding of requests, replies and keys in the log and in snapshots. It must not change,
 * because stored data and members of 1.8 use it.
 */
import { DecodeError, type Reader, type Writer } from '../base/codec.ts';
import type { Message } from './message-schema.ts';
import {
  type Compare,
  compareTargets,
  operations,
  operationTypes,
  type TxnOperation,
  type TxnOperationReply,
  type TxnReply,
  type TxnRequest,
} from './requests.ts';

/**
 * The log stores a compare operator as its index in this list. etcd's enum has a different order.
 */
const operators = ['=', '!=', '<', '>'] as const;
/**
 * The maximum nesting depth of a decoded transaction, which bounds recursion on corrupt input. The
 * limit on operations keeps valid requests below it.
 */
const depthMax = 256;

/** Returns the lowest cluster version that supports all the fields the request uses. */
export function versionOf({ type, request }: TxnOperation, available: number): number {
  if (type === 'txn') {
    const all = [...request.success, ...request.failure];
    return Math.max(1, ...all.map((operation) => versionOf(operation, available)));
  }
  const described: Message<object> = operations[type].request;
  return described.versionOf(request, available);
}

/** @param version the cluster version that the log entry or the snapshot needs. */
export function writeMessage<Value extends object>(
  writer: Writer,
  described: Message<Value>,
  message: Value,
  version: number,
): void {
  const values = message as Readonly<Record<string, unknown>>;
  let bits = 0;
  let nextBit = 1;
  for (const { name, kind, words, inner, empty } of described.fieldsAt(version)) {
    const value = values[name];
    switch (kind) {
      case 'bytes':
        writer.string(value as Parameters<Writer['string']>[0]);
        break;
      case 'count':
        writer.number(value as number);
        break;
      case 'lease':
      case 'text':
        writer.text(value as string);
        break;
      case 'choice':
        writer.u8(words.indexOf(value as string));
        break;
      case 'flag':
        writer.flag(value as boolean);
        break;
      case 'bit':
        if (value === true) bits |= nextBit;
        nextBit <<= 1;
        break;
      case 'texts':
        writeList(writer, value as readonly string[], (item) => writer.text(item));
        break;
      case 'message':
      case 'messages': {
        const write = (item: object): void =>
          writeMessage(writer, inner as Message<object>, item, version);
        // An optional message is encoded as a list of zero or one.
        if (kind === 'messages') writeList(writer, value as readonly object[], write);
        else if (empty === undefined) writeList(writer, value ? [value] : [], write);
        else write(value as object);
      }
    }
  }
  if (nextBit > 1) writer.u8(bits);
}

/**
 * @param empty the message's default values.
 * @throws DecodeError for invalid or missing bytes.
 */
export function readMessage<Value extends object>(
  reader: Reader,
  described: Message<Value>,
  version: number,
  empty = described.empty,
): Value {
  const message = { ...empty } as Record<string, unknown>;
  let bits: number | undefined;
  for (const { name, kind, words, inner, empty: missing } of described.fieldsAt(version)) {
    switch (kind) {
      case 'bytes':
        message[name] = reader.string();
        break;
      case 'count':
        message[name] = reader.number();
        break;
      case 'lease':
      case 'text':
        message[name] = reader.text();
        break;
      case 'choice':
        message[name] = readEnum(reader, words);
        break;
      case 'flag':
        message[name] = reader.flag();
        break;
      case 'bit':
        bits ??= reader.u8();
        message[name] = (bits & 1) !== 0;
        bits >>= 1;
        break;
      case 'texts':
        message[name] = readList(reader, () => reader.text());
        break;
      case 'message':
      case 'messages': {
        const read = (): object => readMessage(reader, inner as Message<object>, version);
        if (kind === 'messages') message[name] = readList(reader, read);
        else message[name] = missing === undefined ? readList(reader, read)[0] : read();
      }
    }
  }
  return message as Value;
}

export function writeTxn(writer: Writer, txn: TxnRequest, version: number): void {
  const writeOperation = ({ type, request }: TxnOperation): void => {
    writer.u8(operationTypes.indexOf(type));
    if (type === 'txn') writeTxn(writer, request, version);
    else writeMessage<object>(writer, operations[type].request, request, version);
  };
  writeList(writer, txn.compares, (compare) => writeCompare(writer, compare));
  writeList(writer, txn.success, writeOperation);
  writeList(writer, txn.failure, writeOperation);
}

/** @throws DecodeError for invalid or missing bytes. */
export function readTxn(reader: Reader, version: number, depth = 0): TxnRequest {
  if (depth > depthMax) throw new DecodeError('a transaction is nested too deeply');
  const operation = (): TxnOperation => {
    const type = readEnum(reader, operationTypes);
    if (type === 'txn') return { type, request: readTxn(reader, version, depth + 1) };
    const request = readMessage<object>(reader, operations[type].request, version);
    return { type, request } as TxnOperation;
  };
  return {
    compares: readList(reader, () => readCompare(reader)),
    success: readList(reader, operation),
    failure: readList(reader, operation),
  };
}

function writeCompare(writer: Writer, compare: Compare): void {
  writer
    .string(compare.key)
    .string(compare.rangeEnd)
    .u8(operators.indexOf(compare.operator))
    .u8(compareTargets.indexOf(compare.target));
  if (compare.target === 'value') writer.string(compare.operand);
  else if (compare.target === 'lease') writer.text(compare.operand);
  else writer.number(compare.operand);
}

function readCompare(reader: Reader): Compare {
  const range = { key: reader.string(), rangeEnd: reader.string() };
  const operator = readEnum(reader, operators);
  const target = readEnum(reader, compareTargets);
  if (target === 'value') return { operator, target, operand: reader.string(), ...range };
  if (target === 'lease') return { operator, target, operand: reader.leaseId(), ...range };
  return { operator, target, operand: reader.number(), ...range };
}

export function writeTxnReply(writer: Writer, txn: TxnReply, version: number): void {
  writer.flag(txn.succeeded);
  writeList(writer, txn.results, ({ type, reply, revision }) => {
    writer.u8(operationTypes.indexOf(type)).number(revision);
    if (type === 'txn') writeTxnReply(writer, reply, version);
    else writeMessage<object>(writer, operations[type].reply, reply, version);
  });
}

/** @throws DecodeError for invalid or missing bytes. */
export function readTxnReply(reader: Reader, version: number, depth = 0): TxnReply {
  if (depth > depthMax) throw new DecodeError('a reply is nested too deeply');
  const succeeded = reader.flag();
  const results = readList(reader, (): TxnOperationReply => {
    const type = readEnum(reader, operationTypes);
    const revision = reader.number();
    if (type === 'txn') return { type, reply: readTxnReply(reader, version, depth + 1), revision };
    const reply = readMessage<object>(reader, operations[type].reply, version);
    return { type, reply, revision } as TxnOperationReply;
  });
  return { succeeded, results };
}

export function writeList<Item>(
  writer: Writer,
  items: readonly Item[],
  write: (item: Item) => void,
): void {
  writer.number(items.length);
  for (const item of items) write(item);
}

export function readList<Item>(reader: Reader, read: () => Item): Item[] {
  const items: Item[] = [];
  for (let left = reader.count(); left > 0; left--) items.push(read());
  return items;
}

/** Reads an enum value, encoded as its index in `words`. */
export function readEnum<Word>(reader: Reader, words: readonly Word[]): Word {
  const word = words[reader.u8()];
  if (word === undefined) throw new DecodeError('unknown value in a record');
  return word;
}
