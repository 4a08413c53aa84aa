import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import type { TestContext } from 'node:test';
import {
  type MethodName,
  type ParamsOf,
  type ResultOf,
  subprotocol,
  type WireError,
} from '@lockstep/client/internal/protocol';
import { WebSocket } from 'ws';
import {
  type Apis,
  type ApisOptions,
  startApis,
} from '../../../server/src/api/connections/start-apis.ts';
import { MemberService } from '../../../server/src/service/member-service.ts';
import { FakeCredentials } from './fake-credentials.ts';
import { TestStore } from './test-store.ts';

export interface OpenApis {
  readonly store: TestStore;
  readonly credentials: FakeCredentials;
  readonly apis: Apis;
  readonly internalErrors: unknown[];
  readonly url: string;
}

/** Serves the real APIs over a {@link TestStore}, on a free port, until the test ends. */
export async function openApis(
  t: TestContext,
  options: Partial<ApisOptions> = {},
): Promise<OpenApis> {
  const store = new TestStore();
  const credentials = new FakeCredentials();
  const internalErrors: unknown[] = [];
  const service = new MemberService({
    store,
    version: '1.2.3',
    credentials,
    onInternalError: (error) => internalErrors.push(error),
  });
  const apis = await startApis({
    listen: '127.0.0.1:0',
    service,
    ...options,
    limits: { stopMs: 200, ...options.limits },
  });
  t.after(() => apis.stop());
  return { store, credentials, apis, internalErrors, url: `http://${apis.address}` };
}

export interface Frame {
  readonly id?: unknown;
  readonly method?: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests read arbitrary JSON.
  readonly params?: any;
  // biome-ignore lint/suspicious/noExplicitAny: tests read arbitrary JSON.
  readonly result?: any;
  readonly error?: WireError;
}

/** A client that records all received messages in order. */
export class WireClient {
  readonly socket: WebSocket;
  readonly frames: Frame[] = [];
  /** The heartbeat that the member sends first [W-10]. */
  greeting: Frame | undefined;
  /** Resolves with the close code and reason. */
  readonly closed: Promise<{ code: number; reason: string }>;
  #waiting: (() => void)[] = [];
  #nextId = 1000;

  constructor(socket: WebSocket) {
    this.socket = socket;
    socket.on('message', (data) => {
      const frame: Frame = JSON.parse(data.toString());
      if (this.greeting === undefined) this.greeting = frame;
      else this.frames.push(frame);
      for (const look of this.#waiting.splice(0)) look();
    });
    this.closed = new Promise((resolve) => {
      socket.on('close', (code, reason) => resolve({ code, reason: reason.toString() }));
    });
    socket.on('error', () => undefined);
  }

  send(frame: unknown): void {
    this.socket.send(typeof frame === 'string' ? frame : JSON.stringify(frame));
  }

  request(method: string, params: unknown): number {
    const id = this.#nextId++;
    this.send({ jsonrpc: '2.0', id, method, params });
    return id;
  }

  /** Resolves with the first matching message, which may already have been received. */
  async frame(matches: (frame: Frame) => boolean): Promise<Frame> {
    for (;;) {
      const found = this.frames.find(matches);
      if (found !== undefined) return found;
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }

  answer(id: unknown): Promise<Frame> {
    return this.frame((frame) => 'id' in frame && frame.id === id);
  }

  async call<Name extends MethodName>(
    method: Name,
    params: ParamsOf<Name>,
  ): Promise<ResultOf<Name>> {
    const { result, error } = await this.answer(this.request(method, params));
    if (error !== undefined) throw new Error(`${error.data.code}: ${error.message}`);
    return result;
  }

  async refusal(method: string, params: unknown): Promise<WireError> {
    const { error } = await this.answer(this.request(method, params));
    if (error === undefined) throw new Error(`${method} was not refused`);
    return error;
  }

  /** Resolves when the member has handled all earlier requests of this connection. */
  async roundTrip(): Promise<void> {
    await this.call('maintenance.status', {});
  }

  events(): { revision: number; watchIds: number[]; keys: unknown[] }[] {
    return this.frames
      .filter(({ method }) => method === 'watch.events')
      .map(({ params }) => ({
        revision: params.revision,
        watchIds: params.watchIds,
        keys: params.events.map((event: { kv: { key: unknown } }) => event.kv.key),
      }));
  }
}

export interface ConnectOptions {
  readonly protocols?: string[];
  readonly headers?: Record<string, string>;
}

/** Rejects with "HTTP <status>: <body>" if the upgrade is refused. */
export async function connect(
  t: TestContext,
  { apis }: OpenApis,
  options: ConnectOptions = {},
): Promise<WireClient> {
  const socket = new WebSocket(`ws://${apis.address}/v1/ws`, options.protocols ?? [subprotocol], {
    perMessageDeflate: false,
    headers: options.headers ?? {},
  });
  t.after(() => socket.terminate());
  const client = new WireClient(socket);
  const refused = new Promise<never>((_, reject) => {
    socket.on('unexpected-response', (_request, response) => {
      const fail = (body: string) => reject(new Error(`HTTP ${response.statusCode}: ${body}`));
      readAll(response).then(fail, reject);
    });
  });
  await Promise.race([once(socket, 'open'), refused]);
  return client;
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests read arbitrary JSON.
  readonly json: any;
}

export interface Call {
  readonly method?: string;
  readonly body?: string | Uint8Array;
  readonly headers?: Record<string, string>;
}

/** Sends an HTTP request without normalizing its path. */
export async function http({ apis }: OpenApis, path: string, call: Call = {}): Promise<Answer> {
  const response = await open({ apis }, path, call);
  const text = await readAll(response);
  const isJson = response.headers['content-type'] === 'application/json' && text !== '';
  return {
    status: response.statusCode ?? 0,
    headers: response.headers,
    text,
    json: isJson ? JSON.parse(text) : undefined,
  };
}

/** Resolves when the headers of the response have arrived. */
export async function open(
  { apis }: { readonly apis: Pick<Apis, 'port'> },
  path: string,
  { method = 'GET', body, headers = {} }: Call = {},
): Promise<IncomingMessage> {
  const request = httpRequest({
    host: '127.0.0.1',
    port: apis.port,
    path,
    method,
    headers,
    agent: false,
  });
  request.end(body);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return response;
}

async function readAll(stream: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk);
  return Buffer.concat(chunks).toString('latin1');
}
