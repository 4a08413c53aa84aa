import type { Client } from '@lockstep/client';
import { TransientMap } from '@lockstep/client/internal';
import type { LockSpec } from './lock-spec.ts';
import { runsOf } from './reentry.ts';

/**
 * So many waits of a client are in the queue of one lock. When a wait begins, and when it ends, its member looks at all
 * keys of the queue, so a burst of thousands would hold up all other clients.
 */
export const queuedWaitsMax = 100;

interface Line {
  queued: number;
  /** Admits the waits that are held back, the oldest first. */
  held: Set<() => void> | undefined;
}

const ofClients = new WeakMap<Client, TransientMap<string, Line>>();

/** The place of a wait among the waits of its client for the same lock. */
export interface Admission {
  /** Resolves when the wait may enter the queue. Undefined if it may now. */
  readonly turn: Promise<void> | undefined;
  /** Must be called once, when the wait has ended. */
  leave(): void;
}

export function admit(client: Client, name: string, claims: readonly LockSpec[]): Admission {
  const runs = runsOf(client);
  // Only a wait in the queue is found to be part of a deadlock, so those under a lock do not stand behind the others.
  const isOwn = runs.some((run) => claims.some((claim) => run.isUnder(claim)));
  const id = `${isOwn ? 'own' : runs.length > 0 ? 'nested' : 'plain'} ${name}`;
  const lines = linesOf(client);
  const line = lines.get(id) ?? { queued: 0, held: undefined };
  lines.set(id, line);
  let enter = (): void => {};
  let turn: Promise<void> | undefined;
  if (line.queued < queuedWaitsMax) line.queued++;
  else {
    turn = new Promise((resolve) => {
      enter = resolve;
    });
    line.held = (line.held ?? new Set<() => void>()).add(enter);
  }
  const leave = (): void => {
    if (line.held?.delete(enter)) return;
    const next = line.held?.values().next().value;
    if (next !== undefined && line.held?.delete(next)) next();
    else if (--line.queued === 0) lines.delete(id);
  };
  return { turn, leave };
}

function linesOf(client: Client): TransientMap<string, Line> {
  const known = ofClients.get(client);
  if (known !== undefined) return known;
  const made = new TransientMap<string, Line>();
  ofClients.set(client, made);
  return made;
}
