import type { RequestError } from '@lockstep/client/internal/protocol';

/** Status codes of gRPC (grpc/doc/statuscodes.md). */
export const grpcCodes = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

/** Names of the codes by number, as in grpc-go and its metrics. */
export const codeNames: readonly string[] = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
];

/** The error status of a call. Some clients match the message. */
export class GrpcError extends Error {
  override readonly name = 'GrpcError';
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * Replaces Lockstep's message with etcd's own text where there is one, since clients match that
 * text.
 */
export function grpcErrorOf(failure: RequestError): GrpcError {
  const { grpc, text } = failure.kind;
  return new GrpcError(grpc, text.startsWith('etcdserver: ') ? text : failure.message);
}

/**
 * Percent-encodes a `grpc-message`, except for printable ASCII (gRPC over HTTP2, Status-Message).
 */
export function encodeMessage(message: string): string {
  return Array.from(Buffer.from(message.slice(0, messageMax), 'utf8'), (byte) =>
    byte >= 0x20 && byte <= 0x7e && byte !== 0x25
      ? String.fromCharCode(byte)
      : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`,
  ).join('');
}

/**
 * Error messages are truncated to this many characters, since clients limit the size of headers.
 */
const messageMax = 1_000;
