/** The argument of a job's task, and what the task's use of it says about its result. */
import { jobTaskOfCaller } from '@lockstep/locks/internal';
import type { Term } from '../term.ts';
import type { JobContext } from './task-types.ts';

export type RunFields = Omit<JobContext, keyof Term>;
type PerCallFields = RunFields & Pick<JobContext, 'signal' | 'lost'>;

export interface WatchedContext {
  readonly context: JobContext;
  /** Returns whether the task has read `aborted` as true, as in `if (signal.aborted) return`. */
  hasSeenAbort(): boolean;
  /** Returns whether the task took `lost` and no other signal, so it means to outlast a shutdown. */
  followsOnlyLost(): boolean;
  noteOtherSignal(): void;
}

/**
 * Builds the task's argument: the term plus the per-call fields, as own properties that a spread
 * copies. Other members are forwarded, because they use the term's private fields.
 */
export function watchedContext(term: Term, own: PerCallFields): WatchedContext {
  const fields = Object.setPrototypeOf({ ...term, ...own }, Object.getPrototypeOf(term));
  const taken = new Set<PropertyKey>();
  const context: JobContext = new Proxy(fields, {
    get(_, name): unknown {
      taken.add(name);
      if (Object.hasOwn(fields, name)) return fields[name];
      const value: unknown = Reflect.get(term, name);
      return typeof value === 'function' && name !== 'constructor' ? value.bind(term) : value;
    },
  });
  let hasSeenAbort = false;
  // Taking a signal proves nothing, because destructuring and wrappers do that too.
  for (const signal of [own.signal, own.lost]) {
    onSeenAborted(signal, () => {
      hasSeenAbort = true;
    });
  }
  const { closing } = term.session.client;
  if (!Object.hasOwn(closing, 'aborted')) onSeenAborted(closing, noteOtherSignalOfCaller);
  return {
    context,
    hasSeenAbort: () => hasSeenAbort,
    followsOnlyLost: () => taken.has('lost') && !taken.has('signal'),
    noteOtherSignal: () => taken.add('signal'),
  };
}

function noteOtherSignalOfCaller(): void {
  jobTaskOfCaller()?.noteOtherSignal?.();
}

/** Calls `seen` whenever `aborted` is read as true, except to print the signal. */
function onSeenAborted(signal: AbortSignal, seen: () => void): void {
  const get = (): boolean => {
    const aborted = isAborted(signal);
    if (aborted) seen();
    return aborted;
  };
  const print = (): string => `AbortSignal { aborted: ${isAborted(signal)} }`;
  Object.defineProperties(signal, {
    aborted: { get, configurable: true },
    [Symbol.for('nodejs.util.inspect.custom')]: { value: print, configurable: true },
  });
}

/** Reads `aborted` without counting as the task's read. */
export function isAborted(signal: AbortSignal): boolean {
  return Reflect.get(Object.getPrototypeOf(signal), 'aborted', signal);
}
