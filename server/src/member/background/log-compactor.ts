import type { MemberId } from '@lockstep/client/protocol';
import type { Progress } from '../../core/raft/progress.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { MemberOptions } from '../options.ts';
import type { MemoryUse, Quota } from './quota.ts';

export interface LogCompactorContext {
  readonly options: Pick<MemberOptions, 'retention'>;
  readonly raft: Raft;
  readonly links: { isUp(id: MemberId): boolean };
  readonly quota: Pick<Quota, 'spareBytes'>;
  readonly machine: MemoryUse;
  readonly appliedIndex: number;
}

/** What an entry's objects take in memory, in addition to its encoded size. */
const entryObjectBytes = 256;
/**
 * How much a leader keeps of the entries that all members have. A follower can't tell which those
 * are, and keeps more in case it becomes the leader.
 */
const replicatedBytesMax = 4 * 2 ** 20;

/**
 * Drops old entries from the in-memory log. A follower that needs them gets a snapshot. Compaction
 * waits until a tenth of the limit can be removed, which spreads the cost over many entries.
 */
export class LogCompactor {
  readonly #member: LogCompactorContext;
  readonly #onRestart: (follower: MemberId, logBytes: number) => void;
  /** The followers that are receiving a snapshot, or the entries after one. */
  readonly #recovering = new Set<MemberId>();

  /** @param onRestart called when a follower loses the entries that come after its snapshot. */
  constructor(
    member: LogCompactorContext,
    onRestart: (follower: MemberId, logBytes: number) => void,
  ) {
    this.#member = member;
    this.#onRestart = onRestart;
  }

  snapshotStarted(follower: MemberId): void {
    this.#recovering.add(follower);
  }

  step(): void {
    const { raft, options, appliedIndex } = this.#member;
    const { entries, bytes } = options.retention;
    const recent = appliedIndex - entries + 1;
    if (raft.logBytes > bytes) return this.#shrink(recent);
    this.#forgetRecovered();
    const slack = Math.ceil(entries / 10);
    const isLarge = raft.progress !== undefined && raft.logBytes > replicatedBytesMax;
    if (recent - raft.firstIndex < slack && !isLarge) return;
    let needed = appliedIndex + 1;
    for (const progress of raft.progress?.values() ?? []) {
      const durable = progress.state === 'snapshot' ? progress.snapshotIndex : progress.match;
      needed = Math.min(needed, durable + 1);
    }
    const within = isLarge ? raft.firstIndexWithin(0.9 * replicatedBytesMax, needed) : needed;
    if (within < needed) raft.compact(within - 1);
    const first = Math.min(recent, needed);
    if (first - raft.firstIndex >= slack) raft.compact(first - 1);
  }

  /**
   * Keeps nine tenths of the byte limit, however few entries that is, and what connected followers
   * need while there is memory for it.
   */
  #shrink(recent: number): void {
    const { raft, options, links } = this.#member;
    const followers = [...(raft.progress?.values() ?? [])].filter(
      (progress) => links.isUp(progress.member) && firstNeeded(progress) >= raft.firstIndex,
    );
    const needed = this.#isAffordable() ? Math.min(...followers.map(firstNeeded)) : Infinity;
    const { logBytes } = raft;
    const within = raft.firstIndexWithin(0.9 * options.retention.bytes, needed);
    raft.compact(Math.min(needed, Math.max(recent, within)) - 1);
    for (const progress of followers) {
      if (firstNeeded(progress) < raft.firstIndex && this.#recovering.delete(progress.member))
        this.#onRestart(progress.member, logBytes);
    }
  }

  /**
   * Returns true if the log beyond its limit fits in the spare memory, and is smaller than the
   * snapshot that would replace it.
   */
  #isAffordable(): boolean {
    const { raft, options, quota, machine } = this.#member;
    const extraBytes = raft.logBytes - options.retention.bytes;
    const extraEntries = ((raft.lastIndex - raft.firstIndex) * extraBytes) / raft.logBytes;
    return (
      extraBytes <= machine.stateBytes &&
      extraBytes + extraEntries * entryObjectBytes <= quota.spareBytes(machine)
    );
  }

  #forgetRecovered(): void {
    if (this.#recovering.size === 0) return;
    const { raft } = this.#member;
    for (const id of this.#recovering) {
      const match = raft.progress?.get(id)?.match ?? Infinity;
      if (match >= raft.committed) this.#recovering.delete(id);
    }
  }
}

function firstNeeded({ state, snapshotIndex, match, next }: Progress): number {
  if (state === 'snapshot') return snapshotIndex + 1;
  return state === 'probe' ? next : match + 1;
}
