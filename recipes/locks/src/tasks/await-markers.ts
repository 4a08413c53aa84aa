/**
 * Finds out who awaits the calling code. This is the only file that inspects stack traces.
 *
 * A task runs inside a uniquely named async function, its marker, and V8's async stack traces list
 * the functions that await the caller. A marker in the trace proves that its task is waiting, but
 * a missing one proves nothing: a trace ends at a promise with several handlers or one that was
 * made with `new Promise`, and other engines and `--no-async-stack-traces` have none.
 *
 * The answer may therefore only end a wait sooner, as deadlock errors, `close()` and a job's
 * `maxMs` do. Mutual exclusion never depends on it, and no new behavior should.
 */

export interface AwaitMarker {
  readonly name: string;
  /** Awaits the task in a function that has the marker's name. */
  readonly call: <Result>(task: () => Promise<Result> | Result) => Promise<Result>;
}

/** Markers of finished tasks. In V8, creating a new name costs more than the rest of a run. */
const pool: AwaitMarker[] = [];
const poolSizeMax = 1_000;
let created = 0;

/** Returns a marker whose name is unique until it is passed to {@link returnMarker}. */
export function takeMarker(): AwaitMarker {
  return pool.pop() ?? newMarker();
}

export function returnMarker(marker: AwaitMarker): void {
  if (pool.length < poolSizeMax) pool.push(marker);
}

/**
 * Returns the names of the functions that are known to await the caller, markers among them. Call
 * it from an async function, after an `await`.
 */
export function markersAwaitingCaller(): readonly unknown[] {
  const { stackTraceLimit, prepareStackTrace } = Error;
  // The application may have frozen the Error constructor.
  if (!Reflect.set(Error, 'stackTraceLimit', 1_000)) return [];
  try {
    const namesOf = (_: Error, calls: NodeJS.CallSite[]): unknown =>
      calls.map((call) => call.getFunctionName());
    Reflect.set(Error, 'prepareStackTrace', namesOf);
    const names: unknown = new Error().stack;
    return Array.isArray(names) ? names : [];
  } finally {
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
  }
}

function newMarker(): AwaitMarker {
  const name = `lockstep-run-${++created}`;
  const named: Record<string, AwaitMarker['call']> = { [name]: async (task) => await task() };
  return { name, call: named[name] as AwaitMarker['call'] };
}
