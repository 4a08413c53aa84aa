import type { Client, KeyValue } from '@lockstep/client';
import {
  type OptionRules,
  parseMarkKey,
  processName,
  optionRule as rule,
} from '@lockstep/client/internal';
import type { LockLeaseOptions } from './session-source.ts';

/** Stored in the client's queue entries and returned by `inspect`. */
export interface HolderOptions {
  /** A name for this process, such as its hostname or pod name. */
  readonly identity?: string | undefined;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /**
   * Removes other sessions' queue entries with the same `identity` before joining the queue, so a
   * process that restarts after a crash doesn't have to wait for its old lease to expire. The
   * identity must be unique, because two running processes that share one remove each other's
   * entries. Default: false.
   */
  readonly replaceOwn?: boolean | undefined;
}

export const holderRules: OptionRules<HolderOptions> = {
  identity: rule.text,
  metadata: rule.texts,
  replaceOwn: rule.flag,
};

export interface LockOptions extends HolderOptions, LockLeaseOptions {}

export const lockRules: OptionRules<LockOptions> = {
  ...holderRules,
  ttl: true,
  releaseOnDeath: true,
  keepAlive: true,
};

/** A client that holds a lock or is waiting for it. */
export interface LockHolder {
  readonly key: string;
  /** The fencing token. Clients with smaller tokens are ahead in the queue. */
  readonly token: number;
  readonly lease: string;
  /** The `identity` option; empty for other clients, such as `etcdctl lock`. */
  readonly identity: string;
  readonly metadata: Readonly<Record<string, string>>;
  /**
   * The hostname and process ID. Undefined for third-party clients and for Lockstep 1.0 and
   * earlier.
   */
  readonly process?: string | undefined;
  /**
   * When the client requested the lock, according to its own clock. For a permit that had to wait,
   * this is when it was granted. Undefined for third-party clients and older Lockstep versions.
   */
  readonly since?: Date | undefined;
  /**
   * Present once the client's event loop has been blocked for a minute. `since` is by its own clock.
   * Unless a `maxMs` in that process has yet to run out, the process may hang.
   */
  readonly blocked?: { readonly since: Date; readonly isWithinMaxMs: boolean } | undefined;
  /** Who has asked the holder to stop with `freeLock`, if anyone has. */
  readonly freedBy?: string | undefined;
}

export interface LockQueue {
  readonly holder: LockHolder | undefined;
  /** In queue order. */
  readonly waiting: readonly LockHolder[];
}

interface Description {
  readonly identity: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/** Returns the value of a new queue entry. */
export function holderRecord(
  { identity = '', metadata = {} }: HolderOptions,
  { clock }: Client,
): Description & { readonly process: string; readonly since: number } {
  return { identity, metadata, process: processName(), since: clock.wall() };
}

export function holderOf(kv: KeyValue): LockHolder {
  const fields = objectIn(kv);
  const { process, since } = fields;
  return {
    key: kv.key,
    token: kv.createRevision,
    lease: kv.lease,
    ...descriptionIn(kv),
    ...(typeof process === 'string' ? { process } : {}),
    ...(typeof since === 'number' ? { since: new Date(since) } : {}),
    ...releaseIn(fields),
  };
}

/** Reads the mark with which `freeLock` tells an entry's holder to stop. */
export function releaseIn({
  freedBy,
}: Readonly<Record<string, unknown>>): Pick<LockHolder, 'freedBy'> {
  return typeof freedBy === 'string' ? { freedBy } : {};
}

/** Returns a function that gives the `blocked` field for an entry, from the marks among `kvs`. */
export function blocksIn(kvs: readonly KeyValue[]): (key: string) => Pick<LockHolder, 'blocked'> {
  const blocks = new Map<string, Pick<LockHolder, 'blocked'>>();
  for (const kv of kvs) {
    const mark = parseMarkKey(kv.wireKey);
    if (mark?.type !== 'blocked') continue;
    const { since, isWithinMaxMs } = objectIn(kv);
    if (typeof since !== 'number') continue;
    const blocked = { since: new Date(since), isWithinMaxMs: isWithinMaxMs === true };
    blocks.set(mark.entry, { blocked });
  }
  return (key) => blocks.get(key) ?? {};
}

/**
 * Reads an entry's identity and metadata. Another program may have written it, so missing or
 * invalid fields are returned empty.
 */
function descriptionIn(kv: KeyValue): Description {
  const { identity, metadata } = objectIn(kv);
  const isPlain = typeof metadata === 'object' && metadata !== null && !Array.isArray(metadata);
  return {
    identity: typeof identity === 'string' ? identity : '',
    metadata: isPlain
      ? Object.fromEntries(Object.entries(metadata).map(([name, value]) => [name, String(value)]))
      : {},
  };
}

/** Parses the value of a key. Returns an empty object if the value is not a JSON object. */
export function objectIn({
  wireValue,
}: Pick<KeyValue, 'wireValue'>): Readonly<Record<string, unknown>> {
  if (typeof wireValue !== 'string') return {};
  try {
    const read: unknown = JSON.parse(wireValue);
    return typeof read === 'object' && read !== null ? { ...read } : {};
  } catch {
    return {};
  }
}
