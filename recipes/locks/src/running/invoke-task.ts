/**
 * Calls a user's task. A program from 1.x may still expect a second argument, and with `undefined`
 * it could run on after losing its lock, so the task gets a placeholder that throws when it is
 * used. `task.length` can't identify those tasks, because it ignores default and rest parameters.
 */
import { invalid } from '@lockstep/client/internal';

/** @param isData true if a spread must fail too, because it would have copied these members. */
function trapsFor(
  members: readonly string[],
  isData: boolean,
  remedy: string,
): PropertyDescriptorMap {
  const reject = (): never => {
    throw invalid(`a task no longer receives a second argument; ${remedy}`);
  };
  const trap = { get: reject, set: reject, enumerable: isData };
  return Object.fromEntries(members.map((name) => [name, trap]));
}

const removedArguments = {
  signal: trapsFor(
    ['aborted', 'addEventListener', 'onabort', 'reason', 'throwIfAborted'],
    false,
    'use the signal in the first: ({ signal }) => ...',
  ),
  run: trapsFor(
    ['number', 'attempt', 'scheduledAt', 'startedAt', 'lastStartedAt', 'stop'],
    true,
    'use the fields of the first, with signal instead of stop: ({ number, signal }) => ...',
  ),
};

/** Node accepts any object with `aborted` as a signal, and `spawn` reads it only after starting. */
const readsOnCheck: ProxyHandler<object> = {
  has: (placeholder, name) => Reflect.get(placeholder, name) !== undefined,
};

/** @param removed what 1.x passed as the second argument to this kind of task. */
export function invokeTask<Held, Result>(
  task: (held: Held) => Result,
  held: Held,
  removed: keyof typeof removedArguments = 'signal',
): Result {
  const placeholder = Object.defineProperties({}, removedArguments[removed]);
  return Reflect.apply(task, undefined, [held, new Proxy(placeholder, readsOnCheck)]);
}
