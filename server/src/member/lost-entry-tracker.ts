import type { LostEntries } from '../core/raft/ready.ts';

/** How long `status` keeps reporting a loss. */
const reportForMs = 24 * 60 * 60 * 1000;

/** Tracks members whose disks lost entries that they had acknowledged to this leader. */
export class LostEntryTracker {
  /** Number of losses since the start of this process. */
  count = 0;
  readonly #latest = new Map<string, { readonly lost: LostEntries; readonly atMs: number }>();

  add(lost: LostEntries, atMs: number): void {
    this.count++;
    this.#latest.set(lost.member, { lost, atMs });
  }

  /** Returns a message for each member with a recent loss. */
  problems(nowMs: number, nameOf: (memberId: string) => string): string[] {
    const recent = [...this.#latest.values()].filter(({ atMs }) => nowMs - atMs < reportForMs);
    return recent.map(({ lost }) => lostEntriesMessage(lost, nameOf(lost.member)));
  }
}

export function lostEntriesMessage({ confirmed, present }: LostEntries, name: string): string {
  return (
    `${name} lost log entries ${present + 1} to ${confirmed} after acknowledging ` +
    'them, and they were sent again. Its disk was rolled back or lost synced ' +
    'writes. Check the disk: if this happens on two members, writes can be lost'
  );
}
