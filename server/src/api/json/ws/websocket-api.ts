import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import {
  bytesSubprotocol,
  formatNotification,
  limits,
  RequestError,
  subprotocol,
  webSocketPath,
} from '@lockstep/client/internal/protocol';
import { type WebSocket, WebSocketServer } from 'ws';
import type { Caller } from '../../../service/caller.ts';
import { Heartbeats } from '../../heartbeats.ts';
import type { SendBudget } from '../../send-budget.ts';
import {
  type IncompleteMessageLimits,
  limitIncompleteMessages,
} from '../../websocket-message-limits.ts';
import type { JsonApi } from '../json-api.ts';
import { ping } from './frames.ts';
import { FlushScheduler, Outbox } from './outbox.ts';
import { ProtocolConnection } from './protocol-connection.ts';
import { SharedEvents } from './shared-events.ts';
import { UnhealthyNotifier } from './unhealthy-notifier.ts';

export interface WebSocketApiOptions extends IncompleteMessageLimits {
  readonly api: JsonApi;
  readonly unsent: SendBudget;
  readonly heartbeatMs: number;
  /** The time limit for a silent client, as a number of {@link WebSocketApi.sweep} calls. */
  readonly silenceSweeps: number;
}

/** WebSocket close codes (RFC 6455, 7.4.1). */
const closeCodes = { goingAway: 1001, unsupportedData: 1003, policyViolation: 1008 } as const;
const closeTimeoutMs = 1_000;

export class WebSocketApi {
  readonly #options: WebSocketApiOptions;
  readonly #server: WebSocketServer;
  readonly #connections = new Set<Connection>();
  readonly #flusher = new FlushScheduler();
  readonly #events = new SharedEvents();
  readonly #heartbeats: Heartbeats<Connection>;
  readonly #notices: UnhealthyNotifier;
  #isStopping = false;
  #onEmpty: (() => void) | undefined;

  constructor(options: WebSocketApiOptions) {
    this.#options = options;
    // Not passed inline, because the `ws` types lack closeTimeout and would fail the excess
    // property check.
    const settings = {
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: options.api.service.frameBytesMax,
      closeTimeout: closeTimeoutMs,
      handleProtocols: (offered: Set<string>) =>
        offered.has(bytesSubprotocol) ? bytesSubprotocol : subprotocol,
    };
    this.#notices = new UnhealthyNotifier(options.api);
    this.#server = new WebSocketServer(settings);
    this.#heartbeats = new Heartbeats(options.heartbeatMs, (connections) => {
      const frame = this.#heartbeat();
      for (const connection of connections) connection.heartbeat(frame);
    });
  }

  get connections(): number {
    return this.#connections.size;
  }

  /**
   * Takes over the socket of an upgrade request.
   * @throws RequestError for an unknown path or subprotocol, or after {@link stop}; the caller must
   * then close the socket.
   */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer, caller: Caller): void {
    if (this.#isStopping) throw new RequestError('server_stopped');
    const path = request.url?.split('?', 1)[0];
    if (path !== webSocketPath) {
      throw new RequestError('not_found', `unknown WebSocket path; connect to ${webSocketPath}`);
    }
    const offered = request.headers['sec-websocket-protocol'];
    if (offered !== undefined && !offered.split(',').some((name) => name.trim() === subprotocol)) {
      throw new RequestError(
        'invalid_request',
        `this member supports only the subprotocol ${subprotocol}; the client offered ${offered}`,
      );
    }
    this.#server.handleUpgrade(request, socket, head, (webSocket) => {
      limitIncompleteMessages(webSocket, socket, this.#options);
      const connection = new Connection(webSocket, socket, {
        ...this.#options,
        caller,
        turn: this.#flusher,
        events: this.#events,
      });
      this.#connections.add(connection);
      // The first frame identifies the member to the client [W-10].
      connection.greet(this.#heartbeat());
      const stopHeartbeats = this.#heartbeats.add(connection);
      webSocket.on('close', () => {
        stopHeartbeats();
        connection.close();
        this.#connections.delete(connection);
        if (this.#connections.size === 0) this.#onEmpty?.();
      });
    });
  }

  /**
   * Disconnects silent and stalled clients. Call at intervals.
   * @param stallSweeps number of calls after which a client that reads nothing is disconnected.
   */
  sweep(stallSweeps: number): void {
    for (const connection of this.#connections) connection.sweep(stallSweeps);
    this.#notices.sweep(this.#connections);
    this.#events.clear();
  }

  #heartbeat(): string {
    return formatNotification('heartbeat', this.#options.api.heartbeat());
  }

  /** Completes the running calls and closes all connections. Resolves when all are closed. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const connection of this.#connections) connection.stop();
    if (this.#connections.size > 0) {
      await new Promise<void>((resolve) => {
        this.#onEmpty = resolve;
      });
    }
    this.#heartbeats.stop();
  }

  terminate(): void {
    for (const connection of this.#connections) connection.terminate();
  }
}

interface ConnectionOptions extends WebSocketApiOptions {
  readonly caller: Caller;
  readonly turn: FlushScheduler;
  readonly events: SharedEvents;
}

class Connection {
  readonly #webSocket: WebSocket;
  readonly #silentSweepsMax: number;
  readonly #outbox: Outbox;
  readonly #protocol: ProtocolConnection;
  // Kept here, because asking thousands of sockets in each sweep would block the event loop.
  #hasReceived = true;
  #isReading = true;
  #silentSweeps = 0;
  #writesDone = 0;
  #stalledSweeps = 0;

  constructor(webSocket: WebSocket, socket: Duplex, options: ConnectionOptions) {
    this.#webSocket = webSocket;
    this.#silentSweepsMax = options.silenceSweeps;
    this.#outbox = new Outbox({
      sink: {
        isOpen: () => webSocket.readyState === webSocket.OPEN,
        write: (bytes, done) => {
          socket.write(bytes, (error) => {
            if (!error) done();
          });
        },
      },
      turn: options.turn,
      budget: options.unsent,
      unsentBytesMax: limits.unsentBytesMax,
      onWritable: () => this.#protocol.drained(),
    });
    this.#protocol = new ProtocolConnection({
      api: options.api,
      caller: options.caller,
      outlet: {
        takesBytes: webSocket.protocol === bytesSubprotocol,
        send: (text, values) => this.#outbox.send(text, values),
        sendEvents: (watchIds, body) =>
          this.#outbox.sendMessage(options.events.messageOf(watchIds, body)),
        flush: () => this.#outbox.flush(),
        isWritable: () => !this.#outbox.isFull,
        setReading: (reading) => {
          this.#isReading = reading;
          if (reading) webSocket.resume();
          else webSocket.pause();
        },
        finish: () =>
          this.#outbox.end(() => this.#closeWith('goingAway', 'the member is shutting down')),
      },
    });
    socket.on('data', () => {
      this.#hasReceived = true;
    });
    webSocket.on('message', (data, isBinary) => {
      if (isBinary)
        this.#closeWith(
          'unsupportedData',
          'binary frames are not supported; send JSON in text frames',
        );
      else this.#protocol.receive(data.toString());
    });
    // Only clean up: for a malformed or oversized frame, `ws` itself sends the close code (1009,
    // 1002, 1007).
    webSocket.on('error', () => this.close());
  }

  sweep(stallSweeps: number): void {
    if (this.#countStall() > stallSweeps) {
      this.terminate();
    } else if (this.#countSilence() > this.#silentSweepsMax) {
      this.#closeWith('policyViolation', 'idle timeout: the client did not respond to pings');
    }
  }

  get isBusy(): boolean {
    return this.#protocol.running > 0;
  }

  greet(frame: string): void {
    this.#protocol.heartbeat(frame);
  }

  /** Sends the frame and a ping, with one system call if the connection is idle. */
  heartbeat(frame: string): void {
    if (this.#webSocket.readyState !== this.#webSocket.OPEN) return;
    const wasIdle = this.#outbox.unsentBytes === 0;
    this.#protocol.heartbeat(frame);
    // A ping from `ws` needs a write of its own, but it overtakes any queued messages.
    if (wasIdle && this.#outbox.unsentBytes > 0) this.#outbox.sendMessage(ping);
    else this.#webSocket.ping();
    this.#outbox.flush();
  }

  /**
   * Counts consecutive sweeps without incoming data. Resets while reading is paused, since pongs
   * aren't read then.
   */
  #countSilence(): number {
    this.#silentSweeps = this.#hasReceived || !this.#isReading ? 0 : this.#silentSweeps + 1;
    this.#hasReceived = false;
    return this.#silentSweeps;
  }

  #countStall(): number {
    const { writesDone, unsentBytes } = this.#outbox;
    if (unsentBytes === 0 || writesDone !== this.#writesDone) this.#stalledSweeps = 0;
    else this.#stalledSweeps++;
    this.#writesDone = writesDone;
    return this.#stalledSweeps;
  }

  #closeWith(code: keyof typeof closeCodes, reason: string): void {
    this.#webSocket.resume();
    this.#webSocket.close(closeCodes[code], reason);
  }

  stop(): void {
    this.#protocol.stop();
  }

  close(): void {
    this.#protocol.close();
    this.#outbox.close();
  }

  terminate(): void {
    this.#webSocket.terminate();
  }
}
