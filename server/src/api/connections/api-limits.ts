import { limits } from '@lockstep/client/internal/protocol';

/** Timeouts (in milliseconds) and connection limits for the client port. */
export interface ApiLimits {
  readonly heartbeatMs: number;
  /** A WebSocket client that sends nothing for this long, not even a pong, is disconnected. */
  readonly silenceMs: number;
  /**
   * Time limit for the first request of a connection, TLS handshake included. Over HTTP/2, the
   * reply to a ping suffices, because gRPC clients connect before their first call. An unused
   * connection is closed without a response.
   */
  readonly firstRequestMs: number;
  /** Time limit for receiving a whole request, body included. */
  readonly requestMs: number;
  /** A client that reads none of its pending data for this long is disconnected. */
  readonly stallMs: number;
  /**
   * An HTTP/2 client that is idle for this long is pinged, and disconnected if it stays silent as
   * long again.
   */
  readonly quietMs: number;
  readonly stopMs: number;
  /** Open connections per listen address; additional connections are closed immediately. */
  readonly connectionsMax: number;
  /** Concurrent TLS handshakes; each may take up to `firstRequestMs`. */
  readonly handshakesMax: number;
}

export const defaultApiLimits: ApiLimits = {
  heartbeatMs: limits.heartbeatMs,
  silenceMs: limits.silenceMsMax,
  firstRequestMs: 5_000,
  requestMs: 60_000,
  stallMs: limits.stallMsMax,
  quietMs: 20_000,
  stopMs: 5_000,
  connectionsMax: 20_000,
  handshakesMax: 1_000,
};

/** The longest interval between checks for silent and stalled connections. */
const sweepMsMax = 500;

export function sweepMsOf(allowed: ApiLimits): number {
  return Math.max(1, Math.min(sweepMsMax, allowed.heartbeatMs / 4));
}
