import { MessageReader, prefixBytes, writePrefix } from '../../../etcd/messages/grpc-framing.ts';
import { grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { GrowableBuffer } from '../../../io/growable-buffer.ts';
import { SendBudgetShare } from '../../send-budget.ts';
import { pieceBytes } from '../../write-pieces.ts';
import { decodeRequest, encodeAnswer } from './codec.ts';
import { joinFrames, sizeOf } from './encoded-response.ts';
import { GrpcCall, okTrailers, responseHead } from './grpc-call.ts';
import type { Method, RequestHandler, ResponseSink } from './method-handlers.ts';

/** Unread response bytes above which a call pauses. */
const unreadBytesMax = 64 * 1024;

/** A server-streaming or bidirectional call. */
export class StreamedCall extends GrpcCall {
  /** Responses to send at the end of this event loop iteration. */
  #unsent: Buffer[] = [];
  /** Response bytes that the client has not read yet. */
  #unreadBytes = 0;
  readonly #share = new SendBudgetShare(this.host.unsent);
  readonly #onWritable = new Set<() => void>();
  /** The incoming requests of a bidirectional call; undefined for a server-streaming call. */
  #requests: RequestStream | undefined;
  /** What a bidirectional call receives while its token is verified. Flow control limits it. */
  #early: Received | undefined;

  protected override begin(method: Method & { kind: 'streaming' | 'duplex' }): void {
    if (method.kind === 'duplex') {
      const received = { unread: new GrowableBuffer(), hasEnded: false };
      this.#early = received;
      this.whenVerified(() => {
        this.#early = undefined;
        this.#runDuplex(method, received);
      });
    } else {
      this.takeOne(method, (request) => {
        this.#runStreaming(method, request).catch((error: unknown) => this.fail(error));
      });
    }
  }

  override data(bytes: Buffer): void {
    if (this.#early !== undefined) return this.#early.unread.add(bytes);
    if (this.#requests === undefined) return super.data(bytes);
    this.#requests.unread.add(bytes);
    this.#read(this.#requests);
  }

  override ended(): void {
    if (this.#early !== undefined) this.#early.hasEnded = true;
    if (this.#requests === undefined) return super.ended();
    this.#requests.hasEnded = true;
    this.#read(this.#requests);
  }

  protected override release(): void {
    for (const go of this.#onWritable) go();
    this.#requests?.handler.closed();
  }

  async #runStreaming(method: Method & { kind: 'streaming' }, request: never): Promise<void> {
    for await (const answer of method.run(request, this)) {
      await this.host.unsent.capacity(sizeOf(answer));
      // Leaving the loop also ends the generator.
      if (this.isOver) return;
      if (!this.#send(encodeAnswer(method.output, answer))) await this.#waitForDrain();
    }
    this.#end();
  }

  #runDuplex(method: Method & { kind: 'duplex' }, { unread, hasEnded }: Received): void {
    const resume = (): void => answers.onWritable();
    const answers: ResponseSink<unknown> = {
      canSend: () => this.#canSend && this.host.unsent.canSend(resume),
      onWritable: () => {},
      send: (answer) => {
        try {
          this.#send(encodeAnswer(method.output, answer));
        } catch (error) {
          this.fail(error);
        }
      },
      sendEncoded: (...parts) => this.#sendParts(parts),
      end: (error) => (error === undefined ? this.#end() : this.fail(error)),
    };
    this.#onWritable.add(resume);
    this.#requests = {
      method,
      handler: method.run(this, answers),
      reader: new MessageReader(this.host.setup.requestBytesMax),
      unread,
      hasEnded,
      isBusy: false,
    };
    // Send the headers now, since a client may wait for them before sending a request.
    this.stream.respond(responseHead);
    if (unread.length > 0 || hasEnded) this.#read(this.#requests);
  }

  #read(requests: RequestStream): void {
    if (requests.isBusy) return;
    requests.isBusy = true;
    this.#pump(requests).catch((error: unknown) => this.fail(error));
  }

  /** Passes the received requests to the handler, one at a time. */
  async #pump(requests: RequestStream): Promise<void> {
    const { method, handler, reader, unread } = requests;
    const { counts } = this.host.setup;
    // Stop once the call is over, since receive quota reserved after that would never be released.
    while (unread.length > 0 && !this.isOver) {
      const bytes = unread.take();
      const messages = reader.push(bytes);
      this.hold(reader.held);
      for (const message of messages) {
        // Handle no further request until the client has read its responses.
        await this.#waitForDrain();
        if (this.isOver) return;
        counts.receivedBytes += message.length;
        await handler.take(decodeRequest(method.input, message, this.host.setup.limits));
      }
      this.stream.consumed(bytes.length);
    }
    requests.isBusy = false;
    if (requests.hasEnded && !this.isOver) handler.ended();
  }

  /** Resolves when more responses can be sent, or when the call is over. */
  #waitForDrain(): Promise<void> {
    if (this.isOver || this.#canSend) return Promise.resolve();
    return new Promise((resolve) => {
      const go = (): void => {
        this.#onWritable.delete(go);
        resolve();
      };
      this.#onWritable.add(go);
    });
  }

  /** Queues a response. Returns false if the client must catch up before more are sent. */
  #send(frame: Buffer): boolean {
    if (this.isOver) return false;
    this.#add(frame);
    return this.#canSend;
  }

  /** Sends a message given in parts, which {@link flush} concatenates. */
  #sendParts(parts: readonly Buffer[]): void {
    if (this.isOver) return;
    const prefix = Buffer.allocUnsafe(prefixBytes);
    let length = 0;
    for (const part of parts) length += part.length;
    writePrefix(prefix, length);
    this.#add(prefix);
    for (const part of parts) this.#add(part);
  }

  #add(bytes: Buffer): void {
    if (this.#unsent.length === 0) queueMicrotask(() => this.flush());
    this.#unsent.push(bytes);
    this.#unreadBytes += bytes.length;
    this.#share.change(bytes.length);
    this.host.sendQuota.hold(bytes.length, performance.now());
  }

  get #canSend(): boolean {
    return this.#unreadBytes < (this.host.unsent.isUsedUp ? 1 : unreadBytesMax);
  }

  /**
   * Sends all queued responses in one HTTP/2 frame: a frame costs as much as a hundred small
   * responses.
   */
  protected override flush(): void {
    const frames = this.#unsent;
    if (frames.length === 0) return;
    this.#unsent = [];
    this.stream.respond(responseHead);
    const all = joinFrames(frames);
    this.host.setup.counts.sentBytes += all.length;
    this.stream.writePieces(all, pieceBytes, (taken) => {
      this.#unreadBytes -= taken;
      this.#share.change(-taken);
      this.host.sendQuota.release(taken, performance.now());
      if (this.#canSend) for (const go of this.#onWritable) go();
    });
  }

  #end(): void {
    if (this.isOver) return;
    this.flush();
    this.over(grpcCodes.ok);
    this.stream.respond(responseHead);
    this.stream.end(okTrailers);
  }
}

interface Received {
  readonly unread: GrowableBuffer;
  hasEnded: boolean;
}

/** The requests of a bidirectional stream, and their handler. */
interface RequestStream extends Received {
  readonly method: Method;
  readonly handler: RequestHandler<never>;
  readonly reader: MessageReader;
  /** Whether a request is being handled; the next request waits. */
  isBusy: boolean;
}
