import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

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
