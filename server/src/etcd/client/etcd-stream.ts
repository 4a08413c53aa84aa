import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { ResponseHeaders } from '../http2/header-list.ts';
import { MessageReader } from '../messages/grpc-framing.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';
import { CallStatus } from './call-status.ts';
import type { ClientConnection } from './client-connection.ts';
import type { ClientStream, StreamListener } from './client-stream.ts';
import { decodeAnswer, encodeRequest, withLengthPrefix } from './message-codec.ts';

/**
 * Buffers a streaming call's responses until they are read. The stream's receive window bounds the
 * buffer.
 */
export class AnswerQueue implements StreamListener {
  readonly #reader: MessageReader;
  readonly #status = new CallStatus();
  #messages: Uint8Array[] = [];
  /** Bytes to return to the flow-control window when the reader asks for more. */
  #bytes = 0;
  #failure: GrpcError | undefined;
  #isClosed = false;
  #wake: (() => void) | undefined;

  constructor(answerBytesMax: number) {
    this.#reader = new MessageReader(answerBytesMax);
  }

  /** The call's error, or undefined if it succeeded. */
  get error(): GrpcError | undefined {
    return this.#failure ?? this.#status.error;
  }

  headers(headers: ResponseHeaders): void {
    this.#status.read(headers);
  }

  data(bytes: Buffer): void {
    this.#bytes += bytes.length;
    // Copied, because the reader reuses its buffer.
    for (const message of this.#reader.push(bytes)) this.#messages.push(new Uint8Array(message));
    this.#wake?.();
  }

  closed(error: GrpcError | undefined): void {
    this.#failure = error;
    this.#isClosed = true;
    this.#wake?.();
  }

  /** Resolves with the next encoded responses, or with an empty array once the call has ended. */
  async take(stream: ClientStream): Promise<readonly Uint8Array[]> {
    while (this.#messages.length === 0 && !this.#isClosed) {
      const bytes = this.#bytes;
      this.#bytes = 0;
      stream.consumed(bytes);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const messages = this.#messages;
    this.#messages = [];
    return messages;
  }
}

export interface EtcdStreamOptions {
  /** The encoded headers. */
  readonly block: Buffer;
  readonly answerBytesMax: number;
  /** Called if the call fails. */
  readonly failed: (error: GrpcError) => void;
}

/**
 * A streaming call. Requests are sent immediately; responses are read only as fast as the caller
 * consumes them.
 */
export class EtcdStream<Method extends DescMethod> {
  readonly #method: Method;
  readonly #answers: AnswerQueue;
  readonly #stream: ClientStream;
  readonly #failed: (error: GrpcError) => void;
  #isCanceled = false;

  /** @throws NotSentError if the connection is closed. */
  constructor(method: Method, connection: ClientConnection, options: EtcdStreamOptions) {
    this.#method = method;
    this.#answers = new AnswerQueue(options.answerBytesMax);
    this.#stream = connection.open(options.block, this.#answers, true);
    this.#failed = options.failed;
  }

  send(request: MessageInitShape<Method['input']>): void {
    this.#stream.send(withLengthPrefix(encodeRequest(this.#method, request)));
  }

  /** Half-closes the stream: no more requests, but responses still arrive. */
  end(): void {
    this.#stream.end();
  }

  /** Cancels the call but keeps the connection. */
  cancel(): void {
    this.#isCanceled = true;
    this.#reset();
  }

  #reset(): void {
    this.#stream.cancel(new GrpcError(grpcCodes.unavailable, 'the call was canceled'));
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
          if (!this.#isCanceled) yield decodeAnswer(this.#method, message);
        }
      }
    } finally {
      // Cancel the call if the consumer stopped early. This is a no-op if it has already ended.
      this.#reset();
    }
    const { error } = this.#answers;
    if (error === undefined) return;
    throw this.#isCanceled ? error : this.fail(error);
  }
}
