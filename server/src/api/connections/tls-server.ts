import type { Server as HttpServer, ServerOptions } from 'node:http';
import { createServer, Server } from 'node:https';
import type { Socket } from 'node:net';
import type { SecureContextOptions, TLSSocket } from 'node:tls';
import { RequestError } from '@lockstep/client/internal/protocol';
import { clientRefusal, looksLikeTls } from '../../io/tls/handshake-failure.ts';
import { refuseSocket } from './refuse-socket.ts';

/** The port's certificate and the requirements for client certificates. */
export interface TlsSource {
  readonly context: SecureContextOptions;
  /** A counter that changes whenever {@link context} is reloaded. */
  readonly generation: number;
  /** Whether the handshake fails for clients without a certificate from a trusted authority. */
  readonly requiresCertificate: boolean;
  /**
   * Returns the reason to refuse a client whose certificate is valid, or undefined to accept the
   * client.
   */
  admit(socket: TLSSocket): string | undefined;
  /** Reloads the certificate files if they changed. Called for each connection; never rejects. */
  refresh(): Promise<void>;
}

export interface TlsServerOptions {
  readonly source: TlsSource;
  readonly handshakeMs: number;
  /**
   * Concurrent handshakes; each further connection evicts one. A handshake costs far more CPU time
   * than a request.
   */
  readonly handshakesMax: number;
  readonly refused?: ((reason: string) => void) | undefined;
  /** The ALPN protocols. Default: HTTP/2 and HTTP/1.1. */
  readonly protocols?: readonly string[];
}

interface Handshake {
  readonly raw: Socket;
  readonly cut: NodeJS.Timeout;
  readonly begunAt: number;
}

/**
 * An HTTPS server that limits concurrent handshakes, refuses plaintext connections and checks
 * client certificates.
 */
export class TlsServer {
  readonly server: Server;
  readonly #options: TlsServerOptions;
  /** Handshakes in progress by {@link connectionKey}, oldest first. */
  readonly #handshakes = new Map<string, Handshake>();
  /** Keys of the connections that have sent nothing, oldest first. */
  readonly #silent = new Set<string>();
  readonly #begunAt = new WeakMap<Socket, number>();
  readonly #startTls: (raw: Socket) => void;
  #generation: number;

  constructor(settings: ServerOptions, options: TlsServerOptions) {
    const { source, handshakeMs } = options;
    this.#options = options;
    this.#generation = source.generation;
    const server = createServer({
      ...settings,
      ...source.context,
      requestCert: source.requiresCertificate,
      rejectUnauthorized: source.requiresCertificate,
      handshakeTimeout: handshakeMs,
      ALPNProtocols: [...(options.protocols ?? ['h2', 'http/1.1'])],
    });
    this.server = server;
    // Detach Node's built-in listener, which starts the handshake. We call it once the first bytes
    // look like TLS.
    const [begin] = server.listeners('connection');
    if (begin === undefined) throw new Error('the server is not accepting connections');
    server.off('connection', begin as (raw: Socket) => void);
    this.#startTls = (raw) => begin.call(server, raw);
    // The server listens on TCP, so every connection is a Socket.
    server.on('connection', (raw) => this.#accept(raw as Socket));
    // Replace Node's listener, which would write an HTTP response into the failed handshake.
    server.removeAllListeners('tlsClientError');
    server.on('tlsClientError', (error, socket) => {
      const reason = clientRefusal(error, socket);
      if (reason !== undefined) this.#reportRefusal(socket.remoteAddress, reason);
    });
    server.on('secureConnection', (socket) => this.#onSecure(socket));
  }

  /** Returns a server for another port with the same certificates, without HTTP/2. */
  another(settings: ServerOptions): TlsServer {
    return new TlsServer(settings, { ...this.#options, protocols: ['http/1.1'] });
  }

  cut(): void {
    for (const { raw } of this.#handshakes.values()) raw.destroy();
  }

  /** Returns when the TCP connection below a TLS socket began, by `performance.now()`. */
  begunAt(socket: Socket): number | undefined {
    return this.#begunAt.get(socket);
  }

  #accept(raw: Socket): void {
    raw.on('error', () => raw.destroy());
    const key = connectionKey(raw);
    if (key === undefined) {
      raw.destroy();
      return;
    }
    if (this.#handshakes.size >= this.#options.handshakesMax) this.#evictHandshake();
    const cut = setTimeout(() => raw.destroy(), this.#options.handshakeMs);
    this.#handshakes.set(key, { raw, cut, begunAt: performance.now() });
    this.#silent.add(key);
    raw.once('close', () => this.#forget(key, raw));
    const ended = (): void => {
      raw.destroy();
    };
    raw.once('end', ended);
    raw.once('readable', () => {
      const first = raw.read() as Buffer | null;
      if (first === null) return;
      this.#silent.delete(key);
      raw.off('end', ended);
      raw.unshift(first);
      if (!looksLikeTls(first)) this.#refusePlaintext(raw, first);
      else this.#handshake(raw).catch(() => raw.destroy());
    });
  }

  /**
   * Closes the oldest connection that has sent nothing, or else the oldest handshake. Idle
   * connections thus cannot block other clients, and during a burst the started handshakes can
   * finish.
   */
  #evictHandshake(): void {
    const [key] = this.#silent.size > 0 ? this.#silent : this.#handshakes.keys();
    if (key === undefined) return;
    this.#handshakes.get(key)?.raw.destroy();
    this.#forget(key);
  }

  async #handshake(raw: Socket): Promise<void> {
    const { source } = this.#options;
    await source.refresh();
    if (raw.destroyed) return;
    if (source.generation !== this.#generation) {
      this.#generation = source.generation;
      this.server.setSecureContext(source.context);
    }
    this.#startTls(raw);
  }

  #onSecure(socket: TLSSocket): void {
    const key = connectionKey(socket);
    const begunAt = this.#handshakes.get(key ?? '')?.begunAt;
    if (begunAt !== undefined) this.#begunAt.set(socket, begunAt);
    if (key !== undefined) this.#forget(key);
    const reason = this.#options.source.admit(socket);
    if (reason === undefined) return;
    this.#reportRefusal(socket.remoteAddress, reason);
    socket.destroy();
  }

  /**
   * Closes a non-TLS connection. HTTP clients first get an error response, which etcd's clients
   * print.
   */
  #refusePlaintext(raw: Socket, first: Buffer): void {
    this.#reportRefusal(raw.remoteAddress, 'it does not use TLS');
    if (!/^[A-Z]/.test(first.toString('latin1'))) raw.destroy();
    else {
      const sentence = 'this port requires TLS; use https:// (or wss://) instead of http://';
      refuseSocket(raw, new RequestError('invalid_request', sentence));
    }
  }

  /**
   * Stops tracking a handshake.
   * @param raw if given, the handshake must belong to this socket, since a later connection may
   * reuse the key.
   */
  #forget(key: string, raw?: Socket): void {
    const handshake = this.#handshakes.get(key);
    if (handshake === undefined || (raw !== undefined && handshake.raw !== raw)) return;
    clearTimeout(handshake.cut);
    this.#handshakes.delete(key);
    this.#silent.delete(key);
  }

  #reportRefusal(address: string | undefined, reason: string): void {
    // `remoteAddress` is undefined once the connection is closed.
    const from = address === undefined ? '' : ` from ${address}`;
    this.#options.refused?.(`rejected a client connection${from}: ${reason}`);
  }
}

/** Returns the event that the server emits when a connection is ready for HTTP. */
export function readyEvent(server: HttpServer): 'connection' {
  // Node's types have no common event for HTTP and HTTPS servers; both events pass a socket.
  return (server instanceof Server ? 'secureConnection' : 'connection') as 'connection';
}

/**
 * Returns a map key that matches a TLS socket to its underlying TCP socket, since Node doesn't link
 * the two.
 */
function connectionKey(socket: Socket): string | undefined {
  const { remoteAddress, remotePort, localAddress, localPort } = socket;
  if (remoteAddress === undefined) return undefined;
  // Include our address, because a client may connect to several addresses from one source port.
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
