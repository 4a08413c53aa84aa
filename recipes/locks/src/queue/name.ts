/**
 * Builds and parses the keys of lock and election queue entries. This is also a separate entry
 * point, so that the console can recognize queues without loading the lock code.
 */
import type { KeyValue, LeaseId } from '@lockstep/client';
import {
  invalid,
  isQueueKeyOf,
  kindInQueueKey,
  leaseInHex,
  parseMarkKey,
} from '@lockstep/client/internal';
import { nanoid } from 'nanoid';

export const noLease = '0';
/** The maximum name length in UTF-16 code units, far below the limit for keys. */
const nameMax = 1_024;

/** @throws InvalidError if the name of a lock is invalid. */
export function checkedName(name: string): string {
  const fault =
    typeof name !== 'string'
      ? 'is not a string'
      : name === ''
        ? 'is empty'
        : /\p{Surrogate}/u.test(name)
          ? 'is not valid Unicode: it contains an unpaired surrogate'
          : name.length > nameMax
            ? `is longer than ${nameMax} characters`
            : undefined;
  if (fault === undefined) return name;
  const shown =
    typeof name === 'string' && name.length > nameMax ? `${name.slice(0, 40)}...` : name;
  throw invalid(`the name ${JSON.stringify(shown)} ${fault}`);
}

/**
 * The kind of lock or election that a queue entry belongs to. Entries created by Lockstep 0.1.0 or
 * `etcdctl lock` have no kind.
 */
export type QueueKind = 'mutex' | 'rwlock' | 'semaphore' | 'election' | 'job';

/**
 * The random prefix of this process's entry IDs. Created lazily, because Cloudflare Workers can't
 * generate random bytes during module loading.
 */
let idStart: string | undefined;
let entries = 0;

/**
 * Returns the last part of the key of a new queue entry: `<lease in hex>.<kind>-<id>`. The ids of a
 * process increase, so that a member keeps the keys of released locks next to each other in its
 * index.
 */
export function newEntryId(lease: LeaseId, kind: QueueKind | undefined): string {
  idStart ??= nanoid(13);
  const id = idStart + (entries++).toString(36).padStart(8, '0');
  return `${leaseInHex(lease)}.${kind === undefined ? '' : `${kind}-`}${id}`;
}

/**
 * Returns whether a key is an entry of the queue with this prefix. Keys without a lease are not
 * entries, and neither are the entries of locks with longer names, such as `jobs/nightly` for the
 * lock `jobs`.
 * @param kind ignores entries of other kinds, and keys that no queue has created, such as the
 * members of a group.
 */
export function isQueueEntry(kv: KeyValue, prefix: string, kind?: QueueKind): boolean {
  const { wireKey, lease, version } = kv;
  // Skip the lease checks for a delete event (version 0), which carries no lease.
  const isDeleted = version === 0;
  if (typeof wireKey !== 'string' || !wireKey.startsWith(prefix)) return false;
  if (wireKey.includes('/', prefix.length) || (lease === noLease && !isDeleted)) return false;
  if (kind === undefined) return true;
  const last = wireKey.slice(prefix.length);
  const marked = kindInQueueKey(last);
  return (isDeleted || isQueueKeyOf(lease, last)) && (marked === undefined || marked === kind);
}

/** An election's records are stored under its name plus this suffix. */
export const recordsSuffix = '.candidates';

/** The name suffixes under which some kinds store their entries. */
const queueSuffixes: readonly { readonly end: string; readonly kinds: readonly string[] }[] = [
  { end: '/permits', kinds: ['semaphore'] },
  { end: '/read', kinds: ['rwlock'] },
  { end: '/write', kinds: ['rwlock'] },
  { end: recordsSuffix, kinds: ['election', 'job'] },
];

export interface QueueId {
  readonly name: string;
  /**
   * A {@link QueueKind}. Undefined for a mutex of version 0.1.0, and for locks and elections of
   * other programs, such as `etcdctl`.
   */
  readonly kind: string | undefined;
}

/**
 * Returns the lock or election that a key belongs to, or undefined if it is not a queue entry.
 * Ignores the value.
 */
export function queueOfEntry({
  wireKey,
  lease,
}: Pick<KeyValue, 'wireKey' | 'lease'>): QueueId | undefined {
  if (typeof wireKey !== 'string' || lease === noLease) return undefined;
  const end = wireKey.lastIndexOf('/');
  const last = wireKey.slice(end + 1);
  if (end <= 0 || !isQueueKeyOf(lease, last) || parseMarkKey(wireKey)) return undefined;
  const path = wireKey.slice(0, end);
  const kind = kindInQueueKey(last);
  const branch = queueSuffixes.find(
    (one) => path.endsWith(one.end) && (kind === undefined || one.kinds.includes(kind)),
  );
  if (branch === undefined) return { name: path, kind };
  return { name: path.slice(0, -branch.end.length), kind: kind ?? branch.kinds[0] };
}
