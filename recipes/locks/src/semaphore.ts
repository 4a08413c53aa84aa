import type { Client, KeyValue, Session } from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { NoLimitError } from './errors.ts';
import { Lock, type Ownership } from './lock.ts';
import { type LockSpec, lockSpecsOf } from './lock-spec.ts';
import { Lockable, type TryOptions } from './lockable.ts';
import { kind, PermitSpec } from './permit-spec.ts';
import { permitIn, permitsPrefix, weightOf } from './permits/permit-queue.ts';
import { limitIn, limitKey, limitRules, resize } from './permits/semaphore-limit.ts';
import {
  blocksIn,
  holderOf,
  type LockHolder,
  type LockOptions,
  lockRules,
} from './queue/holder-info.ts';
import { checkedName, isQueueEntry } from './queue/name.ts';
import { readQueues, withMarks } from './queue/read-queues.ts';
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

  protected override get ownOptionNames(): OptionRules {
    return weightRules;
  }

  override [lockSpecsOf](options: WeightOption = {}): readonly LockSpec[] {
    const weight = options.weight ?? this.#options.weight ?? 1;
    return [new PermitSpec(this.session.client, this.name, weight, this.#options)];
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
}

/**
 * Returns a semaphore's limit, holders and waiters.
 * @throws NoLimitError if the semaphore does not exist.
 */
export async function inspectSemaphore(client: Client, name: string): Promise<SemaphoreState> {
  checkedClient('inspectSemaphore()', client);
  const permits = permitsPrefix(checkedName(name));
  const { kvs, also } = await readQueues(client, withMarks(kind, permits), {
    also: [limitKey(name)],
  });
  if (also[0] === undefined) throw new NoLimitError(name);
  const stored = limitIn(also[0]);
  const entries = kvs.filter((kv) => isQueueEntry(kv, permits, kind));
  const blockOf = blocksIn(kvs);
  const shown = (some: readonly KeyValue[]): readonly PermitHolder[] =>
    some.map((kv) => ({ ...holderOf(kv), ...blockOf(kv.key), weight: weightOf([kv]) }));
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

function isHeld(kv: KeyValue): boolean {
  return permitIn(kv).isHeld;
}
