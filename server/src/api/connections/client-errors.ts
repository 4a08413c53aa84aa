import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { RequestError } from '@lockstep/client/internal/protocol';
import { requestTimeoutError } from './http-version-switch.ts';
import { refuseSocket } from './refuse-socket.ts';

const requestEvents = ['request', 'checkContinue', 'checkExpectation'] as const;

/**
 * Handles requests that Node could not parse. Sends an error response only if no other response is
 * pending on the connection: the client would read the error as a part of that response.
 */
export function answerClientErrors(server: Server): void {
  const answers = new WeakMap<Duplex, ServerResponse>();
  for (const event of requestEvents) {
    server.on(event, ({ socket }: IncomingMessage, response: ServerResponse) => {
      answers.set(socket, response);
    });
  }
  server.on('clientError', (error: NodeJS.ErrnoException, socket: Duplex) => {
    const last = answers.get(socket);
    // Close an unused connection without a response. Browsers connect in advance, and would mistake
    // the error for the response to their next request.
    if (isUnused(error, socket)) socket.end(() => socket.destroy());
    else if (last === undefined || canAnswer(last)) refuseSocket(socket, malformedError(error));
    else if (isTimeout(error) && last.headersSent && !last.writableFinished) {
      // The request body timed out while a response is being sent, so close once that response is
      // done. Node applies requestTimeout only once, which would leave the rest of the body with no
      // time limit.
      last.once('finish', () => (socket as Socket).destroySoon());
    } else socket.destroy();
  });
}

/**
 * Whether an error response would answer the malformed request: no earlier response is pending or
 * partly sent.
 */
function canAnswer({ req, headersSent, writableFinished, socket }: ServerResponse): boolean {
  if (req.complete) return writableFinished;
  // Node assigns the socket when the responses to earlier requests are sent.
  return !headersSent && socket !== null;
}

/** Whether the connection timed out without sending a byte. The cast is safe on a TCP server. */
function isUnused(error: NodeJS.ErrnoException, socket: Duplex): boolean {
  return isTimeout(error) && (socket as Socket).bytesRead === 0;
}

function isTimeout({ code }: NodeJS.ErrnoException): boolean {
  return code === 'ERR_HTTP_REQUEST_TIMEOUT';
}

function malformedError(error: NodeJS.ErrnoException): RequestError {
  if (isTimeout(error)) return requestTimeoutError();
  if (error.code === 'HPE_HEADER_OVERFLOW') {
    return new RequestError(
      'request_too_large',
      'the request path and headers are too long; to use a long key, send it in the body of POST /v1/kv.put',
    );
  }
  return new RequestError('invalid_request', 'the request is not valid HTTP/1.1');
}
