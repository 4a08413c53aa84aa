import type { Client } from '@lockstep/client';
import { TransientMap } from '@lockstep/client/internal';
import type { LockSpec } from '../lock-spec.ts';
import { runsOf } from '../tasks/task-context.ts';
import { Contention } from './contention.ts';

/**
 * The most waiters that one client puts in a lock's queue. The member scans the whole queue
 * whenever a wait starts or ends, so a burst of thousands would stall all other clients.
 */
export const queuedWaitsMax = 100;

/**
 * How much each granted lock raises the limit while shedding load. Each failed wait lowers it by 1,
 * so about one queued wait in five gives up.
 */
const limitIncrease = 0.25;

interface LocalQueue {
  queued: number;
  /** How many waits may be queued. */
  limit: number;
  /** Callbacks that admit the held-back waiters, oldest first. */
  held: Set<() => void> | undefined;
}

const byClient = new WeakMap<Client, TransientMap<string, LocalQueue>>();

/**
 * A waiter's ticket in its client's local queue, which limits how many waiters join the lock's
 * queue in the store.
 */
export interface Admission {
  /** Resolves when the wait may enter the queue. Undefined if it may now. */
  readonly turn: Promise<void> | undefined;
  /** Must be called once, when the wait has ended. */
  leave(wasGranted: boolean): void;
}

export function admit(client: Client, name: string, specs: readonly LockSpec[]): Admission {
  const runs = runsOf(client);
  // Use separate local queues for callers that already hold a lock. Deadlock detection sees only
  // waiters in the store, so these must not be held back behind the rest.
  const holdsSameLock = runs.some((run) => specs.some((spec) => run.isUnder(spec)));
  const id = `${holdsSameLock ? 'own' : runs.length > 0 ? 'nested' : 'plain'} ${name}`;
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
    // Throttle only while shedding load with more than `queuedWaitsMax` waiters, because other
    // processes can overtake held-back waiters.
    const isOverflowing = queue.queued + (queue.held?.size ?? 0) > queuedWaitsMax;
    if (!isOverflowing || !Contention.of(client).activeShedding(specs))
      queue.limit = queuedWaitsMax;
    else if (wasQueued) throttle(queue, wasGranted);
    admitWaiting(queue);
    if (queue.queued === 0) queues.delete(id);
  };
  return { turn, leave };
}

/** Every queued wait costs two writes, so admit only about as many as the lock can serve. */
function throttle(queue: LocalQueue, wasGranted: boolean): void {
  const limit = queue.limit + (wasGranted ? limitIncrease : -1);
  queue.limit = Math.max(1, Math.min(limit, queuedWaitsMax));
}

function admitWaiting(queue: LocalQueue): void {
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
