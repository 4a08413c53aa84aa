import type { HeartbeatParams } from '@lockstep/client/protocol';
import type { Clock } from '../base/clock.ts';
import { startTimeout, type Timeout } from '../base/timeout.ts';
import {
  abnormalEnd,
  type ClientTls,
  type Dial,
  endpointUrl,
  type OwnTransport,
  type Transport,
  type TransportEnd,
  type TransportHandler,
} from '../transport/transport.ts';
import { parseGreeting } from './incoming-frames.ts';

export interface SocketOptions {
  readonly clock: Clock;
  /** Timeout of one connection attempt, including the handshake. */
  readonly connectTimeoutMs: number;
  readonly dial: Dial;
  readonly tls: ClientTls | undefined;
}

export interface HandshakeHandler {
  greeted(greeting: HeartbeatParams): void;
  /**
   * Called if the socket closes before {@link MemberSocket.listen} is called, even after `greeted`.
   */
  closed(end: TransportEnd): void;
}

type Listener = Omit<TransportHandler, 'opened'>;

/**
 * One WebSocket to a member. Frames that follow the *greeting* (the first heartbeat) are buffered
 * until the client decides to use the socket.
 */
export class MemberSocket {
  readonly endpoint: string;
  readonly transport: OwnTransport;
  /** The latest heartbeat; undefined during the handshake. */
  heartbeat: HeartbeatParams | undefined;
  readonly #timeout: Timeout;
  readonly #buffered: Parameters<Listener['frame']>[] = [];
  #listener: Listener | undefined;

  /** @throws if the endpoint cannot be dialed, for example because of invalid proxy settings. */
  constructor(endpoint: string, options: SocketOptions, handler: HandshakeHandler) {
    const { clock, connectTimeoutMs, dial, tls } = options;
    const fail = (reason: string): void => {
      this.close();
      handler.closed(abnormalEnd(reason));
    };
    const events: TransportHandler = {
      // Ignore the open event and wait for the first heartbeat, because other servers accept
      // WebSocket connections too.
      opened: () => {},
      frame: (text, message) => {
        if (this.#listener) return this.#listener.frame(text, message);
        if (this.heartbeat) return void this.#buffered.push([text, message]);
        const greeting = parseGreeting(text);
        if (typeof greeting === 'string') return fail(greeting);
        this.#timeout.cancel();
        this.heartbeat = greeting;
        handler.greeted(greeting);
      },
      alive: () => this.#listener?.alive(),
      closed: (end) => {
        this.#timeout.cancel();
        (this.#listener ?? handler).closed(end);
      },
    };
    this.endpoint = endpoint;
    this.transport = dial(endpointUrl(endpoint, tls !== undefined), events, tls);
    this.#timeout = startTimeout(clock, connectTimeoutMs, () =>
      fail(this.transport.timeoutReason ?? 'the connection attempt timed out'),
    );
  }

  listen(listener: Listener): void {
    this.#listener = listener;
    for (const frame of this.#buffered) listener.frame(...frame);
    this.#buffered.length = 0;
  }

  /** @param isCanceled see {@link Transport.close}. */
  close(isCanceled?: boolean): void {
    this.#timeout.cancel();
    this.#buffered.length = 0;
    this.transport.close(isCanceled);
  }
}
