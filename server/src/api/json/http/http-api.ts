import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import {
  isUnaryMethodName,
  parseMethod,
  parseParams,
  RequestError,
  subprotocol,
  type WatchCreateParams,
} from '@lockstep/client/internal/protocol';
import type { Ticket } from '../../../service/auth/authenticator.ts';
import { parseAuthorization } from '../../../service/auth/authorization-header.ts';
import { type Caller, callerAt } from '../../../service/caller.ts';
import type { ClientConnection } from '../../../service/clients/client-connection.ts';
import type { Service } from '../../../service/service.ts';
import type { SnapshotStream } from '../../../store.ts';
import { Heartbeats } from '../../heartbeats.ts';
import { closeAfterwards } from '../../http-headers.ts';
import type { ReceiveBudget } from '../../receive-budget.ts';
import { longResultJson } from '../incremental-json.ts';
import type { JsonApi } from '../json-api.ts';
import { parseJson } from '../parse-json.ts';
import { electionPath, readLeader } from './election-route.ts';
import { HealthEndpoints } from './health-endpoints.ts';
import { HttpCall } from './http-call.ts';
import { KeyRoutes, keyPath } from './key-routes.ts';
import { jsonText, readBody } from './request-body.ts';
import {
  pathsHint,
  type StaticResponse,
  sendError,
  sendJson,
  sendStatic,
  sendText,
} from './send-response.ts';
import { WatchStreamResponse } from './sse-watch.ts';
import { type RequestTarget, splitTarget } from './url.ts';
import { parseWatchQuery, selectorsOf } from './watch-query.ts';

export interface HttpApiOptions {
  readonly api: JsonApi;
  /** The budget for partially received request bodies, shared by all connections. */
  readonly unfinished: ReceiveBudget;
  /** The interval of the heartbeats of event streams. */
  readonly heartbeatMs: number;
  /** Returns the common name of the client's verified certificate, if any. */
  readonly commonNameOf?: ((socket: Duplex) => string | undefined) | undefined;
  metrics(): { readonly contentType: string; readonly body: string };
  /** Returns a file of the console page, or undefined if no file has this path. */
  console(path: string, request: IncomingMessage): StaticResponse | undefined;
  /** The etcd versions that `GET /version` reports. */
  readonly etcd: Readonly<Record<'etcdserver' | 'etcdcluster' | 'storage', string>>;
}

/** The JSON API over HTTP: all methods of the protocol, and short forms for curl and browsers. */
const healthHint = 'for a health check, use /livez (liveness) or /readyz (readiness)';

export class HttpApi {
  readonly #api: JsonApi;
  readonly #unfinished: ReceiveBudget;
  readonly #service: Service;
  readonly #commonNameOf: HttpApiOptions['commonNameOf'];
  readonly #metrics: HttpApiOptions['metrics'];
  readonly #console: HttpApiOptions['console'];
  readonly #etcdVersions: HttpApiOptions['etcd'];
  readonly #health: HealthEndpoints;
  readonly #keys: KeyRoutes;
  readonly #streams = new Set<WatchStreamResponse>();
  readonly #heartbeats: Heartbeats<WatchStreamResponse>;
  readonly #responses = new Set<ServerResponse>();
  #stopping = false;

  constructor(options: HttpApiOptions) {
    const { api } = options;
    this.#api = api;
    this.#unfinished = options.unfinished;
    this.#service = api.service;
    this.#commonNameOf = options.commonNameOf;
    this.#metrics = options.metrics;
    this.#console = options.console;
    this.#etcdVersions = options.etcd;
    this.#health = new HealthEndpoints(api.service);
    this.#keys = new KeyRoutes(api, options.unfinished);
    this.#heartbeats = new Heartbeats(options.heartbeatMs, (streams) => {
      for (const stream of streams) stream.heartbeat();
    });
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    this.#responses.add(response);
    response.on('close', () => this.#responses.delete(response));
    this.#route(request, response).catch((error: unknown) => this.refuse(response, error));
  }

  refuse(response: ServerResponse, error: unknown): void {
    const failure = this.#service.failure(error);
    const { headersSent } = response;
    // Close the connection, or the rest of an oversized body would be parsed as the next request.
    if (failure.code === 'request_too_large' && !headersSent) closeAfterwards(response);
    sendError(response, failure);
  }

  /** Ends the watches and closes each connection after its pending response. */
  stop(): void {
    this.#stopping = true;
    this.#heartbeats.stop();
    for (const stream of this.#streams) stream.stop();
    this.#keys.stop();
    for (const response of this.#responses) closeAfterwards(response);
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (this.#stopping) {
      closeAfterwards(response);
      throw new RequestError('server_stopped');
    }
    const target = splitTarget(request.url ?? '/');
    const { path } = target;
    if (path.startsWith(keyPath)) {
      const call = await this.#callOf(request, response);
      return this.#keys.handle(request, response, target, call);
    }
    if (path.startsWith(electionPath)) {
      requireGet(request, response);
      const caller = await this.#callerOf(request);
      sendJson(response, 200, await readLeader(this.#api, target, { caller }));
      return;
    }
    if (path === '/v1/watch') return this.#watch(request, response, target);
    if (path === '/v1/watch-ticket') {
      requirePost(request, response, `${path} requires POST`);
      const caller = await this.#callerOf(request);
      sendJson(response, 200, await issueWatchTicket(this.#api, target.query, caller));
      return;
    }
    if (path === '/v1/snapshot') return this.#snapshot(request, response, target);
    if (path === '/v1/ws') {
      throw new RequestError(
        'invalid_request',
        `this path requires a WebSocket connection; connect with ws:// and the subprotocol ${subprotocol}, and make sure any proxy forwards the Upgrade header`,
      );
    }
    if (path === '/v1/kv') {
      throw new RequestError(
        'unknown_method',
        'the key is part of the path: use /v1/kv/<key> for one key, or /v1/kv/<prefix>?prefix to list keys, as in /v1/kv/app/?prefix',
      );
    }
    if (path.startsWith('/v1/')) return this.#call(request, response, target);
    return this.#servePage(request, response, target);
  }

  /** Protocol [W-50]: `POST /v1/<method>` with the params as its body. */
  async #call(
    request: IncomingMessage,
    response: ServerResponse,
    target: RequestTarget,
  ): Promise<void> {
    const method = parseMethod(target.path.slice('/v1/'.length));
    if (!isUnaryMethodName(method)) {
      throw new RequestError(
        'unknown_method',
        `${method} requires a WebSocket connection; over HTTP, use GET /v1/watch?prefix=...`,
      );
    }
    requirePost(
      request,
      response,
      `${method} requires a POST request with the params as a JSON body`,
    );
    const body = await readBody(request, this.#api.service.frameBytesMax, this.#unfinished);
    const params = parseParams(method, body.length === 0 ? {} : parseJson(jsonText(body)));
    const call = await this.#callOf(request, response);
    const result = await this.#api.call(method, params, call);
    const long = longResultJson(result);
    if (long === undefined) sendJson(response, 200, result);
    else sendText(response, 200, 'application/json', `${await long}\n`);
  }

  async #watch(
    request: IncomingMessage,
    response: ServerResponse,
    target: RequestTarget,
  ): Promise<void> {
    requireGet(request, response);
    const query = parseWatchQuery(target.query);
    const { params, ticket } = query;
    const caller =
      ticket === undefined
        ? await this.#callerOf(request)
        : callerAt(
            request.socket.remoteAddress,
            callerOfTicket(this.#service, ticket, params),
            this.#connectionOf(request),
          );
    // While the password was being checked, the client may have left or the member shut down.
    if (response.destroyed) return;
    if (this.#stopping) throw new RequestError('server_stopped');
    const stream = new WatchStreamResponse(this.#api, request, response);
    this.#streams.add(stream);
    response.on('close', () => this.#streams.delete(stream));
    response.on('close', this.#heartbeats.add(stream));
    await stream.start(query, caller);
  }

  async #callOf(request: IncomingMessage, response: ServerResponse): Promise<HttpCall> {
    return new HttpCall(await this.#callerOf(request), response, this.#api.unread);
  }

  async #callerOf(request: IncomingMessage): Promise<Caller> {
    const presented = parseAuthorization(request.headers.authorization);
    const commonName = this.#commonNameOf?.(request.socket);
    const { remoteAddress } = request.socket;
    return this.#service.identify(
      { ...presented, commonName },
      remoteAddress,
      this.#connectionOf(request),
    );
  }

  #connectionOf({ socket, headers }: IncomingMessage): ClientConnection {
    return this.#service.clients.of(socket, 'http', headers);
  }

  async #snapshot(
    request: IncomingMessage,
    response: ServerResponse,
    target: RequestTarget,
  ): Promise<void> {
    requireGet(request, response);
    const query = parseSnapshotQuery(target.query);
    const headOnly = request.method === 'HEAD';
    const caller = await this.#callerOf(request);
    const options = { query, headOnly, caller };
    await sendSnapshot(this.#service, response, options);
  }

  async #servePage(
    request: IncomingMessage,
    response: ServerResponse,
    target: RequestTarget,
  ): Promise<void> {
    if (this.#health.has(target.path)) {
      requireGet(request, response);
      const { status, contentType, body } = await this.#health.answer(target);
      sendText(response, status, contentType, body);
      return;
    }
    switch (target.path) {
      case '/metrics': {
        requireGet(request, response);
        const { contentType, body } = this.#metrics();
        sendText(response, 200, contentType, body);
        return;
      }
      case '/version':
        requireGet(request, response);
        sendJson(response, 200, {
          ...this.#etcdVersions,
          lockstep: this.#service.version,
          protocol: subprotocol,
        });
        return;
      default: {
        const answer = this.#console(target.path, request);
        if (answer !== undefined) {
          requireGet(request, response);
          sendStatic(response, answer);
          return;
        }
        const hint = target.path === '/healthz' ? healthHint : pathsHint;
        throw new RequestError('not_found', `unknown path; ${hint}`);
      }
    }
  }
}

function requireGet(request: IncomingMessage, response: ServerResponse): void {
  if (request.method === 'GET' || request.method === 'HEAD') return;
  response.setHeader('allow', 'GET, HEAD');
  throw new RequestError('method_not_allowed', 'this path accepts only GET');
}

function requirePost(request: IncomingMessage, response: ServerResponse, sentence: string): void {
  if (request.method === 'POST') return;
  response.setHeader('allow', 'POST');
  throw new RequestError('method_not_allowed', sentence);
}

type SnapshotQuery = Record<'serializable' | 'confirms', boolean>;

function parseSnapshotQuery(query: string): SnapshotQuery {
  const options = { serializable: false, confirms: false };
  for (const pair of query === '' ? [] : query.split('&')) {
    const name = pair.replace(/=(true|false)$/, '');
    if (name !== 'serializable' && name !== 'confirms') {
      throw new RequestError(
        'invalid_params',
        '/v1/snapshot accepts only serializable=true and confirms=true',
      );
    }
    options[name] = !pair.endsWith('=false');
  }
  return options;
}

/**
 * Protocol [W-56]: streams a snapshot as fast as the client reads. Releases the snapshot when the
 * connection closes.
 * @throws RequestError if the snapshot cannot start; nothing has been sent then.
 */
async function sendSnapshot(
  service: Service,
  response: ServerResponse,
  options: { readonly query: SnapshotQuery; readonly headOnly: boolean; caller: Caller },
): Promise<void> {
  const { query, headOnly, caller } = options;
  const stream = await service.snapshot(caller, query);
  try {
    const { revision } = stream.stamp;
    response.writeHead(200, {
      'content-type': 'application/octet-stream',
      'content-disposition': `attachment; filename="lockstep-${revision}.snap"`,
      'lockstep-revision': revision,
      'x-content-type-options': 'nosniff',
      'cache-control': 'no-store',
    });
    if (headOnly) {
      response.end();
      return;
    }
    await sendParts(stream, response);
    response.end(() => {
      if (!query.confirms) service.backupSent();
    });
  } catch {
    // After the headers, only an aborted connection tells the client that the body is incomplete.
    response.destroy();
  } finally {
    stream.close();
  }
}

async function sendParts(stream: SnapshotStream, response: ServerResponse): Promise<void> {
  let wake = (): void => {};
  response.on('drain', () => wake());
  response.on('close', () => wake());
  for (;;) {
    const part = await stream.next();
    if (part === undefined || response.destroyed) return;
    if (response.write(part)) continue;
    await new Promise<void>((resolve) => {
      wake = resolve;
      if (response.destroyed || !response.writableNeedDrain) resolve();
    });
    if (response.destroyed) return;
  }
}

interface WatchTicket extends Ticket {
  /** The path and query of the event stream, with the ticket. */
  readonly url: string;
}

/**
 * Issues a ticket: a URL credential for watching the keys that `query` selects.
 * @throws RequestError (rejects) if the caller may not read them, so that a web page learns the
 * reason.
 */
async function issueWatchTicket(api: JsonApi, query: string, caller: Caller): Promise<WatchTicket> {
  const { params } = parseWatchQuery(query);
  const issued = api.service.authentication.ticketOf(caller, ticketPurposeOf(params));
  for (const selector of selectorsOf(params)) {
    const oneKey = { ...selector, limit: 1, keysOnly: true, serializable: true };
    await api.call('kv.scan', oneKey, { caller });
  }
  const { ticket } = issued;
  return { ...issued, url: `/v1/watch?${query}&ticket=${ticket}` };
}

/**
 * @throws RequestError `invalid_auth_token` if the ticket is invalid or was issued for other keys.
 */
function callerOfTicket(
  { authentication }: Service,
  ticket: string,
  params: WatchCreateParams,
): Caller {
  return authentication.identifyByTicket(ticket, ticketPurposeOf(params));
}

function ticketPurposeOf(params: WatchCreateParams): string {
  return `watch ${JSON.stringify(selectorsOf(params))}`;
}
