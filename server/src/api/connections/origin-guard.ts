import type { IncomingMessage } from 'node:http';
import { formatAddress } from '@lockstep/client/internal/base';
import { defaultClientPort, RequestError } from '@lockstep/client/internal/protocol';

export interface OriginGuardOptions {
  /** The bound client address, host:port. */
  readonly listen: string;
  readonly advertise: string | undefined;
  /**
   * Other allowed origins (`https://app.example`) or hosts (`app.example:8443`); `*` allows any.
   */
  readonly allowOrigins: readonly string[];
  /** Further host names of the member, or `*` for any. */
  readonly hostWhitelist: readonly string[];
  /** Whether the member verifies the Authorization header. */
  verifiesCallers(): boolean;
  /**
   * Returns every member's client address. A console served by any of them may fail over to this
   * member.
   */
  memberAddresses(): readonly string[];
}

/** Default ports, which clients omit from Host and Origin. */
const httpPort = 80;
const httpsPort = 443;
const loopback = /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/;
const statusPaths = /^\/(?:metrics|health|livez|readyz|version)(?:[/?]|$)/;

/**
 * Rejects requests from web pages of other sites (protocol [W-53]). Browsers send an Origin with
 * each request, except with a GET or HEAD to the page's own host. An attacker's page can reach this
 * member that way if its host name resolves to the member's address (DNS rebinding). So a plaintext
 * GET of keys needs a host name that an attacker cannot own. Over TLS, browsers verify the name.
 */
export class OriginGuard {
  readonly #ownAddresses: ReadonlySet<string>;
  readonly #allowedOrigins: ReadonlySet<string>;
  readonly #trustedNames: ReadonlySet<string>;
  readonly #allowsAnyOrigin: boolean;
  readonly #allowsAnyName: boolean;
  readonly #verifiesCallers: () => boolean;
  readonly #memberAddresses: () => readonly string[];

  constructor(options: OriginGuardOptions) {
    const { listen, advertise = listen, hostWhitelist } = options;
    this.#ownAddresses = new Set([listen, advertise].map((host) => host.toLowerCase()));
    const allowed = options.allowOrigins.map((origin) => origin.toLowerCase().replace(/\/$/, ''));
    this.#allowedOrigins = new Set(allowed);
    const hosts = [...allowed, ...hostWhitelist].map(hostOfOrigin);
    this.#trustedNames = new Set([...this.#ownAddresses, ...hosts].map(hostNameOf));
    this.#allowsAnyOrigin = allowed.includes('*');
    this.#allowsAnyName = this.#allowsAnyOrigin || hostWhitelist.includes('*');
    this.#verifiesCallers = options.verifiesCallers;
    this.#memberAddresses = options.memberAddresses;
  }

  /**
   * Returns the request's origin if the response needs CORS headers: the origin is allowed, but not
   * the member's own.
   * @throws RequestError `forbidden_origin`.
   */
  check(request: IncomingMessage, isWebSocket = false): string | undefined {
    const { origin } = request.headers;
    const host = hostOf(request).toLowerCase();
    if (origin !== undefined) return this.#checkOrigin(origin, host, request, isWebSocket);
    if (isWebSocket || !readsKeys(request) || this.#allowsAnyName) return undefined;
    if (this.#isTrustedHost(host, request)) return undefined;
    if (request.headers.authorization !== undefined && this.#verifiesCallers()) return undefined;
    throw new RequestError(
      'forbidden_origin',
      `this member does not recognize the host name ${JSON.stringify(hostNameOf(host))}; add it to --host-whitelist, or use TLS`,
    );
  }

  /** Returns the members that would accept a WebSocket from the requested page. */
  membersFor(request: IncomingMessage): readonly string[] {
    const hosts = withPorts(hostOf(request).toLowerCase(), defaultPortsOf(request));
    return hosts.some((host) => this.#isMember(host)) ? this.#memberAddresses() : [];
  }

  #isMember(host: string): boolean {
    const plain = (one: string): string => one.toLowerCase().replace(/^localhost:/, '127.0.0.1:');
    return this.#memberAddresses().some((address) => plain(address) === plain(host));
  }

  #checkOrigin(
    origin: string,
    host: string,
    request: IncomingMessage,
    isWebSocket: boolean,
  ): string | undefined {
    const page = origin.toLowerCase();
    const pageHost = hostOfOrigin(page);
    const isSecure = page.startsWith('https:');
    // Accept pages that this cluster served. On a TLS port, an http:// page never qualifies: it
    // comes from another server or from an attacker on the network.
    if (page !== pageHost && (isSecure || !isEncrypted(request))) {
      const [own = ''] = withPorts(pageHost, [isSecure ? httpsPort : httpPort]);
      const isSame = withPorts(host, defaultPortsOf(request)).includes(own);
      if ((isSame && this.#isTrustedHost(host, request)) || this.#isOwnAddress(own, request))
        return undefined;
      if (isWebSocket && this.#isMember(own)) return undefined;
    }
    if (
      this.#allowsAnyOrigin ||
      this.#allowedOrigins.has(page) ||
      this.#allowedOrigins.has(pageHost)
    ) {
      return origin;
    }
    throw new RequestError(
      'forbidden_origin',
      `the origin ${JSON.stringify(origin)} is not allowed; add it to --allow-origin`,
    );
  }

  /** Whether the host is safe from DNS rebinding: verified by TLS, local, or configured. */
  #isTrustedHost(host: string, request: IncomingMessage): boolean {
    const name = hostNameOf(host);
    return isEncrypted(request) || isLocalName(name) || this.#trustedNames.has(name);
  }

  /**
   * Whether `host` is this member: the listen address, the advertised address, the connection's
   * local address, or loopback with the local port.
   */
  #isOwnAddress(host: string, request: IncomingMessage): boolean {
    const local = localAddress(request);
    if (this.#ownAddresses.has(host) || host === local) return true;
    const port = local.slice(local.lastIndexOf(':'));
    return loopback.test(host) && host.endsWith(port);
  }
}

function readsKeys({ method, url = '' }: IncomingMessage): boolean {
  return (method === 'GET' || method === 'HEAD') && !statusPaths.test(url);
}

/** Returns the host with each of the ports, or unchanged if it has a port. */
function withPorts(host: string, ports: readonly number[]): readonly string[] {
  return /:\d+$/.test(host) ? [host] : ports.map((port) => `${host}:${port}`);
}

function isEncrypted({ socket }: IncomingMessage): boolean {
  return 'encrypted' in socket && socket.encrypted === true;
}

/**
 * Returns the default ports for a Host without a port. A plaintext request may come from a proxy
 * that terminates TLS, so its Host can mean either port.
 */
function defaultPortsOf(request: IncomingMessage): readonly number[] {
  return isEncrypted(request) ? [httpsPort] : [httpPort, httpsPort];
}

/** Returns the Host header, or its HTTP/2 equivalent, `:authority`. */
function hostOf({ headers }: IncomingMessage): string {
  const authority = headers[':authority'];
  return typeof authority === 'string' ? authority : (headers.host ?? '');
}

function localAddress(request: IncomingMessage): string {
  const { localAddress: address = '', localPort = defaultClientPort } = request.socket;
  return formatAddress({ host: address.replace(/^::ffff:/, ''), port: localPort });
}

function hostOfOrigin(origin: string): string {
  return origin.replace(/^https?:\/\//, '');
}

/**
 * Returns the name or IP address in a Host header or in host:port, without the port and without a
 * final dot.
 */
function hostNameOf(host: string): string {
  return host.replace(/:\d*$/, '').replace(/\.$/, '').toLowerCase();
}

/**
 * Returns true for IP addresses, for names that cannot be registered on the Internet, such as
 * `db.internal`, and for the empty name of a request without a Host header. Browsers always send
 * this header.
 */
function isLocalName(name: string): boolean {
  const isAddress = name.startsWith('[') || /^[\d.]+$/.test(name);
  return isAddress || !name.includes('.') || /\.(?:svc|local|internal)$/.test(name);
}
