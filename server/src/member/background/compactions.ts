import { archiveSince } from '../../core/cluster/cluster-version.ts';
import type { Command } from '../../core/commands/command.ts';
import type { Machine } from '../../core/machine.ts';
import type { MemberOptions } from '../options.ts';
import type { Outcome } from '../proposals.ts';
import { AutoCompaction } from './auto-compaction.ts';

type CompactionOptions = Pick<MemberOptions, 'autoCompaction' | 'quotaBytes' | 'archiveBytes'>;

export interface CompactionEvents {
  machine(): Machine;
  leads(): boolean;
  propose(command: Command, done: (outcome: Outcome) => void): void;
}

/** Archiving this many events delays writes by a few milliseconds. */
const stepsMin = 2_000;

/** Proposes the commands of automatic compactions one after the other, and keeps the archive within its limit. */
export class Compactions {
  readonly #options: CompactionOptions;
  readonly #events: CompactionEvents;
  readonly #schedule: AutoCompaction;
  /** The revision at which the store should be compacted. */
  #target = 0;
  #isProposed = false;

  constructor(options: CompactionOptions, events: CompactionEvents) {
    this.#options = options;
    this.#events = events;
    this.#schedule = new AutoCompaction(options.autoCompaction);
  }

  /** What the existing keys leave of the quota. History may take half of it, of which the archive may take half. */
  get #roomBytes(): number {
    return Math.max(0, this.#options.quotaBytes - this.#events.machine().store.liveBytes);
  }

  tick(): void {
    const { store, archive } = this.#events.machine();
    const due = this.#schedule.tick({
      revision: store.revision,
      compactRevision: store.compactRevision,
      historyBytes: store.stateBytes - store.liveBytes,
      historyBytesMax: this.#roomBytes / 2 - Math.min(archive.bytes, this.#roomBytes / 4),
    });
    this.#target = this.#events.leads() ? Math.max(this.#target, due ?? 0) : 0;
    this.#proposeNext(0);
  }

  /** @param written the events since the last command. The next one archives more, or it would never catch up. */
  #proposeNext(written: number): void {
    const command = this.#isProposed ? undefined : this.#command(stepsMin + 2 * written);
    if (command === undefined) return;
    const { events } = this.#events.machine().store;
    const before = events.length;
    this.#isProposed = true;
    this.#events.propose(command, (outcome) => {
      this.#isProposed = false;
      // The next tick repeats a failed proposal.
      if (outcome.ok && outcome.reply.type === 'done') this.#proposeNext(events.length - before);
    });
  }

  #command(stepsMax: number): Command | undefined {
    if (!this.#events.leads()) return undefined;
    const { store, archive, clusterVersion } = this.#events.machine();
    const { archiveBytes } = this.#options;
    const bytesMax = Math.min(archiveBytes, Math.floor(this.#roomBytes / 4));
    const revision = this.#target;
    const isDue = revision > store.compactRevision;
    if (isDue && (bytesMax === 0 || clusterVersion < archiveSince)) {
      return { type: 'compact', revision };
    }
    if (!isDue && !archive.exceeds(bytesMax)) return undefined;
    return { type: 'archive', revision, stepsMax, bytesMax };
  }
}
