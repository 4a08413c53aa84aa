import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { RequestError } from '@lockstep/client/internal/protocol';
import { parseAuthorization } from '../../service/auth/authorization-header.ts';
import type { Caller } from '../../service/caller.ts';
import type { Service } from '../../service/service.ts';
import type { EtcdJsonApi } from '../etcd/json/etcd-json-api.ts';
import type { HttpApi } from '../json/http/http-api.ts';
import type { WebSocketApi } from '../json/ws/websocket-api.ts';
import { answerClientErrors } from './client-errors.ts';
import { acceptAbsoluteTarget, PipelinedRequests } from './http-request.ts';
import type { HttpHandlers } from './non-grpc-streams.ts';
import type { OriginGuard } from './origin-guard.ts';
import { refuseSocket } from './refuse-socket.ts';
import type { StalledResponses } from './stalled-responses.ts';

interface Wiring {
  readonly guard: OriginGuard;
  readonly http: HttpApi;
  readonly gateway: EtcdJsonApi;
  readonly webSockets: WebSocketApi;
  readonly responses: StalledResponses;
  readonly service: Service;
  readonly commonNameOf: ((socket: Duplex) => string | undefined) | undefined;
}

/**
 * Connects the APIs to the HTTP/1.1 server. The returned handlers also serve the status ports and
 * HTTP/2.
 */
export function attachHandlers(server: Server, wiring: Wiring): HttpHandlers {
  const { guard, http, gateway, webSockets, responses, service, commonNameOf } = wiring;
  const handle = (incoming: IncomingMessage, response: ServerResponse) => {
    responses.add(response);
    acceptAbsoluteTarget(incoming);
    const api = gateway.serves(incoming.url) ? gateway : http;
    try {
      const corsOrigin = guard.check(incoming);
      if (corsOrigin !== undefined && answerCors(incoming, response, corsOrigin)) return;
    } catch (error) {
      api.refuse(response, error);
      return;
    }
    api.handle(incoming, response);
  };
  const pipelined = new PipelinedRequests();
  const request = (incoming: IncomingMessage, response: ServerResponse) =>
    pipelined.whenNext(incoming, response, () => handle(incoming, response));
  server.on('request', request);
  // Handles `Expect: 100-continue`. If Content-Length is too large, the client gets an error
  // instead of 100 (Continue).
  const continueRequest = (incoming: IncomingMessage, response: ServerResponse) => {
    const announced = Number(incoming.headers['content-length'] ?? 0);
    if (announced <= service.frameBytesMax) response.writeContinue();
    request(incoming, response);
  };
  server.on('checkContinue', continueRequest);
  // Without this listener Node would answer 417, which is not in the error table.
  server.on('checkExpectation', (incoming: IncomingMessage, response: ServerResponse) => {
    const expected = JSON.stringify(incoming.headers.expect);
    const sentence = `unsupported Expect header ${expected}; use "100-continue" or omit the header`;
    http.refuse(response, new RequestError('invalid_request', sentence));
  });
  server.on('upgrade', (incoming: IncomingMessage, socket: Duplex, head: Buffer) => {
    const refuse = (error: unknown) => refuseSocket(socket, service.failure(error));
    const upgrade = (caller: Caller) => webSockets.upgrade(incoming, socket, head, caller);
    try {
      acceptAbsoluteTarget(incoming);
      guard.check(incoming, true);
      const connection = service.clients.of(incoming.socket, 'websocket', incoming.headers);
      if (gateway.serves(incoming.url)) return gateway.upgrade(incoming, socket, head);
      const presented = parseAuthorization(incoming.headers.authorization);
      const commonName = commonNameOf?.(socket);
      const caller = service.identify(
        { ...presented, commonName },
        incoming.socket.remoteAddress,
        connection,
      );
      if (!(caller instanceof Promise)) return upgrade(caller);
      // No other listener handles the socket's errors while the credentials are checked.
      socket.on('error', () => socket.destroy());
      caller.then(upgrade).catch(refuse);
    } catch (error) {
      refuse(error);
    }
  });
  answerClientErrors(server);
  return { request, continueRequest };
}

const corsHeaders = 'content-type, last-event-id, authorization';

/**
 * Sets the CORS headers and answers preflight requests. Returns whether the request was a
 * preflight.
 */
function answerCors(request: IncomingMessage, response: ServerResponse, origin: string): boolean {
  response.setHeader('access-control-allow-origin', origin);
  response.setHeader('vary', 'origin');
  response.setHeader('access-control-expose-headers', '*');
  if (request.method !== 'OPTIONS') return false;
  response.setHeader('access-control-allow-methods', 'GET, HEAD, PUT, POST, DELETE');
  // Allow any requested header, since tracing libraries add their own, such as `traceparent`.
  const headers = request.headers['access-control-request-headers'] ?? corsHeaders;
  response.setHeader('access-control-allow-headers', headers);
  response.writeHead(204).end();
  return true;
}
