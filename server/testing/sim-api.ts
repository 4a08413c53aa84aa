import { formatNotification, limits } from '@lockstep/client/internal/protocol';
import type { JsonApi } from '../src/api/json/json-api.ts';
import { ProtocolConnection } from '../src/api/json/ws/protocol-connection.ts';
import { UnhealthyNotifier } from '../src/api/json/ws/unhealthy-notifier.ts';
import { anyone } from '../src/service/caller.ts';
import {
  type ClientConnection,
  goingAway,
  type MemberEnd,
  type ToClient,
  type ToMember,
} from './client-connection.ts';
import { type ReplyFilter, ReplyMatcher } from './reply-matcher.ts';
import type { SimClock } from './sim-time.ts';

const policyViolation = 1008;
/** Interval of the checks for silent and stalled clients, as in the production API. */
const sweepMs = Math.min(500, limits.heartbeatMs / 4);
const heartbeatSweeps = Math.ceil(limits.heartbeatMs / sweepMs);
const silenceSweeps = Math.ceil(limits.silenceMsMax / sweepMs);
const stallSweeps = Math.ceil(limits.stallMsMax / sweepMs);

export interface SimApiOptions {
  readonly member: string;
  readonly api: JsonApi;
  readonly clock: SimClock;
  /** Returns true to drop this reply and break its connection. */
  readonly loses: ReplyFilter;
  readonly trace: (line: string) => void;
}

/**
 * The WebSocket API of a simulated member. Uses the production {@link ProtocolConnection}, and
 * reproduces the socket handling of `server/src/api/json/ws/websocket-api.ts` in virtual time.
 */
export class SimApi {
  readonly options: SimApiOptions;
  readonly #sockets = new Set<SimSocket>();
  readonly #stopSweeping: () => void;
  readonly #notices: UnhealthyNotifier;
  #sweeps = 0;
  #onEmpty: (() => void) | undefined;

  constructor(options: SimApiOptions) {
    this.options = options;
    this.#notices = new UnhealthyNotifier(options.api);
    this.#stopSweeping = options.clock.every(sweepMs, () => this.#sweep());
  }

  /** True while a request has no response. */
  get isBusy(): boolean {
    for (const socket of this.#sockets) if (socket.isBusy) return true;
    return false;
  }

  accept(connection: ClientConnection): void {
    const socket = new SimSocket(this.options, connection, () => {
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) this.#onEmpty?.();
    });
    this.#sockets.add(socket);
    connection.open(socket);
    // Send a heartbeat first, as the production API does.
    socket.heartbeat(this.#heartbeat());
  }

  /** Completes the pending requests, closes all connections and then calls `done`. */
  stop(done: () => void): void {
    this.#stopSweeping();
    this.#onEmpty = done;
    if (this.#sockets.size === 0) done();
    for (const socket of this.#sockets) socket.stop();
  }

  #heartbeat(): string {
    return formatNotification('heartbeat', this.options.api.heartbeat());
  }

  #sweep(): void {
    this.#sweeps++;
    const isHeartbeatDue = this.#sweeps % heartbeatSweeps === 0 && this.#sockets.size > 0;
    const heartbeat = isHeartbeatDue ? this.#heartbeat() : undefined;
    for (const socket of [...this.#sockets]) socket.sweep(heartbeat);
    this.#notices.sweep(this.#sockets);
  }
}

/** The member's side of a connection. */
class SimSocket implements MemberEnd {
  readonly #options: SimApiOptions;
  readonly #connection: ClientConnection;
  readonly #protocol: ProtocolConnection;
  readonly #replies: ReplyMatcher;
  readonly #onClosed: () => void;
  /** Frames that arrived while reading was paused. */
  readonly #unread: string[] = [];
  #isReading = true;
  #unsentBytes = 0;
  #isFull = false;
  #didClientRead = false;
  #didClientSend = false;
  #stalledSweeps = 0;
  #silentSweeps = 0;
  #isClosed = false;

  constructor(options: SimApiOptions, connection: ClientConnection, gone: () => void) {
    this.#options = options;
    this.#connection = connection;
    this.#onClosed = gone;
    this.#replies = new ReplyMatcher(options.member);
    this.#protocol = new ProtocolConnection({
      api: options.api,
      caller: anyone,
      outlet: {
        send: (text) => this.#send(text),
        isWritable: () => !this.#isFull,
        setReading: (reading) => {
          this.#isReading = reading;
          if (reading) this.#readPending();
        },
        finish: () => this.#close(goingAway, 'the member is shutting down'),
      },
    });
  }

  get isBusy(): boolean {
    return this.#protocol.running + this.#protocol.waiting > 0;
  }

  receive(item: ToMember): void {
    this.#options.clock.run(() => {
      if (this.#isClosed) return;
      this.#didClientSend = true;
      if (item.kind === 'close') {
        this.#connection.end();
        this.broken();
      } else if (item.kind === 'text') {
        this.#unread.push(item.text);
        this.#readPending();
      } else if (item.kind === 'ping' && this.#isReading) {
        this.#connection.sendToClient({ kind: 'pong' });
      }
    });
  }

  taken(item: ToClient): void {
    if (item.kind !== 'text') return;
    this.#unsentBytes -= item.text.length;
    this.#didClientRead = true;
    if (!this.#isFull || this.#unsentBytes >= limits.unsentBytesMax / 2) return;
    this.#isFull = false;
    this.#options.clock.run(() => {
      if (!this.#isClosed) this.#protocol.drained();
    });
  }

  broken(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#protocol.close();
    this.#onClosed();
  }

  break(reason: string): void {
    this.#connection.break(reason);
    this.broken();
  }

  heartbeat(heartbeat: string): void {
    this.#protocol.heartbeat(heartbeat);
  }

  stop(): void {
    this.#protocol.stop();
  }

  sweep(heartbeat: string | undefined): void {
    if (this.#countStall() > stallSweeps) return this.break('connection reset');
    if (this.#countSilence() > silenceSweeps) {
      return this.#close(policyViolation, 'idle timeout: the client did not respond to pings');
    }
    if (heartbeat === undefined) return;
    this.#connection.sendToClient({ kind: 'ping' });
    this.heartbeat(heartbeat);
  }

  /**
   * Counts the consecutive checks without data from the client. The count resets while the member
   * has paused reading.
   */
  #countSilence(): number {
    this.#silentSweeps = this.#didClientSend || !this.#isReading ? 0 : this.#silentSweeps + 1;
    this.#didClientSend = false;
    return this.#silentSweeps;
  }

  #countStall(): number {
    this.#stalledSweeps =
      this.#didClientRead || this.#unsentBytes === 0 ? 0 : this.#stalledSweeps + 1;
    this.#didClientRead = false;
    return this.#stalledSweeps;
  }

  #readPending(): void {
    while (this.#isReading && !this.#isClosed) {
      const text = this.#unread.shift();
      if (text === undefined) return;
      this.#options.trace(`< ${text}`);
      this.#replies.addRequests(text);
      this.#protocol.receive(text);
    }
  }

  #send(text: string): void {
    // Promises of a killed or paused member may still settle, but the member must not send
    // anything.
    this.#options.clock.run(() => {
      if (this.#isClosed) return;
      const reply = this.#replies.replyIn(text);
      if (reply !== undefined && this.#options.loses(reply)) {
        this.#options.trace(`loses ${text}`);
        this.break('connection reset');
        return;
      }
      this.#options.trace(`> ${text}`);
      this.#unsentBytes += text.length;
      if (this.#unsentBytes >= limits.unsentBytesMax) this.#isFull = true;
      this.#connection.sendToClient({ kind: 'text', text });
    });
  }

  /** Sends a close frame. The connection closes when the client receives the frame. */
  #close(code: number, reason: string): void {
    this.#options.clock.run(() => {
      if (!this.#isClosed) this.#connection.sendToClient({ kind: 'close', code, reason });
    });
  }
}
