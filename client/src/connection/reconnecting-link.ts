import type { HeartbeatParams } from '@lockstep/client/protocol';
import { lookUpDomain, platform } from '#platform';
import { type Clock, pause } from '../base/clock.ts';
import { messageOf } from '../base/error-message.ts';
import { startTimeout } from '../base/timeout.ts';
import { ClosedError } from '../errors/errors.ts';
import {
  abnormalEnd,
  type ClientTls,
  type Dial,
  isSrvEndpoint,
  type ResolvedHost,
  type TransportEnd,
} from '../transport/transport.ts';
import { type ConnectionMachine, checksPerSilence } from './connection-machine.ts';
import { Failover, type FailoverOptions } from './failover.ts';
import { MemberSocket, type SocketOptions } from './member-socket.ts';

/**
 * Called in this order for each connection: greeted, up, frame..., down. Not called after
 * {@link Link.close}.
 */
export interface LinkHandler {
  /**
   * Returns the reason if the member belongs to another store. Also called for connections that are
   * never used.
   */
  mismatch(greeting: HeartbeatParams): string | undefined;
  greeted(greeting: HeartbeatParams): void;
  /** Called before each reconnect. */
  connecting(): void;
  up(): void;
  frame(text: string, message?: unknown): void;
  /** The connection was lost. The outcome of requests without a response is unknown. */
  down(end: TransportEnd): void;
}

export interface LinkOptions extends FailoverOptions, Pick<SocketOptions, 'connectTimeoutMs'> {
  readonly dial?: Dial | undefined;
  /** The TLS options, or a function that returns them before each connection attempt or search. */
  readonly tls?: ClientTls | (() => Promise<ClientTls | undefined>) | undefined;
}

/**
 * The fraction of the connect timeout that a new client may spend looking for a healthier member.
 */
const searchTimeFraction = 0.75;
/**
 * After this many failures, the connect timeout is extended to allow for browsers' reconnect
 * throttling. Extending it sooner would only slow down failover.
 */
const failuresBeforeDelay = 8;

/**
 * Keeps one connection open until closed: reconnects when it is lost, and moves when
 * {@link Failover} says so.
 */
export class Link {
  readonly failover: Failover;
  readonly #machine: ConnectionMachine;
  readonly #options: LinkOptions;
  readonly #clock: Clock;
  readonly #handler: LinkHandler;
  readonly #closing = new AbortController();
  #dial: Dial | undefined;
  #state: 'idle' | 'connecting' | 'up' | 'reconnecting' | 'closed' = 'idle';
  /** The current socket, or undefined between connection attempts. */
  #socket: MemberSocket | undefined;
  #cancelTimer: () => void = () => {};

  constructor(options: LinkOptions, handler: LinkHandler) {
    this.#machine = options.machine;
    this.#options = options;
    this.#clock = options.clock;
    this.#handler = handler;
    this.failover = new Failover(options, {
      // Probes always get the extended timeout, because a slow probe doesn't hold up the rest.
      prepare: () => this.#prepare(true),
      isOwnStore: (greeting) => this.#isOwnStore(greeting),
      exhausted: ({ tls }) => {
        // Refresh the SRV records, so that the next search also tries newly added members.
        const domains = this.#machine.endpoints.filter(isSrvEndpoint);
        void Promise.allSettled(domains.map((domain) => lookUpDomain(domain, tls, options)));
      },
      move: (to, reason) => this.drop(reason, to),
    });
  }

  get isUp(): boolean {
    return this.#state === 'up';
  }

  get peer(): ResolvedHost | undefined {
    return this.#socket?.transport.peer?.();
  }

  start(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'connecting';
    void this.#connect();
  }

  send(frames: readonly string[]): void {
    if (!this.isUp) return;
    this.#socket?.transport.send(frames);
    this.failover.expectData();
  }

  /**
   * Closes the connection.
   * @param next replaces it; by default, the client dials the next endpoint.
   */
  drop(reason: string, next?: MemberSocket): void {
    if (this.#socket === undefined) return;
    this.#socket.close();
    this.#onLost(abnormalEnd(reason), next);
  }

  close(): void {
    this.#state = 'closed';
    this.#closing.abort(new ClosedError());
    this.#socket?.close(true);
    this.#setSocket(undefined);
  }

  async #connect(): Promise<void> {
    const { endpoint, waitMs } = this.#machine.nextAttempt(this.#clock.random());
    const { signal } = this.#closing;
    try {
      if (waitMs > 0) await pause(this.#clock, waitMs, signal);
      signal.throwIfAborted();
      const options = await this.#prepare(this.#machine.failureCount >= failuresBeforeDelay);
      signal.throwIfAborted();
      if (isSrvEndpoint(endpoint)) {
        await lookUpDomain(endpoint, options.tls, this.#options);
        return void this.#connect();
      }
      const socket: MemberSocket = new MemberSocket(endpoint, options, {
        greeted: (greeting) => this.#onGreeting(socket, greeting),
        closed: (end) => this.#onClosed(socket, end),
      });
      this.#setSocket(socket);
    } catch (error) {
      if (!signal.aborted) this.#onLost(abnormalEnd(messageOf(error)));
    }
  }

  async #prepare(allowsDelay: boolean): Promise<SocketOptions> {
    const { dial, tls, clock, connectTimeoutMs } = this.#options;
    this.#dial ??= dial ?? (await platform.dial());
    return {
      clock,
      connectTimeoutMs: connectTimeoutMs + (allowsDelay ? platform.dialDelayMsMax : 0),
      dial: this.#dial,
      tls: typeof tls === 'function' ? await tls() : tls,
    };
  }

  #setSocket(socket: MemberSocket | undefined): void {
    this.#socket = socket;
    this.#cancelTimer();
    this.failover.monitor(socket);
  }

  /**
   * Returns whether a member belongs to this client's store. Before the first connection is up, it
   * is compared with the member that responded first.
   */
  #isOwnStore(greeting: HeartbeatParams): boolean {
    const first = this.#state === 'connecting' ? this.#socket?.heartbeat : undefined;
    if (first === undefined) return this.#handler.mismatch(greeting) === undefined;
    return [greeting.clusterId, ...(greeting.formerClusterIds ?? [])].includes(first.clusterId);
  }

  #onGreeting(socket: MemberSocket, greeting: HeartbeatParams): void {
    const mismatch = this.#handler.mismatch(greeting);
    if (mismatch !== undefined) {
      socket.close();
      return this.#onLost(abnormalEnd(mismatch, 'foreign'));
    }
    this.#setSocket(socket);
    const use = (): void => this.#use(socket, greeting);
    this.failover.greeted(this.#state === 'connecting', use);
    if (this.#state !== 'connecting') return;
    this.#cancelTimer = startTimeout(
      this.#clock,
      searchTimeFraction * this.#options.connectTimeoutMs,
      use,
    ).cancel;
  }

  #use(socket: MemberSocket, greeting: HeartbeatParams): void {
    if (this.isUp) return;
    this.#handler.greeted(greeting);
    if (this.#socket !== socket) return;
    this.#state = 'up';
    this.#machine.opened(this.#clock.now());
    this.#cancelTimer();
    this.#checkSilence();
    this.#handler.up();
    const alive = (): void => {
      this.#machine.received(this.#clock.now());
      this.failover.receivedData();
    };
    socket.listen({
      alive,
      frame: (text, message) => {
        alive();
        this.#handler.frame(text, message);
      },
      closed: (end) => this.#onClosed(socket, end),
    });
  }

  #checkSilence(): void {
    const { silenceMs } = this.#options.settings;
    this.#cancelTimer = this.#clock.after(silenceMs / checksPerSilence, () => {
      if (this.#machine.isSilent(this.#clock.now()))
        this.drop(`no data received for ${silenceMs} ms`);
      else this.#checkSilence();
    });
  }

  #onClosed(socket: MemberSocket, end: TransportEnd): void {
    if (socket === this.#socket) this.#onLost(end);
  }

  #onLost(end: TransportEnd, next?: MemberSocket): void {
    const wasUp = this.isUp;
    if (wasUp) this.#state = 'reconnecting';
    this.#setSocket(undefined);
    if (wasUp) {
      this.#machine.lost(this.#clock.now(), end);
      this.#handler.down(end);
    } else this.#machine.failed(end);
    const { signal } = this.#closing;
    if (!signal.aborted) this.#handler.connecting();
    if (signal.aborted) return next?.close();
    if (next?.heartbeat === undefined) return void this.#connect();
    this.#machine.select(next.endpoint);
    this.#onGreeting(next, next.heartbeat);
  }
}
