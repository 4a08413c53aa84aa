import { defaultClientPort, webSocketPath } from '../../protocol/index.ts';
import { invalid } from '../errors/errors.ts';
import type { ConnectionFailure, ConnectionFault } from './connection-failures.ts';

/** Handles transport events. `closed` is called exactly once and is always the last event. */
export interface TransportHandler {
  opened(): void;
  /**
   * @param message the parsed frame, if the transport already had to parse it. In that case, large
   * values are omitted from `text`.
   */
  frame(text: string, message?: unknown): void;
  alive(): void;
  /** The connection was closed, or the attempt failed. */
  closed(end: TransportEnd): void;
}

export interface TransportEnd extends ConnectionFailure {
  /**
   * True after a graceful shutdown, which guarantees that the member did not execute any unanswered
   * request (protocol [W-13]).
   */
  readonly inOrder: boolean;
}

const goingAway = 1001;

/** For a connection that was closed with a status code (RFC 6455, 7.4.1). */
export function closedWith(code: number, reason: string): TransportEnd {
  const said = reason === '' ? `code ${code}` : `${code}: ${reason}`;
  return { reason: `the connection was closed (${said})`, inOrder: code === goingAway };
}

export function abnormalEnd(reason: string, fault?: ConnectionFault): TransportEnd {
  return { reason, inOrder: false, fault };
}

export interface Transport {
  /** Sends frames, in one system call if possible. */
  send(frames: readonly string[]): void;
  /** Sends a ping. The pong triggers `alive`. Not available in browsers. */
  ping?(): void;
  /**
   * @param isCanceled true if the attempt did not fail but was abandoned because the client
   * closed.
   */
  close(isCanceled?: boolean): void;
}

/** The name of a member or its proxy, and the IP address at which it was reached. */
export interface ResolvedHost {
  readonly host: string;
  readonly address: string;
}

/** What the client's own transports add. */
export interface OwnTransport extends Transport {
  /** Replaces the message for an attempt that times out. */
  readonly timeoutReason?: string | undefined;
  /** Returns undefined until the connection is open. */
  peer?(): ResolvedHost | undefined;
}

/** Returns true for an endpoint such as `srv://example.com`, whose members are in the DNS. */
export function isSrvEndpoint(endpoint: string): boolean {
  return endpoint.startsWith('srv:');
}

export type Dial = (url: string, handler: TransportHandler, tls?: ClientTls) => Transport;

/** TLS options for Node. Certificates and keys are PEM. */
export interface ClientTls {
  /** Trusted CA certificates. Default: Node's built-in CAs. */
  readonly ca?: string | Uint8Array | undefined;
  /** The client certificate, followed by any intermediate certificates. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  /** The hostname to verify in members' certificates. Default: the endpoint's host. */
  readonly serverName?: string | undefined;
}

/**
 * Converts `host:port`, `host`, or a ws, wss, http or https URL to a WebSocket URL. A path with a
 * trailing slash is the member's base path behind a proxy; any other path is the full WebSocket
 * path.
 * @param isTls use TLS for endpoints without a scheme, and reject plaintext schemes.
 * @throws LockstepError `invalid_params`, with a valid example.
 */
export function endpointUrl(endpoint: string, isTls = false): string {
  const withScheme = endpoint.includes('://') ? endpoint : `${isTls ? 'wss' : 'ws'}://${endpoint}`;
  let url: URL | undefined;
  try {
    url = new URL(withScheme.replace(/^http/, 'ws'));
  } catch {
    // An invalid URL is rejected below.
  }
  if (!url?.hostname || !/^wss?:$/.test(url.protocol) || /\s/.test(endpoint)) {
    throw invalid(
      `the endpoint "${endpoint}" is not a valid address: use host:port, for example 127.0.0.1:${defaultClientPort}`,
    );
  }
  if (isTls && url.protocol === 'ws:') {
    const right = endpoint.replace(/^(http|ws):/, '$1s:');
    throw invalid(`the endpoint "${endpoint}" is plaintext, but TLS is configured: use ${right}`);
  }
  // Add the default port to a bare host. Test the original text, because `url.port` is also empty
  // for ports 80 and 443.
  if (!/:\/\/|:\d+(\/|$)/.test(endpoint)) url.port ||= `${defaultClientPort}`;
  if (url.pathname.endsWith('/')) url.pathname += webSocketPath.slice(1);
  return url.href;
}

export interface HttpGetOptions {
  readonly authorization: string | undefined;
  /** Aborts the request or the transfer of the body. */
  readonly signal: AbortSignal;
  readonly tls: ClientTls | undefined;
}

/**
 * A response whose headers have arrived. The body is streamed with backpressure; leaving the
 * iteration aborts the transfer.
 */
export interface HttpResponse {
  readonly status: number;
  header(name: string): string | null;
  readonly body: AsyncIterable<Uint8Array>;
}

/**
 * Sends a GET request over a separate connection. Error messages are phrases that fit into a
 * sentence.
 */
export type HttpGet = (url: string, options: HttpGetOptions) => Promise<HttpResponse>;
