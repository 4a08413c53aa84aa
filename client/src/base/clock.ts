/** The client's source of time and randomness, replaceable in tests. */
export interface Clock {
  /**
   * Monotonic time in milliseconds from an arbitrary start. May not advance while the system is
   * suspended.
   */
  now(): number;
  /** Milliseconds since the Unix epoch. Jumps when the system clock is set. */
  wall(): number;
  /** Calls `run` once after `ms` milliseconds. Returns a function that cancels the timer. */
  after(ms: number, run: () => void): () => void;
  random(): number;
}

export const timerMsMax = 2 ** 31 - 1;

// Captured at load time, so that a test's fake timers don't stall the client.
const { setTimeout, clearTimeout } = globalThis;
const now = performance.now.bind(performance);
const wall = Date.now;

/** Like `queueMicrotask`, but faster in Node and unaffected by fake timers. */
export function inMicrotask(run: () => void): void {
  void Promise.resolve().then(run);
}

export const systemClock: Clock = {
  now,
  wall,
  after(ms, run) {
    let timer: ReturnType<typeof setTimeout>;
    // setTimeout() accepts at most 2^31 - 1 ms; longer delays chain several timers.
    const wait = (left: number): void => {
      timer = setTimeout(
        () => (left > timerMsMax ? wait(left - timerMsMax) : run()),
        Math.min(left, timerMsMax),
      );
    };
    wait(ms);
    return () => clearTimeout(timer);
  },
  random: () => Math.random(),
};

/** Calls `run` once when the signal aborts. Returns a function that removes the listener. */
export function onAbort(signal: AbortSignal | undefined, run: () => void): () => void {
  signal?.addEventListener('abort', run, { once: true });
  return () => signal?.removeEventListener('abort', run);
}

/**
 * Resolves after `ms` milliseconds, or as soon as the signal aborts. It never rejects, so check the
 * signal afterward.
 */
export function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const end = (): void => {
      cancel();
      forget();
      resolve();
    };
    const cancel = clock.after(Math.max(0, ms), end);
    const forget = onAbort(signal, end);
  });
}

/** Resolves when `promise` settles, or after `ms` milliseconds. */
export function waitAtMost(clock: Clock, ms: number, promise: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const cancel = clock.after(ms, resolve);
    const settled = (): void => {
      cancel();
      resolve();
    };
    promise.then(settled, settled);
  });
}
