import type { Raft } from '../../core/raft/raft.ts';
import type { ApplyLoop } from '../apply-loop.ts';
import type { LinearizableReads } from '../linearizable-reads.ts';
import type { MemberOptions } from '../options.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';

export interface ReadProbeContext {
  readonly options: MemberOptions;
  readonly raft: Raft;
  readonly reads: LinearizableReads;
  readonly applyLoop: ApplyLoop;
  readonly snapshots: Snapshots;
  readonly appliedIndex: number;
}

/**
 * Finds out whether the member is too far behind to serve, by making a linearizable read of its own
 * once per election timeout. The cause doesn't matter: a snapshot, a long log, a slow link and a
 * slow CPU all delay that read just as they delay a client's.
 */
export class ReadProbe {
  readonly #member: ReadProbeContext;
  #tick = 0;
  #isPending = false;
  #nextAt = 0;
  /** When the member began to wait for a successful read; undefined if the last one succeeded. */
  #waitingSince: number | undefined;
  #term = 0;
  #position = 0;
  #progressAt = 0;
  #snapshotProgress = 0;
  /** Whether a read has succeeded in time since the member started, or last received a snapshot. */
  #hasCaughtUp = false;

  constructor(member: ReadProbeContext) {
    this.#member = member;
  }

  /** True if the read has waited for two election timeouts while data kept arriving. */
  get isCatchingUp(): boolean {
    return this.#waitedTicks >= 2 * this.#member.options.raft.electionTicks && this.#isProgressing;
  }

  /** True if the member is catching up on what it missed, rather than falling behind under load. */
  get isRecovering(): boolean {
    return !this.#hasCaughtUp && this.isCatchingUp && this.#member.raft.role !== 'leader';
  }

  /** True if the read has waited as long as a client's would, despite a responsive leader. */
  get isStuck(): boolean {
    return this.#waitedTicks >= this.#member.options.callTicks;
  }

  get #waitedTicks(): number {
    return this.#tick - (this.#waitingSince ?? this.#tick);
  }

  /** Ignores the data that was already on its way when the wait began. */
  get #isProgressing(): boolean {
    const { callTicks, raft } = this.#member.options;
    const sinceProgress = this.#tick - this.#progressAt;
    return sinceProgress < callTicks && sinceProgress + raft.electionTicks <= this.#waitedTicks;
  }

  /** @param isLeaderResponsive whether the member has a leader that answers its pings. */
  tick(isLeaderResponsive: boolean): void {
    const { raft, applyLoop, snapshots, appliedIndex } = this.#member;
    this.#tick++;
    const position = appliedIndex + snapshots.receiver.progress;
    if (position !== this.#position || applyLoop.isPaused) this.#progressAt = this.#tick;
    this.#position = position;
    if (snapshots.receiver.progress !== this.#snapshotProgress) this.#hasCaughtUp = false;
    this.#snapshotProgress = snapshots.receiver.progress;
    // Waiting for a leader is a different problem. A transfer may crowd out its heartbeats, though.
    const awaitsLeader = raft.term !== this.#term || !(isLeaderResponsive || this.#isProgressing);
    if (awaitsLeader && this.#waitingSince !== undefined) this.#waitingSince = this.#tick;
    this.#term = raft.term;
    if (isLeaderResponsive && !this.#isPending && this.#tick >= this.#nextAt) this.#read();
  }

  #read(): void {
    const { reads, options } = this.#member;
    this.#isPending = true;
    const startedAt = this.#tick;
    this.#waitingSince ??= startedAt;
    reads.add(Number.POSITIVE_INFINITY, () => {
      this.#isPending = false;
      // A member that stays behind must not look healthy between two slow reads.
      const { electionTicks } = options.raft;
      if (this.isCatchingUp && this.#tick - startedAt >= electionTicks) return;
      this.#hasCaughtUp = true;
      this.#waitingSince = undefined;
      this.#nextAt = this.#tick + electionTicks;
    });
  }
}
