import type { Client, KeyValue, Session } from '@lockstep/client';
import { checkedClient, checkedOptions } from '@lockstep/client/internal';
import { HeldLocks } from './holding/held-locks.ts';
import { Lock, type Ownership } from './lock.ts';
import { type LockSpec, lockSpecsOf } from './lock-spec.ts';
import { Lockable } from './lockable.ts';
import {
  blocksIn,
  holderOf,
  holderRecord,
  type LockHolder,
  type LockOptions,
  type LockQueue,
  lockRules,
} from './queue/holder-info.ts';
import { checkedName, isQueueEntry } from './queue/name.ts';
import { waitsBehind } from './queue/queue-rules.ts';
import { conditionsIfFree, readQueues, withMarks } from './queue/read-queues.ts';
import { staleEntriesOf } from './queue/stale-entry.ts';

const kind = 'mutex';

/**
 * A lock with one holder at a time, across any number of processes. Waiters are served in FIFO
 * order, unless the lock is overloaded.
 *
 * A lock cannot stop a holder that ignores `lost` or was paused for longer than its lease. To
 * protect a resource from such a holder, write with `lock.txn()` or send `lock.token` as a fencing
 * token.
 *
 * The name can be any string, so `jobs` and `jobs/` are different locks. A mutex can share its name
 * with another kind of lock, an election or a group. `etcdctl lock` waits in the same queue.
 * @example
 * import { Client, Mutex, op } from 'lockstep';
 *
 * const client = Client.fromEnv();
 * await new Mutex(client, 'nightly').run(async (lock) => {
 *   await lock.txn().do(op.put('report', 'done')).commit();
 * });
 */
export class Mutex extends Lockable {
  readonly name: string;
  readonly #spec: LockSpec;

  /** @throws InvalidError if the name or an option is invalid. */
  constructor(session: Session | Client, name: string, given: LockOptions = {}) {
    super(session, given);
    const { client } = this.session;
    const options = checkedOptions('new Mutex()', given, lockRules);
    this.name = checkedName(name);
    const prefix = `${name}/`;
    const queues = [prefix];
    const blocks = (kv: KeyValue): boolean => isQueueEntry(kv, prefix, kind);
    this.#spec = {
      name,
      lock: `mutex ${name}`,
      stale: staleEntriesOf(options, kind, prefix),
      prefix,
      scope: prefix,
      handsOffEarly: true,
      ...waitsBehind({ queues, kind }),
      value: () => JSON.stringify(holderRecord(options, client)),
      free: (call) => conditionsIfFree(client, queues, blocks, call),
    };
  }

  override [lockSpecsOf](): readonly LockSpec[] {
    return [this.#spec];
  }

  protected override hold(ownership: Ownership): Lock {
    return new Lock(ownership);
  }

  /** Returns the holder and the waiters. */
  inspect(): Promise<LockQueue> {
    return inspectMutex(this.session.client, this.name);
  }
}

/**
 * Returns a mutex's holder and its waiters, in queue order.
 * @throws InvalidError, or any read error.
 */
export async function inspectMutex(client: Client, name: string): Promise<LockQueue> {
  checkedClient('inspectMutex()', client);
  const prefix = `${checkedName(name)}/`;
  const { kvs } = await readQueues(client, withMarks(kind, prefix));
  const entries = kvs.filter((kv) => isQueueEntry(kv, prefix, kind));
  // After an early handoff, the previous holder's entry may still be there.
  const own = HeldLocks.keysOf(client, prefix);
  const first = Math.max(
    0,
    entries.findLastIndex(({ key }) => own.includes(key)),
  );
  const blockOf = blocksIn(kvs);
  const shown = (kv: KeyValue): LockHolder => ({ ...holderOf(kv), ...blockOf(kv.key) });
  const [holder, ...waiting] = entries.slice(first).map(shown);
  return { holder, waiting };
}

/** Returns a mutex's holder. Reads the waiters only if the oldest key is not a queue entry. */
export async function holderOfMutex(client: Client, name: string): Promise<LockHolder | undefined> {
  const prefix = `${name}/`;
  const oldest = { sortTarget: 'create', sortOrder: 'ascend', limit: 1 } as const;
  const [kv] = (await client.range({ prefix }, oldest)).kvs;
  if (kv !== undefined && isQueueEntry(kv, prefix, kind)) return holderOf(kv);
  return (await inspectMutex(client, name)).holder;
}
