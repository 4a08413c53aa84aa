import { RequestError } from '@lockstep/client/internal/protocol';
import { grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { largeBytes } from '../../send-budget.ts';
import { encodeAnswer } from './codec.ts';
import { EncodedResponse } from './encoded-response.ts';
import { GrpcCall, okTrailers, responseHead } from './grpc-call.ts';
import type { Method } from './method-handlers.ts';

/**
 * Responses are written in chunks of this size. Each completed write shows that the client is
 * reading.
 */
const chunkBytes = 256 * 1024;

export class UnaryCall extends GrpcCall {
  /** The deferred write of the response, while it is waiting for send quota. */
  #deferredWrite: (() => void) | undefined;
  #quota = this.host.smallQuota;
  /** The bytes that this call has added to `waitingReplies`. */
  #waitingBytes = 0;

  protected override begin(method: Method & { kind: 'unary' }): void {
    this.takeOne(method, (request) => {
      const answer = method.run(request, this);
      if (answer instanceof Promise) {
        answer.then(
          (settled) => this.#answer(method, settled),
          (error: unknown) => this.fail(error),
        );
      } else this.#answer(method, answer);
    });
  }

  protected override flush(): void {}

  protected override release(): void {
    if (this.#deferredWrite !== undefined) this.#quota.forget(this.#deferredWrite);
    this.#deferredWrite = undefined;
    this.#setWaitingBytes(0);
  }

  #setWaitingBytes(bytes: number): void {
    const { waitingReplies } = this.host.setup;
    if (waitingReplies !== undefined) waitingReplies.bytes += bytes - this.#waitingBytes;
    this.#waitingBytes = bytes;
  }

  #answer(method: Method, answer: unknown): void {
    if (this.isOver) return;
    const { sendQuota, setup } = this.host;
    const bytes = answer instanceof EncodedResponse ? answer.size : 0;
    const kept = setup.waitingReplies?.bytes ?? 0;
    const isFull =
      !sendQuota.isOpen ||
      (bytes >= largeBytes && kept > 0 && kept + bytes > sendQuota.all.bytesMax);
    // When the buffers are full, reject only Range. Other methods either have small responses or
    // have already changed keys and must not be retried.
    if (method.name === 'Range' && isFull) {
      this.fail(new RequestError('too_many_requests'));
      return;
    }
    if (bytes >= largeBytes) {
      this.#quota = sendQuota;
      this.#setWaitingBytes(bytes);
    }
    if (answer instanceof EncodedResponse && answer.incremental !== undefined) {
      this.#sendLarge(method, answer).catch((error: unknown) => this.fail(error));
    } else this.#send(method, answer);
  }

  async #sendLarge(method: Method, answer: EncodedResponse): Promise<void> {
    await this.host.sendQuota.all.capacity(answer.size);
    if (!this.isOver) this.#send(method, answer);
  }

  #send(method: Method, answer: unknown): void {
    const sendQuota = this.#quota;
    if (sendQuota.isFree) {
      this.#write(method, answer);
      return;
    }
    this.#deferredWrite = () => this.#write(method, answer);
    sendQuota.whenFree(this.#deferredWrite);
  }

  #write(method: Method, answer: unknown): void {
    this.#deferredWrite = undefined;
    // Check the stream too: when a connection closes, the first stream to close releases quota and
    // wakes calls that don't know yet.
    if (this.isOver || this.stream.isOver) return;
    if (answer instanceof EncodedResponse && answer.incremental !== undefined) {
      void this.#writeLarge(method, answer);
    } else this.#writeNow(method, answer);
  }

  async #writeLarge(method: Method, answer: EncodedResponse): Promise<void> {
    const sendQuota = this.#quota;
    // Reserve quota while encoding, so that the connection's other responses wait to be encoded.
    sendQuota.hold(answer.size, performance.now());
    try {
      await answer.prepare();
      if (!this.isOver && !this.stream.isOver) this.#writeNow(method, answer);
    } catch (error) {
      this.fail(error);
    } finally {
      sendQuota.release(answer.size, performance.now());
    }
  }

  #writeNow(method: Method, answer: unknown): void {
    let frame: Buffer;
    try {
      frame = encodeAnswer(method.output, answer);
    } catch (error) {
      this.fail(error);
      return;
    }
    this.over(grpcCodes.ok);
    this.host.setup.counts.sentBytes += frame.length;
    this.#setWaitingBytes(0);
    const sendQuota = this.#quota;
    sendQuota.hold(frame.length, performance.now());
    this.stream.respond(responseHead);
    this.stream.writePieces(frame, chunkBytes, (taken) =>
      sendQuota.release(taken, performance.now()),
    );
    this.stream.end(okTrailers);
  }
}
