import { errorCodes } from '../../../etcd/http2/frames.ts';
import { grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import type { KeptReply } from '../../large-responses.ts';
import { pieceBytes } from '../../write-pieces.ts';
import { encodeAnswer } from './codec.ts';
import { type IncrementalEncoder, incrementalOf } from './encoded-response.ts';
import { type CallConnection, GrpcCall, okTrailers, responseHead } from './grpc-call.ts';
import type { Method } from './method-handlers.ts';

/** Below this size, the response to a write doesn't wait for its connection's large ranges. */
const urgentBytesMax = 4 * 1024 * 1024;

export class UnaryCall extends GrpcCall {
  /** The deferred write of the response, while it is waiting for send quota. */
  #deferredWrite: (() => void) | undefined;
  #quota = this.host.smallQuota;
  #kept: KeptReply | undefined;
  #reservedBytes = 0;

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

  override get blockingConnection(): CallConnection | undefined {
    return this.#kept?.blocksReads() === true ? this.host : undefined;
  }

  protected override flush(): void {}

  protected override release(): void {
    if (this.#deferredWrite !== undefined) this.#quota.forget(this.#deferredWrite);
    this.#deferredWrite = undefined;
    this.#kept?.close();
    if (this.#reservedBytes > 0) this.#quota.reserve(-this.#reservedBytes);
    this.#reservedBytes = 0;
  }

  override fail(thrown: unknown): void {
    if (this.isOver) return;
    super.fail(thrown);
    this.release();
  }

  #answer(method: Method, answer: unknown): void {
    if (this.isOver) return;
    const weight = incrementalOf(answer)?.weight;
    if (weight !== undefined) {
      try {
        this.#kept = this.host.setup.large.keep(weight, this);
      } catch (error) {
        return this.fail(error);
      }
      if (weight.isRead || weight.encodedBytes >= urgentBytesMax) this.#quota = this.host.sendQuota;
    }
    if (this.#quota.isFree) return this.#write(method, answer);
    this.#deferredWrite = () => this.#write(method, answer);
    this.#quota.whenFree(this.#deferredWrite);
  }

  #write(method: Method, answer: unknown): void {
    this.#deferredWrite = undefined;
    // Check the stream too: when a connection closes, the first stream to close releases quota and
    // wakes calls that don't know yet.
    if (this.isOver || this.stream.isOver) return;
    const large = incrementalOf(answer);
    if (large === undefined) this.#writeWhole(method, answer);
    else this.#writeInParts(large);
  }

  #writeInParts(answer: IncrementalEncoder): void {
    this.#reservedBytes = answer.weight.encodedBytes;
    this.#quota.reserve(this.#reservedBytes);
    this.#kept?.send(answer.frame(), {
      write: (buffers, taken, isLast) => {
        // From here on, neither the deadline nor a shutdown replaces the response with an error.
        this.over(grpcCodes.ok);
        let left = buffers.reduce((sum, { length }) => sum + length, 0);
        for (const buffer of buffers) {
          this.#send(buffer, (bytes) => {
            left -= bytes;
            if (left === 0) taken();
          });
        }
        if (isLast) this.stream.end(okTrailers);
      },
      abort: (thrown) => {
        this.host.setup.failure(thrown, this);
        this.stream.reset(errorCodes.cancel);
      },
    });
  }

  #writeWhole(method: Method, answer: unknown): void {
    let frame: Buffer;
    try {
      frame = encodeAnswer(method.output, answer);
    } catch (error) {
      this.fail(error);
      return;
    }
    this.over(grpcCodes.ok);
    const { unsent } = this.host;
    unsent.add(frame.length);
    this.#send(frame, (bytes) => unsent.release(bytes));
    this.stream.end(okTrailers);
  }

  #send(bytes: Buffer, taken: (bytes: number) => void): void {
    const quota = this.#quota;
    this.host.setup.counts.sentBytes += bytes.length;
    quota.hold(bytes.length, performance.now());
    this.stream.respond(responseHead);
    this.stream.writePieces(bytes, pieceBytes, (count) => {
      taken(count);
      quota.release(count, performance.now());
    });
  }
}
