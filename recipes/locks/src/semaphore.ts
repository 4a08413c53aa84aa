import {
  type CallOptions,
  type Client,
  compare,
  type KeyValue,
  op,
  type Session,
} from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  type OptionRules,
  optionRule as rule,
  type TurnRule,
} from '@lockstep/client/internal';
import { entryGone, LimitMismatchError, NoLimitError } from './errors.ts';
import { Lock, type Ownership } from './lock.ts';
import { type LockSpec, lockSpecsOf } from './lock-spec.ts';
import { Lockable, type TryOptions } from './lockable.ts';
import { Contention } from './overload/contention.ts';
import { permitIn } from './permits/permit-queue.ts';
import { waitUntilFits } from './permits/permit-wait.ts';
import { PermitWatch } from './permits/permit-watch.ts';
import {
  allowsWeight,
  checkWeight,
  declareLimit,
  limitIn,
  limitKey,
  limitRules,
  resize,
  type StoredLimit,
} from './permits/semaphore-limit.ts';
import {
  holderOf,
  holderRecord,
  type LockHolder,
  type LockOptions,
  lockRules,
} from './queue/holder-info.ts';
import { checkedName, isQueueEntry } from './queue/name.ts';
import { noDeadline } from './queue/no-deadline.ts';
import { countQueue } from './queue/queue-count.ts';
import type { QueueEntry, TurnOptions } from './queue/queue-entry.ts';
import { waitsBehind } from './queue/queue-rules.ts';
import { noKeysAfter, readQueues } from './queue/read-queues.ts';
import { staleEntriesOf } from './queue/stale-entry.ts';

// `undefined` is a separate member because option values are listed only from string unions.
type OnMismatchOption =
  | {
      /**
       * What to do if the stored limit differs from `limit`: throw a LimitMismatchError (`error`,
       * the default) or use the stored limit (`adopt`).
       */
      readonly onMismatch?: 'error' | 'adopt';
    }
  | { readonly onMismatch?: undefined };

export interface SemaphoreOptions extends LockOptions, Pick<OnMismatchOption, 'onMismatch'> {
  /**
   * The total weight of the permits that can be held at the same time. The first client stores the
   * limit, and all others must declare the same value. If omitted, the stored limit applies and the
   * semaphore must already exist.
   */
  readonly limit?: number | undefined;
  /** The default weight of each permit. Default: 1. */
  readonly weight?: number | undefined;
}

export interface WeightOption extends TryOptions {
  /** The weight of this permit. Default: the semaphore's `weight` option. */
  readonly weight?: number | undefined;
}

export interface PermitHolder extends LockHolder {
  readonly weight: number;
}

export interface SemaphoreState {
  /** The current limit. */
  readonly limit: number;
  /** The limit that clients declare. Differs from `limit` after a resize. */
  readonly declared: number;
  readonly inUse: number;
  readonly holders: readonly PermitHolder[];
  /** In queue order. */
  readonly waiting: readonly PermitHolder[];
}

const kind = 'semaphore';
const weightRules = { weight: rule.wholeFrom(1) };
const optionRules: OptionRules<SemaphoreOptions> = {
  ...lockRules,
  ...limitRules,
  onMismatch: rule.oneOf('error', 'adopt'),
  ...weightRules,
};

/**
 * Grants permits up to a limit, which is kept in the store and can be changed while permits are
 * held. Waiters are served in FIFO order, so a request with a small weight never overtakes one with
 * a large weight.
 *
 * Tokens cannot be used for fencing, because several are valid at the same time, but `txn()` still
 * works.
 * @example
 * import { Client, Semaphore } from 'lockstep';
 *
 * const client = Client.fromEnv();
 * const uploads = new Semaphore(client, 'uploads', { limit: 3 });
 * await uploads.run(() => console.log('one of at most three'));
 */
export class Semaphore extends Lockable<Lock, WeightOption> {
  readonly name: string;
  readonly #options: SemaphoreOptions;

  /** @throws InvalidError if the name or an option is invalid. */
  constructor(session: Session | Client, name: string, options: SemaphoreOptions = {}) {
    super(session, options);
    this.#options = checkedOptions('new Semaphore()', options, optionRules);
    this.name = checkedName(name);
    staleEntriesOf(this.#options, kind);
  }

  get #lockId(): string {
    return `semaphore ${this.name}`;
  }

  protected override get ownOptionNames(): OptionRules {
    return weightRules;
  }

  override [lockSpecsOf](options: WeightOption = {}): readonly LockSpec[] {
    const weight = options.weight ?? this.#options.weight ?? 1;
    const permits = `${this.name}/permits/`;
    return [
      {
        name: this.name,
        lock: this.#lockId,
        stale: staleEntriesOf(this.#options, kind, permits),
        prefix: permits,
        scope: permits,
        ...waitsBehind(turnRule(permits)),
        value: (held) =>
          JSON.stringify({ ...holderRecord(this.#options, this.session.client), weight, held }),
        free: async (call, willWait) => {
          if (willWait && this.#canJoinWaiters(weight)) return undefined;
          const [stored, all] = await Promise.all([
            this.#limitFor(weight, call),
            countQueue(this.session.client, turnRule(permits), undefined, call),
          ]);
          // Waiting entries count too, so that this permit doesn't take capacity from them.
          if (all.weight + weight > stored.limit) return undefined;
          const sameLimit = compare.modRevision(limitKey(this.name), '=', stored.modRevision);
          return [sameLimit, noKeysAfter(permits, all.revision)];
        },
        admit: (entry, waiting, onFit) => this.#admit(entry, weight, waiting, onFit),
        front: () => PermitWatch.find(this.session.client, this.name)?.front ?? 0,
        tryAdmit: (entry, signal) => this.#tryAdmit(entry, weight, signal),
        // The entry depends on `others` only if it can't fit alongside them even after all other
        // holders release.
        needs: async (_entry, others, call) => {
          const also = [limitKey(this.name), ...others.filter((key) => key.startsWith(permits))];
          const [kv, ...theirs] = (await readQueues(this.session.client, [], { ...call, also }))
            .also;
          const used = weightOf(theirs.filter((one) => one !== undefined));
          return kv !== undefined && used + weight > limitIn(kv).limit;
        },
      },
    ];
  }

  protected override hold(ownership: Ownership): Lock {
    return new Lock(ownership);
  }

  /**
   * Changes the current limit. Raising it admits waiters. Lowering it revokes no permits, but no
   * new ones are granted until the total weight drops below the limit. A limit of 0 pauses the
   * semaphore.
   *
   * Clients can still declare the original limit, or any of the 20 limits before the current one. A
   * waiter fails if its weight exceeds a new, nonzero limit.
   * @throws InvalidError, or any write error.
   */
  async resize(limit: number): Promise<void> {
    await resize(this.session.client, this.name, limit);
  }

  /**
   * Returns the limit, holders and waiters.
   * @throws NoLimitError if the semaphore does not exist.
   */
  inspect(): Promise<SemaphoreState> {
    return inspectSemaphore(this.session.client, this.name);
  }

  /**
   * Returns whether a request can skip its reads, because this client is already watching the
   * queue.
   */
  #canJoinWaiters(weight: number): boolean {
    const stored = PermitWatch.find(this.session.client, this.name)?.limit;
    return stored !== undefined && this.#accepts(stored) && allowsWeight(stored.limit, weight);
  }

  #accepts(stored: StoredLimit): boolean {
    const { limit, onMismatch } = this.#options;
    if (limit === undefined || onMismatch === 'adopt') return true;
    return [stored.declared, stored.limit, ...stored.earlier].includes(limit);
  }

  /** Reads the stored limit. Creates the semaphore if it does not exist and a limit is declared. */
  async #limitFor(weight: number, call: CallOptions): Promise<StoredLimit> {
    const { limit: declared } = this.#options;
    for (;;) {
      const kv = await this.session.client.get(limitKey(this.name), call);
      if (kv !== undefined) {
        const stored = limitIn(kv);
        if (declared !== undefined && !this.#accepts(stored))
          throw new LimitMismatchError(this.name, { declared, stored });
        checkWeight(this.name, weight, stored.limit);
        return stored;
      }
      // Do not create the semaphore for a request that is refused.
      if (declared !== undefined) checkWeight(this.name, weight, declared);
      await this.#create(call);
    }
  }

  /** Stores the declared limit if the semaphore does not exist. */
  async #create(call: CallOptions): Promise<void> {
    const { limit } = this.#options;
    if (limit === undefined) throw new NoLimitError(this.name);
    await declareLimit(this.session.client, this.name, limit, call);
  }

  async #admit(
    entry: QueueEntry,
    weight: number,
    waiting: TurnOptions,
    onFit: () => void,
  ): Promise<void> {
    const { signal } = waiting;
    const { client } = this.session;
    const watch = PermitWatch.open(client, this.name);
    try {
      for (;;) {
        const stored = await waitUntilFits(watch, entry, weight, waiting);
        if (stored !== undefined) {
          onFit();
          if (await this.#markHeld(entry, stored, signal)) return;
        }
        // The entry or the limit has changed. The watch may lag, so ask the store.
        if (await this.#tryAdmit(entry, weight, signal)) return;
      }
    } finally {
      // Under overload, the next waiter can't spare the time to start another watch.
      const overloaded = Contention.of(client).findOverloaded([{ lock: this.#lockId }]);
      watch.release(overloaded?.policy.deadlines.longestMs ?? 0);
    }
  }

  /** Marks the permit as held if it fits beside all older entries, whether or not they are held. */
  async #tryAdmit(entry: QueueEntry, weight: number, signal: AbortSignal): Promise<boolean> {
    const { client } = entry.session;
    const limit = limitKey(this.name);
    const call = { signal, timeoutMs: noDeadline };
    for (;;) {
      const [read, older] = await Promise.all([
        readQueues(client, [], { ...call, also: [entry.key, limit] }),
        countQueue(client, turnRule(entry.rules.prefix), entry.token, call),
      ]);
      const [own, kv] = read.also;
      if (own?.createRevision !== entry.token) throw entryGone(entry.key);
      if (kv === undefined) {
        // The semaphore was deleted during the wait.
        await this.#create(call);
        continue;
      }
      const stored = limitIn(kv);
      checkWeight(this.name, weight, stored.limit);
      if (older.weight + weight > stored.limit) return false;
      if (await this.#markHeld(entry, stored, signal)) return true;
    }
  }

  /**
   * Marks the entry as holding its permit, unless it is gone or the limit has changed. Older
   * entries can only leave, so they need no recheck.
   */
  async #markHeld(entry: QueueEntry, stored: StoredLimit, signal: AbortSignal): Promise<boolean> {
    const { client, leaseId: lease } = entry.session;
    const { succeeded } = await client
      .txn()
      .if(entry.condition, compare.modRevision(limitKey(this.name), '=', stored.modRevision))
      .do(op.put(entry.key, entry.rules.value(true), { lease }))
      .commit({ signal, timeoutMs: noDeadline });
    return succeeded;
  }
}

/**
 * Returns a semaphore's limit, holders and waiters.
 * @throws NoLimitError if the semaphore does not exist.
 */
export async function inspectSemaphore(client: Client, name: string): Promise<SemaphoreState> {
  checkedClient('inspectSemaphore()', client);
  const permits = `${checkedName(name)}/permits/`;
  const { kvs, also } = await readQueues(client, [permits], { also: [limitKey(name)] });
  if (also[0] === undefined) throw new NoLimitError(name);
  const stored = limitIn(also[0]);
  const entries = kvs.filter((kv) => isQueueEntry(kv, permits, kind));
  const shown = (some: readonly KeyValue[]): readonly PermitHolder[] =>
    some.map((kv) => ({ ...holderOf(kv), weight: weightOf([kv]) }));
  const holders = entries.filter(isHeld);
  return {
    limit: stored.limit,
    declared: stored.declared,
    inUse: weightOf(holders),
    holders: shown(holders),
    waiting: shown(entries.filter((kv) => !isHeld(kv))),
  };
}

/**
 * Changes a semaphore's current limit, creating the semaphore if necessary.
 * @throws InvalidError, or any write error.
 */
export function resizeSemaphore(client: Client, name: string, limit: number): Promise<void> {
  checkedClient('resizeSemaphore()', client);
  return resize(client, checkedName(name), limit);
}

/** A permit is granted only if the older entries fit too, so no entry ahead of a holder blocks. */
function turnRule(permits: string): TurnRule & { readonly kind: typeof kind } {
  return { queues: [permits], kind, clearedBy: 'held' };
}

function isHeld(kv: KeyValue): boolean {
  return permitIn(kv).isHeld;
}

function weightOf(kvs: readonly KeyValue[]): number {
  return kvs.reduce((sum, kv) => sum + permitIn(kv).weight, 0);
}
