import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  toBinary,
} from '@bufbuild/protobuf';
import { messageOf } from '@lockstep/client/internal/base';
import { limits, RequestError } from '@lockstep/client/internal/protocol';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import type { RequestLimits } from '../../../service/request-validation.ts';
import { EncodedResponse, frameOf } from './encoded-response.ts';
import { precheckRequest } from './precheck-request.ts';

/**
 * Maximum protobuf nesting depth. The store allows 128 nested transactions, and each takes two
 * levels.
 */
export const recursionLimit = 300;

/**
 * @throws GrpcError `internal` for a malformed message, with the text of grpc-go; RequestError
 * `too_many_operations`.
 */
export function decodeRequest(input: DescMessage, bytes: Buffer, allowed: RequestLimits): never {
  try {
    precheckRequest(input, bytes, allowed, recursionLimit);
    // Cast to `never` so that any handler accepts the message. The caller passes it only to the
    // method whose request type is `input`.
    return fromBinary(input, bytes, { recursionLimit, readUnknownFields: false }) as never;
  } catch (error) {
    if (error instanceof RequestError) throw error;
    const why = messageOf(error);
    throw new GrpcError(
      grpcCodes.internal,
      `grpc: error unmarshalling request: not a valid ${input.typeName}: ${why}`,
    );
  }
}

/** Encodes a response as a length-prefixed message. */
export function encodeAnswer(output: DescMessage, answer: unknown): Buffer {
  if (answer instanceof EncodedResponse) return answer.frame;
  const message = create(output, answer as MessageInitShape<DescMessage>);
  return frameOf(toBinary(output, message));
}

/**
 * Returns the gRPC message size limit: the request size limit plus overhead (etcd:
 * grpcOverheadBytes).
 */
export function messageBytesFor(requestBytesMax: number): number {
  return requestBytesMax + 512 * 1024;
}

export const messageBytesMax = messageBytesFor(limits.requestBytesMax);
