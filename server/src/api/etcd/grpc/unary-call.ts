import { RequestError } from '@lockstep/client/internal/protocol';
import { errorCodes } from '../../../etcd/http2/frames.ts';
import { grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { largeBytes } from '../../send-budget.ts';
import { pieceBytes, sendPieces } from '../../send-pieces.ts';
import { encodeAnswer } from './codec.ts';
import { EncodedResponse, type IncrementalEncoder, sizeOf } from './encoded-response.ts';
import { GrpcCall, okTrailers, responseHead } from './grpc-call.ts';
import { type Method, mayBeRefused } from './method-handlers.ts';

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
    const bytes = sizeOf(answer);
    if (bytes >= largeBytes) {
      const kept = setup.waitingReplies?.bytes ?? 0;
      const isFull = sendQuota.all.isBusy || (kept > 0 && kept + bytes > sendQuota.all.bytesMax);
      if (isFull && mayBeRefused(method)) return this.fail(new RequestError('too_many_requests'));
      this.#quota = sendQuota;
      this.#setWaitingBytes(bytes);
    }
    this.#send(method, answer);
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
      void this.#writeLarge(answer.incremental);
    } else this.#writeNow(method, answer);
  }

  async #writeLarge(answer: IncrementalEncoder): Promise<void> {
    const [{ stream }, quota] = [this, this.#quota];
    const release = quota.all.keep(answer.size);
    quota.beginStreaming();
    this.#setWaitingBytes(0);
    // From here on, neither the deadline nor a shutdown replaces the response with an error.
    this.over(grpcCodes.ok);
    stream.respond(responseHead);
    try {
      await sendPieces(answer.frame(), quota.all, {
        isGone: () => stream.isOver,
        write: (piece, taken) => {
          this.host.setup.counts.sentBytes += piece.length;
          quota.hold(piece.length, performance.now());
          stream.write(piece, () => {
            quota.release(piece.length, performance.now());
            taken();
          });
        },
      });
      stream.end(okTrailers);
    } catch (error) {
      this.host.setup.failure(error, this);
      stream.reset(errorCodes.cancel);
    } finally {
      release();
      quota.endStreaming();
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
    this.stream.writePieces(frame, pieceBytes, (taken) =>
      sendQuota.release(taken, performance.now()),
    );
    this.stream.end(okTrailers);
  }
}
