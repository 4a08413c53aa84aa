/**
 * Early handoff of locks, protocol [W-48]. A holder announces its release while the delete of its
 * entry is still being replicated, and every member wakes the waiter directly behind that entry.
 * Announcements are only hints, and are kept in memory until the entry is gone.
 */
import { type ByteString, emptyBytes, prefixEnd } from '@lockstep/client/protocol';
import type { Command } from '../core/commands/command.ts';
import { deleteRangeMessage } from '../core/messages/requests.ts';
import { noLease } from '../core/model.ts';
import type { Machine } from '../core/state-machine.ts';
import type { Handoffs } from '../store.ts';
import type { Links } from './peers/links.ts';

const announcementsMax = 10_000;
/** How often a member repeats the delete of an announced entry that still exists. */
const repeatMs = 1_000;
const repeatsMax = 60;

interface Announcement {
  readonly createRevision: number;
  ageMs: number;
  repeats: number;
}

interface Waiter {
  readonly key: ByteString;
  wake(revision: number): void;
}

interface Host {
  readonly links: Pick<Links, 'peers'>;
  readonly machine: Pick<Machine, 'store'>;
  readonly options: { readonly tickMs: number };
  propose(command: Command, done: () => void): void;
  waitForRevision(revision: number, done: (error: string | undefined) => void): void;
}

export class LockHandoffs implements Handoffs {
  readonly #member: Host;
  readonly #announced = new Map<ByteString, Announcement>();
  /** The waiters on this member, by the key of the entry directly ahead. */
  readonly #waiters = new Map<ByteString, Set<Waiter>>();

  constructor(member: Host) {
    this.#member = member;
  }

  announce(key: ByteString, revision: number): void {
    if (!this.#hasNeighbor(key)) return;
    this.received(key, revision);
    for (const peer of this.#member.links.peers()) peer.send({ type: 'handoff', key, revision });
  }

  /** Takes in an announcement once this member has applied everything that the holder saw. */
  received(key: ByteString, revision: number): void {
    this.#member.waitForRevision(revision, (error) => {
      const entry = this.#member.machine.store.get(key);
      if (error !== undefined || entry === undefined || entry.lease === noLease) return;
      // A key that was created after the holder last looked is not the holder's.
      if (entry.createRevision > revision || this.#announced.size >= announcementsMax) return;
      if (this.#isAnnounced(key)) return;
      this.#announced.set(key, { createRevision: entry.createRevision, ageMs: 0, repeats: 0 });
      for (const waiter of [...(this.#waiters.get(key) ?? [])]) this.#wake(waiter);
    });
  }

  whenAnnounced(ahead: ByteString, key: ByteString, wake: Waiter['wake']): () => void {
    const waiter = { key, wake };
    if (this.#isAnnounced(ahead)) {
      this.#wake(waiter);
      return () => {};
    }
    const waiters = this.#waiters.get(ahead) ?? new Set<Waiter>();
    this.#waiters.set(ahead, waiters.add(waiter));
    return () => {
      if (waiters.delete(waiter) && waiters.size === 0) this.#waiters.delete(ahead);
    };
  }

  /** Forgets the entries that are gone, and deletes those whose own delete seems to be lost. */
  tick(): void {
    for (const [key, announcement] of this.#announced) {
      announcement.ageMs += this.#member.options.tickMs;
      if (!this.#isAnnounced(key) || announcement.repeats === repeatsMax)
        this.#announced.delete(key);
      else if (announcement.ageMs >= repeatMs) this.#repeatDelete(key, announcement);
    }
  }

  #isAnnounced(key: ByteString): boolean {
    const announcement = this.#announced.get(key);
    if (announcement === undefined) return false;
    return this.#member.machine.store.get(key)?.createRevision === announcement.createRevision;
  }

  #wake({ key, wake }: Waiter): void {
    const { store } = this.#member.machine;
    if (store.get(key) !== undefined) wake(store.revision);
  }

  /** Returns whether the entry's queue has another key. Most releases have nobody to tell. */
  #hasNeighbor(key: ByteString): boolean {
    const { store } = this.#member.machine;
    const prefix = key.slice(0, key.lastIndexOf('/') + 1) as ByteString;
    const queue = { key: prefix, rangeEnd: prefixEnd(prefix) };
    return store.walk(queue, emptyBytes, store.revision, (_, other) => other !== key) !== undefined;
  }

  #repeatDelete(key: ByteString, announcement: Announcement): void {
    announcement.ageMs = 0;
    announcement.repeats++;
    const operand = announcement.createRevision;
    const exists = { key, rangeEnd: emptyBytes, target: 'create', operator: '=', operand } as const;
    const remove = { type: 'deleteRange', request: deleteRangeMessage.of({ key }) } as const;
    // The next tick shows whether it has worked.
    this.#member.propose(
      { type: 'txn', compares: [exists], success: [remove], failure: [] },
      () => {},
    );
  }
}
