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
  isDomain,
  type TransportEnd,
} from '../transport/transport.ts';
import { Channel, type ChannelOptions } from './channel.ts';
import { type ConnectionMachine, checksPerSilence } from './connection.ts';
import { Failover, type FailoverOptions } from './failover.ts';

/** Called in this order for each connection: greeted, up, frame..., down. Not called after {@link Link.close}. */
export interface LinkHandler {
  /** Returns the reason if the member belongs to another store. Also called for connections that are never used. */
  mismatch(greeting: HeartbeatParams): string | undefined;
  greeted(greeting: HeartbeatParams): void;
  /** Called before each reconnect. */
  connecting(): void;
  up(): void;
  frame(text: string, message?: unknown): void;
  /** The connection was lost. The outcome of requests without a response is unknown. */
  down(end: TransportEnd): void;
}

export interface LinkOptions extends FailoverOptions, Pick<ChannelOptions, 'connectTimeoutMs'> {
  readonly dial?: Dial | undefined;
  /** The TLS options, or a function that returns them before each connection attempt or search. */
  readonly tls?: ClientTls | (() => Promise<ClientTls | undefined>) | undefined;
}

/**
 * The fraction of the connect timeout that a new client may spend looking for a healthier member.
 */
const searchShare = 0.75;
/**
 * After this many failures, the connect timeout is extended to allow for browsers' reconnect
 * throttling. Extending it sooner would only slow down failover.
 */
const failuresBeforeDelay = 8;

/** Keeps one connection open until closed: reconnects when it is lost, and moves when {@link Failover} says so. */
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
  #channel: Channel | undefined;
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
        const domains = this.#machine.endpoints.filter(isDomain);
        void Promise.allSettled(domains.map((domain) => lookUpDomain(domain, tls, options)));
      },
      move: (to, reason) => this.drop(reason, to),
    });
  }

  get isUp(): boolean {
    return this.#state === 'up';
  }

  start(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'connecting';
    void this.#connect();
  }

  send(frames: readonly string[]): void {
    if (!this.isUp) return;
    this.#channel?.transport.send(frames);
    this.failover.expectData();
  }

  /** Closes the connection. @param next replaces it; by default, the client dials the next endpoint. */
  drop(reason: string, next?: Channel): void {
    if (this.#channel === undefined) return;
    this.#channel.close();
    this.#onLost(abnormalEnd(reason), next);
  }

  close(): void {
    this.#state = 'closed';
    this.#closing.abort(new ClosedError());
    this.#channel?.close(true);
    this.#setChannel(undefined);
  }

  async #connect(): Promise<void> {
    const { endpoint, waitMs } = this.#machine.nextAttempt(this.#clock.random());
    const { signal } = this.#closing;
    try {
      if (waitMs > 0) await pause(this.#clock, waitMs, signal);
      signal.throwIfAborted();
      const options = await this.#prepare(this.#machine.failureCount >= failuresBeforeDelay);
      signal.throwIfAborted();
      if (isDomain(endpoint)) {
        await lookUpDomain(endpoint, options.tls, this.#options);
        return void this.#connect();
      }
      const channel: Channel = new Channel(endpoint, options, {
        greeted: (greeting) => this.#onGreeting(channel, greeting),
        closed: (end) => this.#onClosed(channel, end),
      });
      this.#setChannel(channel);
    } catch (error) {
      if (!signal.aborted) this.#onLost(abnormalEnd(messageOf(error)));
    }
  }

  async #prepare(allowsDelay: boolean): Promise<ChannelOptions> {
    const { dial, tls, clock, connectTimeoutMs } = this.#options;
    this.#dial ??= dial ?? (await platform.dial());
    return {
      clock,
      connectTimeoutMs: connectTimeoutMs + (allowsDelay ? platform.dialDelayMsMax : 0),
      dial: this.#dial,
      tls: typeof tls === 'function' ? await tls() : tls,
    };
  }

  #setChannel(channel: Channel | undefined): void {
    this.#channel = channel;
    this.#cancelTimer();
    this.failover.monitor(channel);
  }

  /**
   * Returns whether a member belongs to this client's store. Before the first connection is up, it
   * is compared with the member that responded first.
   */
  #isOwnStore(greeting: HeartbeatParams): boolean {
    const first = this.#state === 'connecting' ? this.#channel?.heartbeat : undefined;
    if (first === undefined) return this.#handler.mismatch(greeting) === undefined;
    return [greeting.clusterId, ...(greeting.formerClusterIds ?? [])].includes(first.clusterId);
  }

  #onGreeting(channel: Channel, greeting: HeartbeatParams): void {
    const mismatch = this.#handler.mismatch(greeting);
    if (mismatch !== undefined) {
      channel.close();
      return this.#onLost(abnormalEnd(mismatch, 'foreign'));
    }
    this.#setChannel(channel);
    const use = (): void => this.#use(channel, greeting);
    this.failover.greeted(this.#state === 'connecting', use);
    if (this.#state !== 'connecting') return;
    this.#cancelTimer = startTimeout(
      this.#clock,
      searchShare * this.#options.connectTimeoutMs,
      use,
    ).cancel;
  }

  #use(channel: Channel, greeting: HeartbeatParams): void {
    if (this.isUp) return;
    this.#handler.greeted(greeting);
    if (this.#channel !== channel) return;
    this.#state = 'up';
    this.#machine.opened(this.#clock.now());
    this.#cancelTimer();
    this.#checkSilence();
    this.#handler.up();
    const alive = (): void => {
      this.#machine.received(this.#clock.now());
      this.failover.receivedData();
    };
    channel.listen({
      alive,
      frame: (text, message) => {
        alive();
        this.#handler.frame(text, message);
      },
      closed: (end) => this.#onClosed(channel, end),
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

  #onClosed(channel: Channel, end: TransportEnd): void {
    if (channel === this.#channel) this.#onLost(end);
  }

  #onLost(end: TransportEnd, next?: Channel): void {
    const wasUp = this.isUp;
    if (wasUp) this.#state = 'reconnecting';
    this.#setChannel(undefined);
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
