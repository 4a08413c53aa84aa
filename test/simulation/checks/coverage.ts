import type { MemberEventName } from '../../../server/src/member/log-events.ts';
import { type CrashPoint, crashPoints } from '../faults/crash-points.ts';

/** Situations that a swarm of seeds must reach; a swarm that misses one has not tested it. */
export const mustReach = [
  'leader elected',
  'leader crashed',
  'follower crashed',
  'restarted from disk',
  'torn log tail cut off',
  'network partition',
  'one-way partition',
  'frame lost',
  'process paused',
  'leadership transferred',
  'snapshot sent',
  'snapshot installed',
  'snapshot saved to disk',
  'learner added',
  'learner promoted',
  'joint membership entered',
  'joint membership left',
  'member removed',
  'proposal forwarded',
  'proposal made again after a leader change',
  'put acknowledged',
  'delete acknowledged',
  'linearizable read answered by a follower',
  'read while a command was partially applied',
  'result held back until the leader had applied the command',
  'watch resumed on another member',
  'watch caught up from the log',
  'call failed without a leader',
  'transaction succeeded',
  'transaction comparison failed',
  'transfer in a transaction',
  'lease granted',
  'lease renewed',
  'lease expired',
  'lease expired with its keys',
  'lease revoked',
  'compaction requested',
  'automatic compaction',
  'memory swept',
  'repeated mutation got its first answer',
  'mutation with an evicted reply refused',
  'watch canceled by a compaction',
  'watch got progress',
  'hash check started',
  'hash reported',
  'nospace alarm raised',
  'nospace alarm cleared',
  'write refused by a nospace alarm',
  'power cut of all members',
  'paused leader replaced',
  'resumed member requested no votes',
  'key detached from its lease',
  'answer lost on its way to the client',
  'call with an unknown outcome',
  'mutation retried until it was answered',
  'serializable read',
  'read of a compacted revision refused',
  'unacknowledged write took effect',
  'operation checked against the order of writes',
  'watch event checked against the order of writes',
  'links delayed and released in another order',
  'sync failed',
  'disk full',
  'log damaged',
  'snapshot damaged',
  'member refused its damaged disk',
  'disk lost',
  'disk set back',
  'leader sent entries again that a disk had lost',
  'member with an empty disk refused',
  'member replaced',
  'entry of an old term replicated and replaced',
  'joint change replicated to half of its voters',
  'read index reply delivered again',
  'halves of two snapshots delivered',
  'whole snapshot delivered again',
  ...crashPoints.map((point) => `crashed ${point}` as const),
] as const;

export type Reached = (typeof mustReach)[number];

export class Coverage {
  readonly #counts = new Map<Reached, number>();

  reach(what: Reached, times = 1): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + times);
  }

  reachCut(point: CrashPoint): void {
    this.reach(`crashed ${point}`);
  }

  reachByEvent(event: MemberEventName): void {
    if (event === 'snapshot_sent') this.reach('snapshot sent');
    if (event === 'snapshot_installed') this.reach('snapshot installed');
    if (event === 'snapshot_saved') this.reach('snapshot saved to disk');
    if (event === 'entries_lost') this.reach('leader sent entries again that a disk had lost');
    if (event === 'proposed_again') this.reach('proposal made again after a leader change');
  }

  countOf(what: Reached): number {
    return this.#counts.get(what) ?? 0;
  }

  add(other: Coverage): void {
    for (const [what, times] of other.#counts) this.reach(what, times);
  }

  get missing(): Reached[] {
    return mustReach.filter((what) => !this.#counts.has(what));
  }

  table(): string {
    return mustReach
      .map((what) => `${String(this.#counts.get(what) ?? 0).padStart(9)}  ${what}`)
      .join('\n');
  }
}
