import net from 'node:net';
import tls from 'node:tls';
import { formatAddress, parseAddress } from '@lockstep/client/internal/base';
import type { PeerLink, PeerLinkHandler, PeerNetwork } from '../io-interfaces.ts';
import { listenOnAll } from './listen-on-all-addresses.ts';
import { createMixedServer, TlsFirstLink } from './mixed-peer-connections.ts';
import { TcpPeerLink } from './tcp-peer-link.ts';
import { clientRefusal, verificationFailure } from './tls/handshake-failure.ts';
import type { TlsIdentity } from './tls/tls-identity.ts';

export interface TcpPeerNetworkOptions {
  /** Maximum number of incoming connections. Any more are closed immediately. Default 128. */
  readonly incomingMax?: number;
  /** Timeout for connecting, and for the first frame of an incoming connection. Default 5,000. */
  readonly silenceMsMax?: number;
  /**
   * Maximum size of a frame. A larger frame closes the connection. Default 64 MiB; the first frame
   * of an incoming connection may have 64 KiB.
   */
  readonly frameBytesMax?: number;
  /**
   * Enables TLS between members, who verify each other if it has a trusted CA. Default plaintext.
   */
  readonly tls?: TlsIdentity | undefined;
  /** Called when an incoming TLS connection is refused. */
  readonly refused?: ((sentence: string) => void) | undefined;
  /**
   * If set, connections that `tls` would refuse are reported here and used anyway, so that a
   * running cluster can move to TLS.
   */
  readonly unverified?: ((sentence: string) => void) | undefined;
}

const peerNetworkDefaults = {
  incomingMax: 128,
  silenceMsMax: 5_000,
  frameBytesMax: 64 * 1024 * 1024,
} as const;

const withoutTls = 'the other member does not use TLS';

type Settings = TcpPeerNetworkOptions &
  Required<Pick<TcpPeerNetworkOptions, keyof typeof peerNetworkDefaults>>;

export class TcpPeerNetwork implements PeerNetwork {
  readonly #options: Settings;
  readonly #links = new Set<TcpPeerLink>();
  /** Includes sockets whose TLS handshake is not complete. */
  readonly #acceptedSockets = new Set<net.Socket>();
  readonly #unverified = new Set<net.Socket>();
  #servers: readonly net.Server[] = [];
  #incoming = 0;
  #onLink: ((link: PeerLink) => PeerLinkHandler) | undefined;
  #closed = false;

  constructor(options: TcpPeerNetworkOptions = {}) {
    this.#options = { ...peerNetworkDefaults, ...options };
  }

  /** The number of open connections that were reported as `unverified`. */
  get unverifiedLinks(): number {
    return this.#unverified.size;
  }

  /**
   * Opens the port. Connections are closed until {@link accept} is called.
   * @returns the bound address. @throws Error of the system, for example EADDRINUSE.
   */
  async listen(host: string, port: number): Promise<{ host: string; port: number }> {
    const server = this.#createServer();
    server.on('connection', (socket: net.Socket) => {
      this.#acceptedSockets.add(socket);
      socket.once('close', () => this.#acceptedSockets.delete(socket));
    });
    const { bound, others } = await listenOnAll(server, host, port);
    this.#servers = [server, ...others];
    // Ignore failed accepts, because the other member reconnects.
    for (const one of this.#servers) one.on('error', () => {});
    return { host: bound.address, port: bound.port };
  }

  dial(address: string, handler: PeerLinkHandler, ip?: string): PeerLink {
    const { tls: identity, unverified } = this.#options;
    if (unverified === undefined) return this.#dial(address, handler, ip, identity).link;
    return new TlsFirstLink(
      {
        tls: (first) => this.#dial(address, first, ip, identity),
        plaintext: (second) => {
          const { link, socket } = this.#dial(address, second, ip, undefined);
          socket.once('connect', () => this.#admit(socket, `to ${address}`, withoutTls));
          return link;
        },
      },
      handler,
    );
  }

  #dial(
    address: string,
    handler: PeerLinkHandler,
    ip: string | undefined,
    identity: TlsIdentity | undefined,
  ): { link: PeerLink; socket: net.Socket } {
    const parsed = parseAddress(address);
    const target = parsed?.port === 0 ? undefined : parsed;
    const canDial = target !== undefined && !this.#closed;
    const socket = canDial && identity ? this.#dialTls(target, identity, ip) : new net.Socket();
    const link = this.#createLink(socket, address, 'dialed');
    link.start(handler);
    if (this.#closed) link.fail('this member is shutting down');
    else if (target === undefined) link.fail(`"${address}" is not a valid host:port address`);
    else if (identity === undefined) socket.connect(target.port, ip ?? target.host);
    return { link, socket };
  }

  /**
   * Opens a TLS connection with the currently loaded certificate, and checks for a renewed one to
   * use next time.
   */
  #dialTls(
    target: { host: string; port: number },
    identity: TlsIdentity,
    ip: string | undefined,
  ): tls.TLSSocket {
    identity.refresh().catch(ignoreRefreshError);
    const socket: tls.TLSSocket = tls.connect({
      ...identity.context,
      host: ip ?? target.host,
      port: target.port,
      // Node verifies the certificate against this name, if there is one.
      servername: net.isIP(target.host) === 0 ? target.host : undefined,
      rejectUnauthorized: this.#rejectsUnauthorized(identity),
    });
    // Runs before other listeners, so that nothing is sent to a member whose certificate is not
    // allowed.
    socket.prependListener('secureConnect', () => {
      const reason = refusalOf(socket, identity);
      if (!this.#admit(socket, `to ${formatAddress(target)}`, reason))
        socket.destroy(new Error(reason));
    });
    return socket;
  }

  #rejectsUnauthorized(identity: TlsIdentity): boolean {
    return identity.requiresCertificate && this.#options.unverified === undefined;
  }

  /** Returns whether to use a connection. @param reason why it fails verification, if it does. */
  #admit(socket: net.Socket, peer: string, reason: string | undefined): boolean {
    const { unverified } = this.#options;
    if (reason === undefined) return true;
    if (unverified === undefined) return false;
    this.#unverified.add(socket);
    socket.once('close', () => this.#unverified.delete(socket));
    unverified(`the peer connection ${peer} is unverified: ${reason}`);
    return true;
  }

  accept(onLink: (link: PeerLink) => PeerLinkHandler): void {
    this.#onLink = onLink;
  }

  /** Closes the port and all connections. No handler is called afterwards. */
  close(): Promise<void> {
    this.#closed = true;
    for (const link of this.#links) link.close();
    return this.stopListening();
  }

  /** Closes the port and the connections that it has accepted. */
  stopListening(): Promise<void> {
    for (const socket of this.#acceptedSockets) socket.destroy();
    const closed = this.#servers.map(
      (server) => new Promise<void>((resolve) => server.close(() => resolve())),
    );
    return Promise.all(closed).then(() => {});
  }

  #createServer(): net.Server {
    const { tls: identity, unverified, silenceMsMax } = this.#options;
    if (identity === undefined) {
      return net.createServer({ noDelay: true }, (socket) => this.#acceptSocket(socket));
    }
    const secure = this.#createTlsServer(identity);
    if (unverified === undefined) return secure;
    const mixed = createMixedServer({
      silenceMsMax,
      tls: (socket) => secure.emit('connection', socket),
      plaintext: (socket) => {
        this.#admit(socket, `from ${socket.remoteAddress}`, withoutTls);
        this.#acceptSocket(socket);
      },
    });
    mixed.maxConnections = secure.maxConnections;
    return mixed;
  }

  #createTlsServer(identity: TlsIdentity): tls.Server {
    const { incomingMax, silenceMsMax } = this.#options;
    const server = tls.createServer(
      {
        ...identity.context,
        noDelay: true,
        handshakeTimeout: silenceMsMax,
        requestCert: identity.requiresCertificate,
        rejectUnauthorized: this.#rejectsUnauthorized(identity),
      },
      (socket) => {
        const reason = refusalOf(socket, identity);
        if (this.#admit(socket, `from ${socket.remoteAddress}`, reason))
          return this.#acceptSocket(socket);
        this.#reportRejection(socket, reason);
        socket.destroy();
      },
    );
    // Leaves room for as many handshakes as open connections.
    server.maxConnections = 2 * incomingMax;
    let { generation } = identity;
    const renew = (): void => {
      if (identity.generation === generation) return;
      generation = identity.generation;
      server.setSecureContext(identity.context);
    };
    // Pick up renewed certificates before Node's listener starts the handshake. One that is only
    // found now takes effect on the next connection; this handshake may fail, but members
    // reconnect.
    server.prependListener('connection', () => {
      renew();
      identity.refresh().then(renew, ignoreRefreshError);
    });
    server.on('tlsClientError', (error, socket) => {
      const reason = clientRefusal(error, socket);
      if (reason !== undefined) this.#reportRejection(socket, reason);
      // Node leaves the connection open after the timeout of its handshake.
      socket.destroy();
    });
    return server;
  }

  #reportRejection({ remoteAddress }: net.Socket, reason: string | undefined): void {
    // `remoteAddress` is undefined once the connection is closed.
    const from = remoteAddress === undefined ? '' : ` from ${remoteAddress}`;
    this.#options.refused?.(`rejected a peer connection${from}: ${reason}`);
  }

  #acceptSocket(socket: net.Socket): void {
    if (this.#closed || this.#onLink === undefined || this.#incoming >= this.#options.incomingMax) {
      socket.destroy();
      return;
    }
    this.#incoming++;
    socket.once('close', () => {
      this.#incoming--;
    });
    const address = `${socket.remoteAddress}:${socket.remotePort}`;
    const link = this.#createLink(socket, address, 'accepted');
    link.start(this.#onLink(link));
  }

  #createLink(socket: net.Socket, address: string, side: 'dialed' | 'accepted'): TcpPeerLink {
    const link = new TcpPeerLink(socket, { ...this.#options, address, side });
    this.#links.add(link);
    socket.once('close', () => {
      this.#links.delete(link);
    });
    return link;
  }
}

/** Returns why the other member's certificate is not acceptable, if it isn't. */
function refusalOf(socket: tls.TLSSocket, identity: TlsIdentity): string | undefined {
  const failure = identity.requiresCertificate ? verificationFailure(socket) : undefined;
  return failure ?? identity.admit(socket);
}

/** `refresh` reports errors itself and never rejects. */
function ignoreRefreshError(): void {}
