import type { ErrorCode } from '@lockstep/client/protocol';
import type { Steps } from '../core/base/pausable-work.ts';
import { longCommandsSince } from '../core/cluster/cluster-version.ts';
import type { YieldBudget } from '../core/mvcc/yield-budget.ts';
import type { Entry } from '../core/raft/types.ts';
import type { ApplyResult, Machine } from '../core/state-machine.ts';

export interface ApplyEvents {
  machine(): Machine;
  leads(): boolean;
  /** Called before an entry is applied. */
  starts(entry: Entry): void;
  /** Called after an entry is applied. `result` is undefined if it had no command. */
  applied(entry: Entry, result: ApplyResult | undefined): void;
}

interface RunningCommand {
  readonly entry: Entry;
  readonly pace: YieldBudget;
  readonly steps: Steps<ApplyResult>;
  /** Set when all steps are done. */
  result: ApplyResult | undefined;
}

/**
 * Applies committed entries in order. A long command, such as deleting many keys, runs one step per
 * event loop iteration, and reads in between see the state before it.
 *
 * A linearizable read must include everything that any member has shown to a client. The leader's
 * read index excludes a long command that it is still applying, so a faster follower must withhold
 * the result until it gets a read index that includes the command.
 */
export class ApplyLoop {
  readonly #events: ApplyEvents;
  #entries: Entry[] = [];
  #next = 0;
  #command: RunningCommand | undefined;
  #readIndex = 0;
  #isSuspended = false;
  #onConsistent: ((error: ErrorCode | undefined) => void)[] = [];

  constructor(events: ApplyEvents) {
    this.#events = events;
  }

  /** False while a command or a snapshot is partially applied: the state then has no log index. */
  get isConsistent(): boolean {
    return this.#command === undefined && !this.#isSuspended;
  }

  /** True while a snapshot replaces the state. */
  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  /** True if a paused command can continue in the next iteration. */
  get isPaused(): boolean {
    return this.#command !== undefined && !this.isHeldBack;
  }

  /** True if a finished command is waiting for a read index from the leader. */
  get isHeldBack(): boolean {
    return this.#command?.result !== undefined;
  }

  /**
   * Index of the long command in progress that linearizable reads need not include; 0 if there is
   * none.
   */
  get longIndex(): number {
    const command = this.#command;
    if (command?.pace.isLong !== true) return 0;
    return this.#events.machine().clusterVersion >= longCommandsSince ? command.entry.index : 0;
  }

  /** Calls back as soon as no command is partially applied, which may be immediately. */
  whenConsistent(done: (error: ErrorCode | undefined) => void): void {
    if (this.isConsistent) done(undefined);
    else this.#onConsistent.push(done);
  }

  /** Adds entries after those that wait for the command in progress. */
  add(entries: readonly Entry[]): void {
    if (this.#next === this.#entries.length) {
      this.#entries = [];
      this.#next = 0;
    }
    for (const entry of entries) this.#entries.push(entry);
  }

  /** Called with each read index that a leader has confirmed. It never decreases. */
  confirmed(readIndex: number): void {
    this.#readIndex = Math.max(this.#readIndex, readIndex);
  }

  /**
   * Continues the command in progress, then applies all entries up to the next command that pauses.
   */
  run(): void {
    while (!this.#isSuspended) {
      if (this.#command !== undefined && !this.#continue(this.#command)) return;
      const entry = this.#entries[this.#next];
      if (entry === undefined) return;
      this.#next++;
      this.#start(entry);
    }
  }

  #start(entry: Entry): void {
    this.#events.starts(entry);
    const machine = this.#events.machine();
    machine.reachTerm(entry.term);
    if (entry.kind === 'membership' || entry.payload.length === 0) {
      return this.#events.applied(entry, undefined);
    }
    const pace = machine.pace();
    const steps = machine.applySteps(entry.payload, entry.index, pace);
    this.#command = { entry, pace, steps, result: undefined };
  }

  /**
   * Runs the command's next step. Returns false if it is unfinished, or its result must not be
   * visible yet.
   */
  #continue(command: RunningCommand): boolean {
    if (command.result === undefined) {
      const step = command.steps.next();
      if (!step.done) return false;
      command.result = step.value;
    }
    // A follower withholds a long command's result until a read index includes it (see the class
    // comment).
    if (this.#readIndex < this.longIndex && !this.#events.leads()) return false;
    this.#command = undefined;
    this.#events.machine().store.publish();
    this.#events.applied(command.entry, command.result);
    this.#notifyConsistent(undefined);
    return true;
  }

  /** Discards all entries, which a snapshot covers. Later ones wait for {@link resume}. */
  suspend(): void {
    this.#clear();
    this.#isSuspended = true;
  }

  resume(): void {
    this.#isSuspended = false;
    this.#notifyConsistent(undefined);
  }

  close(): void {
    this.#clear();
    this.#notifyConsistent('server_stopped');
  }

  #clear(): void {
    this.#entries = [];
    this.#next = 0;
    this.#command = undefined;
  }

  #notifyConsistent(error: ErrorCode | undefined): void {
    if (this.#onConsistent.length === 0) return;
    const waiting = this.#onConsistent;
    this.#onConsistent = [];
    for (const done of waiting) done(error);
  }
}
