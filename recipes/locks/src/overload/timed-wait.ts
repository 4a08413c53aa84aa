import type { Client } from '@lockstep/client';
import type { LockSpec } from '../lock-spec.ts';
import type { QueueEntry } from '../queue/queue-entry.ts';
import type { WaitDeadline } from '../waiting/wait-deadline.ts';
import { Contention } from './contention.ts';
import type { LoadShedder } from './load-shedding.ts';
import { abandonAndSample, type Blocker, lookUpHolder } from './queue-sampling.ts';

/** How long before the timeout the holder is looked up, so that the error needn't wait for it. */
const lookupLeadMs = 250;

interface TimedRequest {
  readonly client: Client;
  readonly specs: readonly LockSpec[];
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number | undefined;
}

/**
 * Handles the last moments of a lock request that can give up, through `timeoutMs` or a signal: it
 * finds out who holds the lock, and leaves early if the lock is collapsing (see `load-shedding.ts`).
 */
export class TimedWait {
  readonly #shed: (returnsAt: number) => void;
  #wasShed = false;
  readonly #client: Client;
  readonly #specs: readonly LockSpec[];
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  readonly #beganAt: number;
  readonly #contention: Contention;
  readonly #timers: (() => void)[] = [];
  #deadline: WaitDeadline | undefined;
  #admittedAfterMs = 0;
  #entries: readonly QueueEntry[] = [];
  /** The entries that are no longer blocked, in the order they were unblocked. */
  #unblocked: QueueEntry[] = [];

  constructor(
    { client, specs, signal, timeoutMs = Infinity }: TimedRequest,
    beganAt: number,
    shed: (returnsAt: number) => void,
  ) {
    this.#shed = shed;
    this.#client = client;
    this.#specs = specs;
    this.#signal = signal;
    this.#timeoutMs = timeoutMs;
    this.#beganAt = beganAt;
    this.#contention = Contention.of(client);
  }

  /** Notes that the request waits inside the process until it is {@link admitted}. */
  heldBack(deadline: WaitDeadline): void {
    this.#admittedAfterMs = Infinity;
    this.queued(deadline, []);
  }

  admitted(): void {
    this.#admittedAfterMs = this.#client.clock.now() - this.#beganAt;
  }

  /**
   * Notes that the request is waiting, and schedules the holder lookup and load shedding.
   * @param entries one for each lock.
   */
  queued(deadline: WaitDeadline, entries: readonly QueueEntry[]): void {
    this.#entries = entries;
    this.#unblocked = [];
    if (this.#deadline === deadline) return;
    this.#deadline = deadline;
    this.#scheduleAt(shortlyBefore(this.#timeoutMs), () => {
      const blocker = this.#blocker();
      if (blocker !== undefined) lookUpHolder(blocker, this.#beganAt, deadline.signal);
    });
    if (!this.#wasShed) this.#planShedding();
  }

  unblocked(entry: QueueEntry): void {
    this.#unblocked.push(entry);
  }

  stop(): void {
    this.#admittedAfterMs = 0;
    for (const cancel of this.#timers.splice(0)) cancel();
  }

  /** Describes a holder that was seen during this wait. */
  holder(): string | undefined {
    const blocker = this.#blocker();
    return (blocker ? [blocker.spec] : this.#specs)
      .map((spec) => this.#contention.find(spec)?.holder)
      .find((holder) => holder !== undefined && holder.at > this.#beganAt)?.text;
  }

  /** Leaves the queues in the background. */
  abandon(): void {
    const blocker = this.#blocker();
    if (blocker === undefined) return;
    const waitedMs = this.#client.clock.now() - this.#beganAt;
    if (this.#signal?.aborted) this.#contention.track(blocker.spec).shedding.recordAbort(waitedMs);
    abandonAndSample(this.#entries, blocker);
  }

  #planShedding(): void {
    const signal = this.#signal;
    const known = this.#contention.sheddings(this.#specs);
    const aborts = signal === undefined ? [] : known.map((one) => one.predictAbortMs(signal));
    const limitMs = Math.min(this.#timeoutMs, ...aborts);
    const windowMs = Math.max(0, ...known.map((one) => one.windowMs));
    // Decide late, because the collapse may begin during this wait.
    this.#scheduleAt(shortlyBefore(limitMs, windowMs), () => {
      const shedding = this.#contention.activeShedding(this.#specs);
      if (shedding !== undefined) this.#shedBefore(limitMs, shedding);
    });
  }

  #shedBefore(limitMs: number, shedding: LoadShedder): void {
    const windowMs = Math.min(shedding.windowMs, limitMs / 2);
    const endsAt = this.#beganAt + limitMs;
    const leave = (): void => {
      if (this.#entries.length > 0 && this.#firstBlocked() === undefined) return;
      this.#wasShed = true;
      this.#shed(limitMs < this.#timeoutMs ? endsAt + shedding.windowMs : Infinity);
    };
    this.#scheduleAt(limitMs - windowMs, () => {
      if (this.#admittedAfterMs === Infinity) return leave();
      // Don't shed a waiter that was held back in the local queue for this long. Those have already
      // been thinned out.
      if (this.#admittedAfterMs > Math.max(0, limitMs - 2 * windowMs)) return;
      const leadMs = shedding.pickLeadMs(windowMs, endsAt - this.#client.clock.now());
      if (leadMs > 0) this.#scheduleAt(limitMs - leadMs, leave);
    });
  }

  #firstBlocked(): QueueEntry | undefined {
    return this.#entries.find((entry) => !this.#unblocked.includes(entry));
  }

  /** Returns the lock that the request is waiting for, or waited for last, if it has entries. */
  #blocker(): Blocker | undefined {
    const entry = this.#firstBlocked() ?? this.#unblocked.at(-1);
    const spec = entry && this.#specs[this.#entries.indexOf(entry)];
    return entry && spec && { spec, entry };
  }

  /** Calls `run` once the request has waited for this long, which may be never. */
  #scheduleAt(waitedMs: number, run: () => void): void {
    if (waitedMs === Infinity) return;
    const { clock } = this.#client;
    const delayMs = Math.round(this.#beganAt + waitedMs - clock.now());
    this.#timers.push(clock.after(Math.max(0, delayMs), run));
  }
}

function shortlyBefore(limitMs: number, atLeastMs = 0): number {
  return Math.max(limitMs / 2, limitMs - Math.max(lookupLeadMs, atLeastMs));
}
