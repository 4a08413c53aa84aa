import { type Client, compare, type KeyValue, op, type Session } from '@lockstep/client';
import { checkedClient, checkedOptions } from '@lockstep/client/internal';
import { LockLostError } from './errors.ts';
import { Lock, type Ownership } from './lock.ts';
import { type LockSpec, lockSpecsOf } from './lock-spec.ts';
import { Lockable } from './lockable.ts';
import {
  blocksIn,
  holderOf,
  holderRecord,
  type LockHolder,
  type LockOptions,
  lockRules,
  objectIn,
} from './queue/holder-info.ts';
import { checkedName, isQueueEntry } from './queue/name.ts';
import { abandon } from './queue/queue-entry.ts';
import { waitsBehind } from './queue/queue-rules.ts';
import { conditionsIfFree, readQueues, withMarks } from './queue/read-queues.ts';
import { sessionSource } from './queue/session-source.ts';
import { staleEntriesOf } from './queue/stale-entry.ts';

export interface RwLockHolder extends LockHolder {
  readonly mode: 'read' | 'write';
}

export interface RwLockQueue {
  /** One writer, or any number of readers. */
  readonly holders: readonly RwLockHolder[];
  /** In queue order. */
  readonly waiting: readonly RwLockHolder[];
}

const kind = 'rwlock';

/**
 * A read-write lock, held by either many readers or one writer at a time. Waiters are served in
 * FIFO order: a reader waits for any writers ahead of it in the queue, so neither readers nor
 * writers can starve.
 *
 * Readers' tokens cannot be used for fencing, because several are valid at the same time, but their
 * `txn()` still works.
 * @example
 * import { Client, RwLock } from 'lockstep';
 *
 * const client = Client.fromEnv();
 * const catalog = new RwLock(client, 'catalog');
 * await catalog.read.run(() => console.log('shared with other readers'));
 * await catalog.write.run(() => console.log('exclusive'));
 */
export class RwLock {
  readonly name: string;
  readonly read: ReadLocks;
  readonly write: WriteLocks;
  readonly #client: Client;

  /** @throws InvalidError if the name or an option is invalid. */
  constructor(session: Session | Client, name: string, given: LockOptions = {}) {
    const options = checkedOptions('new RwLock()', given, lockRules);
    this.name = checkedName(name);
    this.#client = sessionSource(session).client;
    this.read = new ReadLocks(session, name, options);
    this.write = new WriteLocks(session, name, options);
  }

  inspect(): Promise<RwLockQueue> {
    return inspectRwLock(this.#client, this.name);
  }
}

/**
 * Returns the holders and waiters of a read-write lock.
 * @throws InvalidError, or any read error.
 */
export async function inspectRwLock(client: Client, name: string): Promise<RwLockQueue> {
  checkedClient('inspectRwLock()', client);
  const { reads, writes } = prefixesOf(checkedName(name));
  const { kvs } = await readQueues(client, withMarks(kind, reads, writes));
  const blockOf = blocksIn(kvs);
  const all = kvs.flatMap((kv): readonly RwLockHolder[] => {
    const isWrite = isQueueEntry(kv, writes, kind);
    if (!isWrite && !isQueueEntry(kv, reads, kind)) return [];
    const mode = isWrite && !isDowngraded(kv) ? 'write' : 'read';
    return [{ ...holderOf(kv), ...blockOf(kv.key), mode }];
  });
  const firstWrite = all.findIndex(({ mode }) => mode === 'write');
  const held = firstWrite === 0 ? 1 : firstWrite === -1 ? all.length : firstWrite;
  return { holders: all.slice(0, held), waiting: all.slice(held) };
}

export class ReadLocks extends Lockable {
  readonly name: string;
  readonly #spec: LockSpec;

  /** @internal Use {@link RwLock}. */
  constructor(session: Session | Client, name: string, options: LockOptions) {
    super(session, options);
    const { client } = this.session;
    this.name = name;
    const { reads, writes } = prefixesOf(name);
    const blocks = (kv: KeyValue): boolean => isQueueEntry(kv, writes, kind) && !isDowngraded(kv);
    this.#spec = {
      name,
      lock: `rwlock ${name}`,
      stale: staleEntriesOf(options, kind, reads, writes),
      prefix: reads,
      scope: writes,
      // A downgraded writer unblocks readers. It held the lock, so there are no older writers.
      ...waitsBehind({ queues: [writes], kind, clearedBy: downgradedField }),
      value: () => JSON.stringify(holderRecord(options, client)),
      free: (call) => conditionsIfFree(client, [writes], blocks, call),
    };
  }

  override [lockSpecsOf](): readonly LockSpec[] {
    return [this.#spec];
  }

  protected override hold(ownership: Ownership): Lock {
    return new Lock(ownership);
  }
}

export class WriteLocks extends Lockable<WriteLock> {
  readonly name: string;
  readonly #spec: LockSpec;
  readonly #options: LockOptions;

  /** @internal Use {@link RwLock}. */
  constructor(session: Session | Client, name: string, options: LockOptions) {
    super(session, options);
    const { client } = this.session;
    this.name = name;
    this.#options = options;
    const { all, reads, writes } = prefixesOf(name);
    const isOfThisLock = (kv: KeyValue): boolean =>
      isQueueEntry(kv, reads, kind) || isQueueEntry(kv, writes, kind);
    this.#spec = {
      name,
      lock: `rwlock ${name}`,
      stale: staleEntriesOf(options, kind, reads, writes),
      prefix: writes,
      scope: all,
      ...waitsBehind({ queues: [reads, writes], kind }),
      value: () => JSON.stringify(holderRecord(options, client)),
      free: (call) => conditionsIfFree(client, [reads, writes], isOfThisLock, call),
      // Compare the modRevision, so that the condition fails once `downgrade` rewrites the key.
      guard: ({ key, token }) => compare.modRevision(key, '=', token),
    };
  }

  override [lockSpecsOf](): readonly LockSpec[] {
    return [this.#spec];
  }

  protected override hold(ownership: Ownership): WriteLock {
    return new WriteLock(ownership, this.#options);
  }
}

export class WriteLock extends Lock {
  readonly #ownership: Ownership;
  readonly #options: LockOptions;
  #downgraded: Lock | undefined;

  /** @internal Use `rwLock.write.acquire`. */
  constructor(ownership: Ownership, options: LockOptions) {
    super(ownership);
    this.#ownership = ownership;
    this.#options = options;
    this.downgrade = this.downgrade.bind(this);
  }

  /**
   * Converts this write lock to a read lock without releasing it in between, and admits the readers
   * that are next in the queue. Afterward, use and release the returned lock, because this one
   * counts as lost.
   * @throws LockLostError if the lock is lost.
   * @throws any write error, in which case the lock is released.
   */
  downgrade(): Promise<Lock> {
    const downgrading = this.#downgrade();
    // Make a closing client wait. Neither lock counts as held during the downgrade, so it would
    // otherwise revoke the lease.
    this.session.waitUntil(downgrading);
    return downgrading;
  }

  async #downgrade(): Promise<Lock> {
    const { session, places } = this.#ownership;
    this.assertHeld();
    // Readers may be admitted before the response arrives, so mark this lock as lost first.
    this.surrender('the lock was downgraded; use the lock that downgrade() returned');
    const described = holderRecord(this.#options, session.client);
    const value = JSON.stringify({ ...described, [downgradedField]: true });
    try {
      const { succeeded } = await session.client
        .txn()
        .if(...this.conditions)
        .do(op.put(this.key, value, { lease: session.leaseId }))
        .commit();
      if (!succeeded) throw new LockLostError('cannot downgrade the lock because it was lost');
    } catch (error) {
      this.renewal?.end();
      abandon(places);
      throw error;
    }
    const guards = places.map(({ condition }) => condition);
    this.#downgraded = new Lock({ session, places, guards, renewal: this.renewal });
    this.passTaskTo(this.#downgraded);
    return this.#downgraded;
  }

  override get current(): Lock {
    return this.#downgraded ?? this;
  }
}

interface Prefixes {
  readonly all: string;
  readonly reads: string;
  readonly writes: string;
}

function prefixesOf(name: string): Prefixes {
  return { all: `${name}/`, reads: `${name}/read/`, writes: `${name}/write/` };
}

const downgradedField = 'downgraded';

function isDowngraded(kv: KeyValue): boolean {
  return objectIn(kv)[downgradedField] === true;
}
