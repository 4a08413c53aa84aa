import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';

/**
 * Times out connections that have not sent their first request. On shutdown, the member closes them
 * immediately, since no response is pending.
 */
export class FirstRequestTimers {
  readonly #waiting = new Map<Duplex, NodeJS.Timeout>();

  constructor(server: Server) {
    for (const event of ['request', 'checkContinue', 'upgrade'] as const) {
      server.on(event, ({ socket }: IncomingMessage) => this.received(socket));
    }
  }

  /** Calls `onTimeout` if no complete request head arrives within `ms` milliseconds. */
  expect(socket: Duplex, ms: number, onTimeout: () => void): void {
    this.#waiting.set(socket, setTimeout(onTimeout, Math.max(0, ms)));
    socket.once('close', () => this.received(socket));
  }

  received(socket: Duplex): void {
    clearTimeout(this.#waiting.get(socket));
    this.#waiting.delete(socket);
  }

  destroy(): void {
    for (const socket of [...this.#waiting.keys()]) socket.destroy();
  }
}
