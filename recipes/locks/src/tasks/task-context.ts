import type { Client } from '@lockstep/client';
import { AsyncLocalStorage } from '#async-context';
import {
  type AwaitMarker,
  markersAwaitingCaller,
  returnMarker,
  takeMarker,
} from './await-markers.ts';

/** The fields of a lock spec that identify the lock. */
interface LockId {
  readonly name: string;
  readonly lock: string;
}

const enclosingRuns = new AsyncLocalStorage<readonly Run[]>();
const noRuns: readonly Run[] = [];

/**
 * A task that holds one or more locks. Code that it starts may outlive it, and is then no longer
 * protected by the locks. The task doesn't necessarily await that code; see {@link awaitingRuns}.
 */
export class Run {
  readonly client: Client;
  readonly keys: readonly string[];
  /** The name of the function in which the task runs. Unique among the tasks that are not over. */
  id = '';
  readonly locks: readonly LockId[];
  #isOver = false;
  #marker: AwaitMarker | undefined;

  /** @param keys the keys of the held locks. */
  constructor(client: Client, specs: readonly LockId[], keys: readonly string[] = []) {
    this.client = client;
    this.keys = keys;
    this.locks = specs;
  }

  async perform<Result>(task: () => Promise<Result> | Result): Promise<Result> {
    const marker = takeMarker();
    this.id = marker.name;
    this.#marker = marker;
    this.#isOver = false;
    try {
      return await enclosingRuns.run([...runsOfCaller(), this], marker.call<Result>, task);
    } finally {
      this.#isOver = true;
      returnMarker(marker);
    }
  }

  /**
   * Calls `part` and marks it as awaited by the innermost lock-holding task, for cases that stack
   * traces don't show, such as a time limit.
   */
  static awaitPart<Result>(part: () => Promise<Result> | Result): Promise<Result> | Result {
    const run = holderOfCaller();
    return run === undefined || run.#marker === undefined ? part() : run.#marker.call(part);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Returns whether the caller was started by this task. */
  isCaller(): boolean {
    return enclosingRuns.getStore()?.includes(this) === true;
  }

  /** Returns whether this task certainly awaits the caller; see {@link awaitingRuns}. */
  awaitsCaller(): boolean {
    return this.isCaller() && awaitingRuns(this.client).includes(this);
  }

  isUnder({ lock }: LockId): boolean {
    return !this.#isOver && this.locks.some((one) => one.lock === lock);
  }
}

/** Returns whether the caller runs under a lock of this client. */
export function isUnderLock(client: Client): boolean {
  return runsOf(client).length > 0;
}

/** Returns the keys of the locks under which the tasks run. */
export function keysOf(some: readonly Run[]): readonly string[] {
  return some.flatMap(({ keys }) => keys);
}

/** Returns the tasks that have started the caller and still run. */
export function runsOfCaller(): readonly Run[] {
  return enclosingRuns.getStore()?.filter((run) => !run.isOver) ?? noRuns;
}

/** Returns the innermost task with a lock or term that has started the caller. */
export function holderOfCaller(): Run | undefined {
  return runsOfCaller().findLast(({ keys }) => keys.length > 0);
}

export function runsOf(client: Client): readonly Run[] {
  return enclosingRuns.getStore()?.filter((run) => !run.isOver && run.client === client) ?? noRuns;
}

/**
 * Returns the tasks that started the caller and are known to await it. It may miss some; see
 * `await-markers.ts`.
 */
export function awaitingRuns(client: Client): readonly Run[] {
  const started = runsOf(client);
  if (started.length === 0) return started;
  const markers = markersAwaitingCaller();
  return started.filter(({ id }) => markers.includes(id));
}
