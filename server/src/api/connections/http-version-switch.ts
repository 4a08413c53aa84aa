import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { RequestError } from '@lockstep/client/internal/protocol';
import { preface } from '../../etcd/http2/frames.ts';
import type { FirstRequestTimers } from './first-request-timers.ts';
import { refuseSocket } from './refuse-socket.ts';
import { readyEvent } from './tls-server.ts';

export interface HttpVersionSwitchOptions {
  readonly firstRequests: FirstRequestTimers;
  /** Time limit for the first request, from the start of the connection, in milliseconds. */
  readonly firstRequestMs: number;
  /** Returns when the TCP connection began, before any TLS handshake, by `performance.now()`. */
  begunAt(socket: Socket): number;
  http2(socket: Socket, begunAt: number): void;
}

/**
 * Serves HTTP/1.1 and HTTP/2 on one port: detects the version from the first bytes of a connection.
 */
export class HttpVersionSwitch {
  readonly #http1: (socket: Socket) => void;
  readonly #options: HttpVersionSwitchOptions;

  constructor(server: Server, options: HttpVersionSwitchOptions) {
    this.#options = options;
    // Detach Node's built-in listener (always the first), which starts the HTTP/1.1 parser. We call
    // it once the first bytes rule out HTTP/2.
    const ready = readyEvent(server);
    const [http1] = server.listeners(ready);
    if (http1 === undefined) throw new Error('the server is not accepting connections');
    server.off(ready, http1 as (socket: Socket) => void);
    this.#http1 = (socket) => http1.call(server, socket);
    server.on(ready, (socket) => this.#detectVersion(socket));
  }

  #detectVersion(socket: Socket): void {
    const giveUp = (): void => {
      socket.destroy();
    };
    const { firstRequests, firstRequestMs } = this.#options;
    const begunAt = this.#options.begunAt(socket);
    let onTimeout = giveUp;
    const leftMs = begunAt + firstRequestMs - performance.now();
    firstRequests.expect(socket, leftMs, () => onTimeout());
    let first: Buffer = Buffer.alloc(0);
    const onReadable = (): void => {
      const chunk = socket.read() as Buffer | null;
      if (chunk === null) return;
      first = first.length === 0 ? chunk : Buffer.concat([first, chunk]);
      const known = Math.min(first.length, preface.length);
      const isHttp2 = first.subarray(0, known).equals(preface.subarray(0, known));
      if (isHttp2 && known < preface.length) return;
      socket.off('readable', onReadable);
      socket.off('end', giveUp);
      socket.unshift(first);
      if (isHttp2) {
        // Treat a half-close as a disconnect, which only the next ping would otherwise detect. This
        // applies only to HTTP/2: an HTTP/1.1 client may half-close and still wait for its
        // response.
        socket.once('end', giveUp);
        firstRequests.received(socket);
        this.#options.http2(socket, begunAt);
      } else {
        onTimeout = () => refuseSocket(socket, requestTimeoutError());
        this.#http1(socket);
      }
      socket.off('error', giveUp);
    };
    socket.on('readable', onReadable);
    socket.on('error', giveUp);
    socket.on('end', giveUp);
  }
}

export function requestTimeoutError(): RequestError {
  return new RequestError(
    'invalid_request',
    'timed out waiting for the rest of the request; send it again',
  );
}
