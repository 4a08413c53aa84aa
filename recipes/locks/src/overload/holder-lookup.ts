/** Small reads that show why an entry is still waiting. */
import { type KeyValue, type Operation, op, type RangeOptions } from '@lockstep/client';
import { marksPrefix } from '@lockstep/client/internal';
import type { LockSpec } from '../lock-spec.ts';
import { permitIn } from '../permits/permit-queue.ts';
import { holderOf, type LockHolder } from '../queue/holder-info.ts';
import { queueOfEntry } from '../queue/name.ts';
import type { QueueEntry } from '../queue/queue-entry.ts';

export type KeyRead = Operation<readonly KeyValue[]>;

const marksMax = 64;

/**
 * Returns a read of the keys older than an entry. It fetches a few, because unrelated keys may be
 * stored below a lock's name.
 */
function olderKeys(prefix: string, entry: QueueEntry | undefined, order: RangeOptions): KeyRead {
  const older = {
    maxCreateRevision: entry && entry.token - 1,
    sortTarget: 'create',
    limit: 4,
  } as const;
  return op.range({ prefix }, { ...older, ...order }).map(({ kvs }) => kvs);
}

export function oldestKeys(
  { kind, name, scope }: LockSpec,
  entry: QueueEntry | undefined,
): KeyRead {
  // Search both queues of a read-write lock. A reader waits only for writers, but they may be
  // waiting for another reader.
  return olderKeys(kind === 'rwlock' ? `${name}/` : scope, entry, { sortOrder: 'ascend' });
}

export function nearestKeys({ scope }: LockSpec, entry: QueueEntry): KeyRead {
  return olderKeys(scope, entry, { sortOrder: 'descend', keysOnly: true });
}

/** Returns the oldest holder's entry, if it is among the {@link oldestKeys}. */
export function holderAmong(
  { name, kind }: LockSpec,
  oldest: readonly KeyValue[],
): KeyValue | undefined {
  const kv = oldest.find((one) => {
    const queue = queueOfEntry(one);
    return queue?.name === name && (queue.kind ?? 'mutex') === kind;
  });
  return kv === undefined || (kind === 'semaphore' && !permitIn(kv).isHeld) ? undefined : kv;
}

/** Returns reads of the marks that say which of a lock's holders are blocked. */
export function blockMarks({ kind, name, scope }: LockSpec): readonly KeyRead[] {
  const queues = kind === 'rwlock' ? [`${name}/read/`, `${name}/write/`] : [scope];
  return queues.map((queue) =>
    op
      .range({ prefix: marksPrefix('blocked', queue, kind ?? 'mutex') }, { limit: marksMax })
      .map(({ kvs }) => kvs),
  );
}

export function describeHolder(
  { name, kind }: LockSpec,
  kv: KeyValue,
  { blocked }: Pick<LockHolder, 'blocked'>,
  wallMs: number,
): string {
  const isPermit = kind === 'semaphore';
  const { identity, process, lease, since } = holderOf(kv);
  const details = [...(identity && process ? [JSON.stringify(process)] : []), `lease ${lease}`];
  const who = identity || process ? JSON.stringify(identity || process) : 'another program';
  const heldMs = wallMs - (since?.getTime() ?? Infinity);
  // Only a permit records when it was granted. Other entries record when they were requested.
  const duration = heldMs >= 0 ? ` for ${isPermit ? '' : 'up to '}${formatDuration(heldMs)}` : '';
  const held = `${isPermit ? 'a permit of ' : ''}${JSON.stringify(name)}`;
  const blockedMs = blocked && Math.max(0, wallMs - blocked.since.getTime());
  const block =
    blockedMs === undefined
      ? ''
      : `, and its event loop had been blocked for ${formatDuration(blockedMs)}`;
  return `${who} (${details.join(', ')}) had held ${held}${duration}${block}`;
}

function formatDuration(ms: number): string {
  return ms < 1_000 ? `${Math.ceil(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}
