import { type Client, compare, op, pause } from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  LinkedController,
  type OptionRules,
  processName,
  optionRule as rule,
} from '@lockstep/client/internal';
import { type LockHolder, objectIn } from '../queue/holder-info.ts';
import { watchUntil } from '../queue/read-queues.ts';

export interface FreeOptions {
  /** Who is freeing the lock, as shown in the holder's error. Default: this host and process ID. */
  readonly by?: string | undefined;
  /**
   * Stops waiting for the holder. It has already been notified, but keeps its key until it releases
   * the lock.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called once the holder has been notified, with the time it has left to stop, in milliseconds.
   */
  readonly onTold?: ((waitMs: number) => void) | undefined;
}

/**
 * - `gone`: the holder had already released or lost the lock.
 * - `stopped`: the holder was notified and released the lock.
 * - `removed`: the holder was removed and may still be running.
 */
export type FreeOutcome = 'gone' | 'stopped' | 'removed';

const optionRules: OptionRules<FreeOptions> = {
  by: rule.text,
  signal: rule.signal,
  onTold: rule.function,
};

/**
 * Forcibly releases a lock from the given holder, never from a later one. The holder is notified
 * first, which aborts its `lost` signal. The next waiter gets the lock when the holder releases it,
 * or after the holder's lease TTL. A holder without a `process` cannot be notified and is removed
 * immediately.
 * @param holder as returned by `inspectMutex`, `inspectRwLock` or `inspectSemaphore`.
 * @throws the signal's reason, or any write error.
 */
export async function freeLock(
  client: Client,
  holder: LockHolder,
  options: FreeOptions = {},
): Promise<FreeOutcome> {
  checkedClient('freeLock()', client);
  const { by = processName(), signal, onTold } = checkedOptions('freeLock()', options, optionRules);
  const { key, token, lease } = holder;
  let outcome: FreeOutcome = 'gone';
  if (holder.process !== undefined) {
    const { kv, revision } = await client.modify(
      key,
      (now) =>
        now?.createRevision === token
          ? JSON.stringify({ ...objectIn(now), freedBy: by })
          : undefined,
      { signal },
    );
    if (kv?.createRevision !== token) return 'gone';
    const toldAtMs = client.clock.now();
    const { ttl = 0, grantedTtl = 0 } = (await client.leases.timeToLive(lease, { signal })) ?? {};
    const waitMs = grantedTtl * 1_000;
    onTold?.(waitMs);
    await untilDeleted(client, { key, revision, waitMs, signal });
    // The key's deletion doesn't prove that the holder stopped: it may be frozen, and its lease may
    // have expired.
    const mayHaveExpired =
      grantedTtl > 0 &&
      client.clock.now() - toldAtMs >= ttl * 1_000 &&
      (await client.leases.timeToLive(lease, { signal })) === undefined;
    outcome = mayHaveExpired ? 'removed' : 'stopped';
  }
  const exists = compare.createRevision(key, '=', token);
  const { succeeded } = await client.txn().if(exists).do(op.delete(key)).commit({ signal });
  return succeeded ? 'removed' : outcome;
}

interface NotifiedHolder {
  readonly key: string;
  readonly revision: number;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Resolves when the key is deleted, or the time is over. */
async function untilDeleted(
  client: Client,
  { key, revision, waitMs, signal }: NotifiedHolder,
): Promise<void> {
  const over = new LinkedController(signal).abortAfter(client.clock, waitMs);
  const either = over.signal;
  try {
    const watching = { key, startRevision: revision + 1, noPut: true, signal: either };
    // After a compaction, just wait out the timeout.
    if ((await watchUntil(client, watching, () => true)) === undefined)
      await pause(client.clock, waitMs, either);
  } catch (error) {
    if (!either.aborted) throw error;
  } finally {
    over.unlink();
  }
  signal?.throwIfAborted();
}
