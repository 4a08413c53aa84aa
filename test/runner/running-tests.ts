/**
 * Makes tests with many promises a fifth cheaper; import it before node:test.
 *
 * To find the test that an unhandled error or a call of `test` belongs to, node:test follows every
 * promise with async hooks. Tests of a file run one after the other, so it is always the one that
 * began last. node:test takes its functions from node:async_hooks when it is loaded, and gets those
 * below. If another version of Node does not use them, nothing changes.
 */
import hooks from 'node:async_hooks';

type Init = NonNullable<hooks.HookCallbacks['init']>;

const { AsyncResource, createHook, executionAsyncId } = hooks;

/** Tells node:test which test an ID means. */
let register: Init = () => {};
/** The suites, tests and hooks whose functions run; the innermost is last. */
const running: hooks.AsyncResource[] = [];

/** Everything that has started since the last call of {@link forgetTests}. */
const started = new Set<hooks.AsyncResource>();

/** Call it between two files. */
export function forgetTests(): void {
  // The function of a test that timed out may never end, and would count as the parent of all later
  // tests.
  running.length = 0;
  // node:test keeps every test and hook until the process exits, and with their functions, each
  // cluster that they have closed.
  for (const test of started) Object.assign(test, { fn: () => {} });
  started.clear();
}

class TestResource extends AsyncResource {
  override runInAsyncScope<This, Result>(
    run: (this: This, ...args: unknown[]) => Result,
    self?: This,
    ...args: unknown[]
  ): Result {
    running.push(this);
    started.add(this);
    register(this.asyncId(), 'Test', 0, this);
    const end = () => {
      const at = running.lastIndexOf(this);
      if (at >= 0) running.splice(at, 1);
    };
    let result: Result | undefined;
    try {
      result = super.runInAsyncScope(run, self, ...args);
      return result;
    } finally {
      if (result instanceof Promise) result.then(end, end);
      else end();
    }
  }
}

Object.assign(hooks, {
  AsyncResource: TestResource,
  createHook({ init }: hooks.HookCallbacks) {
    register = init ?? register;
    return { enable() {}, disable() {} };
  },
  executionAsyncId: () => running.at(-1)?.asyncId() ?? executionAsyncId(),
});
await import('node:test');
Object.assign(hooks, { AsyncResource, createHook, executionAsyncId });
