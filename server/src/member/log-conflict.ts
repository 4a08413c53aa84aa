import type { MemberTable } from '../core/cluster/member-table.ts';
import type { Command } from '../core/commands/command.ts';
import type { Conflict } from '../core/raft/state.ts';
import { ReplaceMemberError, replaceAdvice } from '../storage/errors.ts';

/** How long the member keeps running after proposing the corruption alarm, so that it gets sent. */
const lingerTicks = 2;
/** The member waits at most this long for a link to the leader. */
const linkTicksMax = 20;

export interface ConflictContext {
  readonly name: string;
  readonly memberId: string;
  /** The data directory. */
  readonly location: string;
  conflict(): Conflict | undefined;
  members(): MemberTable;
  isLinkedTo(memberId: string): boolean;
  lastIndex(): number;
  propose(command: Command): void;
  /** Ends all watches. */
  stopServing(): void;
  fail(error: Error): void;
}

/**
 * Stops this member if its log and the leader's show that a disk was rolled back. The member may
 * hold the only copy of some writes, so an operator must decide what to do with them.
 */
export class LogConflict {
  readonly #context: ConflictContext;
  #ticks = 0;
  /** The tick at which the member stops. */
  #stopAtTick = linkTicksMax;

  constructor(host: ConflictContext) {
    this.#context = host;
  }

  tick(): void {
    const host = this.#context;
    const conflict = host.conflict();
    if (conflict === undefined) return;
    if (this.#ticks++ === 0) host.stopServing();
    // A member that has only lost entries gets them again after a restart, and needs no alarm.
    if (conflict.type === 'lostEntries') this.#stopAtTick = 0;
    else if (this.#stopAtTick === linkTicksMax && host.isLinkedTo(conflict.leader)) {
      this.#stopAtTick = this.#ticks + lingerTicks;
      host.propose({ type: 'raiseAlarm', memberId: host.memberId, alarm: 'corrupt' });
    }
    if (this.#ticks >= this.#stopAtTick) host.fail(this.#error(conflict));
  }

  #error({ type, leader, index }: Conflict): Error {
    const { name, location } = this.#context;
    const leaderName = this.#context.members().get(leader)?.name ?? leader;
    if (type === 'lostEntries') {
      return new Error(
        `member ${name} has lost log entries that it had acknowledged: its log in ${location} ` +
          `ends at entry ${this.#context.lastIndex()}, but it acknowledged entry ${index} to the ` +
          `leader, ${leaderName}. The disk was rolled back or lost synced writes. Restart the member ` +
          `to fetch the entries from the leader. If it stops again, ${replaceAdvice(name, location)}`,
      );
    }
    return new ReplaceMemberError(
      `the data on member ${name} conflicts with the other members: entry ${index} is committed ` +
        `here, but the leader, ${leaderName}, has a different entry at that index. The other ` +
        'members have lost acknowledged writes, probably because a disk was rolled back, and ' +
        `${location} may hold the only copy. To list these writes, run "lockstep member writes ` +
        `--data-dir ${location} --from ${index}". Then ${replaceAdvice(name, location)}`,
    );
  }
}
