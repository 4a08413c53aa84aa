import { assert } from '../base/assert.ts';
import type { Steps } from '../base/pausable-work.ts';

export interface ReplyTableOptions {
  /**
   * Maximum number of registered clients. The client that was idle longest is removed first.
   * Default 10,000.
   */
  readonly clientsMax?: number;
  /** Maximum number of recorded replies per client. Default 256. */
  readonly repliesMax?: number;
  /**
   * Maximum size of a recorded reply. Of larger replies, only the revision is recorded. Default 16
   * KiB.
   */
  readonly replyBytesMax?: number;
  /**
   * Maximum size of all recorded replies. Above it, only revisions are recorded. Default 128 MiB.
   */
  readonly bytesMax?: number;
}

/** Identifies a mutation of a client. The fields are described in the protocol. */
export interface MutationId {
  readonly clientId: string;
  readonly sequence: number;
  readonly ackedBelow: number;
}

export interface StoredReply<Reply> {
  readonly sequence: number;
  /** Undefined if only the revision was recorded. */
  readonly reply: Reply | undefined;
  readonly revision: number;
  /** The size passed to `record`; 0 if only the revision was recorded. */
  readonly bytes: number;
}

/** The replicated state of a client. Immutable: every change replaces the record. */
export interface ClientRecord<Reply> {
  readonly clientId: string;
  /**
   * The user that registered the client; '' if auth was disabled. While auth is enabled, other
   * users cannot use the client id.
   */
  readonly user: string;
  readonly lastActive: number;
  /** All replies with a lower sequence number were received by the client. */
  readonly ackedBelow: number;
  /** Sorted by sequence. */
  readonly replies: readonly StoredReply<Reply>[];
}

export type OnceRefusal = 'client_expired' | 'reply_evicted' | 'too_many_requests';

export type OnceOutcome<Reply> =
  /** The mutation was not run before: run it, then {@link ReplyTable.record} the reply. */
  | { readonly outcome: 'run' }
  | { readonly outcome: 'replay'; readonly reply: Reply; readonly revision: number }
  | {
      readonly outcome: 'refused';
      readonly code: OnceRefusal;
      /** For `reply_evicted`: the store revision after the mutation, if known. */
      readonly revision?: number;
    };

/**
 * The replicated replies to mutations that must run at most once. Idle clients are determined by
 * log indexes, not by time, so that all members remove the same ones.
 */
export class ReplyTable<Reply> {
  readonly #clientsMax: number;
  readonly #repliesMax: number;
  readonly #replyBytesMax: number;
  readonly #bytesMax: number;
  /**
   * Client records by client ID. They aren't kept in LRU order, because deleting and reinserting a
   * key on every mutation makes V8 retain the replies in memory.
   */
  readonly #clients = new Map<string, ClientRecord<Reply>>();
  #bytes = 0;

  constructor({
    clientsMax = 10_000,
    repliesMax = 256,
    replyBytesMax = 16 * 1024,
    bytesMax = 128 * 1024 * 1024,
  }: ReplyTableOptions = {}) {
    this.#clientsMax = clientsMax;
    this.#repliesMax = repliesMax;
    this.#replyBytesMax = replyBytesMax;
    this.#bytesMax = bytesMax;
  }

  get size(): number {
    return this.#clients.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Registers a client, and removes the longest idle clients above the limit. An existing client
   * keeps its replies.
   * @param index the index of the log entry.
   * @param sharesByUser remove clients only of the user who has most of them.
   */
  register(clientId: string, index: number, user = '', { sharesByUser = false } = {}): void {
    const { ackedBelow, replies } = this.#clients.get(clientId) ?? { ackedBelow: 0, replies: [] };
    this.#clients.set(clientId, { clientId, user, lastActive: index, ackedBelow, replies });
    const from =
      sharesByUser && this.#clients.size > this.#clientsMax
        ? this.#userWithMostClients()
        : undefined;
    while (this.#clients.size > this.#clientsMax) {
      const idle = this.#longestIdle((user) => from === undefined || user === from);
      if (idle === undefined) break;
      this.#clients.delete(idle.clientId);
      this.#releaseBytes(idle.replies);
    }
  }

  #longestIdle(isEligible: (user: string) => boolean): ClientRecord<Reply> | undefined {
    let found: ClientRecord<Reply> | undefined;
    for (const client of this.#clients.values()) {
      const isLonger = found === undefined || client.lastActive < found.lastActive;
      if (isLonger && isEligible(client.user)) found = client;
    }
    return found;
  }

  /** Ties go to the user whose client has been idle longest. */
  #userWithMostClients(): string | undefined {
    const counts = new Map<string, number>();
    for (const { user } of this.#clients.values()) counts.set(user, (counts.get(user) ?? 0) + 1);
    const most = Math.max(...counts.values());
    return this.#longestIdle((user) => counts.get(user) === most)?.user;
  }

  /**
   * Decides whether to run the mutation in the entry at `index`, and marks its client as active.
   * @param user the user of the mutation if auth is enabled. Client ids of other users are treated
   * as unknown.
   */
  begin(
    { clientId, sequence, ackedBelow }: MutationId,
    index: number,
    user?: string,
  ): OnceOutcome<Reply> {
    const known = this.#clients.get(clientId);
    if (known === undefined || (user !== undefined && user !== known.user)) {
      return { outcome: 'refused', code: 'client_expired' };
    }
    const client = this.#markActive(known, ackedBelow, index);
    const kept = client.replies[positionOf(client.replies, sequence)];
    if (kept?.sequence === sequence) {
      const { reply, revision } = kept;
      if (reply !== undefined) return { outcome: 'replay', reply, revision };
      return { outcome: 'refused', code: 'reply_evicted', revision };
    }
    if (sequence < client.ackedBelow) return { outcome: 'refused', code: 'reply_evicted' };
    if (client.replies.length >= this.#repliesMax) {
      return { outcome: 'refused', code: 'too_many_requests' };
    }
    return { outcome: 'run' };
  }

  /**
   * Records the reply to a mutation for which {@link begin} returned `run`. Must be called for the
   * same log entry.
   * @param stored returns the form in which a reply is kept, if it fits.
   */
  record(
    { clientId, sequence }: MutationId,
    reply: Reply,
    revision: number,
    bytes: number,
    stored: (reply: Reply) => Reply = (same) => same,
  ): void {
    const client = this.#clients.get(clientId);
    assert(client !== undefined, `a mutation of the unknown client ${clientId} was run`);
    const { replies } = client;
    const position = positionOf(replies, sequence);
    assert(
      replies[position]?.sequence !== sequence,
      `mutation ${sequence} of client ${clientId} was run twice`,
    );
    const fits = bytes <= this.#replyBytesMax && this.#bytes + bytes <= this.#bytesMax;
    const kept = fits
      ? { sequence, reply: stored(reply), revision, bytes }
      : { sequence, reply: undefined, revision, bytes: 0 };
    this.#bytes += kept.bytes;
    this.#clients.set(clientId, { ...client, replies: replies.toSpliced(position, 0, kept) });
  }

  /**
   * Drops the stored replies that match `isSelected` but keeps their revisions, so that no mutation
   * runs twice.
   */
  *keepOnlyRevisions(
    isSelected: (reply: Reply) => boolean,
    pace: { visit(): boolean },
  ): Steps<void> {
    for (const client of this.view()) {
      const replies = [...client.replies];
      for (const [at, kept] of replies.entries()) {
        if (kept.reply !== undefined && isSelected(kept.reply)) {
          this.#releaseBytes([kept]);
          replies[at] = { ...kept, reply: undefined, bytes: 0 };
        }
        if (pace.visit()) yield;
      }
      this.#clients.set(client.clientId, { ...client, replies });
    }
  }

  /** Returns all client records, least recently active first. */
  view(): ClientRecord<Reply>[] {
    return [...this.#clients.values()].sort((left, right) => left.lastActive - right.lastActive);
  }

  restore(records: Iterable<ClientRecord<Reply>>): void {
    this.#clients.clear();
    this.#bytes = 0;
    for (const record of records) {
      this.#clients.set(record.clientId, record);
      this.#bytes += bytesOf(record.replies);
    }
  }

  #markActive(known: ClientRecord<Reply>, acked: number, index: number): ClientRecord<Reply> {
    const { clientId, user } = known;
    const ackedBelow = Math.max(known.ackedBelow, acked);
    const done = positionOf(known.replies, ackedBelow);
    const replies = done === 0 ? known.replies : known.replies.slice(done);
    if (done > 0) this.#releaseBytes(known.replies.slice(0, done));
    const client = { clientId, user, lastActive: index, ackedBelow, replies };
    this.#clients.set(clientId, client);
    return client;
  }

  #releaseBytes(replies: readonly StoredReply<Reply>[]): void {
    this.#bytes -= bytesOf(replies);
  }
}

/** Returns the index of the first reply with at least this sequence number. */
function positionOf(replies: readonly StoredReply<unknown>[], sequence: number): number {
  // Search from the end, because most mutations are recent.
  let position = replies.length;
  while (position > 0 && (replies[position - 1]?.sequence ?? 0) >= sequence) position--;
  return position;
}

function bytesOf(replies: readonly StoredReply<unknown>[]): number {
  return replies.reduce((total, { bytes }) => total + bytes, 0);
}
