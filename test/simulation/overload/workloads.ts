/** Every kind of lock, and every way to take one. */
import { type Client, type Clock, DeadlineError } from '@lockstep/client';
import type { Lock, Lockable } from '@lockstep/locks';
import type { Random } from '../../support/random.ts';
import type { Version } from '../../support/versions.ts';

export interface LockKind {
  /** The total weight that may be held at the same time. */
  readonly limit: number;
  /** Roughly how many requests hold the lock at the same time under a backlog. */
  readonly concurrency: number;
  request(
    locks: Version['locks'],
    client: Client,
    random: Random,
  ): { readonly lock: Lockable; readonly weight: number };
}

export function semaphore(limit: number, weights: readonly number[] = [1]): LockKind {
  return {
    limit,
    concurrency: (limit * weights.length) / weights.reduce((sum, weight) => sum + weight),
    request({ Semaphore }, client, random) {
      const weight = random.pick(weights);
      return { lock: new Semaphore(client, 'hot', { limit, weight }), weight };
    },
  };
}

function readWrite(readsPerWrite: number): LockKind {
  const limit = 1_000_000;
  return {
    limit,
    concurrency: 1 + readsPerWrite / 2,
    request({ RwLock }, client, random) {
      const { read, write } = new RwLock(client, 'hot');
      const isWrite = random.below(readsPerWrite + 1) === 0;
      return isWrite ? { lock: write, weight: limit } : { lock: read, weight: 1 };
    },
  };
}

const mutex: LockKind = {
  limit: 1,
  concurrency: 1,
  request: ({ Mutex }, client) => ({ lock: new Mutex(client, 'hot'), weight: 1 }),
};

/** Takes the hot lock together with a mutex that is almost always free. */
function withMutex(hot: LockKind): LockKind {
  return {
    ...hot,
    request(locks, client, random) {
      const { lock, weight } = hot.request(locks, client, random);
      const order = new locks.Mutex(client, `order-${random.below(1_000_000)}`);
      return { lock: new locks.AllOf([order, lock]), weight };
    },
  };
}

export const kinds = {
  mutex,
  'write lock': readWrite(0),
  'read and write locks': readWrite(3),
  'semaphore of 1': semaphore(1),
  'semaphore of 10': semaphore(10),
  'weighted semaphore': semaphore(10, [1, 2, 4]),
  'two mutexes': withMutex(mutex),
  'mutex and permit': withMutex(semaphore(3)),
} satisfies Record<string, LockKind>;

type Task = (lock: Lock) => Promise<void>;

export interface Method {
  readonly waits: boolean;
  call(lock: Lockable, task: Task, timeoutMs: number, clock: Clock): Promise<unknown>;
}

async function hold(lock: Lock | undefined, task: Task): Promise<void> {
  if (lock === undefined) return;
  await task(lock);
  await lock.release();
}

export const methods = {
  run: { waits: true, call: (lock, task, timeoutMs) => lock.run(task, { timeoutMs }) },
  acquire: {
    waits: true,
    call: async (lock, task, timeoutMs) => hold(await lock.acquire({ timeoutMs }), task),
  },
  onQueued: {
    waits: true,
    call: (lock, task, timeoutMs) => lock.run(task, { timeoutMs, onQueued() {} }),
  },
  signal: {
    waits: true,
    call(lock, task, timeoutMs, clock) {
      const caller = new AbortController();
      const cancel = clock.after(timeoutMs, () => caller.abort(new DeadlineError('gave up')));
      return lock.run(task, { signal: caller.signal }).finally(cancel);
    },
  },
  tryRun: { waits: false, call: (lock, task) => lock.tryRun(task) },
  tryAcquire: { waits: false, call: async (lock, task) => hold(await lock.tryAcquire(), task) },
} satisfies Record<string, Method>;
