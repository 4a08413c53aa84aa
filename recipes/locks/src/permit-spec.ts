import { type CallOptions, type Client, type Compare, compare, op } from '@lockstep/client';
import type { TurnRule } from '@lockstep/client/internal';
import { entryGone, LimitMismatchError, NoLimitError } from './errors.ts';
import type { LockSpec } from './lock-spec.ts';
import { Contention } from './overload/contention.ts';
import { permitsPrefix, weightOf } from './permits/permit-queue.ts';
import { waitUntilFits } from './permits/permit-wait.ts';
import { PermitWatch } from './permits/permit-watch.ts';
import {
  allowsWeight,
  checkWeight,
  declareLimit,
  limitIn,
  limitKey,
  type StoredLimit,
} from './permits/semaphore-limit.ts';
import { holderRecord, type LockOptions } from './queue/holder-info.ts';
import { noDeadline } from './queue/no-deadline.ts';
import { countQueue } from './queue/queue-count.ts';
import type { QueueEntry, TurnOptions } from './queue/queue-entry.ts';
import { waitsBehind } from './queue/queue-rules.ts';
import { noKeysAfter, readQueues } from './queue/read-queues.ts';
import { staleEntriesOf } from './queue/stale-entry.ts';

export const kind = 'semaphore';

interface PermitOptions extends LockOptions {
  readonly limit?: number | undefined;
  readonly onMismatch?: 'error' | 'adopt' | undefined;
}

/**
 * How one request gets a semaphore's permit. If its weight fits beside every entry in the queue
 * (`free`), it writes an entry that holds the permit. Otherwise it queues, waits until it fits
 * beside the older entries (`admit`), and then marks its entry as held. Either write fails if the
 * limit has changed since it was read.
 */
export class PermitSpec implements LockSpec {
  readonly kind = kind;
  readonly name: string;
  readonly lock: string;
  readonly prefix: string;
  readonly scope: string;
  readonly stale: LockSpec['stale'];
  readonly turn: LockSpec['turn'];
  readonly judge: LockSpec['judge'];
  readonly #client: Client;
  readonly #weight: number;
  readonly #options: PermitOptions;

  constructor(client: Client, name: string, weight: number, options: PermitOptions) {
    this.name = name;
    this.lock = `semaphore ${name}`;
    this.prefix = this.scope = permitsPrefix(name);
    this.stale = staleEntriesOf(options, kind, this.prefix);
    ({ turn: this.turn, judge: this.judge } = waitsBehind(turnRule(this.prefix)));
    this.#client = client;
    this.#weight = weight;
    this.#options = options;
  }

  value(held: boolean): string {
    const holder = holderRecord(this.#options, this.#client);
    return JSON.stringify({ ...holder, weight: this.#weight, held });
  }

  async free(call: CallOptions, willWait?: boolean): Promise<readonly Compare[] | undefined> {
    if (willWait && this.#canJoinWaiters()) return undefined;
    const [stored, all] = await Promise.all([
      this.#readLimit(call),
      countQueue(this.#client, this.turn.rule, undefined, call),
    ]);
    // Waiting entries count too, so that this permit doesn't take capacity from them.
    if (all.weight + this.#weight > stored.limit) return undefined;
    return [this.#isUnchanged(stored), noKeysAfter(this.prefix, all.revision)];
  }

  async admit(entry: QueueEntry, waiting: TurnOptions, onFit: () => void): Promise<void> {
    const { signal } = waiting;
    const watch = PermitWatch.open(this.#client, this.name);
    try {
      for (;;) {
        const stored = await waitUntilFits(watch, entry, this.#weight, waiting);
        if (stored !== undefined) {
          onFit();
          if (await this.#markHeld(entry, stored, signal)) return;
        }
        // The entry or the limit has changed. The watch may lag, so ask the store.
        if (await this.tryAdmit(entry, signal)) return;
      }
    } finally {
      // Under overload, the next waiter can't spare the time to start another watch.
      const overloaded = Contention.of(this.#client).findOverloaded([this]);
      watch.release(overloaded?.policy.deadlines.longestMs ?? 0);
    }
  }

  /** Marks the permit as held if it fits beside all older entries, whether or not they are held. */
  async tryAdmit(entry: QueueEntry, signal: AbortSignal): Promise<boolean> {
    const call = { signal, timeoutMs: noDeadline };
    for (;;) {
      const [read, older] = await Promise.all([
        readQueues(this.#client, [], { ...call, also: [entry.key, limitKey(this.name)] }),
        countQueue(this.#client, this.turn.rule, entry.token, call),
      ]);
      const [own, limit] = read.also;
      if (own?.createRevision !== entry.token) throw entryGone(entry.key);
      if (limit === undefined) {
        // The semaphore was deleted during the wait.
        await this.#create(call);
        continue;
      }
      const stored = limitIn(limit);
      checkWeight(this.name, this.#weight, stored.limit);
      if (older.weight + this.#weight > stored.limit) return false;
      if (await this.#markHeld(entry, stored, signal)) return true;
    }
  }

  front(): number {
    return PermitWatch.find(this.#client, this.name)?.front ?? 0;
  }

  /** A request depends on `others` only if it can't fit beside them once all other holders leave. */
  async needs(_entry: QueueEntry, others: readonly string[], call: CallOptions): Promise<boolean> {
    const also = [limitKey(this.name), ...others.filter((key) => key.startsWith(this.prefix))];
    const [limit, ...theirs] = (await readQueues(this.#client, [], { ...call, also })).also;
    const used = weightOf(theirs.filter((one) => one !== undefined));
    return limit !== undefined && used + this.#weight > limitIn(limit).limit;
  }

  #isUnchanged({ modRevision }: StoredLimit): Compare {
    return compare.modRevision(limitKey(this.name), '=', modRevision);
  }

  /**
   * Returns whether a request can skip its reads, because this client is already watching the
   * queue.
   */
  #canJoinWaiters(): boolean {
    const stored = PermitWatch.find(this.#client, this.name)?.limit;
    return (
      stored !== undefined && this.#accepts(stored) && allowsWeight(stored.limit, this.#weight)
    );
  }

  #accepts(stored: StoredLimit): boolean {
    const { limit, onMismatch } = this.#options;
    if (limit === undefined || onMismatch === 'adopt') return true;
    return [stored.declared, stored.limit, ...stored.earlier].includes(limit);
  }

  /** Reads the stored limit. Creates the semaphore if it does not exist and a limit is declared. */
  async #readLimit(call: CallOptions): Promise<StoredLimit> {
    const { limit: declared } = this.#options;
    for (;;) {
      const kv = await this.#client.get(limitKey(this.name), call);
      if (kv !== undefined) {
        const stored = limitIn(kv);
        if (declared !== undefined && !this.#accepts(stored))
          throw new LimitMismatchError(this.name, { declared, stored });
        checkWeight(this.name, this.#weight, stored.limit);
        return stored;
      }
      // Do not create the semaphore for a request that is refused.
      if (declared !== undefined) checkWeight(this.name, this.#weight, declared);
      await this.#create(call);
    }
  }

  /** Stores the declared limit if the semaphore does not exist. */
  async #create(call: CallOptions): Promise<void> {
    const { limit } = this.#options;
    if (limit === undefined) throw new NoLimitError(this.name);
    await declareLimit(this.#client, this.name, limit, call);
  }

  /**
   * Marks the entry as holding its permit, unless it is gone or the limit has changed. Older
   * entries can only leave, so they need no recheck.
   */
  async #markHeld(entry: QueueEntry, stored: StoredLimit, signal: AbortSignal): Promise<boolean> {
    const { client, leaseId: lease } = entry.session;
    const { succeeded } = await client
      .txn()
      .if(entry.condition, this.#isUnchanged(stored))
      .do(op.put(entry.key, entry.rules.value(true), { lease }))
      .commit({ signal, timeoutMs: noDeadline });
    return succeeded;
  }
}

/** A permit is granted only if the older entries fit too, so no entry ahead of a holder blocks. */
function turnRule(permits: string): TurnRule & { readonly kind: typeof kind } {
  return { queues: [permits], kind, clearedBy: 'held' };
}
