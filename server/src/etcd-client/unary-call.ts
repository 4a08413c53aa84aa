import { MessageReader } from '../api/etcd/grpc/message-reader.ts';
import { GrpcError, grpcCodes } from '../api/etcd/grpc/status.ts';
import type { ResponseHeaders } from '../api/http2/header-list.ts';
import type { Cancel } from '../ports.ts';
import { AnswerTooLargeError, CallStatus } from './call-status.ts';
import type { ClientConnection } from './client-connection.ts';
import type { ClientStream, StreamListener } from './client-stream.ts';
import { withPrefix } from './messages.ts';

export interface UnaryCallOptions {
  readonly timeoutMs: number;
  readonly answerBytesMax: number;
}

/**
 * Sends an encoded request and resolves with the encoded response.
 * @param block the encoded headers.
 * @throws GrpcError (rejects) with the status, or `deadlineExceeded` after the timeout.
 */
export function callUnary(
  connection: ClientConnection,
  block: Buffer,
  message: Uint8Array,
  { timeoutMs, answerBytesMax }: UnaryCallOptions,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const call = new UnaryCall(resolve, reject, answerBytesMax);
    const stream = connection.open(block, call);
    call.stopTimer = connection.clock.every(timeoutMs, () => {
      const sentence = `no answer within ${timeoutMs} ms`;
      stream.cancel(new GrpcError(grpcCodes.deadlineExceeded, sentence));
    });
    stream.send(withPrefix(message), true);
  });
}

class UnaryCall implements StreamListener {
  stopTimer: Cancel | undefined;
  readonly #resolve: (answer: Buffer) => void;
  readonly #reject: (error: GrpcError) => void;
  readonly #reader: MessageReader;
  readonly #status = new CallStatus();
  #answer: Buffer | undefined;

  constructor(
    resolve: (answer: Buffer) => void,
    reject: (error: GrpcError) => void,
    answerBytesMax: number,
  ) {
    this.#resolve = resolve;
    this.#reject = reject;
    this.#reader = new MessageReader(answerBytesMax);
  }

  headers(headers: ResponseHeaders): void {
    this.#status.read(headers);
  }

  data(bytes: Buffer, stream: ClientStream): void {
    // Copied, because the reader reuses its buffer.
    for (const message of this.#messagesIn(bytes)) this.#answer = Buffer.from(message);
    stream.consumed(bytes.length);
  }

  #messagesIn(bytes: Buffer): readonly Uint8Array[] {
    try {
      return this.#reader.push(bytes);
    } catch (error) {
      const isTooLarge = error instanceof GrpcError && error.code === grpcCodes.resourceExhausted;
      throw isTooLarge ? new AnswerTooLargeError(error.code, error.message) : error;
    }
  }

  closed(failure: GrpcError | undefined): void {
    this.stopTimer?.();
    const error = failure ?? this.#status.error;
    if (error !== undefined) this.#reject(error);
    else if (this.#answer !== undefined) this.#resolve(this.#answer);
    else this.#reject(new GrpcError(grpcCodes.internal, 'the server sent no response'));
  }
}
