/**
 * node:test keeps every test and hook until the process exits, and with their functions, each
 * cluster that they have closed. Import this before node:test, whose tests then extend the class
 * below.
 */
import hooks from 'node:async_hooks';

const { AsyncResource } = hooks;
const created = new Set<hooks.AsyncResource>();

/** Releases the functions of the tests and hooks that have run. Call it between two files. */
export function forgetTests(): void {
  for (const test of created) {
    // The previous file's last hooks have yet to run.
    if (!Reflect.get(test, 'startTime')) continue;
    Object.assign(test, { fn: () => {} });
    created.delete(test);
  }
}

class TestResource extends AsyncResource {
  constructor(type: string) {
    super(type);
    created.add(this);
  }
}

Object.assign(hooks, { AsyncResource: TestResource });
await import('node:test');
Object.assign(hooks, { AsyncResource });
