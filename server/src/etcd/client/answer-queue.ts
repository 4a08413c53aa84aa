import type { ResponseHeaders } from '../http2/header-list.ts';
import { MessageReader } from '../messages/message-reader.ts';
import type { GrpcError } from '../messages/status.ts';
import { CallStatus } from './call-status.ts';
import type { ClientStream, StreamListener } from './client-stream.ts';

/** The responses of a call that its reader has not taken yet. The receive window of the stream limits them. */
export class AnswerQueue implements StreamListener {
  readonly #reader: MessageReader;
  readonly #status = new CallStatus();
  #messages: Uint8Array[] = [];
  /** Bytes that the server may send again when the reader needs more. */
  #bytes = 0;
  #failure: GrpcError | undefined;
  #isClosed = false;
  #wake: (() => void) | undefined;

  constructor(answerBytesMax: number) {
    this.#reader = new MessageReader(answerBytesMax);
  }

  /** Undefined if the call succeeded. */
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

  /** Resolves with the next encoded responses; with none if the call has ended. */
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
