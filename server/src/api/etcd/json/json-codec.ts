/**
 * JSON as in etcd's gateway: field names of the .proto files, bytes as base64, 64-bit numbers as
 * strings, no zero values.
 */

import {
  create,
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  type JsonObject,
  type JsonValue,
  type MessageInitShape,
  ScalarType,
} from '@bufbuild/protobuf';
import {
  isReflectList,
  isReflectMessage,
  type ReflectMessage,
  reflect,
} from '@bufbuild/protobuf/reflect';
import { isObject, messageOf } from '@lockstep/client/internal/base';
import { closingQuote, jsonRefusal } from '@lockstep/client/internal/protocol';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { checkOperationCount, type RequestLimits } from '../../../service/request-validation.ts';
import { recursionLimit } from '../grpc/codec.ts';
import { EncodedResponse } from '../grpc/encoded-response.ts';

/**
 * Parses a request. Ignores unknown fields, as etcd does.
 * @throws GrpcError `invalidArgument` with the reason; RequestError `too_many_operations`.
 */
export function decodeJson(input: DescMessage, text: string, limits: RequestLimits): never {
  const refusal = jsonRefusal(text);
  if (refusal !== undefined) throw invalidRequest(`the request body was rejected: ${refusal}`);
  let json: JsonValue;
  try {
    json = JSON.parse(quoteLongNumbers(text)) as JsonValue;
  } catch (error) {
    throw invalidRequest(`the request body is not valid JSON: ${messageOf(error)}`);
  }
  if (!isObject(json)) {
    throw invalidRequest(
      `the request body must be a JSON object of type ${input.typeName}, for example {"key":"aGk="}`,
    );
  }
  checkOperationCount(precheck(input, json), limits);
  try {
    // Cast to `never` so that any handler accepts the message. The caller passes it only to the
    // method whose request type is `input`.
    return fromJson(input, dropUnknownFields(input, json), { recursionLimit }) as never;
  } catch (error) {
    throw invalidRequest(messageOf(error));
  }
}

export function encodeJson(output: DescMessage, answer: unknown): string {
  if (answer instanceof EncodedResponse) return jsonOfBytes(output, answer.bytes);
  const message = create(output, answer as MessageInitShape<DescMessage>);
  return JSON.stringify(jsonOf(reflect(output, message)));
}

export function jsonOfBytes(output: DescMessage, bytes: Uint8Array): string {
  return JSON.stringify(jsonOf(reflect(output, fromBinary(output, bytes, { recursionLimit }))));
}

/**
 * Converts a message to JSON. Replaces the protobuf library's `toJson`, which is over ten times
 * slower for a 1 MB value. Maps and floats aren't supported, since etcd's messages have none.
 */
function jsonOf(message: ReflectMessage): JsonObject {
  const json: JsonObject = {};
  for (const field of message.sortedFields) {
    if (!message.isSet(field)) continue;
    const value: unknown = message.get(field);
    json[field.name] = isReflectList(value)
      ? Array.from(value, (item: unknown) => jsonOfValue(field, item))
      : jsonOfValue(field, value);
  }
  return json;
}

function jsonOfValue(field: DescField, value: unknown): JsonValue {
  if (isReflectMessage(value)) return jsonOf(value);
  if (value instanceof Uint8Array) {
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
  }
  if (typeof value === 'bigint') return value.toString();
  if (typeof value === 'number' && field.enum !== undefined) {
    return field.enum.value[value]?.name ?? value;
  }
  // The remaining types are strings, booleans and 32-bit numbers.
  return value as JsonValue;
}

/** A 64-bit number has 20 digits. Converting a few million takes over a second. */
const numberLengthMax = 1_000;

/**
 * Looks for what would take long to convert, only to be rejected afterwards.
 * @returns the items of message lists. Only a transaction has any: its comparisons and operations.
 * @throws GrpcError `invalidArgument` for an absurdly long number.
 */
function precheck(message: DescMessage, json: JsonValue): number {
  if (!isObject(json)) return 0;
  let operations = 0;
  for (const name in json) {
    const field = message.fields.find((one) => one.name === name || one.jsonName === name);
    const value = json[name] ?? null;
    if (field?.message !== undefined) {
      if (!Array.isArray(value)) operations += precheck(field.message, value);
      else for (const item of value) operations += 1 + precheck(field.message, item);
    } else if (field?.scalar === ScalarType.INT64 || field?.scalar === ScalarType.UINT64) {
      if (typeof value === 'string' && value.length > numberLengthMax)
        throw invalidRequest(`${name} must be a 64-bit number; got ${value.length} characters`);
    }
  }
  return operations;
}

/**
 * Drops unknown fields. The library's `ignoreUnknownFields` would also ignore unknown enum names.
 */
function dropUnknownFields(message: DescMessage, json: JsonObject): JsonObject {
  const known: JsonObject = {};
  for (const field of message.fields) {
    for (const name of new Set([field.name, field.jsonName])) {
      if (!Object.hasOwn(json, name)) continue;
      const value = json[name] ?? null;
      const inner = field.message;
      if (inner === undefined) known[name] = value;
      else if (Array.isArray(value)) known[name] = value.map((item) => dropUnknownIn(inner, item));
      else known[name] = dropUnknownIn(inner, value);
    }
  }
  return known;
}

function dropUnknownIn(message: DescMessage, value: JsonValue): JsonValue {
  return isObject(value) ? dropUnknownFields(message, value) : value;
}

/** Integers with 16 or more digits, which may exceed the precision of a JavaScript number. */
const longNumber = /(?<![\d.eE+])-?\d{16,}(?![\d.eE])/g;
const longNumberDigits = 16;

/** Puts long numbers, such as lease ids, in quotes, so that `JSON.parse` does not round them. */
function quoteLongNumbers(text: string): string {
  longNumber.lastIndex = 0;
  if (!longNumber.test(text)) return text;
  const parts: string[] = [];
  let copied = 0;
  for (let at = 0; at < text.length;) {
    const quote = text.indexOf('"', at);
    const open = quote < 0 ? text.length : quote;
    if (open - at >= longNumberDigits) {
      parts.push(text.slice(copied, at), text.slice(at, open).replaceAll(longNumber, '"$&"'));
      copied = open;
    }
    at = closingQuote(text, open) + 1;
  }
  return parts.join('') + text.slice(copied);
}

function invalidRequest(message: string): GrpcError {
  return new GrpcError(grpcCodes.invalidArgument, message);
}
