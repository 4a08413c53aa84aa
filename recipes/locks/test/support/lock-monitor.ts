import type { Lock } from '@lockstep/locks';
import { ExclusionMonitor } from '../../../../test/support/contests/exclusion-monitor.ts';
import {
  drainMs,
  type Replica,
  type Replicas,
} from '../../../../test/support/contests/replicas.ts';
import { touches } from '../../../../test/support/time/periods.ts';

/**
 * Steps of a program that follow each other. What they start without awaiting it is another flow,
 * which may continue after them.
 */
export interface Flow {
  readonly replica: Replica;
  readonly what: 'request' | 'background work' | 'task of a pool';
  readonly beganAt: number;
  /** The names of the locks under which it runs, in the order of acquisition. */
  readonly holds: string[];
  waits?: { readonly lock: string; readonly since: number } | undefined;
}

/** Clients may join a queue in a different order than they made their calls. */
const orderMs = 100;

/** How long the store can still show a wait that has failed: until its lease expires. */
const lingerMsMax = 10_000;

/** The calls of a wait, with the release and a write of the work, on average. */
const callsPerWaitMax = 15;

/** Knows who really waits for whom, and compares the errors of locks with it. */
export class LockMonitor {
  readonly flows = new Set<Flow>();
  readonly violations: string[] = [];
  readonly #replicas: Replicas;
  readonly #exclusion: ReadonlyMap<string, ExclusionMonitor>;
  readonly #judged = new WeakSet<object>();
  /** When the client of a replica was closed. */
  readonly #closedAt = new Map<Replica, number>();
  /** Waits that ended with their session. The store shows them until its lease expires. */
  #lingering: readonly { readonly flow: Flow; readonly until: number }[] = [];
  deadlocks = 0;
  /** How often a flow has entered or left a lock. */
  transitions = 0;
  /** The number of waits of each replica. */
  readonly #waits = new Map<Replica, number>();

  /** @param rooms the number of permits of each lock. */
  constructor(replicas: Replicas, rooms: Readonly<Record<string, number>>) {
    this.#replicas = replicas;
    this.#exclusion = new Map(
      Object.entries(rooms).map(([name, room]) => [
        name,
        new ExclusionMonitor(() => replicas.now, room),
      ]),
    );
  }

  watch(replica: Replica): void {
    const closed = (): void => void this.#closedAt.set(replica, this.#replicas.now);
    replica.process.client.closing.addEventListener('abort', closed);
  }

  begin(replica: Replica, what: Flow['what']): Flow {
    const flow: Flow = { replica, what, beganAt: this.#replicas.now, holds: [] };
    this.flows.add(flow);
    return flow;
  }

  of(replica: Replica): readonly Flow[] {
    return [...this.flows].filter((flow) => flow.replica === replica);
  }

  wait(flow: Flow, lock: string): void {
    flow.waits = { lock, since: this.#replicas.now };
    this.#waits.set(flow.replica, (this.#waits.get(flow.replica) ?? 0) + 1);
  }

  /**
   * Returns the replicas whose waits cost too many calls. Few waits say little, since an outage
   * repeats their calls.
   */
  costly(): string[] {
    return [...this.#waits]
      .filter(([{ process }, waits]) => waits >= 5 && process.calls > callsPerWaitMax * waits)
      .map(
        ([{ identity, process }, waits]) =>
          `${identity} made ${process.calls} calls for ${waits} waits`,
      );
  }

  /** Records that a flow runs under a lock. Returns a function that ends it. */
  enter(flow: Flow, name: string, lock: Lock, weight: number): () => void {
    const { process, identity } = flow.replica;
    const since = flow.waits?.since ?? this.#replicas.now;
    flow.waits = undefined;
    flow.holds.push(name);
    this.transitions++;
    // Closing the client does not end the work before its time is over.
    const drainLeftMs = (): number =>
      lock.endedBy === 'close'
        ? (this.#closedAt.get(flow.replica) ?? 0) + drainMs - this.#replicas.now
        : 0;
    // A process that does not run cannot act under its lock.
    const believed = {
      token: lock.token,
      remainingMs: () => (process.isRunning ? Math.max(lock.remainingMs(), drainLeftMs()) : 0),
    } as Lock;
    const occupation = { who: `${flow.what} of ${identity}`, lock: believed, weight, since };
    try {
      this.#exclusion.get(name)?.enter(occupation);
    } catch (error) {
      this.violations.push(`${name}: ${(error as Error).message}`);
    }
    return () => {
      flow.holds.pop();
      this.transitions++;
      this.#exclusion.get(name)?.leave(occupation);
    };
  }

  /**
   * Checks that a client has ended only after the work under its locks, or after the time for it.
   */
  closed(replica: Replica): void {
    const { now, faults } = this.#replicas;
    if (now >= (this.#closedAt.get(replica) ?? 0) + drainMs) return;
    for (const { what, holds, beganAt } of this.of(replica)) {
      if (holds.length === 0 || touches(faults, beganAt, now)) continue;
      this.violations.push(
        `${replica.identity} gave away [${holds}] while its ${what} had time to work`,
      );
    }
  }

  /** Checks that an error of a lock is true. */
  checkError(flow: Flow, name: string, error: unknown): void {
    if (!(error instanceof Error) || this.#judged.has(error)) return;
    if (['ClosedError', 'LeaseLostError'].includes(error.name)) this.#recordLingering(flow);
    this.#judged.add(error);
    const { process, identity } = flow.replica;
    if (process.isKilled) return;
    const reason = this.#reasonAgainst(flow, name, error);
    if (reason === undefined) return;
    const at = new Date(this.#replicas.now).toISOString().slice(11, 23);
    this.violations.push(
      `${at}: ${flow.what} of ${identity} under [${flow.holds}] got for ${name}: ${error.name}: ${error.message}, but ${reason}`,
    );
  }

  #reasonAgainst(flow: Flow, name: string, { name: kind }: Error): string | undefined {
    const { now, faults } = this.#replicas;
    if (kind === 'ReentryError') {
      return flow.holds.includes(name) ? undefined : 'it does not hold this lock';
    }
    if (kind === 'DeadlockError') {
      this.deadlocks++;
      return this.#isStuck(flow) ? undefined : 'no other flow waits for its locks';
    }
    if (touches(faults, flow.beganAt, now)) return undefined;
    const closedAt = this.#closedAt.get(flow.replica);
    if (closedAt === undefined) return 'nothing had happened';
    if (now >= closedAt + drainMs) return undefined;
    const busy = this.of(flow.replica).filter(({ holds }) => holds.length > 0);
    return busy.length === 0 ? undefined : `work under [${busy.map(({ holds }) => holds)}] runs`;
  }

  #recordLingering(flow: Flow): void {
    const until = this.#replicas.now + lingerMsMax;
    this.#lingering = [...this.#lingering, { flow: { ...flow, holds: [...flow.holds] }, until }];
  }

  /** Returns whether a flow waits for itself, perhaps through others. */
  #isStuck(flow: Flow): boolean {
    const reached = new Set<Flow>();
    const next = [flow];
    for (const each of next) {
      for (const blocker of this.#blockersOf(each)) {
        if (blocker === flow) return true;
        if (reached.has(blocker)) continue;
        reached.add(blocker);
        next.push(blocker);
      }
    }
    return false;
  }

  #blockersOf(flow: Flow): readonly Flow[] {
    const { waits } = flow;
    if (waits === undefined) return [];
    const lingering = this.#lingering.filter(({ until }) => until >= this.#replicas.now);
    return [...this.flows, ...lingering.map((one) => one.flow)].filter((other) => {
      if (other.holds.includes(waits.lock)) return true;
      const isAhead = other.waits !== undefined && other.waits.since <= waits.since + orderMs;
      return other !== flow && isAhead && other.waits?.lock === waits.lock;
    });
  }
}
