import { lookup } from 'node:dns/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, Server as SecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { type Client, pause } from '@lockstep/client';
import {
  type Address,
  formatAddress,
  invalid,
  messageOf,
  parseAddress,
} from '@lockstep/client/internal';
import { conditionCheck } from '../checks/conditions.ts';
import { coordinate } from '../coordinator/coordinate.ts';
import { CoordinatorMonitor } from '../coordinator/coordinator-monitor.ts';
import { isAuthError } from '../coordinator/while-elected.ts';
import { FleetLock } from '../fleetlock/fleet-lock.ts';
import { RejectionRecorder } from '../fleetlock/rejection-recorder.ts';
import { FleetView } from '../store/fleet-view.ts';
import { Notifier } from '../webhooks/notifier.ts';
import { totalCounts } from '../webhooks/webhook.ts';
import { Messenger } from '../webhooks/webhook-messenger.ts';
import { fleetLockHandler } from './fleetlock-handler.ts';
import { FleetLockCounts, fleetMetrics } from './metrics.ts';

export interface RebootServerOptions {
  /** The address as host:port, with IPv6 as `[::1]:3333`. Port 0 selects a free port. */
  readonly listen: string;
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  /**
   * Whether to serve FleetLock, through which anyone who can reach the port can take a slot unless
   * its group has a token or agents. Default true.
   */
  readonly fleetLock?: boolean | undefined;
  /**
   * Returns whether a slot needs a token or a client certificate in every group, given the address
   * on which the server listens. By default it doesn't.
   */
  readonly isProtectedAt?: ((address: string) => boolean) | undefined;
  /** The time for which a FleetLock request waits for a slot. Default 10 s. */
  readonly holdMs?: number | undefined;
  /** The path below which FleetLock's `/v1/...` is served. Default: the root. */
  readonly basePath?: string | undefined;
  /** The URLs of webhooks, see {@link Notifier}. */
  readonly notify?: readonly string[] | undefined;
  /** Whether this process is a candidate for coordinator. Default true. */
  readonly coordinates?: boolean | undefined;
  /** Whether to run `command:` conditions, which come from the store. Default false. */
  readonly runsStoreCommands?: boolean | undefined;
  /** The name of this candidate in `lockstep inspect election`. */
  readonly identity?: string | undefined;
  readonly tls?: RebootServerTls | undefined;
  /** Called with the message of each error before a retry. */
  readonly onTrouble?: ((message: string) => void) | undefined;
}

/** Certificates and keys in PEM format. */
export interface RebootServerTls {
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
  /**
   * The CA that must have signed the certificate of each client. Default: clients need no
   * certificate.
   */
  readonly clientCa?: string | Buffer | undefined;
  /** Requires that the client certificate has the requested group as CN or OU. */
  readonly clientCertGroups?: boolean | undefined;
}

/**
 * This server's election priority. It outranks the coordinators within agents, which have priority
 * 0.
 */
const serverPriority = 10;
const stopMsMax = 5_000;
/** How long a request waits for the fleet's records to be read. */
const firstReadMsMax = 5_000;
/** `/healthz` returns 503 if the store has not responded for this time. */
const contactMsMax = 15_000;
/**
 * How long `/healthz` returns 503 after the store denies access. The next attempt is at most a
 * minute later.
 */
const refusalMs = 70_000;

/** Serves FleetLock, `/metrics` and `/healthz` on one port, and runs a coordinator and webhooks. */
export class RebootServer {
  /** Rejects after a fatal error. Never resolves. */
  readonly failed: Promise<never>;
  readonly #server: Server;
  readonly #view: FleetView;
  readonly #client: Client;
  readonly #monitor: CoordinatorMonitor;
  readonly #notifier: Notifier | undefined;
  readonly #messenger: Messenger;
  readonly #counts = new FleetLockCounts();
  readonly #stopping = new AbortController();
  readonly #over = new AbortController();
  readonly #work: Promise<unknown>;
  #stopped: Promise<void> | undefined;
  /** Outlasts the listener, for the requests that are still in progress. */
  #boundAddress = '';
  /** When the store last denied this process access as a coordinator or webhook sender. */
  #refusedAt = Number.NEGATIVE_INFINITY;

  /**
   * Starts to listen and to follow the fleet. Does not wait for the store.
   * @throws InvalidError when an option is invalid; Error when the address cannot be used.
   */
  static async start(client: Client, options: RebootServerOptions): Promise<RebootServer> {
    const address = parseListenAddress(options.listen);
    const server = serverOf(options.tls);
    const made = new RebootServer(client, server, options);
    try {
      await listen(server, { ...address, host: await ipv4First(address.host) });
      made.#boundAddress = made.address;
    } catch (error) {
      await made.stop();
      throw error;
    }
    return made;
  }

  private constructor(client: Client, server: Server, options: RebootServerOptions) {
    const { fleet, holdMs, identity, coordinates = true, notify = [] } = options;
    const onTrouble = (message: string, error?: unknown): void => {
      if (isAuthError(error)) this.#refusedAt = client.clock.now();
      options.onTrouble?.(message);
    };
    this.#client = client;
    this.#server = server;
    this.#view = new FleetView(client, { fleet, onTrouble });
    this.#monitor = new CoordinatorMonitor(client, this.#view);
    const fleetLock = new FleetLock(client, {
      fleet,
      holdMs,
      // Skip the `absent` reason: the client has just sent a request, so it is connected.
      whyNot: (id) => this.#view.whyNot(id)?.find(({ kind }) => kind !== 'absent'),
    });
    this.#notifier =
      notify.length === 0
        ? undefined
        : new Notifier(client, { fleet, identity, onTrouble, urls: notify });
    this.#messenger = new Messenger(client, { fleet, identity, onTrouble });
    const { basePath, tls, runsStoreCommands } = options;
    const rejections = new RejectionRecorder(client, {
      fleet,
      onTrouble,
      now: () => this.#view.circumstances.now,
    });
    const handleFleetLock = fleetLockHandler(fleetLock, {
      onTrouble,
      basePath,
      certificateGroups: tls?.clientCertGroups === true,
      isProtected: () => options.isProtectedAt?.(this.#boundAddress) ?? false,
      onRejected: (group, rejection) => void rejections.record(group, rejection),
      needsLogin: (group, id) => {
        const { fleet: known } = this.#view;
        if (known === undefined) return undefined;
        const hasAgents = (name: string): boolean =>
          (known.groups.get(name)?.usage.agents ?? 0) > 0;
        const client = known.hosts.get(id)?.record;
        // Spare a client whose last request was for such a group, because Zincati would only log a
        // refusal. Anyone can make a request in the other groups.
        return hasAgents(group) && !(client?.seenAt !== undefined && hasAgents(client.group));
      },
      untilFleetRead: (signal) =>
        Promise.race([this.#view.firstRead, pause(client.clock, firstReadMsMax, signal)]),
      signal: this.#stopping.signal,
      onAnswer: (answer) => this.#counts.count(answer),
    });
    const handle = options.fleetLock === false ? respondNotFound : handleFleetLock;
    server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      if (!this.#serveMonitoring(request, response)) handle(request, response);
    });
    server.on('clientError', refuseSocket);
    const { signal } = this.#over;
    const all = [this.#view.run(signal), this.#monitor.run(signal), fleetLock.keepTime(signal)];
    if (coordinates) {
      const options = { fleet, identity, onTrouble, signal, priority: serverPriority };
      const checkConditions = conditionCheck(client, process.env, { runsStoreCommands });
      all.push(coordinate(client, { ...options, checkConditions, messenger: this.#messenger }));
    }
    if (this.#notifier !== undefined) all.push(this.#notifier.run(signal));
    this.#work = Promise.allSettled(all);
    this.failed = Promise.all(all).then(() => new Promise<never>(() => {}));
    this.failed.catch(() => {}); // Callers need not handle it.
  }

  /** The address on which the server listens, as host:port. */
  get address(): string {
    // The address of a TCP server is always an AddressInfo.
    const { address, port } = this.#server.address() as AddressInfo;
    return formatAddress({ host: address, port });
  }

  /**
   * Milliseconds since the store last responded with a quorum; undefined before the first response.
   */
  get contactAgeMs(): number | undefined {
    return this.#view.contactAgeMs;
  }

  /**
   * Uses these certificates for new connections.
   * @throws InvalidError if they are invalid, or without TLS.
   */
  renewTls(tls: RebootServerTls): void {
    if (!(this.#server instanceof SecureServer))
      throw invalid('the server was started without TLS');
    const { cert, key, clientCa } = tls;
    try {
      this.#server.setSecureContext({ cert, key, ca: clientCa });
    } catch (error) {
      throw invalidTlsError(error);
    }
  }

  metrics(): string {
    const counts = [this.#notifier?.counts, this.#messenger.counts].filter(
      (one) => one !== undefined,
    );
    return fleetMetrics({
      fleet: this.#view.fleet,
      ...this.#monitor.circumstances,
      contactAgeMs: this.#view.contactAgeMs,
      answers: this.#counts,
      notifications: counts.length === 0 ? undefined : totalCounts(counts),
    });
  }

  /**
   * Stops accepting requests, responds to waiting ones with 503, resigns as coordinator and closes.
   * Never rejects.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#stopping.abort();
    this.#server.closeIdleConnections();
    const cut = setTimeout(() => this.#server.closeAllConnections(), stopMsMax);
    await closed;
    clearTimeout(cut);
    this.#over.abort();
    await this.#work;
  }

  /** Serves `/metrics` and `/healthz`. @returns false for any other path. */
  #serveMonitoring({ method = '', url = '' }: IncomingMessage, response: ServerResponse): boolean {
    const path = url.split('?')[0];
    if (path !== '/metrics' && path !== '/healthz') return false;
    if (method !== 'GET' && method !== 'HEAD') {
      response.writeHead(405, { allow: 'GET, HEAD' }).end();
    } else if (path === '/metrics') {
      response.setHeader('content-type', 'text/plain; version=0.0.4; charset=utf-8');
      response.end(this.metrics());
    } else {
      const age = this.#view.contactAgeMs;
      const isRefused = this.#client.clock.now() - this.#refusedAt <= refusalMs;
      const isHealthy = age !== undefined && age <= contactMsMax && !isRefused;
      response.writeHead(isHealthy ? 200 : 503, { 'content-type': 'application/json' });
      const contactAgeSeconds = age === undefined ? null : Math.round(age / 1000);
      response.end(`${JSON.stringify({ healthy: isHealthy, contactAgeSeconds })}\n`);
    }
    return true;
  }
}

function respondNotFound(_: IncomingMessage, response: ServerResponse): void {
  const value = 'FleetLock is disabled on this server, which only serves /metrics and /healthz';
  response.writeHead(404, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify({ kind: 'not_found', value })}\n`);
}

function serverOf(tls: RebootServerTls | undefined): Server {
  const options = { headersTimeout: 10_000, requestTimeout: 30_000 };
  let server: Server;
  if (tls === undefined) server = createServer(options);
  else {
    const { cert, key, clientCa, clientCertGroups = false } = tls;
    if (clientCertGroups && clientCa === undefined) {
      throw invalid('clientCertGroups requires a client CA');
    }
    const clientAuth = clientCa === undefined ? {} : { ca: clientCa, requestCert: true };
    try {
      server = createSecureServer({ ...options, cert, key, ...clientAuth });
    } catch (error) {
      throw invalidTlsError(error);
    }
  }
  server.maxConnections = 10_000;
  return server;
}

function invalidTlsError(error: unknown): Error {
  const why = messageOf(error);
  return invalid(`the certificate, key or client CA is invalid: ${why}`);
}

/** Responds to a connection that has not sent a valid HTTP request. */
function refuseSocket(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (!socket.writable) {
    socket.destroy();
    return;
  }
  const isLate = error.code === 'ERR_HTTP_REQUEST_TIMEOUT';
  const [status, kind, value] = isLate
    ? ['408 Request Timeout', 'body_timeout', 'the request did not arrive in time']
    : ['400 Bad Request', 'not_http', 'this is not an HTTP/1.1 request'];
  const body = `${JSON.stringify({ kind, value })}\n`;
  const head = [
    `HTTP/1.1 ${status}`,
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
  ];
  socket.on('error', () => socket.destroy());
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`, () => socket.destroy());
}

function parseListenAddress(text: string): Address {
  const address = parseAddress(text);
  if (address !== undefined) return address;
  throw invalid(
    `${JSON.stringify(text)} is not a valid address; expected something like 127.0.0.1:3333 or [::1]:3333`,
  );
}

/**
 * Resolves a hostname, preferring IPv4. Clients use 127.0.0.1, but many hosts resolve `localhost`
 * to ::1 first.
 */
async function ipv4First(host: string): Promise<string> {
  const found = await lookup(host, { verbatim: false }).catch(() => undefined);
  return found?.address ?? host;
}

function listen(server: Server, { host, port }: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    const refuse = (error: NodeJS.ErrnoException): void => {
      const why: Readonly<Record<string, string>> = {
        EADDRINUSE: 'the port is in use',
        EACCES: 'permission denied',
        EADDRNOTAVAIL: 'this machine has no such address',
        ENOTFOUND: 'this machine has no such address',
      };
      const reason = why[error.code ?? ''] ?? error.message;
      reject(
        new Error(`cannot listen on ${host}:${port}: ${reason}; use another address`, {
          cause: error,
        }),
      );
    };
    server.once('error', refuse);
    server.listen({ host, port }, () => {
      server.off('error', refuse);
      resolve();
    });
  });
}
