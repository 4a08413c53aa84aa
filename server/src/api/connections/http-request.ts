import { IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

const upgradeRequested = Symbol('upgradeRequested');

/**
 * A request of the HTTP/1.1 server. Node passes it to the `upgrade` event only if `upgrade` is true, and reads that
 * property after the headers. So an offer of another protocol, such as `Upgrade: h2c` of Java's client, is ignored,
 * as RFC 9110 (7.8) allows, and the request is served as usual.
 */
export class HttpRequest extends IncomingMessage {
  [upgradeRequested] = false;

  get upgrade(): boolean {
    if (!this[upgradeRequested]) return false;
    return this.method === 'CONNECT' || this.headers.upgrade?.toLowerCase() === 'websocket';
  }

  set upgrade(offered: boolean | null) {
    this[upgradeRequested] = offered === true;
  }
}

/**
 * Converts a request target in absolute form, which proxies receive, to a path. Its host replaces the Host header
 * (RFC 9112, 3.2.2).
 */
export function acceptAbsoluteTarget(request: IncomingMessage): void {
  const match = /^https?:\/\/(?:[^/?#]*@)?([^/?#]*)(.*)$/i.exec(request.url ?? '');
  if (match === null) return;
  const [, host = '', path = ''] = match;
  request.headers.host = host;
  request.url = path.startsWith('/') ? path : `/${path}`;
}

/** With so many waiting requests, a connection is not read. Requests that are already received are added. */
const waitingMax = 100;

/**
 * Starts the pipelined requests of an HTTP/1.1 connection one after the other, so that a client that does not read its
 * responses causes no further work. Node would start all at once. It accepts only one connection in each turn of the
 * event loop, so that such long turns add up for new connections.
 */
export class PipelinedRequests {
  readonly #waiting = new WeakMap<Socket, number>();

  /** Calls `start` when all earlier responses are sent; never if the connection closes before. */
  whenNext({ socket }: IncomingMessage, response: ServerResponse, start: () => void): void {
    // Node assigns the socket when the earlier responses are sent.
    if (response.socket !== null) return start();
    if (this.#count(socket, 1) >= waitingMax) {
      // Node resumes the socket at the end of each request.
      process.nextTick(() => this.#count(socket, 0) >= waitingMax && socket.pause());
    }
    response.once('socket', () => {
      if (this.#count(socket, -1) === waitingMax - 1) socket.resume();
      // Node is not done with the earlier response yet.
      setImmediate(() => socket.destroyed || start());
    });
  }

  #count(socket: Socket, change: number): number {
    const count = (this.#waiting.get(socket) ?? 0) + change;
    this.#waiting.set(socket, count);
    return count;
  }
}
