/** A gRPC client for tests that reports every message and status. */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import {
  create,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';

export interface GrpcOutcome<Output> {
  /** The gRPC status code; -1 if the call ended without a status. */
  readonly code: number;
  readonly message: string;
  readonly answers: readonly Output[];
}

/** An array is sent as repeated headers. */
export type Metadata = Readonly<Record<string, string | string[]>>;

/** The flag byte and the length before each message. */
const prefixBytes = 5;
/** Larger than all answers, so that tests do not depend on flow control. */
const windowBytes = 64 * 1024 * 1024;
/** In MB. Node's default of 10 is too small for a few large values. */
const sessionMemoryMax = 256;

/** One HTTP/2 connection with concurrent calls. */
export class GrpcClient {
  readonly #session: ClientHttp2Session;

  /** @param address host:port, without TLS. */
  constructor(address: string) {
    this.#session = connect(`http://${address}`, {
      maxSessionMemory: sessionMemoryMax,
      settings: { initialWindowSize: windowBytes },
    });
    // Calls report their own errors.
    this.#session.on('error', () => {});
  }

  call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
    metadata: Metadata = {},
  ): Promise<GrpcOutcome<MessageShape<Method['output']>>> {
    const stream = this.open(method, () => {}, metadata);
    stream.send(request);
    stream.end();
    return stream.done;
  }

  /** Starts a call; `take` is called with each message. */
  open<Method extends DescMethod>(
    method: Method,
    take: (answer: MessageShape<Method['output']>) => void,
    metadata: Metadata = {},
  ): GrpcStream<Method> {
    const stream = this.#session.request({
      ...metadata,
      ':method': 'POST',
      ':path': `/${method.parent.typeName}/${method.name}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    return new GrpcStream(method, stream, take);
  }

  close(): void {
    this.#session.destroy();
  }
}

export class GrpcStream<Method extends DescMethod> {
  readonly done: Promise<GrpcOutcome<MessageShape<Method['output']>>>;
  readonly #method: Method;
  readonly #stream: ClientHttp2Stream;
  readonly #answers: MessageShape<Method['output']>[] = [];
  readonly #take: (answer: MessageShape<Method['output']>) => void;
  #parts: Buffer[] = [];
  #held = 0;
  /**
   * Parse only when this many bytes have arrived, because a large message consists of hundreds of
   * chunks.
   */
  #due = prefixBytes;
  #status: { code: number; message: string } = {
    code: -1,
    message: 'the call ended without a status',
  };

  constructor(
    method: Method,
    stream: ClientHttp2Stream,
    take: (answer: MessageShape<Method['output']>) => void,
  ) {
    this.#method = method;
    this.#stream = stream;
    this.#take = take;
    stream.on('response', (headers) => this.#readHeaders(headers));
    stream.on('trailers', (headers) => this.#readHeaders(headers));
    stream.on('data', (chunk: Buffer) => this.#read(chunk));
    stream.on('error', (error) => {
      if (this.#status.code < 0) this.#status = { code: -1, message: error.message };
    });
    this.done = new Promise((resolve) => {
      stream.once('close', () => resolve({ ...this.#status, answers: this.#answers }));
    });
  }

  send(request: MessageInitShape<Method['input']>): void {
    const { input } = this.#method;
    const message = toBinary(input, create(input, request));
    const prefix = Buffer.alloc(prefixBytes);
    prefix.writeUInt32BE(message.length, 1);
    if (this.#stream.writable) this.#stream.write(Buffer.concat([prefix, message]));
  }

  /** Ends the requests; answers still arrive. */
  end(): void {
    this.#stream.end();
  }

  cancel(): void {
    this.#stream.close(8);
  }

  #readHeaders(headers: Readonly<Record<string, unknown>>): void {
    const code = headers['grpc-status'];
    if (code === undefined) return;
    const message = decodeURIComponent(String(headers['grpc-message'] ?? ''));
    this.#status = { code: Number(code), message };
    // A server may end a call before it has read all requests.
    this.#stream.end();
  }

  #read(chunk: Buffer): void {
    this.#parts.push(chunk);
    this.#held += chunk.length;
    while (this.#held >= this.#due) {
      const all = this.#parts.length === 1 ? chunkOf(this.#parts) : Buffer.concat(this.#parts);
      this.#parts = [all];
      const end = prefixBytes + all.readUInt32BE(1);
      this.#due = end;
      if (all.length < end) return;
      this.#due = prefixBytes;
      const answer = fromBinary(this.#method.output, all.subarray(prefixBytes, end), {
        recursionLimit: 300,
      });
      this.#parts = all.length === end ? [] : [all.subarray(end)];
      this.#held -= end;
      // The schema of the method produced this type.
      const typed = answer as MessageShape<Method['output']>;
      this.#answers.push(typed);
      this.#take(typed);
    }
  }
}

function chunkOf([first]: readonly Buffer[]): Buffer {
  return first ?? Buffer.alloc(0);
}
