import type { Client } from '@lockstep/client';
import { AsyncLocalStorage } from '#async-context';

/** The fields of a lock spec that identify the lock. */
interface LockId {
  readonly name: string;
  readonly lock: string;
}

const enclosingRuns = new AsyncLocalStorage<readonly Run[]>();
const noRuns: readonly Run[] = [];

/** A uniquely named function that shows up in the stack traces of the task it awaits. */
interface MarkerFrame {
  readonly name: string;
  readonly call: <Result>(task: () => Promise<Result> | Result) => Promise<Result>;
}

/**
 * Reusable frames from finished tasks. In V8, creating a new name costs more than the rest of a
 * run.
 */
const framePool: MarkerFrame[] = [];
const framePoolMax = 1_000;
let frames = 0;

function newFrame(): MarkerFrame {
  const name = `lockstep-run-${++frames}`;
  const named: Record<string, MarkerFrame['call']> = { [name]: async (task) => await task() };
  return { name, call: named[name] as MarkerFrame['call'] };
}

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
  #frame: MarkerFrame | undefined;

  /** @param keys the keys of the held locks. */
  constructor(client: Client, specs: readonly LockId[], keys: readonly string[] = []) {
    this.client = client;
    this.keys = keys;
    this.locks = specs;
  }

  async perform<Result>(task: () => Promise<Result> | Result): Promise<Result> {
    const frame = framePool.pop() ?? newFrame();
    this.id = frame.name;
    this.#frame = frame;
    this.#isOver = false;
    try {
      return await enclosingRuns.run([...runsOfCaller(), this], frame.call<Result>, task);
    } finally {
      this.#isOver = true;
      if (framePool.length < framePoolMax) framePool.push(frame);
    }
  }

  /**
   * Calls `part` and marks it as awaited by the innermost lock-holding task, for cases that stack
   * traces don't show, such as a time limit.
   */
  static awaitPart<Result>(part: () => Promise<Result> | Result): Promise<Result> | Result {
    const run = holderOfCaller();
    return run === undefined || run.#frame === undefined ? part() : run.#frame.call(part);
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
 * Returns the tasks that started the caller and are known to await it, based on V8's async stack
 * traces. Empty in other engines. Call it from an async function, after an `await`.
 */
export function awaitingRuns(client: Client): readonly Run[] {
  const started = runsOf(client);
  const { stackTraceLimit, prepareStackTrace } = Error;
  // The application may have frozen the Error constructor.
  if (started.length === 0 || !Reflect.set(Error, 'stackTraceLimit', 1_000)) return [];
  try {
    const namesOf = (_: Error, calls: NodeJS.CallSite[]): unknown =>
      calls.map((call) => call.getFunctionName());
    Reflect.set(Error, 'prepareStackTrace', namesOf);
    const names: unknown = new Error().stack;
    return Array.isArray(names) ? started.filter(({ id }) => names.includes(id)) : [];
  } finally {
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
  }
}
