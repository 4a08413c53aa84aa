import { RequestError } from '@lockstep/client/internal/protocol';
import { errorCodes } from '../../../etcd/http2/frames.ts';
import { grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import type { KeptReply } from '../../kept-replies.ts';
import { largeBytes } from '../../send-budget.ts';
import { pieceBytes, sendPieces } from '../../send-pieces.ts';
import { encodeAnswer } from './codec.ts';
import { EncodedResponse, type IncrementalEncoder, sizeOf } from './encoded-response.ts';
import { GrpcCall, okTrailers, responseHead } from './grpc-call.ts';
import { type Method, mayBeRefused, mustWait } from './method-handlers.ts';

export class UnaryCall extends GrpcCall {
  /** The deferred write of the response, while it is waiting for send quota. */
  #deferredWrite: (() => void) | undefined;
  #quota = this.host.smallQuota;
  /** The bytes that this call has added to `waitingReplies`. */
  #waitingBytes = 0;
  #request: unknown;
  #kept: KeptReply | undefined;

  protected override begin(method: Method & { kind: 'unary' }): void {
    this.takeOne(method, (request) => {
      this.#request = request;
      this.#run(method);
    });
  }

  #run(method: Method & { kind: 'unary' }): void {
    const answer = method.run(this.#request as never, this);
    if (answer instanceof Promise) {
      answer.then(
        (settled) => this.#answer(method, settled),
        (error: unknown) => this.fail(error),
      );
    } else this.#answer(method, answer);
  }

  async #runAgainLater(method: Method & { kind: 'unary' }, size: number): Promise<void> {
    this.#setWaitingBytes(0);
    try {
      this.#kept = await this.host.sendQuota.all.replies.whenRoom(size, this.signal);
      if (this.isOver) this.#kept.release();
      else this.#run(method);
    } catch (error) {
      this.fail(error);
    }
  }

  protected override flush(): void {}

  protected override release(): void {
    if (this.#deferredWrite !== undefined) this.#quota.forget(this.#deferredWrite);
    this.#deferredWrite = undefined;
    this.#setWaitingBytes(0);
    this.#kept?.release();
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
      const isFull = sendQuota.all.isUsedUp || (kept > 0 && kept + bytes > sendQuota.all.bytesMax);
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
    const large = answer instanceof EncodedResponse ? answer.incremental : undefined;
    if (large === undefined) this.#writeNow(method, answer);
    else if (this.#kept === undefined && mustWait(method, large.size, this.#quota.all))
      void this.#runAgainLater(method as Method & { kind: 'unary' }, large.size);
    else void this.#writeLarge(large);
  }

  async #writeLarge(answer: IncrementalEncoder): Promise<void> {
    const [{ stream }, quota] = [this, this.#quota];
    this.#kept ??= quota.all.replies.keep(answer.size);
    const kept = this.#kept;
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
          kept.sent(piece.length);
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
      kept.release();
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
