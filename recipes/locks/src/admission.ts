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

interface Line {
  queued: number;
  /** How many waits may be queued. */
  limit: number;
  /** Callbacks that admit the held-back waiters, oldest first. */
  held: Set<() => void> | undefined;
}

const ofClients = new WeakMap<Client, TransientMap<string, Line>>();

/** A waiter's place among its client's waiters for the same lock. */
export interface Admission {
  /** Resolves when the wait may enter the queue. Undefined if it may now. */
  readonly turn: Promise<void> | undefined;
  /** Must be called once, when the wait has ended. */
  leave(wasGranted: boolean): void;
}

export function admit(client: Client, name: string, claims: readonly LockSpec[]): Admission {
  const runs = runsOf(client);
  // Deadlock detection only sees queued waiters, so those that already hold a lock must not be held
  // back behind the rest.
  const isOwn = runs.some((run) => claims.some((claim) => run.isUnder(claim)));
  const id = `${isOwn ? 'own' : runs.length > 0 ? 'nested' : 'plain'} ${name}`;
  const lines = linesOf(client);
  const line = lines.get(id) ?? { queued: 0, limit: queuedWaitsMax, held: undefined };
  lines.set(id, line);
  let enter = (): void => {};
  let turn: Promise<void> | undefined;
  if (line.queued < line.limit) line.queued++;
  else {
    turn = new Promise((resolve) => {
      enter = resolve;
    });
    line.held = (line.held ?? new Set<() => void>()).add(enter);
  }
  const leave = (wasGranted: boolean): void => {
    const wasQueued = line.held?.delete(enter) !== true;
    if (wasQueued) line.queued--;
    // Waits that are held back can be overtaken, so hold none back if they all fit.
    const isOverflowing = line.queued + (line.held?.size ?? 0) > queuedWaitsMax;
    if (!isOverflowing || !Contention.of(client).activeShedding(claims))
      line.limit = queuedWaitsMax;
    else if (wasQueued) throttle(line, wasGranted);
    refill(line);
    if (line.queued === 0) lines.delete(id);
  };
  return { turn, leave };
}

/** Every queued wait costs two writes, so admit only about as many as the lock can serve. */
function throttle(line: Line, wasGranted: boolean): void {
  const limit = line.limit + (wasGranted ? limitIncrease : -1);
  line.limit = Math.max(1, Math.min(limit, queuedWaitsMax));
}

function refill(line: Line): void {
  for (const enter of line.held ?? []) {
    if (line.queued >= line.limit) return;
    line.held?.delete(enter);
    line.queued++;
    enter();
  }
}

function linesOf(client: Client): TransientMap<string, Line> {
  const known = ofClients.get(client);
  if (known !== undefined) return known;
  const made = new TransientMap<string, Line>();
  ofClients.set(client, made);
  return made;
}
