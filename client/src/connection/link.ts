import { avoidingUnhealthyMembers, lookUpDomain, platform } from '#platform';
import { messageOf } from '../base/message-of.ts';
import type { Call } from '../calls/call.ts';
import { startTimeout } from '../calls/timeout.ts';
import { type Clock, onAbort, pause } from '../clock.ts';
import { ClosedError } from '../errors.ts';
import { type ConnectionMachine, type ConnectionSettings, checksPerSilence } from './connection.ts';
import {
  broken,
  type ClientTls,
  type Dial,
  endpointUrl,
  isDomain,
  type Transport,
  type TransportEnd,
  type TransportHandler,
} from './transport.ts';

/** Called in this order for each connection: greeted, up, frame..., down. Not called after {@link Link.close}. */
export interface LinkHandler {
  /** Checks the first frame of a connection. @returns why the connection must be closed. */
  greeted(text: string): TransportEnd | undefined;
  /** Called before each reconnect. */
  connecting(): void;
  up(): void;
  frame(text: string, message?: unknown): void;
  /** The connection was lost. The outcome of requests without a response is unknown. */
  down(end: TransportEnd): void;
}

export interface LinkOptions {
  readonly machine: ConnectionMachine;
  readonly settings: ConnectionSettings;
  readonly clock: Clock;
  /** Timeout of one connection attempt, including the handshake. */
  readonly connectTimeoutMs: number;
  readonly dial?: Dial | undefined;
  /** A function is called before each connection attempt. */
  readonly tls?: ClientTls | (() => Promise<ClientTls | undefined>) | undefined;
  callsInFlight(): Iterable<Call>;
}

/** Keeps one connection open: detects lost and silent connections and reconnects until closed. */
export class Link {
  readonly #machine: ConnectionMachine;
  readonly #options: LinkOptions;
  readonly #clock: Clock;
  readonly #handler: LinkHandler;
  readonly #closing = new AbortController();
  #dial: Dial | undefined;
  #started = false;
  #transport: Transport | undefined;
  #stopSilenceCheck: () => void = () => {};

  constructor(options: LinkOptions, handler: LinkHandler) {
    this.#machine = options.machine;
    this.#options = options;
    this.#clock = options.clock;
    this.#handler = handler;
  }

  get isUp(): boolean {
    return this.#transport !== undefined;
  }

  start(): void {
    if (this.#started) return;
    this.#started = true;
    this.#connect();
  }

  send(frames: readonly string[]): void {
    this.#transport?.send(frames);
  }

  /** Reconnects to the next endpoint. Returns false if there is no other endpoint or no connection. */
  rotate(reason: string): boolean {
    if (this.#transport === undefined || this.#machine.endpoints.length < 2) return false;
    this.drop(reason);
    return true;
  }

  drop(reason: string): void {
    this.#transport?.close();
    this.#lost(broken(reason));
  }

  close(): void {
    this.#started = true;
    this.#closing.abort(new ClosedError());
    this.#stopSilenceCheck();
    this.#transport?.close();
    this.#transport = undefined;
  }

  #connect(): void {
    const connect = async (): Promise<void> => {
      while (!(await this.#attempt()));
    };
    // Attempts throw only after close().
    connect().catch(() => {});
  }

  async #attempt(): Promise<boolean> {
    const { endpoint, waitMs } = this.#machine.nextAttempt(this.#clock.random());
    const { signal } = this.#closing;
    if (waitMs > 0) await pause(this.#clock, waitMs, signal);
    signal.throwIfAborted();
    let failure: TransportEnd | undefined;
    try {
      const options = this.#options;
      this.#dial ??= avoidingUnhealthyMembers(options.dial ?? (await platform.dial()), options);
      const tls = typeof options.tls === 'function' ? await options.tls() : options.tls;
      signal.throwIfAborted();
      if (isDomain(endpoint)) {
        await lookUpDomain(endpoint, tls, options);
        return false;
      }
      failure = await this.#open(this.#dial, endpointUrl(endpoint, tls !== undefined), tls);
      if (failure === undefined) return true;
    } catch (error) {
      failure = broken(messageOf(error));
    }
    signal.throwIfAborted();
    this.#machine.failed(failure);
    this.#handler.connecting();
    return false;
  }

  /** Resolves with the failure, if the connection was not opened. */
  #open(dial: Dial, url: string, tls: ClientTls | undefined): Promise<TransportEnd | undefined> {
    const { signal } = this.#closing;
    return new Promise((resolve) => {
      let open = false;
      const fail = (end: TransportEnd): void => {
        settle();
        transport.close(signal.aborted);
        resolve(end);
      };
      const settle = (): void => {
        timeout.cancel();
        forget();
      };
      const handler: TransportHandler = {
        // Wait for the first frame of the member: other servers accept WebSocket connections too.
        opened: () => {},
        frame: (text, message) => {
          this.#machine.received(this.#clock.now());
          if (open) return this.#handler.frame(text, message);
          const problem = this.#handler.greeted(text);
          if (problem !== undefined) return fail(problem);
          settle();
          open = true;
          this.#opened(transport);
          resolve(undefined);
        },
        alive: () => this.#machine.received(this.#clock.now()),
        closed: (end) => {
          if (open) return this.#lost(end);
          settle();
          resolve(end);
        },
      };
      const transport = dial(url, handler, tls);
      const giveUp = (): void => fail(broken('the connection attempt timed out'));
      const timeout = startTimeout(this.#clock, this.#options.connectTimeoutMs, giveUp);
      const forget = onAbort(signal, giveUp);
    });
  }

  #opened(transport: Transport): void {
    this.#transport = transport;
    this.#machine.opened(this.#clock.now());
    this.#checkSilence();
    this.#handler.up();
  }

  #checkSilence(): void {
    const { silenceMs } = this.#options.settings;
    this.#stopSilenceCheck = this.#clock.after(silenceMs / checksPerSilence, () => {
      if (this.#machine.isSilent(this.#clock.now()))
        this.drop(`no data received for ${silenceMs} ms`);
      else this.#checkSilence();
    });
  }

  #lost(end: TransportEnd): void {
    if (this.#transport === undefined) return;
    this.#transport = undefined;
    this.#stopSilenceCheck();
    this.#machine.lost(this.#clock.now(), end);
    this.#handler.down(end);
    if (this.#closing.signal.aborted) return;
    this.#handler.connecting();
    this.#connect();
  }
}
