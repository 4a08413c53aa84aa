/** Converts errors of etcd's API to the errors of the store. */
import { type ErrorCode, errorTable, RequestError } from '@lockstep/client/internal/protocol';
import { AnswerTooLargeError, NotSentError } from '../etcd/client/call-status.ts';
import { GrpcError, grpcCodes } from '../etcd/messages/grpc-status.ts';

/** Maps etcd's error messages to error codes. */
const codes: ReadonlyMap<string, ErrorCode> = new Map(
  Object.entries(errorTable)
    .filter(([, { text }]) => text.startsWith('etcdserver: '))
    .map(([code, { text }]) => [text, code as ErrorCode]),
);

/** Messages with several variants, such as "request timed out, possibly due to connection lost". */
const messagePrefixes: readonly (readonly [string, ErrorCode])[] = [
  ['etcdserver: request timed out', 'timeout'],
  ['etcdserver: permission denied', 'permission_denied'],
  ['etcdserver: invalid auth token', 'invalid_auth_token'],
  ['etcdserver: too many requests', 'too_many_requests'],
  ['etcdserver: rpc not supported for learner', 'not_leader'],
  ['etcdserver: not capable', 'cluster_too_old'],
  // The oversized message must be the request, because `tableErrorOf` has already handled oversized
  // responses.
  ['grpc: received message larger than max', 'request_too_large'],
  // Returned during a leadership transfer, or if the leader cannot write to disk. The request has
  // not run.
  ['raft proposal dropped', 'no_leader'],
  ['not a primary lessor', 'no_leader'],
  ['auth: revision in header is old', 'auth_revision_old'],
  ['auth: token is not provided', 'user_name_empty'],
];

const byStatus: ReadonlyMap<number, ErrorCode> = new Map([
  [grpcCodes.invalidArgument, 'invalid_params'],
  [grpcCodes.notFound, 'key_not_found'],
  [grpcCodes.permissionDenied, 'permission_denied'],
  [grpcCodes.unauthenticated, 'invalid_auth_token'],
  [grpcCodes.resourceExhausted, 'too_many_requests'],
  [grpcCodes.unimplemented, 'cluster_too_old'],
  [grpcCodes.dataLoss, 'corrupt'],
  [grpcCodes.deadlineExceeded, 'timeout'],
  [grpcCodes.unavailable, 'timeout'],
]);

/** @param error a GrpcError, or an unexpected error, which becomes `internal`. */
export function tableErrorOf(error: unknown): RequestError {
  if (error instanceof RequestError) return error;
  if (!(error instanceof GrpcError)) return new RequestError('internal', String(error));
  const { message, code: status } = error;
  const sentence = `the upstream cluster is not responding: ${message}`;
  if (error instanceof NotSentError) return new RequestError('no_leader', sentence);
  if (error instanceof AnswerTooLargeError) return new RequestError('answer_too_large');
  const code = codeOfText(message);
  // Keep gRPC's message, which may state the size limit.
  if (code === 'request_too_large' && message.startsWith('grpc: '))
    return new RequestError(code, `${errorTable[code].text}; ${message}`);
  if (code !== undefined) return new RequestError(code);
  const isLost = status === grpcCodes.unavailable || status === grpcCodes.deadlineExceeded;
  return new RequestError(byStatus.get(status) ?? 'internal', isLost ? sentence : message);
}

/** Returns the code for an error text of etcd, such as the reason of a canceled watch. */
export function codeOfText(message: string): ErrorCode | undefined {
  // Some versions wrap the message in gRPC's error text.
  const text = message.replace(/^rpc error: code = \w+ desc = /, '');
  // Some admin calls return etcd's raw auth errors, such as "auth: permission denied".
  const named = codes.get(text.replace(/^auth: /, 'etcdserver: '));
  return named ?? messagePrefixes.find(([beginning]) => text.startsWith(beginning))?.[1];
}

/**
 * Authentication and permission errors. `user_name_empty` rejects anonymous requests once
 * authentication is enabled.
 */
const authErrorCodes: readonly ErrorCode[] = [
  'permission_denied',
  'invalid_auth_token',
  'user_name_empty',
];

export function isAuthError(error: unknown): boolean {
  return hasCode(error, ...authErrorCodes);
}

export function isDenied(error: unknown): error is RequestError {
  return hasCode(error, 'permission_denied');
}

export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): boolean {
  return error instanceof RequestError && codes.includes(error.code);
}
