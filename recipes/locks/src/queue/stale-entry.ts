import { type CallOptions, compare, op, type Session } from '@lockstep/client';
import { invalid, SharedSession } from '@lockstep/client/internal';
import { type HolderOptions, holderOf } from './holder-info.ts';
import { isQueueEntry, type QueueKind } from './name.ts';
import { readQueues } from './read-queues.ts';

/** Selects the queue entries that earlier sessions of a crashed process may have left. */
export interface StaleEntries {
  readonly identity: string;
  readonly prefixes: readonly string[];
  readonly kind: QueueKind;
}

/**
 * Returns undefined if the option `replaceOwn` is not set.
 * @throws InvalidError if `replaceOwn` is set without an identity.
 */
export function staleEntriesOf(
  { identity = '', replaceOwn = false }: HolderOptions,
  kind: QueueKind,
  ...prefixes: readonly string[]
): StaleEntries | undefined {
  if (!replaceOwn) return undefined;
  if (identity !== '') return { identity, prefixes, kind };
  throw invalid('replaceOwn requires an identity');
}

export async function removeStaleEntries(
  session: Session,
  { identity, prefixes, kind }: StaleEntries,
  call: CallOptions,
): Promise<void> {
  for (const prefix of prefixes) {
    const { kvs } = await readQueues(session.client, [prefix], call);
    const ownLeases = [session.leaseId, ...SharedSession.leasesOfLocks(session.client)];
    const stale = kvs
      .filter((kv) => isQueueEntry(kv, prefix, kind))
      .map(holderOf)
      .filter((holder) => holder.identity === identity && !ownLeases.includes(holder.lease));
    for (const { key, token } of stale) {
      const exists = compare.createRevision(key, '=', token);
      await session.client.txn().if(exists).do(op.delete(key)).commit(call);
    }
  }
}
