import { type Clock, waitAtMost } from '../base/clock.ts';
import { TransientMap } from '../base/transient-map.ts';
import { ClosedError } from '../errors/errors.ts';

/**
 * A client's phases, in order. A client without tasks goes straight from `draining` to `ending`.
 *
 * | phase       | waits for                          | new calls      | new locks            |
 * | ----------- | ---------------------------------- | -------------- | -------------------- |
 * | `open`      |                                    | yes            | yes                  |
 * | `draining`  | the tasks running at `close`       | yes            | yes                  |
 * | `finishing` | the tasks that began after `close` | yes            | only under a lock    |
 * | `ending`    | sessions and pending calls         | `lease.revoke` | no                   |
 * | `closed`    |                                    | no             | no                   |
 *
 * {@link refusesCalls} and {@link createLockAdmission} implement the last two columns. Job runs and
 * `election.run` terms start only while the client is open, and not after {@link announceStop}.
 */
type LifeState = { readonly phase: 'open' } | Closing;

interface Closing {
  phase: 'draining' | 'finishing' | 'ending' | 'closed';
  /** Whether `close` also waits for locks from `acquire` to be released, as it does for tasks. */
  awaitsLocks: boolean;
}

interface Connection {
  readonly clock: Clock;
  readonly isUp: boolean;
  /** Ends the watches, and resolves when no call is pending. */
  drain(): Promise<void>;
  close(): void;
}

const drainMsDefault = 5_000;
const endingMsMin = 500;

/** Takes a client from `open` to `closed`. All other classes read its state. */
export class LifeCycle {
  state: LifeState = { phase: 'open' };
  readonly closing = new AbortController();
  /**
   * The running tasks. Created on first use, so that browser bundles that don't use locks omit the
   * code.
   */
  declare tasks?: Tasks;
  /** The locks that are held while the client is being closed. */
  declare locks?: Set<ClosingLock>;
  /** Aborts when a graceful shutdown begins; see {@link announceStop}. */
  declare stopping?: AbortController;
  /** The deadline for tasks once a shutdown has been announced, on the monotonic clock. */
  declare stopsAt?: number;
  /** The tasks that were still running when `drainMs` ran out. */
  declare cutOff?: readonly Task[];
  /** For each session, the function that closes it. */
  readonly sessions = new Set<() => Promise<void>>();
  #closed!: Promise<boolean>;
  #drainMs = 0;

  /**
   * Resolves to true if all tasks finished in time. The longest `drainMs` of any call applies,
   * measured from the first call.
   */
  async close(connection: Connection, drainMs: number | undefined): Promise<boolean> {
    const { state } = this;
    this.#drainMs = Math.max(this.#drainMs, drainMs ?? drainMsDefault);
    if (state.phase === 'open') this.#closed = this.#runPhases(connection, drainMs);
    else if (drainMs) {
      state.awaitsLocks = true;
      for (const lock of this.locks ?? []) lock.countAsTask();
    }
    await this.tasks?.endCallers();
    return this.#closed;
  }

  async #runPhases(connection: Connection, givenMs: number | undefined): Promise<boolean> {
    const { clock } = connection;
    const beganAt = clock.now();
    const leftMs = (): number => beganAt + this.#drainMs - clock.now();
    this.#drainMs = Math.max(this.#drainMs, (this.stopsAt ?? beganAt) - beganAt);
    const state: Closing = {
      phase: 'draining',
      awaitsLocks: (givenMs ?? this.stopsAt) !== undefined,
    };
    // Set the state before aborting, because listeners read it, add tasks, and may call `close`
    // again.
    this.state = state;
    this.closing.abort(new ClosedError());
    for (let waitedMs = 0; waitedMs < this.#drainMs && this.tasks?.size;) {
      waitedMs = this.#drainMs;
      await waitAtMost(clock, leftMs(), this.tasks.drain(state));
    }
    this.cutOff = [...(this.tasks?.keys() ?? [])];
    state.phase = 'ending';
    const ends = [...[...this.sessions].map((close) => close()), connection.drain()];
    if (this.#drainMs > 0 && connection.isUp) {
      // Allow a minimum time to revoke leases, so that other locks are released even if tasks used
      // up `drainMs`.
      const ms = Math.max(leftMs(), Math.min(this.#drainMs, endingMsMin));
      await waitAtMost(clock, ms, Promise.all(ends));
    }
    state.phase = 'closed';
    connection.close();
    return this.cutOff.length === 0;
  }
}

/**
 * Begins a graceful shutdown: no new job runs or `election.run` terms start. Running work isn't
 * asked to stop until `close`, which gives it until `stopsAt` to finish.
 */
export function announceStop(life: LifeCycle, stopsAt: number): void {
  life.stopsAt = stopsAt;
  stopControllerOf(life).abort(new ClosedError());
}

export function stopControllerOf(life: LifeCycle): AbortController {
  life.stopping ??= new AbortController();
  return life.stopping;
}

export function taskLabelsOf(tasks: Iterable<Task> = []): readonly string[] {
  return [...new Set([...tasks].flatMap(({ name }) => name?.() ?? []))];
}

export function refusesCalls({ state }: LifeCycle): boolean {
  return state.phase === 'closed' || state.phase === 'ending';
}

function isFinishing({ state }: LifeCycle): boolean {
  return state.phase !== 'open' && state.phase !== 'draining';
}

export function awaitsLocks({ state }: LifeCycle): boolean {
  return state.phase !== 'open' && state.awaitsLocks;
}

/**
 * Returns a function that checks whether the current caller may still acquire a lock.
 *
 * There is no way to tell which code runs under a lock from `acquire`, so any call that begins
 * while one is held may be part of that work. Locks acquired in the `finishing` phase don't count,
 * or loops could keep each other alive.
 */
export function createLockAdmission(
  life: LifeCycle,
  caller: 'plain' | 'under a task',
): () => boolean {
  if (caller === 'under a task') return () => true;
  const heldLocks = awaitsLocks(life)
    ? [...(life.locks ?? [])].filter(({ isLate }) => !isLate)
    : [];
  return () =>
    !isFinishing(life) || heldLocks.some((lock) => life.locks?.has(lock) && !lock.hasTask());
}

export interface HeldLockInfo {
  readonly session: object;
  /**
   * Returns whether a task runs under the lock. False for a lock from `acquire`, `tryAcquire` or
   * `campaign`.
   */
  hasTask(): boolean;
  /** See {@link Task.isCaller}. */
  isCaller(): boolean;
  readonly name: TaskLabel;
}

interface ClosingLock extends HeldLockInfo {
  /** Whether the lock was acquired after the phase `draining`. */
  readonly isLate: boolean;
  countAsTask(): void;
}

/** Registers a lock held by a closing client. Returns a function to call when it is released. */
export function addLock(life: LifeCycle, held: HeldLockInfo): () => void {
  let end: (() => void) | undefined;
  const countAsTask = (): void => {
    end ??= tasksOf(life).begin(held.isCaller, held.session, held.name);
  };
  const lock: ClosingLock = { ...held, isLate: isFinishing(life), countAsTask };
  if (awaitsLocks(life)) countAsTask();
  life.locks = (life.locks ?? new Set<ClosingLock>()).add(lock);
  return () => {
    life.locks?.delete(lock);
    end?.();
  };
}

/** Adds a session. `close` must not reject. Returns a function that removes the session. */
export function addSession(life: LifeCycle, close: () => Promise<void>): () => void {
  if (refusesCalls(life)) void close();
  else life.sessions.add(close);
  return () => life.sessions.delete(close);
}

/**
 * Returns a label such as `the lock "import"`, or undefined if another task's label covers this
 * work.
 */
export type TaskLabel = () => string | undefined;

/** Work that a closing client waits for. */
interface Task {
  readonly name: TaskLabel | undefined;
  /** The session whose lease must not be revoked while the task runs. */
  readonly session: object | undefined;
  /** Callbacks to run when the task ends. Empty until the client is closing. */
  readonly whenEnded: (() => void)[];
  /**
   * Returns whether the task is awaiting the current `close` call, and would therefore wait for
   * itself.
   */
  isCaller(): boolean;
}

/** The running tasks of a client. */
class Tasks extends TransientMap<Task, Task> {
  /** Adds a task. Returns the function that ends it. */
  begin(isCaller: () => boolean, session?: object, name?: TaskLabel): () => void {
    const task: Task = { name, session, isCaller, whenEnded: [] };
    this.set(task, task);
    return () => this.#end(task);
  }

  #end(task: Task): void {
    this.delete(task);
    for (const resolve of task.whenEnded) resolve();
  }

  hasTaskOf(session: object): boolean {
    return [...this.keys()].some((task) => task.session === session);
  }

  /**
   * Stops waiting for tasks that are themselves awaiting this `close` call, which would deadlock. A
   * call from a timer that a task merely started doesn't count.
   */
  async endCallers(): Promise<void> {
    // Wait a few microtasks, because the functions that await this call are known only after they
    // have returned their promises.
    for (let tick = 0; tick < 3; tick++) await undefined;
    for (const task of this.keys()) if (task.isCaller()) this.#end(task);
  }

  /**
   * Resolves when no tasks remain. New tasks count too, because a running task may depend on them,
   * as with a worker pool. The `finishing` phase keeps them from continuing forever.
   */
  async drain(state: Closing): Promise<void> {
    while (this.size > 0) {
      const ends = [...this.keys()].map(
        ({ whenEnded }) => new Promise<void>((resolve) => whenEnded.push(resolve)),
      );
      await Promise.all(ends);
      if (state.phase === 'draining') state.phase = 'finishing';
    }
  }
}

export function tasksOf(life: LifeCycle): Tasks {
  life.tasks ??= new Tasks();
  return life.tasks;
}
