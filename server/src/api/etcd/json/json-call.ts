import { messageOf } from '@lockstep/client/internal/base';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import type { Verification } from '../../../io-interfaces.ts';
import type { Caller } from '../../../service/caller.ts';
import type { RequestLimits } from '../../../service/request-validation.ts';
import type { KeptReply, LargeResponses } from '../../large-responses.ts';
import type { SendBudget } from '../../send-budget.ts';
import type { CallCounts, CallRecorder } from '../grpc/call-counts.ts';
import { timeoutMsOf } from '../grpc/deadline.ts';
import { type IncrementalEncoder, incrementalOf, sizeOf } from '../grpc/encoded-response.ts';
import type { Call, Method, RequestHandler, ResponseSink } from '../grpc/method-handlers.ts';
import { decodeJson, encodeJson, jsonOfBytes } from './json-codec.ts';

export interface CallSink {
  /** False while the client must read responses before more are written. */
  readonly canSend: boolean;
  /** Sends the only response of a unary call. */
  answer(json: string): void;
  /** Sends a part of that response instead. */
  answerPart(part: Buffer, taken: () => void, isLast: boolean): void;
  /** Cuts the connection, because a response that has begun cannot be completed. */
  terminate(): void;
  /** Sends one response of a stream. */
  result(json: string): void;
  end(): void;
  fail(error: GrpcError): void;
}

export interface JsonCallSetup {
  /** The unread bytes of all clients. */
  readonly unread: SendBudget;
  readonly large: LargeResponses;
  readonly limits: RequestLimits;
  /** Checks the signature of the call's token, if `callerOf` needs that. Never rejects. */
  verify(call: Call): Verification | Promise<Verification> | undefined;
  /** Identifies the caller. @throws RequestError for an invalid token. */
  callerOf(call: Call, verification: Verification | undefined): Caller;
  readonly metadata: (name: string) => string | undefined;
  readonly address: string | undefined;
  failure(thrown: unknown): GrpcError;
  readonly counts: CallCounts;
}

/**
 * Runs one gRPC method with JSON messages, over HTTP or a WebSocket. Never throws; errors go to
 * {@link CallSink.fail}.
 */
export class JsonCall implements Call {
  readonly metadata: (name: string) => string | undefined;
  readonly #method: Method;
  readonly #setup: JsonCallSetup;
  readonly #sink: CallSink;
  readonly #recorder: CallRecorder;
  #requests: RequestHandler<never> | undefined;
  #answers: ResponseSink<unknown> | undefined;
  #abort: AbortController | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #onWritable: (() => void)[] = [];
  #kept: KeptReply | undefined;
  #hasRun = false;
  #isOver = false;
  #caller: Caller | undefined;
  #verification: Verification | undefined;
  /** Resolves when the token is verified; undefined if the call didn't have to wait. */
  #verifying: Promise<void> | undefined;

  constructor(method: Method, setup: JsonCallSetup, sink: CallSink) {
    this.#method = method;
    this.#setup = setup;
    this.#sink = sink;
    this.metadata = setup.metadata;
    this.#recorder = setup.counts.start(method);
  }

  get caller(): Caller {
    this.#caller ??= this.#setup.callerOf(this, this.#verification);
    return this.#caller;
  }

  get address(): string | undefined {
    return this.#setup.address;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get blocksReads(): boolean {
    return this.#kept?.blocksReads() === true;
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.#isOver) this.#abort.abort();
    return this.#abort.signal;
  }

  /** Starts the call. Must be called once, before the other methods. */
  begin(): void {
    try {
      const ms = timeoutMs(this.metadata('grpc-timeout'));
      if (ms !== undefined) this.#deadline = setTimeout(() => this.fail(deadlineError()), ms);
      const start = (verification: Verification | undefined): void => {
        this.#verification = verification;
        if (this.#method.kind === 'duplex' && !this.#isOver) this.#runDuplex(this.#method);
      };
      const verification = this.#setup.verify(this);
      if (verification instanceof Promise) {
        this.#verifying = verification.then(start).catch((error: unknown) => this.fail(error));
      } else start(verification);
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Handles one request. Resolves when the next request may be passed. A unary call ignores further
   * requests.
   */
  async take(text: string): Promise<void> {
    if (this.#verifying !== undefined) await this.#verifying;
    if (this.#isOver) return;
    try {
      const method = this.#method;
      this.#setup.counts.receivedBytes += text.length;
      if (method.kind === 'duplex') {
        // Handle no further request until the client has read its responses.
        if (!this.#sink.canSend) await this.#waitForDrain();
        await this.#requests?.take(decodeJson(method.input, text, this.#setup.limits));
      } else if (!this.#hasRun) {
        this.#hasRun = true;
        const request = decodeJson(method.input, text, this.#setup.limits);
        if (method.kind === 'unary') this.#answer(await method.run(request, this));
        else await this.#runStreaming(method, request);
      }
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Called after the last request. A unary call without a request runs with an empty message, as in
   * etcd.
   */
  async ended(): Promise<void> {
    if (this.#method.kind !== 'duplex') return this.take('{}');
    if (this.#verifying !== undefined) await this.#verifying;
    if (!this.#isOver) this.#requests?.ended();
  }

  closed(): void {
    this.#finish(grpcCodes.canceled);
    this.#kept?.close();
  }

  /** Called when {@link CallSink.canSend} is true again. */
  drained(): void {
    for (const go of this.#onWritable.splice(0)) go();
    if (!this.#isOver) this.#answers?.onWritable();
  }

  fail(thrown: unknown): void {
    if (this.#isOver) return;
    const error = thrown instanceof GrpcError ? thrown : this.#setup.failure(thrown);
    this.#finish(error.code);
    this.#kept?.close();
    this.#sink.fail(error);
  }

  #finish(code: number): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#recorder.ended(code);
    clearTimeout(this.#deadline);
    this.#abort?.abort();
    this.#requests?.closed();
    for (const go of this.#onWritable.splice(0)) go();
  }

  #answer(answer: unknown): void {
    if (this.#isOver) return;
    const large = incrementalOf(answer);
    if (large !== undefined) return this.#answerInParts(large);
    const json = encodeJson(this.#method.output, answer);
    this.#finish(grpcCodes.ok);
    this.#setup.counts.sentBytes += json.length;
    this.#sink.answer(json);
  }

  #answerInParts(answer: IncrementalEncoder): void {
    // Base64 takes four bytes for three.
    const encodedBytes = Math.ceil((answer.weight.encodedBytes * 4) / 3);
    this.#kept = this.#setup.large.keep({ ...answer.weight, encodedBytes }, this);
    this.#kept.send(answer.json(), {
      write: (buffers, taken, isLast) => {
        // From here on, neither the deadline nor a shutdown replaces the response with an error.
        this.#finish(grpcCodes.ok);
        const part = buffers.length === 1 ? (buffers[0] as Buffer) : Buffer.concat(buffers);
        this.#setup.counts.sentBytes += part.length;
        this.#sink.answerPart(part, taken, isLast);
      },
      abort: (thrown) => {
        this.#setup.failure(thrown);
        this.#sink.terminate();
      },
    });
  }

  #sendResult(json: string): void {
    if (this.#isOver) return;
    this.#setup.counts.sentBytes += json.length;
    this.#sink.result(json);
  }

  #end(): void {
    if (this.#isOver) return;
    this.#finish(grpcCodes.ok);
    this.#sink.end();
  }

  async #runStreaming(method: Method & { kind: 'streaming' }, request: never): Promise<void> {
    for await (const answer of method.run(request, this)) {
      await this.#setup.unread.capacity(sizeOf(answer));
      // Returning from the loop also closes the generator.
      if (this.#isOver) return;
      this.#sendResult(encodeJson(method.output, answer));
      if (!this.#sink.canSend) await this.#waitForDrain();
    }
    this.#end();
  }

  #runDuplex(method: Method & { kind: 'duplex' }): void {
    const sink = this.#sink;
    const send = (encode: () => string): void => {
      try {
        if (!this.#isOver) this.#sendResult(encode());
      } catch (error) {
        this.fail(error);
      }
    };
    const { unread } = this.#setup;
    const resume = (): void => {
      if (!this.#isOver) answers.onWritable();
    };
    const answers: ResponseSink<unknown> = {
      canSend: () => sink.canSend && unread.canSend(resume),
      onWritable: () => {},
      send: (answer) => send(() => encodeJson(method.output, answer)),
      sendEncoded: (...parts) => send(() => jsonOfBytes(method.output, Buffer.concat(parts))),
      end: (error) => (error === undefined ? this.#end() : this.fail(error)),
    };
    this.#answers = answers;
    const requests = method.run(this, answers);
    if (this.#isOver) requests.closed();
    else this.#requests = requests;
  }

  /** Resolves when more responses can be written, or when the call is over. */
  #waitForDrain(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isOver) resolve();
      else this.#onWritable.push(resolve);
    });
  }
}

function deadlineError(): GrpcError {
  return new GrpcError(grpcCodes.deadlineExceeded, 'context deadline exceeded');
}

/**
 * Parses the `grpc-timeout` header.
 * @throws GrpcError `invalidArgument` instead of `internal`, since HTTP clients set the header by
 * hand.
 */
function timeoutMs(header: string | undefined): number | undefined {
  try {
    return timeoutMsOf(header);
  } catch (error) {
    const message = messageOf(error);
    throw new GrpcError(grpcCodes.invalidArgument, message);
  }
}
