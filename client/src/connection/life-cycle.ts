import { type Clock, within } from '../clock.ts';
import { ClosedError } from '../errors.ts';
import { TransientMap } from '../transient-map.ts';

/**
 * The phases of a client, in their order. A client without tasks goes from `draining` to `ending`.
 *
 * | phase       | waits for                          | new calls      | new locks            |
 * | ----------- | ---------------------------------- | -------------- | -------------------- |
 * | `open`      |                                    | yes            | yes                  |
 * | `draining`  | the tasks that ran at `close`      | yes            | yes                  |
 * | `finishing` | the tasks that began after `close` | yes            | only under some lock |
 * | `ending`    | sessions and pending calls         | `lease.revoke` | no                   |
 * | `closed`    |                                    | no             | no                   |
 *
 * {@link refusesCalls} and {@link admission} are the last two columns as code.
 */
type LifeState = { readonly phase: 'open' } | Closing;

interface Closing {
  phase: 'draining' | 'finishing' | 'ending' | 'closed';
  /** Whether a lock from `acquire` counts as a task. */
  readonly awaitsLocks: boolean;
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
  /** Made with the first task, so that a page without locks does not load its code. */
  declare tasks?: Tasks;
  /** The locks that are held while the client is being closed. */
  declare locks?: Set<ClosingLock>;
  /** For each session, the function that closes it. */
  readonly sessions = new Set<() => Promise<void>>();
  #closed!: Promise<boolean>;

  /** Resolves with whether all tasks have ended in time. Only the first call sets `drainMs`. */
  async close(connection: Connection, drainMs: number | undefined): Promise<boolean> {
    if (this.state.phase === 'open') this.#closed = this.#passPhases(connection, drainMs);
    await this.tasks?.endCallers();
    return this.#closed;
  }

  async #passPhases(connection: Connection, givenMs: number | undefined): Promise<boolean> {
    const { clock } = connection;
    const drainMs = givenMs ?? drainMsDefault;
    const endsAt = clock.now() + drainMs;
    const state: Closing = { phase: 'draining', awaitsLocks: givenMs !== undefined };
    // Listeners of `closing` read the state, add tasks, and may call `close` again.
    this.state = state;
    this.closing.abort(new ClosedError());
    if (drainMs > 0 && this.tasks?.size) await within(clock, drainMs, this.tasks.drain(state));
    const isDrained = !this.tasks?.size;
    state.phase = 'ending';
    const ends = [...[...this.sessions].map((close) => close()), connection.drain()];
    if (drainMs > 0 && connection.isUp) {
      // Tasks that used up the time must not prevent the release of other locks.
      const leftMs = Math.max(endsAt - clock.now(), Math.min(drainMs, endingMsMin));
      await within(clock, leftMs, Promise.all(ends));
    }
    state.phase = 'closed';
    connection.close();
    return isDrained;
  }
}

export function refusesCalls({ state }: LifeCycle): boolean {
  return state.phase === 'closed' || state.phase === 'ending';
}

export function isFinishing({ state }: LifeCycle): boolean {
  return state.phase !== 'open' && state.phase !== 'draining';
}

export function awaitsLocks({ state }: LifeCycle): boolean {
  return state.phase !== 'open' && state.awaitsLocks;
}

/**
 * Returns a function that tells whether the present caller may still get a lock.
 *
 * Nothing shows which code works under a lock from `acquire`, so any call that begins while such a
 * lock is held may belong to that work. Locks from the phase `finishing` do not count, or loops
 * would keep each other going.
 */
export function admission(life: LifeCycle, caller: 'plain' | 'under a task'): () => boolean {
  if (caller === 'under a task') return () => true;
  const beside = awaitsLocks(life) ? [...(life.locks ?? [])].filter(({ isLate }) => !isLate) : [];
  return () =>
    !isFinishing(life) || beside.some((lock) => life.locks?.has(lock) && !lock.hasTask());
}

export interface HeldInClose {
  readonly session: object;
  /** Returns false for a lock from `acquire`, `tryAcquire` or `campaign`. */
  hasTask(): boolean;
  /** See {@link Task.isCaller}. */
  isCaller(): boolean;
}

interface ClosingLock extends HeldInClose {
  /** Whether the lock was acquired after the phase `draining`. */
  readonly isLate: boolean;
}

/** Adds a lock of a client that is being closed. Returns the function to call at its release. */
export function addLock(life: LifeCycle, held: HeldInClose): () => void {
  const lock: ClosingLock = { ...held, isLate: isFinishing(life) };
  const end = awaitsLocks(life) ? tasksOf(life).begin(held.isCaller, held.session) : undefined;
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

/** Work that a closing client waits for. */
interface Task {
  /** The session whose lease must not be revoked while the task runs. */
  readonly session: object | undefined;
  /** Resolves at {@link end}. */
  readonly ended: Promise<void>;
  end(): void;
  /** Returns whether the task awaits the present call of `close`, and so would wait for itself. */
  isCaller(): boolean;
}

/** The running tasks of a client. */
class Tasks extends TransientMap<Task, Task> {
  /** Adds a task. Returns the function that ends it. */
  begin(isCaller: () => boolean, session?: object): () => void {
    let resolveEnded = (): void => {};
    const ended = new Promise<void>((resolve) => {
      resolveEnded = resolve;
    });
    const end = (): void => {
      this.delete(task);
      resolveEnded();
    };
    const task: Task = { session, ended, end, isCaller };
    this.set(task, task);
    return end;
  }

  hasTaskOf(session: object): boolean {
    return [...this.keys()].some((task) => task.session === session);
  }

  /** Ends the tasks that await the caller. A timer that a task has only created does not count. */
  async endCallers(): Promise<void> {
    // The functions that await the caller are known only after they have returned their promises.
    for (let turn = 0; turn < 3; turn++) await undefined;
    for (const task of this.keys()) if (task.isCaller()) task.end();
  }

  /**
   * Resolves when no task is left. New tasks count too, because a running task may need them, such
   * as the jobs of a pool. The phase `finishing` keeps them from going on for ever.
   */
  async drain(state: Closing): Promise<void> {
    while (this.size > 0) {
      await Promise.all([...this.keys()].map(({ ended }) => ended));
      if (state.phase === 'draining') state.phase = 'finishing';
    }
  }
}

export function tasksOf(life: LifeCycle): Tasks {
  life.tasks ??= new Tasks();
  return life.tasks;
}
