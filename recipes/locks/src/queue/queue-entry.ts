import {
  type Bytes,
  type CallOptions,
  type Compare,
  compare,
  type KeyValue,
  type Operation,
  op,
  type Session,
} from '@lockstep/client';
import { lockChannel, Turns, toWireBytes } from '@lockstep/client/internal';
import { LockLostError } from '../errors.ts';
import { removeUntilGone } from './background-removal.ts';
import { EntryWrite } from './entry-write.ts';
import { newEntryId } from './name.ts';
import { noDeadline } from './no-deadline.ts';
import { countQueue } from './queue-count.ts';
import { atTheHead, findPredecessor, type QueueView, viewFromTurn } from './queue-predecessor.ts';
import type { QueueRules } from './queue-rules.ts';

export interface TurnOptions {
  readonly signal: AbortSignal;
  /**
   * Called with the number of entries ahead (1 or more) when waiting begins, and when the entry
   * directly ahead is deleted.
   */
  readonly onQueued?: ((position: number) => void) | undefined;
  /** Called, possibly several times, once it is known that the entry has to wait. */
  readonly onBlocked?: (() => void) | undefined;
}

/**
 * An entry in a queue: a key `<prefix><lease>.<kind>-<id>`, attached to the lease of the session.
 * Entries are ordered by create revision. Each entry only waits for the entry directly ahead, so
 * that a release wakes one client. etcd's concurrency package uses the same layout, so
 * `etcdctl lock` waits in the same queue.
 */
export class QueueEntry {
  readonly session: Session;
  readonly rules: QueueRules;
  readonly id: string;
  readonly token: number;
  /** The value with which the entry was created. */
  readonly value: Bytes;
  #view: QueueView | undefined;

  private constructor(
    made: Pick<QueueEntry, 'session' | 'rules' | 'id' | 'token' | 'value'>,
    view?: QueueView,
  ) {
    this.session = made.session;
    this.rules = made.rules;
    this.id = made.id;
    this.token = made.token;
    this.value = made.value;
    this.#view = view;
  }

  get key(): string {
    return this.rules.prefix + this.id;
  }

  /** True if it is already known that no older key blocks this entry. */
  get hasTurn(): boolean {
    return this.#view === atTheHead;
  }

  /** The operations that delete the entry. Use them in a transaction with {@link condition}. */
  get removal(): readonly Operation<readonly KeyValue[]>[] {
    return keysOf(this.rules, this.id).map((key) => op.delete(key).map(() => []));
  }

  /** A transaction condition that holds while this entry exists. */
  get condition(): Compare {
    return compare.createRevision(this.key, '=', this.token);
  }

  /**
   * Adds an entry at the end of each queue in one transaction, so that the order of two clients is
   * the same in all queues. If the outcome is unknown, the keys are deleted in the background.
   * @param insteadOf an entry that the same transaction deletes.
   * @throws LockLostError if `insteadOf` no longer exists.
   */
  static take(
    session: Session,
    queues: readonly QueueRules[],
    call: CallOptions,
    insteadOf?: QueueEntry,
  ): Promise<readonly QueueEntry[]> {
    const rules = queues[0];
    const isOnePut = queues.length === 1 && rules?.beside === undefined && insteadOf === undefined;
    if (!isOnePut || rules === undefined)
      return QueueEntry.#takeInTxn(session, queues, call, insteadOf);
    const { client, leaseId: lease } = session;
    const id = newEntryId(lease, rules.kind);
    const value = rules.value(false);
    const put = { key: rules.prefix + id, value: toWireBytes(value), lease };
    const write = new EntryWrite(session, call);
    return Turns.of(client)
      .enter(put, rules.turn.json, write.options, rules.handsOffEarly)
      .then(
        (turn) => [
          new QueueEntry({ session, rules, id, token: turn.revision, value }, viewFromTurn(turn)),
        ],
        (error: unknown) => write.fail([put.key], error),
      );
  }

  static #takeInTxn(
    session: Session,
    queues: readonly QueueRules[],
    options: CallOptions,
    insteadOf: QueueEntry | undefined,
  ): Promise<readonly QueueEntry[]> {
    return withNewIds(session, queues, options, async (ids, call) => {
      const replaced = insteadOf === undefined ? [] : keysOf(insteadOf.rules, insteadOf.id);
      const limit = 1 + replaced.length;
      const newest = queues.map(({ scope }) =>
        op
          .range({ prefix: scope }, { sortTarget: 'create', sortOrder: 'descend', limit })
          .map(({ kvs }) => kvs),
      );
      const compare = insteadOf === undefined ? [] : [insteadOf.condition];
      const values = queues.map((rules) => rules.value(false));
      const puts = putsOf(session, queues, ids, values);
      // The reads come first, so that the response for a free lock has no keys.
      const success = [...newest, ...(insteadOf?.removal ?? []), ...puts];
      const reply = await session.client.txn({ compare, success }, call);
      if (!reply.succeeded)
        throw new LockLostError(`the queue entry ${insteadOf?.key} was deleted`);
      const { revision: token } = reply.header;
      return queues.map((rules, at) => {
        const [id = '', value = '', kvs = []] = [ids[at], values[at], reply.results[at]];
        const ahead = kvs.find(({ wireKey }) => !replaced.some((key) => key === wireKey));
        const hasTurn = ahead === undefined || rules.judge(ahead) === 'clears';
        return new QueueEntry(
          { session, rules, id, token, value },
          hasTurn ? atTheHead : undefined,
        );
      });
    });
  }

  /**
   * Adds entries that do not have to wait, if the conditions are true; otherwise returns undefined.
   */
  static async takeIf(
    session: Session,
    queues: readonly QueueRules[],
    conditions: readonly Compare[],
    options: CallOptions,
  ): Promise<readonly QueueEntry[] | undefined> {
    return withNewIds(session, queues, options, async (ids, call) => {
      const values = queues.map((rules) => rules.value(true));
      const puts = putsOf(session, queues, ids, values);
      const reply = await session.client.txn({ compare: conditions, success: puts }, call);
      if (!reply.succeeded) return undefined;
      const { revision: token } = reply.header;
      return queues.map(
        (rules, at) =>
          new QueueEntry(
            { session, rules, id: ids[at] ?? '', token, value: values[at] ?? '' },
            atTheHead,
          ),
      );
    });
  }

  /**
   * Adds entries that hold the lock immediately if the conditions are true. If they are false or
   * undefined, the entries join the queue as waiters.
   */
  static takeOrQueue(
    session: Session,
    queues: readonly QueueRules[],
    conditions: readonly Compare[] | undefined,
    options: CallOptions,
  ): Promise<readonly QueueEntry[]> {
    return withNewIds(session, queues, options, async (ids, call) => {
      const held = queues.map((rules) => rules.value(true));
      const waiting = queues.map((rules) => rules.value(false));
      const join = putsOf(session, queues, ids, waiting);
      const request =
        conditions === undefined
          ? { success: join }
          : { compare: conditions, success: putsOf(session, queues, ids, held), failure: join };
      const { succeeded, header } = await session.client.txn(request, call);
      const hasTurn = conditions !== undefined && succeeded;
      return queues.map((rules, at) => {
        const [id = '', value = ''] = [ids[at], (hasTurn ? held : waiting)[at]];
        const made = { session, rules, id, token: header.revision, value };
        return new QueueEntry(made, hasTurn ? atTheHead : undefined);
      });
    });
  }

  /**
   * Resolves when no older key blocks this entry.
   * @throws LockLostError if this entry was deleted; the signal's reason.
   */
  async waitForTurn({ signal, onQueued, onBlocked }: TurnOptions): Promise<void> {
    let reported = 0;
    for (;;) {
      const view = this.#view ?? (await findPredecessor(this, signal));
      this.#view = view;
      if (view.ahead === undefined) return;
      onBlocked?.();
      if (onQueued !== undefined) {
        const position = await this.#position(signal);
        if (position > 0 && position !== reported) onQueued(position);
        reported = position;
      }
      const hasTurn = await traceWait(this.rules.prefix, view.ahead, view.untilChange(signal));
      this.#view = hasTurn ? atTheHead : undefined;
    }
  }

  /** Returns the number of older entries that block. */
  async #position(signal: AbortSignal): Promise<number> {
    const { session, rules, token } = this;
    const call = { signal, timeoutMs: noDeadline };
    return (await countQueue(session.client, rules.turn.rule, token, call)).blocking;
  }

  /**
   * Returns whether no older key blocks this entry, without waiting.
   * @throws as {@link waitForTurn}.
   */
  async isNext(signal: AbortSignal): Promise<boolean> {
    this.#view ??= await findPredecessor(this, signal);
    return this.hasTurn;
  }
}

/**
 * Deletes the entries in one transaction. Resolves with false if one of them did not exist.
 * @param announces true to hand over a single lock early.
 */
export async function leave(entries: readonly QueueEntry[], announces = false): Promise<boolean> {
  const [entry, ...more] = entries;
  if (entry === undefined) return false;
  const { client } = entry.session;
  // The create revision needs no check, because the key is unique to this acquisition.
  if (more.length === 0 && entry.rules.beside === undefined) {
    return (await Turns.of(client).leave(entry.key, announces)).deleted > 0;
  }
  const each = entries.map(({ condition, removal }) =>
    op.txn({ compare: [condition], success: removal }).map(({ succeeded }) => succeeded),
  );
  const { results } = await client.txn({ success: each });
  return results.every((existed) => existed === true);
}

/** Like {@link withdraw}, but leaves the entries of a lost session to expire with its lease. */
export function abandon(entries: readonly QueueEntry[]): void {
  if (entries[0]?.session.lost.aborted === false) withdraw(entries);
}

/** Deletes entries in the background. No work may still depend on them. */
export function withdraw(entries: readonly QueueEntry[]): void {
  const { session } = entries[0] ?? {};
  if (session !== undefined) removeUntilGone(session, () => leave(entries));
}

/** Calls `enter` with an id for each new entry, and the options for the call that writes them. */
async function withNewIds<Result>(
  session: Session,
  queues: readonly QueueRules[],
  options: CallOptions,
  enter: (ids: readonly string[], call: CallOptions) => Promise<Result>,
): Promise<Result> {
  const ids = queues.map(({ kind }) => newEntryId(session.leaseId, kind));
  const write = new EntryWrite(session, options);
  try {
    return await enter(ids, write.options);
  } catch (error) {
    const keys = queues.flatMap((rules, at) => keysOf(rules, ids[at] ?? ''));
    return write.fail(keys, error);
  }
}

function putsOf(
  { leaseId: lease }: Session,
  queues: readonly QueueRules[],
  ids: readonly string[],
  values: readonly Bytes[],
): readonly Operation<readonly KeyValue[]>[] {
  return queues.flatMap((rules, at) => {
    const id = ids[at] ?? '';
    const beside = rules.beside?.(id);
    return [
      { key: rules.prefix + id, value: values[at] ?? '' },
      ...(beside === undefined ? [] : [beside]),
    ].map(({ key, value }) => op.put(key, value, { lease }).map(() => []));
  });
}

function keysOf(rules: QueueRules, id: string): readonly string[] {
  const beside = rules.beside?.(id);
  return [rules.prefix + id, ...(beside === undefined ? [] : [beside.key])];
}

/** Reports the start and end of a wait on the `lockstep.lock` diagnostics channel. */
export function traceWait<Result>(
  queue: string,
  behind: string | undefined,
  wait: Promise<Result>,
): Promise<Result> {
  if (!lockChannel.hasSubscribers) return wait;
  lockChannel.publish({ change: 'waiting', queue, behind });
  return wait.finally(() => lockChannel.publish({ change: 'waited', queue, behind }));
}
