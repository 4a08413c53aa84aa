import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { GrpcError, grpcCodes } from '../messages/status.ts';
import { AnswerQueue } from './answer-queue.ts';
import type { ClientConnection } from './client-connection.ts';
import type { ClientStream } from './client-stream.ts';
import { decodeAnswer, encodeRequest, withPrefix } from './messages.ts';

export interface EtcdStreamOptions {
  /** The encoded headers. */
  readonly block: Buffer;
  readonly answerBytesMax: number;
  /** Called if the call fails. */
  readonly failed: (error: GrpcError) => void;
}

/** A call. Requests are sent at once; responses are read only as fast as the caller consumes them. */
export class EtcdStream<Method extends DescMethod> {
  readonly #method: Method;
  readonly #answers: AnswerQueue;
  readonly #stream: ClientStream;
  readonly #failed: (error: GrpcError) => void;
  #isCancelled = false;

  /** @throws NotSentError if the connection is closed. */
  constructor(method: Method, connection: ClientConnection, options: EtcdStreamOptions) {
    this.#method = method;
    this.#answers = new AnswerQueue(options.answerBytesMax);
    this.#stream = connection.open(options.block, this.#answers, true);
    this.#failed = options.failed;
  }

  send(request: MessageInitShape<Method['input']>): void {
    this.#stream.send(withPrefix(encodeRequest(this.#method, request)));
  }

  /** Half-closes the stream: no more requests, but responses still arrive. */
  end(): void {
    this.#stream.end();
  }

  /** Cancels the call but keeps the connection. */
  cancel(): void {
    this.#isCancelled = true;
    this.#reset();
  }

  #reset(): void {
    this.#stream.cancel(new GrpcError(grpcCodes.unavailable, 'the call was cancelled'));
  }

  /** Fails the call, notifies the client and returns the error. */
  fail(error: GrpcError): GrpcError {
    this.#reset();
    this.#failed(error);
    return error;
  }

  /**
   * Yields the responses until the call succeeds.
   * @throws GrpcError with the server's status; `unavailable` if the connection was lost.
   */
  async *answers(): AsyncGenerator<MessageShape<Method['output']>, void> {
    try {
      for (;;) {
        const messages = await this.#answers.take(this.#stream);
        if (messages.length === 0) break;
        for (const message of messages) {
          if (!this.#isCancelled) yield decodeAnswer(this.#method, message);
        }
      }
    } finally {
      // Does nothing if the call has ended.
      this.#reset();
    }
    const { error } = this.#answers;
    if (error === undefined) return;
    throw this.#isCancelled ? error : this.fail(error);
  }
}
