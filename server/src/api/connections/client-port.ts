import { createServer, type Server, type ServerOptions } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type ApiLimits, defaultApiLimits, sweepMsOf } from './api-limits.ts';
import { FirstRequestTimers } from './first-request-timers.ts';
import { HttpRequest } from './http-request.ts';
import { HttpVersionSwitch } from './http-version-switch.ts';
import { Listeners, requireAddress } from './listeners.ts';
import { readyEvent, TlsServer, type TlsServerOptions } from './tls-server.ts';

/** A bound port that serves no API yet. */
export interface ClientPort {
  /** The bound address, host:port. */
  readonly address: string;
  readonly port: number;
  readonly server: Server;
  readonly listeners: Listeners;
  readonly firstRequests: FirstRequestTimers;
  readonly early: EarlyRequests;
  /** HTTP/2 connections, queued until the etcd API has started. */
  readonly http2: SocketQueue;
  readonly tls: TlsServer | undefined;
  /** Closes a port for which {@link startApis} was not called. Never rejects. */
  close(): Promise<void>;
}

export type PortTls = Pick<TlsServerOptions, 'source' | 'refused'>;

/**
 * Binds the client port and holds its connections until {@link startApis}. With `tls`, accepts only
 * TLS connections.
 * @throws Error if the address is malformed, in use or not local.
 */
export async function openPort(
  address: string,
  allowed: ApiLimits = defaultApiLimits,
  tls?: PortTls,
): Promise<ClientPort> {
  const settings = serverSettings(allowed);
  const { firstRequestMs: handshakeMs, handshakesMax } = allowed;
  const tlsServer = tls && new TlsServer(settings, { ...tls, handshakeMs, handshakesMax });
  const server = tlsServer?.server ?? createServer(settings);
  server.maxConnections = allowed.connectionsMax;
  server.timeout = allowed.stallMs;
  // Node caches the address once it has been read, but can't look it up after the client has left.
  // A client could otherwise keep its address out of the audit log by disconnecting early.
  server.on(readyEvent(server), (socket: Socket) => void socket.remoteAddress);
  const http2 = new SocketQueue();
  const early = new EarlyRequests(server);
  const firstRequests = new FirstRequestTimers(server);
  new HttpVersionSwitch(server, {
    firstRequests,
    firstRequestMs: allowed.firstRequestMs,
    begunAt: (socket) => tlsServer?.begunAt(socket) ?? performance.now(),
    http2: (socket, begunAt) => http2.add(socket, begunAt),
  });
  const listeners = new Listeners(server);
  const bound = await listeners.open(address);
  return {
    address: bound,
    port: requireAddress(bound).port,
    server,
    listeners,
    firstRequests,
    early,
    http2,
    tls: tlsServer,
    close: () => {
      const closed = listeners.close();
      early.destroy();
      tlsServer?.cut();
      return closed;
    },
  };
}

export function serverSettings(allowed: ApiLimits): ServerOptions {
  return {
    IncomingMessage: HttpRequest,
    headersTimeout: allowed.firstRequestMs,
    requestTimeout: allowed.requestMs,
    connectionsCheckingInterval: sweepMsOf(allowed),
    noDelay: true,
  };
}

const earlyEvents = ['request', 'checkContinue', 'upgrade'] as const;

/**
 * Holds the requests that arrive between binding the port and starting the APIs, at most one per
 * connection. Without a listener, Node would never answer a request and would close the connection
 * of an upgrade.
 */
class EarlyRequests {
  readonly #removeListeners: (() => void)[] = [];
  readonly #sockets = new Set<Socket>();
  #waiting: (() => void)[] = [];

  constructor(server: Server) {
    for (const event of earlyEvents) {
      const hold = (...args: unknown[]): void => {
        this.#waiting.push(() => server.emit(event, ...args));
      };
      server.on(event, hold);
      this.#removeListeners.push(() => server.off(event, hold));
    }
    const connected = (socket: Socket): void => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    };
    // Node removes its own error listener before an upgrade; an unhandled 'error' event would crash
    // the process.
    const handleErrors = (_request: unknown, socket: Duplex): void => {
      socket.on('error', () => socket.destroy());
    };
    server.on('upgrade', handleErrors);
    this.#removeListeners.push(() => server.off('upgrade', handleErrors));
    const ready = readyEvent(server);
    server.on(ready, connected);
    this.#removeListeners.push(() => server.off(ready, connected));
  }

  /** Re-emits the buffered requests to the APIs' listeners. */
  release(): void {
    const waiting = this.#waiting;
    this.#forget();
    for (const emit of waiting) emit();
  }

  destroy(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#forget();
  }

  #forget(): void {
    for (const off of this.#removeListeners) off();
    this.#waiting = [];
    this.#sockets.clear();
  }
}

/**
 * Holds HTTP/2 connections until {@link open} is called. The port's `maxConnections` limits their
 * number.
 */
class SocketQueue {
  readonly #waiting = new Set<Socket>();
  #take: ((socket: Socket, begunAt: number) => void) | undefined;

  /** @param begunAt `performance.now()` when the connection was accepted. */
  add(socket: Socket, begunAt: number): void {
    if (this.#take !== undefined) return this.#take(socket, begunAt);
    this.#waiting.add(socket);
    // An unhandled 'error' event would crash the process. 'close' follows.
    socket.on('error', () => {});
    socket.once('close', () => this.#waiting.delete(socket));
  }

  /**
   * Passes all connections to `take`. The timeouts of held connections restart, since the member
   * caused the delay.
   */
  open(take: (socket: Socket, begunAt: number) => void): void {
    this.#take = take;
    for (const socket of this.#waiting) take(socket, performance.now());
    this.#waiting.clear();
  }
}
