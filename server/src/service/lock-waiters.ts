import { type ByteString, counterStart, emptyBytes } from '@lockstep/client/internal/protocol';
import { watchMessage } from '../core/messages/requests.ts';
import { isTombstone } from '../core/model.ts';
import type { Place, QueuePosition } from '../core/queue-position.ts';
import type { Stamped, WatchBatch, WatchSink } from '../store.ts';
import type { Caller } from './caller.ts';
import type { Service } from './service.ts';
import type { Watches } from './watches.ts';

/**
 * Wakes a lock waiter.
 * @param revision when its entry reached the front of the queue; undefined if it must check its
 * position again.
 */
export type WakeCallback = (revision: number | undefined) => void;

export interface TurnRequest {
  readonly place: Place;
  readonly caller: Caller;
  /** True if the entry may have been created at another member. */
  readonly linearizable: boolean;
  /** True to be woken as soon as the holder ahead announces its release [W-48]. */
  readonly handoff?: boolean | undefined;
  readonly onWake: WakeCallback;
}

interface Waiter extends Pick<TurnRequest, 'place' | 'caller' | 'onWake'> {
  readonly isOnly: boolean;
  cancelHandoff?: (() => void) | undefined;
}

const resolved = Promise.resolve();

/**
 * One connection's lock queue entries that are waiting for their turn. Each watches only the entry
 * directly ahead, so a release wakes just one. Any other event, such as a lost leader or a revoked
 * permission, makes the caller ask again, and that call reports the error.
 */
export class LockWaiters {
  readonly #service: Service;
  readonly #staysWithoutLeader: boolean;
  /** The waiting entries, by watch ID. */
  readonly #waiters = new Map<number, Waiter>();
  #watches: Watches | undefined;
  #lastId = counterStart.value;
  #isClosed = false;

  constructor(service: Service, options: Pick<WatchSink, 'staysWithoutLeader'> = {}) {
    this.#service = service;
    this.#staysWithoutLeader = options.staysWithoutLeader ?? false;
  }

  /**
   * Returns an entry's queue position. If another entry is ahead, calls `onWake` once, unless
   * {@link close} is called first.
   * @throws RequestError (rejects) any read or watch error.
   */
  async ask({
    place,
    caller,
    linearizable,
    handoff,
    onWake,
  }: TurnRequest): Promise<Stamped<QueuePosition>> {
    const queuePosition = await this.#service.queuePosition(place, caller, linearizable);
    const { ahead, isOnly, stamp } = queuePosition;
    if (ahead === undefined || this.#isClosed) return queuePosition;
    const ranges = [ahead, place.key].map((key: ByteString) => ({ key, rangeEnd: emptyBytes }));
    const request = watchMessage.of({ startRevision: stamp.revision + 1 }, { ranges });
    const watches = this.#openWatches();
    const longLived = this.#service.longLivedCaller(caller);
    const prepared = watches.prepare(request, longLived);
    if (prepared !== undefined) await prepared;
    if (this.#isClosed) return queuePosition;
    const id = ++this.#lastId;
    const wait: Waiter = { place, caller: longLived, onWake, isOnly };
    watches.create(id, request, longLived, () => this.#waiters.set(id, wait));
    if (handoff && this.#waiters.has(id)) {
      const confirm = (): void => void this.#confirmHandoff(id, wait);
      wait.cancelHandoff = this.#service.handoffs?.whenAnnounced(ahead, confirm);
    }
    return queuePosition;
  }

  close(): void {
    this.#isClosed = true;
    for (const id of [...this.#waiters.keys()]) this.#removeWaiter(id);
    this.#watches?.close();
  }

  #openWatches(): Watches {
    this.#watches ??= this.#service.openWatches({
      staysWithoutLeader: this.#staysWithoutLeader,
      ready: () => true,
      events: (ids, batch) => {
        for (const id of ids) this.#changed(id, batch);
      },
      progress: () => {},
      ended: (id) => this.#removeWaiter(id)?.onWake(undefined),
    });
    return this.#watches;
  }

  #changed(id: number, { revision, events, more }: WatchBatch): void {
    const wait = this.#waiters.get(id);
    if (wait === undefined) return;
    const { place, onWake } = wait;
    let [isCleared, isGone] = [false, false];
    for (const { kv } of events) {
      if (kv.key === place.key) isGone ||= isTombstone(kv);
      else isCleared ||= isTombstone(kv) || place.relationTo(kv) !== 'blocks';
    }
    if (!isCleared && !isGone) return;
    this.#removeWaiter(id);
    // The entry has its turn if its only blocker is gone, unless this revision has more events,
    // which might delete the entry itself.
    const hasTurn = !isGone && wait.isOnly && !more;
    if (hasTurn) onWake(revision);
    // Defer the rest, because a watch callback must not call back into the store.
    void resolved.then(() => {
      this.#watches?.cancel(id);
      if (!hasTurn) void this.#recheck(wait);
    });
  }

  /**
   * Wakes a waiter whose entry still exists, if every older one is announced or gone. The read is
   * linearizable, so it includes everything that was acknowledged before the release began.
   */
  async #confirmHandoff(id: number, { place, caller }: Waiter): Promise<void> {
    const relationTo: Place['relationTo'] = (older) =>
      this.#service.handoffs?.isAnnounced(older) ? 'unrelated' : place.relationTo(older);
    const revision = await this.#turnRevision({ ...place, relationTo }, caller, true);
    // Otherwise, the waiter's turn comes with the commit.
    if (revision === undefined || !this.#waiters.has(id)) return;
    this.#removeWaiter(id)?.onWake(revision);
    this.#watches?.cancel(id);
  }

  async #recheck({ place, caller, onWake }: Waiter): Promise<void> {
    const revision = await this.#turnRevision(place, caller, false);
    if (!this.#isClosed) onWake(revision);
  }

  /** Returns the current revision if the entry has its turn. */
  async #turnRevision(
    place: Place,
    caller: Caller,
    linearizable: boolean,
  ): Promise<number | undefined> {
    try {
      const position = await this.#service.queuePosition(place, caller, linearizable);
      return position.exists && position.ahead === undefined ? position.stamp.revision : undefined;
    } catch {
      // The caller learns of a lasting error when it asks again.
      return undefined;
    }
  }

  #removeWaiter(id: number): Waiter | undefined {
    const wait = this.#waiters.get(id);
    this.#waiters.delete(id);
    wait?.cancelHandoff?.();
    return wait;
  }
}
