import type { Duplex } from 'node:stream';
import { SystemClock } from '../../io/system-clock.ts';
import type { Clock } from '../../io-interfaces.ts';
import { checkSize, parseSettings, protocolError } from '../http2/frame-checks.ts';
import { FrameReader } from '../http2/frame-reader.ts';
import {
  errorCodes,
  frameFlags,
  frameHeadBytes,
  frameOf,
  frameTypes,
  Http2Error,
  initialWindow,
  numbersFrame,
  preface,
  settingIds,
  settingsFrame,
  windowMax,
  withoutPadding,
} from '../http2/frames.ts';
import { type HeaderBlock, HeaderBlocks, headerBytesMax } from '../http2/header-blocks.ts';
import { ReceiveWindow } from '../http2/receive-window.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';
import { describeError, NotSentError } from './call-status.ts';
import {
  ClientStream,
  type StreamHost,
  type StreamListener,
  streamWindowBytes,
} from './client-stream.ts';
import { ConnectionSendWindow } from './connection-send-window.ts';
import { FrameWriter } from './frame-writer.ts';
import { LivenessCheck, TimeoutBackoff } from './liveness-check.ts';
import { withLengthPrefix } from './message-codec.ts';
import { OpenStreams } from './open-streams.ts';

/** Minimum interval between pings. etcd disconnects clients that ping more often than every 5 s. */
const pingEveryMs = 10_000;

/**
 * The first bytes sent on a connection. They maximize its flow-control window, so that an unread
 * response stalls only its own stream.
 */
const openingFrames = Buffer.concat([
  preface,
  settingsFrame([
    [settingIds.enablePush, 0],
    [settingIds.initialWindowSize, streamWindowBytes],
    [settingIds.headerListSizeMax, headerBytesMax],
  ]),
  numbersFrame(frameTypes.windowUpdate, 0, windowMax - initialWindow),
]);

/**
 * The fraction of a connection's streams that streaming calls may use. The rest are reserved for
 * unary calls, which would otherwise wait behind watches forever.
 */
const streamingShare = 3 / 4;

const noopListener: StreamListener = { headers: () => {}, data: () => {}, closed: () => {} };

export interface ConnectionOptions {
  readonly clock?: Clock | undefined;
  /** The id of the first stream. */
  readonly firstId?: number;
  /**
   * The encoded headers of a cheap unary call with an empty request, used as a liveness probe.
   * Without it, a silent server is pinged.
   */
  readonly livenessProbe?: Buffer;
  readonly backoff?: TimeoutBackoff;
}

/** The client side of an HTTP/2 connection (RFC 9113). */
export class ClientConnection {
  /** The clock of the connection and its calls. */
  readonly clock: Clock;
  /**
   * Resolves when the server's SETTINGS arrive. Rejects with a NotSentError if the connection
   * closes first.
   */
  readonly established: Promise<void>;
  readonly #socket: Duplex;
  readonly #writer: FrameWriter;
  readonly #reader: FrameReader;
  readonly #headers = new HeaderBlocks();
  readonly #sendWindow = new ConnectionSendWindow();
  readonly #receiveWindow = new ReceiveWindow(windowMax);
  readonly #host: StreamHost;
  readonly #streams = new OpenStreams();
  /** Streams queued until the server's concurrent stream limit lets them start. */
  readonly #waiting = new Set<ClientStream>();
  readonly #liveness: LivenessCheck;
  readonly #probe: Buffer | undefined;
  #probeStream: ClientStream | undefined;
  #pingedAt = Number.NEGATIVE_INFINITY;
  readonly #establishing = Promise.withResolvers<void>();
  #hasSettings = false;
  /** Concurrent streams that the server allows: none before its settings arrive. */
  #streamsMax = 0;
  /** Open streams of streaming calls. */
  #streamingCalls = 0;
  /** The initial send window of a stream. */
  #streamWindow = initialWindow;
  #nextId: number;
  #isEnding = false;
  /** Whether the server accepts no more streams. */
  #isRetired = false;
  #isUsedUp = false;
  #isClosed = false;

  /** @param socket may still be connecting. */
  constructor(socket: Duplex, options: ConnectionOptions = {}) {
    const {
      clock = new SystemClock(),
      firstId = 1,
      livenessProbe,
      backoff = new TimeoutBackoff(1),
    } = options;
    this.clock = clock;
    this.established = this.#establishing.promise;
    // Avoid an unhandled rejection. Waiting streams report the same error.
    this.established.catch(() => {});
    this.#probe = livenessProbe;
    this.#socket = socket;
    this.#nextId = firstId;
    this.#writer = new FrameWriter(socket, clock);
    this.#reader = new FrameReader((type, flags, id, payload) =>
      this.#onFrame(type, flags, id, payload),
    );
    this.#host = {
      writer: this.#writer,
      window: this.#sendWindow,
      closed: (stream) => this.#streamClosed(stream),
    };
    this.#liveness = new LivenessCheck(
      {
        isUsed: () => !this.#hasSettings || this.#streams.size + this.#waiting.size > 0,
        ask: () => this.#sendProbe(),
        giveUp: () => this.close('the server is not responding'),
      },
      clock,
      backoff,
    );
    let failure: Error | undefined;
    socket.on('data', (chunk: Buffer) => this.#read(chunk));
    socket.on('error', (error) => {
      failure ??= error;
    });
    socket.once('end', () => {
      this.#isEnding = true;
    });
    socket.once('close', () => this.close(describeError(failure)));
    socket.write(openingFrames);
  }

  /** Whether new streams can be opened. */
  get isOpen(): boolean {
    const lastId = this.#nextId + 2 * this.#waiting.size;
    return !this.#isClosed && !this.#isEnding && lastId <= windowMax;
  }

  /**
   * Whether another streaming call can start immediately. True until the server reports its limit.
   */
  get hasCapacity(): boolean {
    return this.isOpen && (!this.#hasSettings || this.#streamingCalls < this.streamingMax);
  }

  /** The number of concurrent streaming calls that the limit of the server permits. */
  get streamingMax(): number {
    return Math.floor(this.#streamsMax * streamingShare);
  }

  /**
   * Whether the server sent GOAWAY after accepting requests, as proxies do at their per-connection
   * request limit. A new connection is likely to work.
   */
  get isUsedUp(): boolean {
    return this.#isUsedUp;
  }

  /**
   * Opens a stream, which waits until the connection is established and the server allows another
   * stream.
   * @param block the encoded request headers, without the dynamic table.
   * @param isStreaming true for a streaming call. Check {@link hasCapacity} first.
   * @throws NotSentError if the connection is closed.
   */
  open(block: Buffer, listener: StreamListener, isStreaming = false): ClientStream {
    if (!this.isOpen) throw new NotSentError(grpcCodes.unavailable, 'the connection is closed');
    const stream = new ClientStream(this.#host, block, listener, isStreaming);
    if (isStreaming) this.#streamingCalls++;
    if (this.#streams.size < this.#streamsMax) this.#start(stream);
    else this.#waiting.add(stream);
    return stream;
  }

  /** Closes the connection once its streams have finished. */
  end(): void {
    this.#isEnding = true;
    if (this.#isClosed || this.#streams.size > 0 || this.#waiting.size > 0) return;
    if (!this.#hasSettings) return this.close();
    this.#writer.end();
    this.#closed('the connection is closed');
  }

  /** Closes the connection and all its streams. */
  close(why = describeError(undefined)): void {
    if (this.#isClosed) return;
    this.#socket.destroy();
    this.#closed(why);
  }

  #closed(why: string): void {
    this.#isClosed = true;
    this.#liveness.stop();
    this.#establishing.reject(new NotSentError(grpcCodes.unavailable, why));
    for (const stream of [...this.#streams.all(), ...this.#waiting]) {
      // The server may have processed any request that has a stream id.
      const Class = stream.id === 0 ? NotSentError : GrpcError;
      stream.close(new Class(grpcCodes.unavailable, why));
    }
  }

  /**
   * Sends a liveness probe: a cheap call if possible, or else a ping. Returns false if neither can
   * be sent yet.
   */
  #sendProbe(): boolean {
    // No probe is needed while the server has yet to send its settings.
    if (!this.#hasSettings) return true;
    const hasCapacity = this.#streams.size < this.#streamsMax && this.#nextId <= windowMax;
    if (this.#probe !== undefined && hasCapacity && !this.#isRetired) {
      this.#probeStream?.cancel(new GrpcError(grpcCodes.canceled, 'superseded by a newer request'));
      this.#probeStream = new ClientStream(this.#host, this.#probe, noopListener);
      this.#probeStream.send(withLengthPrefix(new Uint8Array()), true);
      this.#start(this.#probeStream);
      return true;
    }
    const now = this.clock.monotonicMs();
    if (now - this.#pingedAt < pingEveryMs) return false;
    this.#pingedAt = now;
    this.#writer.add(numbersFrame(frameTypes.ping, 0, 0, 0));
    return true;
  }

  #startWaiting(): void {
    if (this.#isRetired) return;
    for (const stream of this.#waiting) {
      if (this.#streams.size >= this.#streamsMax) return;
      this.#waiting.delete(stream);
      this.#start(stream);
    }
  }

  #start(stream: ClientStream): void {
    const id = this.#nextId;
    this.#nextId += 2;
    stream.start(id, this.#streamWindow);
    this.#streams.add(id, stream);
  }

  /**
   * Stops opening streams, and closes the connection once those that the server accepted have
   * finished.
   */
  #retire(why: string, lastId: number): void {
    this.#isRetired = true;
    this.#isEnding = true;
    const unprocessed = this.#streams.all().filter(({ id }) => id > lastId);
    for (const stream of [...unprocessed, ...this.#waiting]) {
      stream.close(new NotSentError(grpcCodes.unavailable, why));
    }
    this.end();
  }

  #streamClosed(stream: ClientStream): void {
    if (stream.id === 0) this.#waiting.delete(stream);
    else this.#streams.delete(stream);
    if (stream.isLasting) this.#streamingCalls--;
    if (this.#isClosed) return;
    if (this.#waiting.size > 0) this.#startWaiting();
    if (this.#isEnding) this.end();
  }

  #read(chunk: Buffer): void {
    try {
      this.#reader.push(chunk);
    } catch (error) {
      if (!(error instanceof Http2Error)) throw error;
      this.#fail(error);
    }
  }

  /** Handles a violation of the protocol. */
  #fail({ code, message }: Http2Error): void {
    if (this.#isClosed) return;
    const frame = frameOf(frameTypes.goaway, 0, 0, 8);
    frame.writeUInt32BE(0, frameHeadBytes);
    frame.writeUInt32BE(code, frameHeadBytes + 4);
    this.#writer.add(frame);
    this.#writer.end();
    this.#closed(this.#hasSettings ? message : 'the server does not support HTTP/2');
  }

  #onFrame(type: number, flags: number, id: number, payload: Buffer): void {
    if (this.#isClosed) return;
    // Once connected, only stream frames count as a sign of life here: a proxy answers pings and
    // updates the connection window even if the server behind it hangs.
    if (id !== 0 || !this.#hasSettings) this.#liveness.heard();
    if (!this.#hasSettings && type !== frameTypes.settings)
      throw protocolError('the first frame must be SETTINGS');
    if (this.#headers.isOpen && type !== frameTypes.continuation)
      throw protocolError('a header block is incomplete');
    switch (type) {
      case frameTypes.data:
        return this.#onData(flags, id, payload);
      case frameTypes.headers:
        return this.#onHeaderBlock(this.#headers.begin(flags, id, payload));
      case frameTypes.continuation:
        return this.#onHeaderBlock(this.#headers.continue(flags, id, payload));
      case frameTypes.reset:
        checkSize(payload, 4);
        return this.#streamOf(id)?.close(resetError(payload.readUInt32BE(0)));
      case frameTypes.settings:
        return this.#onSettings(flags, id, payload);
      case frameTypes.pushPromise:
        throw protocolError('the client does not accept PUSH_PROMISE');
      case frameTypes.ping:
        return this.#onPing(flags, id, payload);
      case frameTypes.goaway:
        return this.#onGoaway(id, payload);
      case frameTypes.windowUpdate:
        return this.#onWindowUpdate(id, payload);
      default:
      // PRIORITY has no meaning for clients, and unknown frame types are ignored (RFC 9113, 5.5).
    }
  }

  /**
   * Returns undefined if the stream is closed.
   * @throws Http2Error if the stream was never opened.
   */
  #streamOf(id: number): ClientStream | undefined {
    if (id === 0 || id >= this.#nextId || id % 2 === 0)
      throw protocolError(`stream ${id} was never opened`);
    return this.#streams.get(id);
  }

  #onData(flags: number, id: number, payload: Buffer): void {
    const stream = this.#streamOf(id);
    if (!this.#receiveWindow.take(payload.length)) {
      throw new Http2Error(
        errorCodes.flowControl,
        'the connection flow-control window was exceeded',
      );
    }
    const more = this.#receiveWindow.giveBack(payload.length);
    if (more > 0) this.#writer.add(numbersFrame(frameTypes.windowUpdate, 0, more));
    const isLast = (flags & frameFlags.endStream) !== 0;
    stream?.receiveData(withoutPadding(flags, payload), payload.length, isLast);
  }

  #onHeaderBlock(block: HeaderBlock | undefined): void {
    if (block === undefined) return;
    const stream = this.#streamOf(block.stream);
    if (stream === undefined) return;
    const headers = block.list?.response;
    if (headers !== undefined) stream.receiveHeaders(headers, block.isLast);
    else stream.cancel(new GrpcError(grpcCodes.internal, 'the response headers are invalid'));
  }

  #onSettings(flags: number, id: number, payload: Buffer): void {
    const settings = parseSettings(flags, id, payload);
    if (settings === undefined) return;
    // The acknowledgment must precede all frames that use the new settings.
    this.#writer.reply(frameOf(frameTypes.settings, frameFlags.ack, 0, 0));
    if (!this.#hasSettings) this.#streamsMax = Number.POSITIVE_INFINITY;
    this.#hasSettings = true;
    for (const [id, value] of settings) {
      if (id === settingIds.headerTableSize) this.#writer.isTableChanged = true;
      if (id === settingIds.streamsMax) this.#streamsMax = value;
      if (id === settingIds.initialWindowSize) this.#resizeStreams(value);
    }
    this.#establishing.resolve();
    this.#startWaiting();
  }

  #resizeStreams(window: number): void {
    const more = window - this.#streamWindow;
    this.#streamWindow = window;
    for (const stream of this.#streams.all()) stream.widen(more);
  }

  #onPing(flags: number, id: number, payload: Buffer): void {
    if (id !== 0) throw protocolError('PING must be sent on stream 0');
    checkSize(payload, 8);
    if (flags & frameFlags.ack) return this.#liveness.heard();
    const answer = frameOf(frameTypes.ping, frameFlags.ack, 0, payload.length);
    answer.set(payload, frameHeadBytes);
    this.#writer.reply(answer);
  }

  #onGoaway(id: number, payload: Buffer): void {
    if (id !== 0) throw protocolError('GOAWAY must be sent on stream 0');
    if (payload.length < 8) throw new Http2Error(errorCodes.frameSize, 'GOAWAY is incomplete');
    const reason = payload.toString('latin1', 8);
    const why = `the server is closing the connection${reason === '' ? '' : ` (${reason})`}`;
    const lastId = payload.readUInt32BE(0) & windowMax;
    this.#isUsedUp = lastId > 0 && this.#nextId > 1;
    this.#retire(why, lastId);
  }

  #onWindowUpdate(id: number, payload: Buffer): void {
    checkSize(payload, 4);
    const bytes = payload.readUInt32BE(0) & windowMax;
    if (bytes === 0) throw protocolError('the WINDOW_UPDATE increment must not be 0');
    if (id !== 0) this.#streamOf(id)?.widen(bytes);
    else if (!this.#sendWindow.widen(bytes)) {
      throw new Http2Error(errorCodes.flowControl, 'a flow-control window is too large');
    }
  }
}

function resetError(code: number): GrpcError {
  // REFUSED_STREAM means that the server has too many concurrent streams and didn't run the call.
  return code === errorCodes.refusedStream
    ? new GrpcError(grpcCodes.resourceExhausted, 'too many concurrent requests')
    : new GrpcError(grpcCodes.unavailable, `the server reset the call (HTTP/2 error ${code})`);
}
