/** A process that acquires and releases locks, controlled over the IPC channel. */
import type { HeldLock, LockClient } from '../drivers/lock-client.ts';
import { openLockClient } from '../drivers/open-lock-client.ts';
import { type Answer, type Command, monotonicMs, type Numbered } from './order.ts';

const held = new Map<string, HeldLock>();
let client: Pick<LockClient, 'acquire'> | undefined;

async function open(command: Extract<Command, { do: 'open' }>): Promise<typeof client> {
  const { style } = command;
  if (typeof style === 'string') return openLockClient(style, command);
  const { holdOther } = await import('../drivers/other-locks.ts');
  const release = () => Promise.reject(new Error(`a lock of ${style.library} is never released`));
  return { acquire: async (name) => ({ lost: await holdOther(style, name, command), release }) };
}

function heldLock(name: string): HeldLock {
  const lock = held.get(name);
  if (lock === undefined) throw new Error(`${name} is not held by this process`);
  return lock;
}

async function run(command: Command): Promise<number> {
  switch (command.do) {
    case 'open':
      client = await open(command);
      return 0;
    case 'acquire': {
      if (client === undefined) throw new Error('no connection is open');
      held.set(command.name, await client.acquire(command.name));
      return monotonicMs();
    }
    case 'release': {
      const at = monotonicMs();
      await heldLock(command.name).release();
      return at;
    }
    case 'await loss': {
      const { lost } = heldLock(command.name);
      if (lost === undefined) throw new Error('this kind of lock does not report its loss');
      if (!lost.aborted) {
        await new Promise((resolve) => lost.addEventListener('abort', resolve, { once: true }));
      }
      return monotonicMs();
    }
  }
}

process.on('message', ({ id, command }: Numbered) => {
  const answer = (rest: Omit<Answer, 'id'>): void => {
    process.send?.({ id, ...rest });
  };
  run(command).then(
    (value) => answer({ value }),
    (error: unknown) => answer({ failure: String(error) }),
  );
});
process.once('disconnect', () => process.exit());
