import type { TestContext } from 'node:test';

/** Returns a function that lists the timers that Node has cut to 1 ms for being too long. */
export function timerOverflows(t: TestContext): () => string[] {
  const { mock } = t.mock.method(process, 'emitWarning');
  return () =>
    mock.calls.flatMap(({ arguments: [message, type] }) =>
      type === 'TimeoutOverflowWarning' ? [String(message)] : [],
    );
}
