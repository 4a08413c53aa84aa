import type { Client } from '@lockstep/client';
import { TransientMap } from '@lockstep/client/internal';
import { Contention } from './contention.ts';
import type { LockSpec } from './lock-spec.ts';
import { runsOf } from './reentry.ts';

/**
 * The most waiters that one client puts in a lock's queue. The member scans the whole queue
 * whenever a wait starts or ends, so a burst of thousands would stall all other clients.
 */
export const queuedWaitsMax = 100;

/** With this increase, about one queued wait in five gives up while a client is shedding load. */
const limitIncrease = 0.25;

interface LocalQueue {
  queued: number;
  /** How many waits may be queued. */
  limit: number;
  /** Callbacks that admit the held-back waiters, oldest first. */
  held: Set<() => void> | undefined;
}

const byClient = new WeakMap<Client, TransientMap<string, LocalQueue>>();

/** A waiter's place among its client's waiters for the same lock. */
export interface Admission {
  /** Resolves when the wait may enter the queue. Undefined if it may now. */
  readonly turn: Promise<void> | undefined;
  /** Must be called once, when the wait has ended. */
  leave(wasGranted: boolean): void;
}

export function admit(client: Client, name: string, specs: readonly LockSpec[]): Admission {
  const runs = runsOf(client);
  // Deadlock detection only sees queued waiters, so those that already hold a lock must not be held
  // back behind the rest.
  const isOwn = runs.some((run) => specs.some((spec) => run.isUnder(spec)));
  const id = `${isOwn ? 'own' : runs.length > 0 ? 'nested' : 'plain'} ${name}`;
  const queues = queuesOf(client);
  const queue = queues.get(id) ?? { queued: 0, limit: queuedWaitsMax, held: undefined };
  queues.set(id, queue);
  let enter = (): void => {};
  let turn: Promise<void> | undefined;
  if (queue.queued < queue.limit) queue.queued++;
  else {
    turn = new Promise((resolve) => {
      enter = resolve;
    });
    queue.held = (queue.held ?? new Set<() => void>()).add(enter);
  }
  const leave = (wasGranted: boolean): void => {
    const wasQueued = queue.held?.delete(enter) !== true;
    if (wasQueued) queue.queued--;
    // Waits that are held back can be overtaken, so hold none back if they all fit.
    const isOverflowing = queue.queued + (queue.held?.size ?? 0) > queuedWaitsMax;
    if (!isOverflowing || !Contention.of(client).activeShedding(specs))
      queue.limit = queuedWaitsMax;
    else if (wasQueued) throttle(queue, wasGranted);
    refill(queue);
    if (queue.queued === 0) queues.delete(id);
  };
  return { turn, leave };
}

/** Every queued wait costs two writes, so admit only about as many as the lock can serve. */
function throttle(queue: LocalQueue, wasGranted: boolean): void {
  const limit = queue.limit + (wasGranted ? limitIncrease : -1);
  queue.limit = Math.max(1, Math.min(limit, queuedWaitsMax));
}

function refill(queue: LocalQueue): void {
  for (const enter of queue.held ?? []) {
    if (queue.queued >= queue.limit) return;
    queue.held?.delete(enter);
    queue.queued++;
    enter();
  }
}

function queuesOf(client: Client): TransientMap<string, LocalQueue> {
  const known = byClient.get(client);
  if (known !== undefined) return known;
  const made = new TransientMap<string, LocalQueue>();
  byClient.set(client, made);
  return made;
}
