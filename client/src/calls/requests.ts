import { callFault, traceCall, traceEnd } from '#platform';
import {
  changesStore,
  counterStart,
  type HeartbeatParams,
  isNumbered,
  isUnaryMethodName,
  type MethodName,
  type OperatorChangeName,
  type ParamsOf,
  type ResultOf,
  requestLimits,
} from '../../protocol/index.ts';
import { type Clock, inMicrotask, onAbort } from '../base/clock.ts';
import { backoffMs } from '../base/durations.ts';
import { checkDeadline, DeadlineTimers } from '../base/timeout.ts';
import { TransientMap } from '../base/transient-map.ts';
import type { LifeCycle } from '../connection/close-phases.ts';
import type { Failover } from '../connection/failover.ts';
import {
  AmbiguousError,
  ClosedError,
  DeadlineError,
  errorFromCode,
  errorFromWire,
  invalid,
  LockstepError,
  nullOptions,
  UnavailableError,
} from '../errors/errors.ts';
import { describeFailures, type Failures, unavailable } from '../transport/connection-failures.ts';
import type { TransportEnd } from '../transport/transport.ts';
import {
  type Call,
  type CallOptions,
  frameOf,
  isTooLarge,
  isTooLateToRetry,
  newCall,
  onAbortWithoutEffect,
  type WriteCallOptions,
} from './call.ts';
import { type RequestNumber, RequestSequence } from './exactly-once.ts';

export interface RequestSettings {
  readonly callTimeoutMs: number;
  /** Maximum number of calls that wait for a connection or for an in-flight slot. */
  readonly waitingCallsMax: number;
  /** Number the writes, so that a write with an unknown outcome can be retried. */
  readonly exactlyOnce: boolean;
}

export interface RequestLink {
  readonly life: LifeCycle;
  readonly isUp: boolean;
  readonly endpoint: string | undefined;
  readonly failover: Pick<Failover, 'report'>;
  start(): void;
  send(frames: readonly string[]): void;
  /** Returns the first heartbeat of the latest connection. */
  greeting(): Partial<HeartbeatParams>;
  failures(): Failures;
}

const retryBaseMs = 20;
const retryCapMs = 500;

/**
 * A member can return these errors before it checks whether an earlier attempt was applied, so the
 * outcome remains unknown.
 */
const inconclusiveCodes: ReadonlySet<LockstepError['code']> = new Set([
  'client_expired',
  'no_space',
  'corrupt',
  'permission_denied',
  'user_name_empty',
  'invalid_auth_token',
  'auth_failed',
  'auth_revision_old',
  'schema_violation',
  'document_conflict',
  'request_too_large',
]);

/**
 * The pending calls of a client. Each call is in one state: waiting for a request number, waiting
 * for a connection or an in-flight slot, in flight, or delayed before a retry. Calls made in the
 * same tick are sent together.
 */
export class Requests {
  /** Counts of the writes to keys, except for joining and leaving a lock's queue. */
  unansweredWrites = 0;
  failedWrites = 0;
  readonly #link: RequestLink;
  readonly #clock: Clock;
  readonly #settings: RequestSettings;
  readonly #timers: DeadlineTimers;
  // Writes that are waiting for a request number, by call ID, oldest first.
  readonly #unnumbered = new TransientMap<number, Call>();
  #waiting = new TransientMap<number, Call>();
  #inFlight = new TransientMap<number, Call>();
  readonly #delayed = new TransientMap<number, Call>();
  #nextId = counterStart.value + 1;
  /** When a call last succeeded, or when the first of the pending calls began if that is later. */
  #progressAt = 0;
  #flushing = false;
  #whenIdle: (() => void) | undefined;
  #sequence: RequestSequence | undefined;
  #registration: Call | undefined;

  constructor(link: RequestLink, clock: Clock, settings: RequestSettings) {
    this.#link = link;
    this.#clock = clock;
    this.#settings = settings;
    this.#timers = new DeadlineTimers(clock, () => this.#checkDeadlines());
  }

  /**
   * Sends a request, retrying where that is safe, and resolves with its result.
   * @param changes false if the params make the call read-only, for a method that can change the
   * store.
   * @param turn see {@link Call.turn}.
   * @param handoff see {@link Call.handoff}. It is set, perhaps to '', for the calls of lock
   * queues.
   */
  call<Name extends Exclude<MethodName, OperatorChangeName>>(
    method: Name,
    params: ParamsOf<Name>,
    options?: CallOptions,
    changes?: boolean,
    turn?: string,
    handoff?: string,
  ): Promise<ResultOf<Name>>;
  call<Name extends MethodName>(
    method: Name,
    params: ParamsOf<Name>,
    options: CallOptions,
    changes: boolean,
  ): Promise<ResultOf<Name>>;
  call<Name extends Exclude<MethodName, OperatorChangeName>>(
    method: Name,
    params: ParamsOf<Name>,
    options: WriteCallOptions = {},
    changes = changesStore(method),
    turn?: string,
    handoff?: string,
  ): Promise<ResultOf<Name>> {
    if (options === null) return Promise.reject(nullOptions(method));
    const { signal, timeoutMs = this.#settings.callTimeoutMs } = options;
    const { phase } = this.#link.life.state;
    // Allow `lease.revoke` until the very end, because a lease granted during closing must still be
    // revoked.
    const refused = phase === 'closed' || (phase === 'ending' && method !== 'lease.revoke');
    if (refused) return Promise.reject(new ClosedError());
    const fault = callFault(method, options);
    if (fault) return Promise.reject(fault);
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (!(timeoutMs > 0)) {
      return Promise.reject(invalid(`timeoutMs is ${timeoutMs}; it must be greater than 0`));
    }
    const waiting = this.#waiting.size + this.#unnumbered.size;
    if (waiting >= this.#settings.waitingCallsMax && method !== 'lease.keepAlive') {
      const message = `${waiting} calls are waiting for a connection; try again later`;
      return Promise.reject(errorFromCode('too_many_requests', message, { retryable: true }));
    }
    const traced = traceCall(method);
    const link = this.#link;
    const dataWrites = Number(changes && handoff === undefined && method.startsWith('kv.'));
    return new Promise((resolve, reject) => {
      const call = newCall(
        {
          id: this.#nextId++,
          method,
          idempotent: !changes,
          numbered: changes && this.#settings.exactlyOnce && isNumbered(method),
          timeoutMs,
          startedAt: this.#clock.now(),
          resolve: (result) => {
            this.unansweredWrites -= dataWrites;
            traceEnd(traced, call, link);
            // Results are not validated: the client trusts the member.
            resolve(result as ResultOf<Name>);
          },
          reject: (error) => {
            this.unansweredWrites -= dataWrites;
            this.failedWrites += dataWrites;
            traceEnd(traced, call, link, error);
            reject(error);
          },
        },
        params,
      );
      call.turn = turn;
      call.handoff = handoff;
      this.unansweredWrites += dataWrites;
      if (signal !== undefined) this.#cancelOnAbort(call, signal, options[onAbortWithoutEffect]);
      this.#begin(call);
    });
  }

  up(): void {
    this.#flush();
  }

  /**
   * Handles a lost connection: retryable calls wait for the next connection, others reject. After
   * an orderly shutdown, all calls are retryable, because the member has not run requests without a
   * response (protocol [W-13]).
   */
  down(end: TransportEnd): void {
    const lost = [...this.#inFlight.values()];
    this.#inFlight = new TransientMap();
    for (const call of lost) this.#onCallInterrupted(call, end);
  }

  #onCallInterrupted(call: Call, { reason, inOrder }: TransportEnd): void {
    if (!isUnaryMethodName(call.method)) {
      this.#reject(
        call,
        new UnavailableError(`${call.method}: the connection was lost: ${reason}`),
      );
    } else if (call.idempotent || inOrder) {
      this.#waiting.set(call.id, call);
    } else if (call.numbered) {
      call.uncertain = true;
      this.#waiting.set(call.id, call);
    } else {
      this.#settle(call);
      const message = `${call.method}: the connection was lost before a response arrived (${reason}); it may or may not have taken effect`;
      call.reject(new AmbiguousError(message));
    }
  }

  /** How long calls have been pending without any of them succeeding. */
  get stalledMs(): number {
    return this.#isIdle ? 0 : this.#clock.now() - this.#progressAt;
  }

  get #isIdle(): boolean {
    return (
      this.#unnumbered.size + this.#inFlight.size + this.#waiting.size + this.#delayed.size === 0
    );
  }

  callsInFlight(): Iterable<Call> {
    return this.#inFlight.values();
  }

  /**
   * Handles a response. Unknown IDs are ignored, because the call was canceled or has timed out.
   */
  reply(id: number, result: unknown, error: unknown): void {
    const call = this.#inFlight.get(id);
    if (call === undefined) return;
    this.#inFlight.delete(id);
    if (this.#waiting.size > 0) this.#flushSoon();
    if (error === undefined) {
      this.#progressAt = this.#clock.now();
      this.#settle(call);
      call.resolve(result);
      return;
    }
    const failure = errorFromWire(error);
    if (failure.code === 'corrupt') this.#retryElsewhere(call, failure);
    else this.#onFailed(call, failure);
  }

  /**
   * Retries a call that a corrupt member rejected without running it. The call fails only if there
   * is no better member.
   */
  #retryElsewhere(call: Call, error: LockstepError): void {
    call.lastError = error;
    this.#delayed.set(call.id, call);
    this.#link.failover.report('corrupt', error.message, (hasLeft) => {
      if (!this.#delayed.delete(call.id)) return;
      if (hasLeft) this.#onCallInterrupted(call, { reason: error.message, inOrder: true });
      else this.#onFailed(call, error);
    });
  }

  /** Resolves when all pending calls have finished. */
  drain(): Promise<void> {
    if (this.#isIdle) return Promise.resolve();
    return new Promise((resolve) => {
      this.#whenIdle = resolve;
    });
  }

  close(): void {
    this.#timers.cancel();
    for (const call of this.#all()) {
      const unknown = this.#mayHaveRun(call);
      this.#reject(
        call,
        unknown
          ? new AmbiguousError(`${call.method}: the client was closed before a response arrived`)
          : new ClosedError(),
      );
    }
  }

  #begin(call: Call): void {
    if (this.#isIdle) this.#progressAt = this.#clock.now();
    // Take a request number only if no earlier call is waiting for one, to keep the calls in order.
    if (call.numbered && this.#unnumbered.size === 0) call.ticket = this.#sequence?.issue();
    this.#enqueue(call);
    this.#timers.add(call);
    this.#link.start();
    this.#flushSoon();
  }

  #enqueue(call: Call): void {
    if (call.numbered && call.ticket === undefined) this.#unnumbered.set(call.id, call);
    else if (call.method === 'lease.keepAlive') {
      // Send keep-alives first: behind a long queue, they could miss the lease's expiry.
      const others = [...this.#waiting.values()];
      this.#waiting = new TransientMap();
      for (const each of [call, ...others]) this.#waiting.set(each.id, each);
    } else this.#waiting.set(call.id, call);
  }

  #mayHaveRun(call: Call): boolean {
    return call.uncertain || (!call.idempotent && this.#inFlight.has(call.id));
  }

  /** Assigns request numbers to waiting writes, in order, while numbers are available. */
  #assignNumbers(): void {
    if (this.#unnumbered.size === 0) return;
    if (this.#sequence === undefined) {
      this.#register();
      return;
    }
    for (const call of this.#unnumbered.values()) {
      call.ticket = this.#sequence.issue();
      if (call.ticket === undefined) return;
      this.#unnumbered.delete(call.id);
      this.#waiting.set(call.id, call);
    }
  }

  #register(): void {
    if (this.#registration !== undefined) return;
    const timeoutMs = this.#settings.callTimeoutMs;
    const registration = newCall(
      {
        id: this.#nextId++,
        method: 'client.register',
        idempotent: true,
        numbered: false,
        timeoutMs,
        startedAt: this.#clock.now(),
        resolve: (result) => this.#onRegistered(result as ResultOf<'client.register'>),
        reject: (error) => this.#onRegisterFailed(error),
      },
      {},
    );
    this.#registration = registration;
    this.#begin(registration);
  }

  #onRegistered({ clientId }: ResultOf<'client.register'>): void {
    this.#registration = undefined;
    this.#sequence = new RequestSequence(clientId);
    this.#flushSoon();
  }

  #onRegisterFailed(error: unknown): void {
    this.#registration = undefined;
    if (error instanceof LockstepError && error.retryable) {
      this.#flushSoon();
      return;
    }
    for (const call of [...this.#unnumbered.values()]) {
      this.#reject(call, error);
    }
  }

  #onFailed(call: Call, error: LockstepError): void {
    if (error.code === 'client_expired' && call.ticket !== undefined) {
      if (call.ticket.ledger === this.#sequence) this.#sequence = undefined;
      if (!call.uncertain) {
        this.#renumber(call, call.ticket);
        return;
      }
    }
    // `not_leader` is not retried, because the client would use the same member again.
    const again =
      error.retryable &&
      error.code !== 'not_leader' &&
      (call.idempotent || call.numbered || !error.ambiguous);
    if (!call.idempotent && error.ambiguous) call.uncertain = true;
    if (again && isUnaryMethodName(call.method)) {
      call.lastError = error;
      this.#retryLater(call);
      return;
    }
    this.#settle(call);
    if (
      !call.idempotent &&
      (error.ambiguous || (call.uncertain && inconclusiveCodes.has(error.code)))
    ) {
      const message = `${call.method}: ${error.message}; it may or may not have taken effect`;
      call.reject(new AmbiguousError(message, error));
    } else call.reject(error);
  }

  /**
   * After the client id expired, assigns a new number to a write that was certainly not applied.
   */
  #renumber(call: Call, ticket: RequestNumber): void {
    ticket.ledger.settle(ticket);
    call.ticket = undefined;
    if (call.attempts > 0) {
      this.#retryLater(call);
      return;
    }
    call.attempts++;
    this.#enqueue(call);
    this.#flushSoon();
  }

  #retryLater(call: Call): void {
    const ceiling = backoffMs(call.attempts, retryBaseMs, retryCapMs);
    call.attempts++;
    this.#delayed.set(call.id, call);
    const delayMs = this.#clock.random() * ceiling;
    if (isTooLateToRetry(call, this.#clock.now() + delayMs)) return this.#releaseNumber(call);
    call.cancelRetry = this.#clock.after(delayMs, () => {
      call.cancelRetry = undefined;
      this.#delayed.delete(call.id);
      this.#enqueue(call);
      this.#flushSoon();
    });
  }

  #cancelOnAbort(call: Call, signal: AbortSignal, withoutEffect: (() => void) | undefined): void {
    call.release = onAbort(signal, () => {
      if (!this.#mayHaveRun(call)) withoutEffect?.();
      this.#reject(call, signal.reason);
    });
  }

  /** Sends in a microtask, so that calls made in the same tick share one system call. */
  #flushSoon(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    inMicrotask(() => {
      this.#flushing = false;
      this.#flush();
    });
  }

  #flush(): void {
    this.#assignNumbers();
    if (!this.#link.isUp || this.#waiting.size === 0) return;
    const frames: string[] = [];
    const greeting = this.#link.greeting();
    const { frameBytesMax = requestLimits.frameBytesMax } = greeting;
    for (const call of this.#waiting.values()) {
      // Above this limit, the member stops reading from the connection.
      if (this.#inFlight.size >= requestLimits.requestsInFlightMax) break;
      this.#waiting.delete(call.id);
      this.#inFlight.set(call.id, call);
      const frame = frameOf(call, greeting);
      if (isTooLarge(frame, frameBytesMax)) {
        const message = `the request exceeds the member's limit of ${frameBytesMax} bytes`;
        this.#onFailed(call, errorFromCode('request_too_large', message));
      } else frames.push(frame);
    }
    if (frames.length > 0) this.#link.send(frames);
  }

  #checkDeadlines(): void {
    const now = this.#clock.now();
    for (const call of this.#all()) {
      if (checkDeadline(call, now) > 0) this.#timers.add(call);
      else this.#expire(call);
    }
  }

  #expire(call: Call): void {
    const unknown = this.#mayHaveRun(call);
    // A write without a number was waiting for `client.register`, so report the state of that call.
    const asked = this.#unnumbered.has(call.id) ? (this.#registration ?? call) : call;
    const sent = this.#inFlight.has(asked.id);
    const lastError = call.lastError ?? asked.lastError;
    this.#settle(call);
    const within = `within ${call.timeoutMs} ms`;
    const failures = this.#link.isUp ? [] : this.#link.failures();
    const why = lastError ? `last error: ${lastError.message}` : describeFailures(failures);
    const last = why === '' ? '' : ` (${why})`;
    if (unknown) {
      const message = `${call.method}: no response ${within}${last}; it may or may not have taken effect`;
      call.reject(new AmbiguousError(message, lastError));
    } else if (sent || lastError !== undefined) {
      call.reject(new DeadlineError(`${call.method}: no response ${within}${last}`, lastError));
    } else if (this.#link.isUp) {
      call.reject(new DeadlineError(`${call.method}: not sent ${within}: too many pending calls`));
    } else {
      call.reject(unavailable(`no member responded ${within}`, failures));
    }
  }

  #all(): Call[] {
    // Unnumbered calls come first, because #expire() reads the state of `client.register`, which is
    // pending too.
    const all = [this.#unnumbered, this.#inFlight, this.#waiting, this.#delayed];
    return all.flatMap((calls) => [...calls.values()]);
  }

  #reject(call: Call, error: unknown): void {
    this.#settle(call);
    call.reject(error);
  }

  #releaseNumber({ ticket }: Call): void {
    if (ticket === undefined) return;
    ticket.ledger.settle(ticket);
    if (this.#unnumbered.size > 0) this.#flushSoon();
  }

  #settle(call: Call): void {
    this.#unnumbered.delete(call.id);
    this.#waiting.delete(call.id);
    this.#inFlight.delete(call.id);
    this.#releaseNumber(call);
    if (this.#delayed.delete(call.id)) call.cancelRetry?.();
    call.release?.();
    if (this.#whenIdle !== undefined && this.#isIdle) this.#whenIdle();
  }
}
