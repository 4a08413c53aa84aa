/** Takes a request through the phases in `request-phases.ts` until it holds its lock. */
import { DeadlineError, pause, type Session } from '@lockstep/client';
import { closedErrorMapper } from '../errors.ts';
import { TimedWait } from '../overload/timed-wait.ts';
import { type Admission, admit } from '../overload/waiter-throttle.ts';
import { abandon, QueueEntry } from '../queue/queue-entry.ts';
import {
  abandonAndReject,
  conditionsOf,
  type LockRequest,
  ownershipOf,
  removeAllStale,
  shouldRetry,
} from './lock-request.ts';
import { waitInQueues } from './queue-wait.ts';
import {
  nextPhase,
  type Phase,
  type PhaseEvent,
  type Queued,
  waitedForIn,
} from './request-phases.ts';
import { noDeadline, WaitDeadline } from './wait-deadline.ts';

/** Resolves when the lock is held. For errors, see `Lockable.acquire`. */
export function waitForLock<Held>(request: LockRequest<Held>): Promise<Held> {
  return new Acquisition(request).run();
}

class Acquisition<Held> {
  readonly #request: LockRequest<Held>;
  readonly #beganAt: number;
  readonly #timed: TimedWait | undefined;
  #phase: Phase = { kind: 'arriving' };
  #isRetry = false;
  /** Aborts the work of the current phase. It is replaced when the request leaves the queue. */
  #deadline: WaitDeadline;
  #admission: Admission | undefined;

  constructor(request: LockRequest<Held>) {
    this.#request = request;
    this.#beganAt = request.client.clock.now();
    const shed = (returnsAt: number): void => this.#dispatch({ kind: 'shed', returnsAt });
    const canGiveUp = (request.timeoutMs ?? request.signal) !== undefined;
    this.#timed = canGiveUp ? new TimedWait(request, this.#beganAt, shed) : undefined;
    this.#deadline = this.#newDeadline();
  }

  async run(): Promise<Held> {
    const { client, signal, specs, hold } = this.#request;
    const explain = closedErrorMapper(client);
    for (;;) {
      const [phase, deadline] = [this.#phase, this.#deadline];
      if (phase.kind === 'failed') throw withCallerStack(explain(phase.error), signal);
      let event: PhaseEvent;
      try {
        if (phase.kind === 'granted' && !deadline.signal.aborted && !deadline.isTooLate) {
          const lock = hold(ownershipOf(phase.session, specs, phase.entries));
          this.#endAttempt(true);
          return lock;
        }
        // Await only if necessary, so that requests reach the store in the order of their calls.
        const work = this.#work(phase, deadline);
        event = work instanceof Promise ? await work : work;
      } catch (error) {
        event = this.#mayRetry(error) ? { kind: 'retry' } : { kind: 'fail', error };
      }
      // A request that was shed in the meantime has a new deadline, and no use for this result.
      if (deadline === this.#deadline) this.#dispatch(event);
      else if (event.kind === 'join') abandon(event.entries);
    }
  }

  /** Does the work of a phase, and returns the event that ends it. */
  #work(
    phase: Exclude<Phase, { kind: 'failed' }>,
    deadline: WaitDeadline,
  ): PhaseEvent | Promise<PhaseEvent> {
    switch (phase.kind) {
      case 'arriving':
        return this.#arrive();
      case 'deferred':
        this.#timed?.heldBack(deadline);
        return Promise.race([phase.admitted, deadline.untilEnded()]).then(() => {
          this.#timed?.admitted();
          return { kind: 'admit' };
        });
      case 'opening':
        return this.#open(deadline);
      case 'joining':
        return this.#join(phase.session, deadline);
      // One wait spans these three phases, and reports its progress along the way.
      case 'locating':
      case 'queued':
      case 'claiming':
        return this.#wait(phase, phase.kind === 'locating' && phase.wasFree, deadline);
      case 'shed':
        return this.#stayOut(phase.returnsAt, deadline);
      // Only a grant that came too late gets here.
      case 'granted':
        return abandonAndReject(phase.entries, deadline);
    }
  }

  #dispatch(event: PhaseEvent): void {
    const previous = this.#phase;
    this.#phase = nextPhase(previous, event);
    const { kind } = this.#phase;
    if (this.#phase === previous) return;
    if (kind !== 'arriving' && kind !== 'shed' && kind !== 'failed') return;
    if (kind === 'shed') this.#deadline.end('the request was shed');
    this.#endAttempt(false);
    if (kind === 'failed') return;
    this.#isRetry = true;
    this.#deadline = this.#newDeadline();
  }

  #arrive(): PhaseEvent {
    const { client, name, specs } = this.#request;
    this.#admission = admit(client, name, specs);
    const admitted = this.#admission.turn;
    return admitted === undefined ? { kind: 'admit' } : { kind: 'defer', admitted };
  }

  #open(deadline: WaitDeadline): PhaseEvent | Promise<PhaseEvent> {
    const { source } = this.#request;
    const session = deadline.openSession(source);
    if (session !== undefined) return { kind: 'open', session };
    return deadline.currentSession(source).then((opened) => ({ kind: 'open', session: opened }));
  }

  async #join(session: Session, { signal }: WaitDeadline): Promise<PhaseEvent> {
    const { specs } = this.#request;
    const call = { signal, timeoutMs: noDeadline };
    signal.throwIfAborted();
    if (specs.some(({ stale }) => stale !== undefined)) await removeAllStale(session, specs, call);
    // A semaphore has an additional condition, its limit. Checking it first saves two round trips.
    const hasLimit = specs.some(({ admit }) => admit !== undefined);
    const conditions = hasLimit ? await conditionsOf(specs, call, true) : undefined;
    const entries = await (hasLimit
      ? QueueEntry.takeOrQueue(session, specs, conditions, call)
      : QueueEntry.take(session, specs, call));
    return { kind: 'join', entries, wasFree: conditions !== undefined };
  }

  async #wait({ entries }: Queued, wasFree: boolean, deadline: WaitDeadline): Promise<PhaseEvent> {
    const { client, specs, onQueued } = this.#request;
    const report = (event: PhaseEvent): void => {
      if (deadline === this.#deadline) this.#dispatch(event);
    };
    const timed = this.#timed;
    await waitInQueues({ client, specs, entries, deadline, onQueued, wasFree, timed, report });
    return { kind: 'grant' };
  }

  /** A request that was shed still fails only when it times out or its signal aborts. */
  async #stayOut(returnsAt: number, deadline: WaitDeadline): Promise<PhaseEvent> {
    const { clock } = this.#request.client;
    if (returnsAt === Infinity) await deadline.untilEnded();
    await pause(clock, returnsAt - clock.now(), deadline.signal);
    deadline.signal.throwIfAborted();
    return { kind: 'retry' };
  }

  #mayRetry(error: unknown): boolean {
    const { client, source, signal, timeoutMs } = this.#request;
    if (this.#phase.kind === 'shed') return false;
    // Retry through an outage while time remains. A first attempt without a timeout fails instead,
    // because the endpoints may be wrong.
    const hasTime =
      timeoutMs === undefined ? this.#isRetry : client.clock.now() - this.#beganAt < timeoutMs;
    return shouldRetry(error, source, hasTime && signal?.aborted !== true);
  }

  #newDeadline(): WaitDeadline {
    const { client, name, signal, timeoutMs } = this.#request;
    return new WaitDeadline(
      { client },
      {
        signal,
        timeoutMs,
        beganAt: this.#beganAt,
        what: `the lock ${JSON.stringify(name)}`,
        waitedFor: () => waitedForIn(this.#phase),
        holder: () => this.#timed?.holder(),
        outlastsClosing: true,
      },
    );
  }

  #endAttempt(wasGranted: boolean): void {
    this.#admission?.leave(wasGranted);
    this.#admission = undefined;
    this.#timed?.stop();
    this.#deadline.stop(wasGranted);
  }
}

/**
 * Gives a timeout error the caller's stack. It was created in a timer, so its own stack doesn't
 * show who was waiting.
 */
function withCallerStack(error: unknown, signal: AbortSignal | undefined): unknown {
  if (error instanceof DeadlineError && error !== signal?.reason)
    Error.captureStackTrace?.(error, withCallerStack);
  return error;
}
