/**
 * Early handoff of locks, protocol [W-48]. A holder announces its release while the delete of its
 * entry is still being replicated, and every member tells the waiter directly behind that entry.
 * Announcements are only hints, and are kept in memory until the entry is gone.
 */
import { type ByteString, emptyBytes, prefixEnd } from '@lockstep/client/internal/protocol';
import { type KeyValue, noLease } from '../core/model.ts';
import type { Machine } from '../core/state-machine.ts';
import type { Handoffs } from '../store.ts';
import type { Links } from './peers/links.ts';

const announcementsMax = 10_000;

interface Host {
  readonly links: Pick<Links, 'peers'>;
  readonly machine: Pick<Machine, 'store'>;
  waitForRevision(revision: number, done: (error: string | undefined) => void): void;
}

export class LockHandoffs implements Handoffs {
  readonly #member: Host;
  /** The create revisions of the announced entries, by key. */
  readonly #announced = new Map<ByteString, number>();
  /** The listeners on this member, by the key of the entry that they wait for. */
  readonly #listeners = new Map<ByteString, Set<() => void>>();

  constructor(member: Host) {
    this.#member = member;
  }

  announce(key: ByteString, revision: number): void {
    if (!this.#hasNeighbor(key)) return;
    this.received(key, revision);
    for (const peer of this.#member.links.peers()) peer.send({ type: 'handoff', key, revision });
  }

  /** Takes in an announcement once this member has applied the entry that it is about. */
  received(key: ByteString, revision: number): void {
    this.#member.waitForRevision(revision, (error) => {
      const entry = this.#member.machine.store.get(key);
      if (error !== undefined || entry === undefined || entry.lease === noLease) return;
      // A key that was created after the holder last looked is not the holder's.
      if (entry.createRevision > revision || this.#announced.size >= announcementsMax) return;
      if (this.isAnnounced(entry)) return;
      this.#announced.set(key, entry.createRevision);
      for (const listener of [...(this.#listeners.get(key) ?? [])]) listener();
    });
  }

  isAnnounced({ key, createRevision }: KeyValue): boolean {
    return this.#announced.get(key) === createRevision;
  }

  whenAnnounced(key: ByteString, listener: () => void): () => void {
    const listeners = this.#listeners.get(key) ?? new Set<() => void>();
    this.#listeners.set(key, listeners.add(listener));
    if (this.#announced.has(key)) listener();
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(key);
    };
  }

  /** Forgets the entries that are gone. */
  tick(): void {
    const { store } = this.#member.machine;
    for (const [key, createRevision] of this.#announced) {
      if (store.get(key)?.createRevision !== createRevision) this.#announced.delete(key);
    }
  }

  /** Returns whether the entry's queue has another key. Most releases have nobody to tell. */
  #hasNeighbor(key: ByteString): boolean {
    const { store } = this.#member.machine;
    const prefix = key.slice(0, key.lastIndexOf('/') + 1) as ByteString;
    const queue = { key: prefix, rangeEnd: prefixEnd(prefix) };
    return store.walk(queue, emptyBytes, store.revision, (_, other) => other !== key) !== undefined;
  }
}
