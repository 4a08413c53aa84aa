import type { ResponseHeaders } from '../http2/header-list.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';

/** No server has processed or will process the request. */
export class NotSentError extends GrpcError {}

/** The response is larger than the client accepts. */
export class AnswerTooLargeError extends GrpcError {}

/**
 * An error that etcd leaks from its Raft library. It means the same as "etcdserver: server
 * stopped".
 */
const raftStopped = 'raft: stopped';

/** The gRPC status in the headers or trailers of a response. */
export class CallStatus {
  #code: number | undefined;
  #message = '';

  /** The call's error, or undefined if it succeeded. */
  get error(): GrpcError | undefined {
    if (this.#code === grpcCodes.ok) return undefined;
    return this.#code === undefined
      ? new GrpcError(grpcCodes.unavailable, 'the response ended without a gRPC status')
      : new GrpcError(this.#code, this.#message);
  }

  read(headers: ResponseHeaders): void {
    const code = headers['grpc-status'];
    if (code !== undefined) {
      this.#code = /^\d+$/.test(code) ? Number(code) : grpcCodes.unknown;
      this.#message = percentDecode(headers['grpc-message'] ?? '');
      if (this.#message === raftStopped) {
        this.#code = grpcCodes.unavailable;
        this.#message = 'etcdserver: server stopped';
      }
    } else if ((headers[':status'] ?? '200') !== '200') {
      this.#code = grpcCodes.unavailable;
      this.#message = `the server responded with HTTP status ${headers[':status']} instead of gRPC`;
    }
  }
}

function percentDecode(message: string): string {
  if (!message.includes('%')) return message;
  try {
    return decodeURIComponent(message);
  } catch {
    return message;
  }
}

/**
 * Returns a short description of a connection error.
 * @param error its `reason` comes from OpenSSL, such as "sslv3 alert bad certificate".
 */
export function describeError(
  error: (Error & { code?: string; reason?: string }) | undefined,
): string {
  if (error === undefined) return 'the connection was lost';
  if (error.cause instanceof Error) return describeError(error.cause);
  if (error.code === 'ECONNREFUSED') return 'connection refused';
  if (error.code === 'ECONNRESET') return 'connection reset';
  if (error.code === 'ENOTFOUND' || error.code === 'EAI_AGAIN') return 'no such host';
  if (error.reason !== undefined) return `TLS: ${error.reason}`;
  return error.message || (error.code ?? 'the connection was lost');
}
