import type { TestCluster } from '@lockstep/server/testing';
import type { Random } from '../../../server/src/core/base/random.ts';
import { type Period, touches } from '../time/periods.ts';
import { type Version, versionAt } from '../versions.ts';
import { NodeProcess } from './node-process.ts';

export interface Replica {
  readonly process: NodeProcess;
  readonly identity: string;
  /** Whether the replica takes no new work, because another one replaces it. */
  isStopping: boolean;
}

export interface ReplicasOptions {
  readonly cluster: TestCluster;
  readonly random: Random;
  /** Versions of the replicas, assigned in turn. */
  readonly versions: readonly Version[];
  /** Begins the work of a new replica. */
  start(replica: Replica): void;
  /** Resolves when a replica that takes no new work can close its client. */
  finish?(replica: Replica): Promise<void>;
  /** Called when the client has been closed, before the process ends. */
  closed?(replica: Replica): void;
}

/** The largest difference between the clocks of two replicas. */
export const clockDifferenceMs = 2_000;
/** The time that a replica has to finish its work, as Kubernetes allows. */
export const drainMs = 30_000;
/** The longest time for which a replica is suspended or the store cannot be reached. */
const faultMsMax = 60_000;
/** The time after a fault in which the lease of a lost process expires and others take over. */
export const recoveryMs = 15_000;
/** Suspended replicas continue, and those that others replace finish their work. */
const recoverMsMax = 300_000;
const replicas = 3;

/**
 * Three replicas of a Node service, which are suspended, killed and replaced, and lose the store.
 */
export class Replicas {
  /** Times in which perhaps no replica could begin something new. */
  readonly obstacles: Period[] = [];
  /** Those of them in which running work may have failed. */
  readonly faults: Period[] = [];
  readonly violations: string[] = [];
  readonly #options: ReplicasOptions;
  #all: Replica[] = [];
  #started = 0;

  constructor(options: ReplicasOptions) {
    this.#options = options;
  }

  begin(): void {
    for (let at = 0; at < replicas; at++) this.#start(`worker-${at}`);
  }

  /** The true time of day. */
  get now(): number {
    return this.#options.cluster.clock.wall();
  }

  /** Whether nothing has happened lately. */
  get isQuiet(): boolean {
    return !touches(this.obstacles, this.now, this.now);
  }

  /** Resolves when all replicas have run again for some time. */
  async recover(): Promise<void> {
    await this.#options.cluster.advanceUntil(() => this.isQuiet, recoverMsMax);
  }

  /**
   * Like {@link recover}, but doesn't wait for graceful shutdowns, which last as long as their
   * backlog.
   */
  async recoverFromFaults(): Promise<void> {
    const isOver = (): boolean => !touches(this.faults, this.now, this.now);
    await this.#options.cluster.advanceUntil(isOver, recoverMsMax);
  }

  /** Lets something happen that ordinary services meet. Returns its name. */
  async happen(): Promise<string> {
    const { cluster, random } = this.#options;
    const events = ['suspend', 'suspend', 'kill', 'deploy', 'deploy', 'outage', 'quiet'] as const;
    const event = random.pick(events);
    const running = this.#all.filter(({ process, isStopping }) => process.isRunning && !isStopping);
    const replica = running.length > 0 ? random.pick(running) : undefined;
    if (event === 'outage') {
      const end = this.#trouble(true);
      cluster.cutClients('all', random.pick(['silent', 'refused']));
      await cluster.advance(random.below(faultMsMax));
      cluster.restoreClients('all');
      end();
    }
    if (event === 'quiet') await cluster.advance(2 * recoveryMs);
    if (replica === undefined) return event;
    if (event === 'suspend') this.#suspend(replica);
    if (event === 'kill') this.#kill(replica);
    if (event === 'deploy') this.#replace(replica);
    return event;
  }

  #start(identity: string): void {
    const { cluster, random, versions, start } = this.#options;
    const version = versionAt(versions, this.#started++);
    const aheadMs = random.below(clockDifferenceMs + 1) - clockDifferenceMs / 2;
    const process = new NodeProcess(cluster, { version, aheadMs });
    const replica: Replica = { process, identity, isStopping: false };
    this.#all.push(replica);
    start(replica);
  }

  /** Begins an obstacle. Returns a function that ends it. */
  #trouble(isFault: boolean): () => void {
    const period: Period = { from: this.now, to: Number.POSITIVE_INFINITY };
    this.obstacles.push(period);
    if (isFault) this.faults.push(period);
    return () => {
      period.to = this.now + recoveryMs;
    };
  }

  #suspend({ process }: Replica): void {
    const { cluster, random } = this.#options;
    const end = this.#trouble(true);
    process.suspend(random.pick(['process', 'computer']));
    cluster.clock.after(5_000 + random.below(faultMsMax - 5_000), () => {
      process.resume();
      end();
    });
  }

  #kill(replica: Replica): void {
    const { cluster, random } = this.#options;
    const end = this.#trouble(true);
    this.#remove(replica);
    cluster.clock.after(random.below(20_000), () => {
      this.#start(replica.identity);
      end();
    });
  }

  #remove(replica: Replica): void {
    replica.process.kill();
    this.#all = this.#all.filter((other) => other !== replica);
  }

  /** Closes a replica, whose work may finish. The new one starts before or after. */
  #replace(replica: Replica): void {
    const { random, finish = async () => {} } = this.#options;
    const { identity, process } = replica;
    const end = this.#trouble(false);
    const isAfter = random.oneIn(2);
    if (!isAfter) this.#start(identity);
    replica.isStopping = true;
    const close = async (): Promise<void> => {
      await finish(replica);
      const beganAt = this.now;
      await process.client.close({ drainMs });
      const ms = this.now - beganAt;
      if (ms > drainMs + 1_000 && !touches(this.faults, beganAt, this.now)) {
        this.violations.push(`the client of ${identity} took ${ms} ms to close`);
      }
      // Rejected promises settle before the process ends.
      await process.pause(1);
      this.#options.closed?.(replica);
      this.#remove(replica);
      if (isAfter) this.#start(identity);
      end();
    };
    close().catch((error) => this.violations.push(`close failed: ${String(error)}`));
  }
}
