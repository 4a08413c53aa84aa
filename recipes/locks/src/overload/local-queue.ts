import type { Client } from '@lockstep/client';
import { TransientMap } from '@lockstep/client/internal';
import type { LockSpec } from '../lock-spec.ts';
import { runsOf } from '../tasks/task-context.ts';
import { Contention } from './contention.ts';
import type { OverloadPolicy } from './policy.ts';

/** The most requests that a client queues for one lock. Members scan the queue for every wait. */
const queuedMax = 100;

/** A request's place in a {@link LocalQueue}. */
export interface Ticket {
  readonly beganAt: number;
  isPatient: boolean;
  /** Set while the request waits in the process. */
  admit?: (() => void) | undefined;
  older?: Ticket | undefined;
  newer?: Ticket | undefined;
}

const byClient = new WeakMap<Client, TransientMap<string, LocalQueue>>();

/** Decides which of a client's requests for a lock join its queue, and holds the others. */
export class LocalQueue {
  readonly #client: Client;
  readonly #specs: readonly LockSpec[];
  readonly #onEmpty: () => void;
  /** The admitted requests, and those of them that aren't patient. */
  #queued = 0;
  #impatient = 0;
  /** The ends of the list of deferred requests. */
  #oldest: Ticket | undefined;
  #newest: Ticket | undefined;

  private constructor(client: Client, specs: readonly LockSpec[], onEmpty: () => void) {
    this.#client = client;
    this.#specs = specs;
    this.#onEmpty = onEmpty;
  }

  /** Returns the queue for the caller's request. It exists until its last ticket leaves. */
  static of(client: Client, specs: readonly LockSpec[]): LocalQueue {
    const runs = runsOf(client);
    // Callers that already hold a lock get separate queues. Deadlock detection sees only waiters
    // in the store, so these must not be deferred behind the rest.
    const holdsSameLock = runs.some((run) => specs.some((spec) => run.isUnder(spec)));
    const caller = holdsSameLock ? 'own' : runs.length > 0 ? 'nested' : 'plain';
    const id = `${caller} ${specs.map(({ lock }) => lock).join()}`;
    const queues = byClient.get(client) ?? new TransientMap<string, LocalQueue>();
    const queue = queues.get(id) ?? new LocalQueue(client, specs, () => queues.delete(id));
    queues.set(id, queue);
    byClient.set(client, queues);
    return queue;
  }

  get queued(): number {
    return this.#queued;
  }

  /** Returns undefined if the request may join now, or else a promise of its admission. */
  enter(ticket: Ticket): Promise<void> | undefined {
    const policy = this.#limitingPolicy();
    this.#admitDeferred(policy);
    if (this.#hasRoomFor(ticket, policy)) return void this.#count(ticket, 1);
    ticket.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = ticket;
    else this.#newest.newer = ticket;
    this.#newest = ticket;
    return new Promise((resolve) => {
      ticket.admit = resolve;
    });
  }

  leave(ticket: Ticket): void {
    if (ticket.admit === undefined) this.#count(ticket, -1);
    else this.#unlink(ticket);
    this.#admitDeferred(this.#limitingPolicy());
    if (this.#queued === 0) this.#onEmpty();
  }

  #admitDeferred(policy: OverloadPolicy | undefined): void {
    for (
      let next = this.#next(policy);
      next && this.#hasRoomFor(next, policy);
      next = this.#next(policy)
    ) {
      next.admit?.();
      this.#unlink(next);
      this.#count(next, 1);
    }
  }

  #next(policy: OverloadPolicy | undefined): Ticket | undefined {
    const oldest = this.#oldest;
    if (oldest === undefined || policy === undefined) return oldest;
    const now = this.#client.clock.now();
    oldest.isPatient ||= policy.deadlines.isOutlasted(now - oldest.beganAt);
    return oldest.isPatient ? oldest : this.#newest;
  }

  #hasRoomFor({ isPatient, admit }: Ticket, policy: OverloadPolicy | undefined): boolean {
    if (this.#queued >= queuedMax) return false;
    if (policy === undefined || isPatient) return true;
    const limit = Math.min(queuedMax, policy.limit(this.#client.clock.now()));
    // Keep half for new arrivals, because a deferred request can't prove an overload.
    return this.#impatient < (admit === undefined ? limit : limit / 2);
  }

  #limitingPolicy(): OverloadPolicy | undefined {
    return Contention.of(this.#client).findOverloaded(this.#specs)?.policy;
  }

  #count({ isPatient }: Ticket, change: 1 | -1): void {
    this.#queued += change;
    if (!isPatient) this.#impatient += change;
  }

  #unlink(ticket: Ticket): void {
    const { older, newer } = ticket;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    ticket.admit = ticket.older = ticket.newer = undefined;
  }
}
