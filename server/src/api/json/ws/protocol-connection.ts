import {
  type ByteString,
  type ClientCall,
  type ConnectionMethodName,
  type Epoch,
  formatError,
  formatNotification,
  formatResult,
  formatResultJson,
  formatWatchEvents,
  isUnaryMethodName,
  jsonRefusal,
  limits,
  type ParamsOf,
  parseClientFrame,
  parseMethod,
  parseParams,
  type RequestId,
  type ResultOf,
  type UnaryMethodName,
  type WatchEndParams,
} from '@lockstep/client/internal/protocol';
import { afterLogin, anyone, type Caller, callerAt } from '../../../service/caller.ts';
import { unavailableError } from '../../../unhealthy-reasons.ts';
import { longResultJson } from '../incremental-json.ts';
import type { JsonApi } from '../json-api.ts';
import { ConnectionTurns } from '../lock-turn-notifications.ts';
import type { CallContext } from '../methods/method-types.ts';
import { parseJson } from '../parse-json.ts';
import type { ConnectionWatches } from '../watches.ts';

export interface ProtocolTransport {
  /** Whether the client takes large values as bytes [W-15]. */
  readonly takesBytes?: boolean | undefined;
  /**
   * Queues a message, even if {@link isWritable} returns false.
   * @param values raw values to append after the text, which makes the message binary.
   */
  send(text: string, values?: readonly ByteString[]): void;
  /** Queues a `watch.events` notification, if the transport has a faster way than {@link send}. */
  sendEvents?(watchIds: readonly number[], body: string): void;
  /** Sends the queued messages now. */
  flush?(): void;
  /** False while the connection has too many unsent bytes. */
  isWritable(): boolean;
  /** Starts or stops reading. Frames that are already received may still arrive. */
  setReading(reading: boolean): void;
  /** Closes the connection after all queued frames are sent. */
  finish(): void;
}

export interface ProtocolConnectionOptions {
  readonly api: JsonApi;
  readonly outlet: ProtocolTransport;
  readonly caller: Caller;
}

/**
 * The protocol of one WebSocket connection: text frames in and out, without the socket.
 *
 *     receive -> [waiting calls] -> running (at most 256) -> response -> outlet
 *
 * Reading stops while 256 calls run or the outlet is full, so only calls that are already received
 * wait in the queue.
 */
export class ProtocolConnection {
  readonly #api: JsonApi;
  readonly #outlet: ProtocolTransport;
  #caller: Caller;
  /** Whether a login is in progress. Later calls wait, since the login changes their caller. */
  #loggingIn = false;
  readonly #waiting: ClientCall[] = [];
  /** Responses that are not built yet because the outlet is full. */
  readonly #reservations: Reservation[] = [];
  /** Bytes of responses that are being built. */
  #reservedBytes = 0;
  #watches: ConnectionWatches | undefined;
  readonly #turns: ConnectionTurns;
  #sentEpochs: readonly Epoch[] | undefined;
  #running = 0;
  #starting = false;
  #reading = true;
  #stopping = false;
  #finished = false;
  #closed = false;

  constructor(options: ProtocolConnectionOptions) {
    this.#api = options.api;
    this.#outlet = options.outlet;
    this.#caller = options.caller;
    this.#turns = new ConnectionTurns(options.api.service, (notice) => {
      this.#send(formatNotification('watch.turn', notice));
      // Flush now, without waiting for other responses: the lock sits idle until the client learns
      // that it is its turn.
      this.#outlet.flush?.();
    });
  }

  get running(): number {
    return this.#running;
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  receive(text: string): void {
    if (this.#closed) return;
    try {
      const frame = parseClientFrame(parseJson(text));
      if (Array.isArray(frame)) for (const call of frame) this.#admit(call);
      else this.#admit(frame);
    } catch (error) {
      this.#sendError(idOfUnparsedRequest(text), error);
    }
    this.#updateReading();
  }

  drained(): void {
    if (this.#closed) return;
    this.#watches?.resume();
    this.#proceed();
  }

  heartbeat(frame: string): void {
    if (!this.#closed && !this.#finished && this.#outlet.isWritable() && !this.#sendEpochs())
      this.#outlet.send(frame);
  }

  /**
   * Sends a heartbeat if the epochs, which map revisions to Raft terms, have changed, so that the
   * client knows the term of each revision that follows [W-16]. Returns whether it sent one.
   */
  #sendEpochs(): boolean {
    const epochs = this.#api.service.epochs();
    if (epochs === this.#sentEpochs || !epochs?.length) return false;
    this.#sentEpochs = epochs;
    this.#outlet.send(formatNotification('heartbeat', { ...this.#api.heartbeat(), epochs }));
    return true;
  }

  #send(text: string, values?: readonly ByteString[]): void {
    this.#sendEpochs();
    this.#outlet.send(text, values);
  }

  #sendEvents(watchIds: readonly number[], body: string): void {
    this.#sendEpochs();
    if (this.#outlet.sendEvents === undefined) this.#outlet.send(formatWatchEvents(watchIds, body));
    else this.#outlet.sendEvents(watchIds, body);
  }

  /**
   * Ends the watches with `server_stopped`, completes the running calls and closes the connection.
   * Queued calls get no response: the close code tells the client that they were not run [W-13].
   */
  stop(): void {
    if (this.#stopping || this.#closed) return;
    this.#stopping = true;
    this.#watches?.stop();
    this.#turns.close();
    this.#waiting.length = 0;
    this.#proceed();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#waiting.length = 0;
    this.#reservations.length = 0;
    this.#watches?.close();
    this.#turns.close();
  }

  #admit(call: ClientCall): void {
    if (this.#stopping) return;
    if (this.#waiting.length === 0 && this.#hasCapacity()) this.#start(call);
    else this.#waiting.push(call);
  }

  #hasCapacity(): boolean {
    if (this.#loggingIn) return false;
    return this.#running < limits.requestsInFlightMax && this.#outlet.isWritable();
  }

  #start(call: ClientCall): void {
    this.#running++;
    try {
      if (call.fault !== undefined) throw call.fault;
      const method = parseMethod(call.method);
      if (method === 'auth.login') this.#logIn(call, parseParams(method, call.params));
      else if (isUnaryMethodName(method)) this.#startUnary(call, method);
      else if (method === 'watch.turn') this.#askTurn(call, parseParams(method, call.params));
      else if (method === 'watch.report') this.#report(call, parseParams(method, call.params));
      else this.#startWatchCall(call, method);
    } catch (error) {
      this.#refuse(call, error);
    }
  }

  #startUnary(call: ClientCall, method: UnaryMethodName): void {
    const params = parseParams(method, call.params);
    const scope = new CallScope(this.#caller, this.#turns, this.#reserve, this.#outlet.takesBytes);
    this.#api.call(method, params, scope).then(
      (result) => {
        this.#reservedBytes -= scope.grantedBytes;
        const long = longResultJson(result);
        if (long === undefined) this.#answerJson(call, JSON.stringify(result), scope.values);
        else void long.then((json) => this.#answerJson(call, json));
      },
      (error) => {
        this.#reservedBytes -= scope.grantedBytes;
        this.#refuse(call, error);
      },
    );
  }

  /** Protocol [W-104]: calls after the login run as the new user. */
  #logIn(call: ClientCall, params: ParamsOf<'auth.login'>): void {
    this.#loggingIn = true;
    const { address, connection } = this.#caller;
    // A login attempt drops the certificate identity, even if it fails.
    if (this.#caller.identity?.revision === undefined)
      this.#caller = callerAt(address, anyone, connection);
    const entered = (async () => {
      const result = await this.#api.call('auth.login', params, { caller: this.#caller });
      const { token } = result;
      const caller = await this.#api.service.identify({ token }, address, connection);
      this.#caller = afterLogin(this.#caller, caller);
      return result;
    })();
    entered.then(
      (result) => {
        this.#loggingIn = false;
        this.#answer(call, result);
      },
      (error) => {
        this.#loggingIn = false;
        this.#refuse(call, error);
      },
    );
  }

  #askTurn(call: ClientCall, params: ParamsOf<'watch.turn'>): void {
    this.#turns.ask(params, this.#caller).then(
      (result) => this.#answer(call, result),
      (error) => this.#refuse(call, error),
    );
  }

  #report(call: ClientCall, params: ParamsOf<'watch.report'>): void {
    const { service } = this.#api;
    const { connection } = this.#caller;
    if (connection !== undefined) service.clients.readers.add(connection, params);
    this.#answer(call, { header: service.header() });
  }

  #startWatchCall(
    call: ClientCall,
    method: Exclude<ConnectionMethodName, 'watch.turn' | 'watch.report'>,
  ): void {
    const watches = this.#openWatches();
    if (method === 'watch.cancel') {
      this.#answer(call, watches.cancel(parseParams(method, call.params)));
      return;
    }
    if (method === 'watch.credit') {
      this.#answer(call, watches.credit(parseParams(method, call.params)));
      return;
    }
    if (method === 'watch.progress') {
      parseParams(method, call.params);
      watches.whenSynced().then(
        (result) => this.#answer(call, result),
        (error) => this.#refuse(call, error),
      );
      return;
    }
    const params = parseParams(method, call.params);
    // Reject the watch if this member may miss changes. The other APIs instead accept it and then
    // end it, because their clients treat a rejection as final.
    const { unhealthy, mayMissChanges } = this.#api.service.status();
    if (unhealthy !== undefined && mayMissChanges) throw unavailableError(unhealthy);
    const started = watches.create(params, this.#caller, (result) => this.#reply(call, result));
    if (started === undefined) {
      this.#done();
      return;
    }
    started.then(
      () => this.#done(),
      (error) => this.#refuse(call, error),
    );
  }

  readonly #resumeWatches = (): void => this.#watches?.resume();

  #openWatches(): ConnectionWatches {
    this.#watches ??= this.#api.openWatches({
      comparesHistory: true,
      ready: () => this.#outlet.isWritable() && this.#api.unread.canSend(this.#resumeWatches),
      events: (watchIds, _revision, body) => this.#sendEvents(watchIds, body),
      progress: (watchIds, revision) =>
        this.#send(formatNotification('watch.progress', { watchIds, revision })),
      ended: (watchId, { reason, resumeRevision, compactRevision }) => {
        const end: WatchEndParams = { watchId, reason, resumeRevision };
        this.#outlet.send(
          formatNotification(
            'watch.end',
            compactRevision === undefined ? end : { ...end, compactRevision },
          ),
        );
      },
    });
    return this.#watches;
  }

  #answer(call: ClientCall, result: ResultOf<UnaryMethodName | ConnectionMethodName>): void {
    this.#reply(call, result);
    this.#done();
  }

  #answerJson(call: ClientCall, json: string, values?: readonly ByteString[]): void {
    if (call.id !== undefined && !this.#closed) {
      this.#send(formatResultJson(call.id, json), values?.length ? values : undefined);
    }
    this.#done();
  }

  #reply(call: ClientCall, result: ResultOf<UnaryMethodName | ConnectionMethodName>): void {
    if (call.id === undefined || this.#closed) return;
    this.#send(formatResult(call.id, result));
  }

  #refuse(call: ClientCall, error: unknown): void {
    if (call.id !== undefined) this.#sendError(call.id, error);
    this.#done();
  }

  #sendError(id: RequestId, error: unknown): void {
    if (this.#closed) return;
    this.#outlet.send(formatError(id, this.#api.service.failure(error).toWire()));
  }

  #done(): void {
    this.#running--;
    if (this.#closed) return;
    const isIdle = this.#waiting.length === 0 && this.#reservations.length === 0;
    // Fast path: there is nothing to start or to resume.
    if (isIdle && this.#reading && !this.#stopping && this.#outlet.isWritable()) return;
    this.#proceed();
  }

  /** Continues waiting responses, then starts waiting calls, then resumes reading. */
  #proceed(): void {
    while (this.#reservations.length > 0 && this.#mayBuild())
      this.#fulfill(this.#reservations.shift());
    this.#startWaiting();
    this.#updateReading();
    if (!this.#stopping || this.#finished || this.#running > 0) return;
    this.#finished = true;
    this.#outlet.finish();
  }

  /**
   * Starts queued calls while there is capacity. `#starting` prevents recursion when a call fails
   * synchronously.
   */
  #startWaiting(): void {
    if (this.#starting) return;
    this.#starting = true;
    while (this.#waiting.length > 0 && this.#hasCapacity()) {
      const call = this.#waiting.shift();
      if (call !== undefined) this.#start(call);
    }
    this.#starting = false;
  }

  #updateReading(): void {
    const reading = this.#waiting.length === 0 && this.#hasCapacity();
    if (reading === this.#reading) return;
    this.#reading = reading;
    this.#outlet.setReading(reading);
  }

  readonly #reserve = (scope: CallScope, bytes: number): Promise<void> | undefined => {
    const next = () => this.#api.unread.capacity(bytes, () => this.#closed);
    if (this.#reservations.length === 0 && this.#mayBuild()) {
      this.#fulfill({ scope, bytes, resolve: undefined });
      return next();
    }
    return new Promise<void>((resolve) => {
      this.#reservations.push({ scope, bytes, resolve });
    }).then(next);
  };

  /**
   * Whether another response may be built now. Reserved bytes count too, since all responses in an
   * event loop iteration are built before the first is sent.
   */
  #mayBuild(): boolean {
    return this.#reservedBytes < limits.unsentBytesMax && this.#outlet.isWritable();
  }

  #fulfill(reservation: Reservation | undefined): void {
    if (reservation === undefined) return;
    reservation.scope.grantedBytes = reservation.bytes;
    this.#reservedBytes += reservation.bytes;
    reservation.resolve?.();
  }
}

interface Reservation {
  readonly scope: CallScope;
  readonly bytes: number;
  readonly resolve: (() => void) | undefined;
}

class CallScope implements CallContext {
  readonly caller: Caller;
  readonly turns: ConnectionTurns;
  readonly values: ByteString[] | undefined;
  readonly #reserve: (scope: CallScope, bytes: number) => Promise<void> | undefined;
  grantedBytes = 0;

  constructor(
    caller: Caller,
    turns: ConnectionTurns,
    reserve: (scope: CallScope, bytes: number) => Promise<void> | undefined,
    takesBytes = false,
  ) {
    this.caller = caller;
    this.turns = turns;
    this.values = takesBytes ? [] : undefined;
    this.#reserve = reserve;
  }

  reserveAnswer(bytes: number): Promise<void> | undefined {
    return this.#reserve(this, bytes);
  }
}

/**
 * Extracts the ID of a request that is too large or too deeply nested to parse; null for other
 * errors.
 */
function idOfUnparsedRequest(text: string): number | null {
  const [, id] = /^\{"jsonrpc":"2\.0","id":(\d{1,15}),/.exec(text) ?? [];
  return id === undefined || jsonRefusal(text) === undefined ? null : Number(id);
}
