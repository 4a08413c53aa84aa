/** Encodes requests and decodes responses for etcd's API. */
import {
  create,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { prefixBytes, writePrefix } from '../messages/grpc-framing.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';

export function encodeRequest<Method extends DescMethod>(
  { input }: Method,
  request: MessageInitShape<Method['input']>,
): Uint8Array {
  return toBinary(input, create(input, request));
}

/** @throws GrpcError `internal` if the response is malformed. */
export function decodeAnswer<Method extends DescMethod>(
  { output }: Method,
  answer: Uint8Array,
): MessageShape<Method['output']> {
  try {
    return fromBinary(output, answer) as MessageShape<Method['output']>;
  } catch (error) {
    throw new GrpcError(grpcCodes.internal, `the response is malformed: ${String(error)}`);
  }
}

/** Prepends the gRPC length prefix to an encoded message. */
export function withLengthPrefix(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(prefixBytes + message.length);
  writePrefix(bytes, message.length);
  bytes.set(message, prefixBytes);
  return bytes;
}
