import { createServer, type RequestListener, type Server, type ServerOptions } from 'node:http';
import type { Server as Listener } from 'node:net';
import { RequestError } from '@lockstep/client/internal/protocol';
import { sendError } from '../json/http/send-response.ts';
import { acceptAbsoluteTarget } from './http-request.ts';
import { bind } from './listeners.ts';
import type { TlsServer } from './tls-server.ts';

const statusPaths = /^\/(?:metrics|health|livez|readyz)(?:[/?]|$)/;

/** Connection limit per status port. Health probes and monitoring need only a few. */
const connectionsMax = 100;

/**
 * Ports that serve only the health and metrics paths. Probes and monitors without a certificate use
 * plaintext.
 */
export class StatusPorts {
  readonly #settings: ServerOptions;
  readonly #answer: RequestListener;
  readonly #clientTls: TlsServer | undefined;
  readonly #servers: Server[] = [];
  readonly #tlsServers: TlsServer[] = [];
  readonly #extraListeners: Listener[] = [];

  constructor(settings: ServerOptions, answer: RequestListener, clientTls: TlsServer | undefined) {
    this.#settings = settings;
    this.#answer = answer;
    this.#clientTls = clientTls;
  }

  /**
   * @returns the bound address, host:port.
   * @throws Error if the address is malformed, in use or not local.
   */
  async open(address: string, isTls = false): Promise<string> {
    const server = this.#createServer(isTls);
    server.on('request', (request, response) => {
      acceptAbsoluteTarget(request);
      if (statusPaths.test(request.url ?? '')) return this.#answer(request, response);
      const sentence =
        'this port serves only /metrics, /health, /livez and /readyz; use the client port for other paths';
      sendError(response, new RequestError('not_found', sentence));
    });
    server.maxConnections = connectionsMax;
    const { bound, others } = await bind(server, address, '--metrics-listen');
    this.#servers.push(server);
    this.#extraListeners.push(...others);
    return bound;
  }

  #createServer(isTls: boolean): Server {
    if (!isTls) return createServer(this.#settings);
    if (this.#clientTls === undefined)
      throw new Error('no certificate is configured for the client port');
    const tlsServer = this.#clientTls.another(this.#settings);
    this.#tlsServers.push(tlsServer);
    return tlsServer.server;
  }

  async close(): Promise<void> {
    for (const tlsServer of this.#tlsServers) tlsServer.cut();
    const closed = [...this.#servers, ...this.#extraListeners].map(
      (server) => new Promise((resolve) => server.close(resolve)),
    );
    for (const server of this.#servers) server.closeAllConnections();
    await Promise.all(closed);
  }
}
