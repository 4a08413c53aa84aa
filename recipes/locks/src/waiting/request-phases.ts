/**
 * The phases of a request that waits for a lock, and the transitions between them, without I/O.
 * `acquisition.ts` does the work of each phase.
 *
 *     arriving -> opening -> joining -> locating -> queued -> claiming -> granted
 *        ^ |        ^                                 |
 *        | +-> deferred --------> shed <--------------+
 *        +--------------------------+
 *
 * An uncontended request goes straight from `joining` to `granted`. From any phase, an error leads
 * to `failed`, or back to `arriving` if the request can be retried.
 */
import type { Session } from '@lockstep/client';
import type { QueueEntry } from '../queue/queue-entry.ts';

/** A request's entries in the store, one for each of its locks. */
export interface Queued {
  readonly session: Session;
  readonly entries: readonly QueueEntry[];
}

interface Waiting extends Queued {
  /** The entries that aren't known to have their turn. */
  readonly pending: readonly QueueEntry[];
}

interface AwaitsStore {
  /** True if the request has already had to wait for other requests. */
  readonly wasDelayed: boolean;
}

export type Phase =
  /** Asks for admission to the lock's queue. */
  | ({ readonly kind: 'arriving' } & AwaitsStore)
  /** Waits inside the process for admission. */
  | { readonly kind: 'deferred'; readonly admitted: Promise<void> }
  /** Waits for a session, whose lease its entries need. */
  | ({ readonly kind: 'opening' } & AwaitsStore)
  /** Writes its entries. */
  | ({ readonly kind: 'joining'; readonly session: Session } & AwaitsStore)
  /** Finds out whether anything blocks them. `wasFree`: a semaphore had room just before. */
  | ({ readonly kind: 'locating'; readonly wasFree: boolean } & Waiting & AwaitsStore)
  /** Waits for the entries ahead. */
  | ({ readonly kind: 'queued' } & Waiting)
  /** Has its turn. A semaphore's permit takes one more write. */
  | ({ readonly kind: 'claiming' } & Queued & AwaitsStore)
  /** Has given up its place in an overloaded lock's queue, and returns only at `returnsAt`. */
  | { readonly kind: 'shed'; readonly returnsAt: number }
  | ({ readonly kind: 'granted' } & Queued)
  | { readonly kind: 'failed'; readonly error: unknown };

export type PhaseEvent =
  | { readonly kind: 'defer'; readonly admitted: Promise<void> }
  | { readonly kind: 'admit' }
  | { readonly kind: 'open'; readonly session: Session }
  | { readonly kind: 'join'; readonly entries: readonly QueueEntry[]; readonly wasFree: boolean }
  | { readonly kind: 'block'; readonly entry: QueueEntry }
  | { readonly kind: 'unblock'; readonly entry: QueueEntry }
  | { readonly kind: 'grant' }
  | { readonly kind: 'shed'; readonly returnsAt: number }
  | { readonly kind: 'retry' }
  | { readonly kind: 'fail'; readonly error: unknown };

/** Returns the phase after an event. An event that doesn't apply to the phase changes nothing. */
export function nextPhase(phase: Phase, event: PhaseEvent): Phase {
  switch (event.kind) {
    case 'defer':
      return phase.kind === 'arriving' ? { kind: 'deferred', admitted: event.admitted } : phase;
    case 'admit':
      if (phase.kind !== 'arriving' && phase.kind !== 'deferred') return phase;
      return { kind: 'opening', wasDelayed: phase.kind === 'deferred' || phase.wasDelayed };
    case 'open':
      if (phase.kind !== 'opening') return phase;
      return { kind: 'joining', session: event.session, wasDelayed: phase.wasDelayed };
    case 'join': {
      if (phase.kind !== 'joining') return phase;
      const { session, wasDelayed } = phase;
      const { entries, wasFree } = event;
      if (entries.every(({ hasTurn }) => hasTurn)) return { kind: 'granted', session, entries };
      return { kind: 'locating', session, entries, pending: entries, wasFree, wasDelayed };
    }
    case 'block': {
      if (phase.kind !== 'locating' && phase.kind !== 'queued' && phase.kind !== 'claiming')
        return phase;
      const { session, entries } = phase;
      // A permit that had its turn is blocked again if the semaphore shrinks.
      const before = phase.kind === 'claiming' ? [] : phase.pending;
      const pending = before.includes(event.entry) ? before : [...before, event.entry];
      return { kind: 'queued', session, entries, pending };
    }
    case 'unblock': {
      if (phase.kind !== 'locating' && phase.kind !== 'queued') return phase;
      const { session, entries } = phase;
      const pending = phase.pending.filter((entry) => entry !== event.entry);
      if (pending.length > 0) return { ...phase, pending };
      const wasDelayed = phase.kind === 'queued' || phase.wasDelayed;
      return { kind: 'claiming', session, entries, wasDelayed };
    }
    case 'grant':
      if (!('entries' in phase)) return phase;
      return { kind: 'granted', session: phase.session, entries: phase.entries };
    case 'shed':
      if (phase.kind !== 'deferred' && phase.kind !== 'queued') return phase;
      return { kind: 'shed', returnsAt: event.returnsAt };
    case 'retry':
      return { kind: 'arriving', wasDelayed: phase.kind === 'shed' };
    case 'fail':
      return { kind: 'failed', error: event.error };
  }
}

/** Returns what a timeout in this phase reports, provided that the store is responding. */
export function waitedForIn(phase: Phase): 'lock' | 'store' {
  switch (phase.kind) {
    case 'deferred':
    case 'queued':
    case 'shed':
      return 'lock';
    case 'arriving':
    case 'opening':
    case 'joining':
    case 'locating':
    case 'claiming':
      return phase.wasDelayed ? 'lock' : 'store';
    case 'granted':
    case 'failed':
      return 'store';
  }
}
