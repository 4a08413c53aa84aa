import type { Cancel } from '../../io-interfaces.ts';
import type { ResponseHeaders } from '../http2/header-list.ts';
import { MessageReader } from '../messages/grpc-framing.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';
import { AnswerTooLargeError, CallStatus } from './call-status.ts';
import type { ClientConnection } from './client-connection.ts';
import type { ClientStream, StreamListener } from './client-stream.ts';
import { withLengthPrefix } from './message-codec.ts';

export interface UnaryCallOptions {
  readonly timeoutMs: number;
  readonly answerBytesMax: number;
  /** The bytes of large read responses in flight. `answerBytesMax` also limits their total. */
  readonly reads?: { bytes: number } | undefined;
}

const largeBytes = 1024 * 1024;

/**
 * Sends an encoded request and resolves with the encoded response.
 * @param block the encoded headers.
 * @throws GrpcError (rejects) with the status, or `deadlineExceeded` after the timeout.
 */
export function callUnary(
  connection: ClientConnection,
  block: Buffer,
  message: Uint8Array,
  options: UnaryCallOptions,
): Promise<Buffer> {
  const { timeoutMs } = options;
  return new Promise((resolve, reject) => {
    const call = new UnaryCall(resolve, reject, options);
    const stream = connection.open(block, call);
    call.stopTimer = connection.clock.every(timeoutMs, () => {
      const sentence = `no response within ${timeoutMs} ms`;
      stream.cancel(new GrpcError(grpcCodes.deadlineExceeded, sentence));
    });
    stream.send(withLengthPrefix(message), true);
  });
}

class UnaryCall implements StreamListener {
  stopTimer: Cancel | undefined;
  readonly #resolve: (answer: Buffer) => void;
  readonly #reject: (error: GrpcError) => void;
  readonly #reader: MessageReader;
  readonly #status = new CallStatus();
  readonly #options: UnaryCallOptions;
  #answer: Buffer | undefined;
  #readBytes = 0;

  constructor(
    resolve: (answer: Buffer) => void,
    reject: (error: GrpcError) => void,
    options: UnaryCallOptions,
  ) {
    this.#options = options;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#reader = new MessageReader(options.answerBytesMax);
  }

  headers(headers: ResponseHeaders): void {
    this.#status.read(headers);
  }

  data(bytes: Buffer, stream: ClientStream): void {
    const hasPartialMessage = this.#reader.held > 0;
    // Copy a message that arrived in one piece, since the connection reuses the buffer behind
    // `bytes`.
    for (const message of this.#messagesIn(bytes))
      this.#answer = hasPartialMessage ? message : Buffer.from(message);
    this.#reserve(this.#reader.expected);
    stream.consumed(bytes.length);
  }

  /**
   * Reserves budget for a large read response.
   * @throws GrpcError, which ends the call, if other large responses have used it up.
   */
  #reserve(bytes: number): void {
    const { reads, answerBytesMax } = this.#options;
    if (reads === undefined || this.#readBytes > 0 || bytes < largeBytes) return;
    if (reads.bytes + bytes > answerBytesMax)
      throw new GrpcError(grpcCodes.resourceExhausted, 'etcdserver: too many requests');
    this.#readBytes = bytes;
    reads.bytes += bytes;
  }

  #messagesIn(bytes: Buffer): readonly Buffer[] {
    try {
      return this.#reader.push(bytes);
    } catch (error) {
      const isTooLarge = error instanceof GrpcError && error.code === grpcCodes.resourceExhausted;
      throw isTooLarge ? new AnswerTooLargeError(error.code, error.message) : error;
    }
  }

  closed(failure: GrpcError | undefined): void {
    this.stopTimer?.();
    if (this.#options.reads !== undefined) this.#options.reads.bytes -= this.#readBytes;
    const error = failure ?? this.#status.error;
    if (error !== undefined) this.#reject(error);
    else if (this.#answer !== undefined) this.#resolve(this.#answer);
    else this.#reject(new GrpcError(grpcCodes.internal, 'the server sent no response'));
  }
}
