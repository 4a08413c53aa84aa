import type { Machine, TestFleet } from '../fleet.ts';

export const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;

/** What a version really does to a machine. `late` and `crashes` show within a day. */
export const defects = ['red at once', 'does not boot', 'red late', 'crashes'] as const;

export interface Release {
  readonly name: string;
  readonly defect: (typeof defects)[number] | undefined;
  readonly showsAfterMs: number;
}

export interface Witness {
  releaseOf(name: string): Release;
  goesDown(server: Server): void;
  hasFailed(server: Server, release: Release): void;
}

/** A machine whose version may be bad. It tracks how long it was really healthy on each version. */
export class Server {
  readonly machine: Machine;
  readonly group: string;
  /** Since when the machine has needed a reboot. */
  unpatchedSince: number | undefined;
  /** When the flaw of the running version shows next. */
  failsAt = Number.POSITIVE_INFINITY;
  isUnderMaintenance = false;
  isGone = false;
  #lastGood = 'v1';
  #healthySince: number | undefined;
  readonly #healthyMs = new Map<string, number>();
  readonly #fleet: TestFleet;
  readonly #witness: Witness;

  constructor(fleet: TestFleet, id: string, group: string, witness: Witness) {
    this.#fleet = fleet;
    this.#witness = witness;
    this.group = group;
    this.machine = fleet.add(id, {
      group,
      pollMs: 30_000,
      ttl: 60,
      verifyWithinMs: 40_000,
      checkEveryMs: 5_000,
    });
    this.#healthySince = this.#now;
    const { habits } = this.machine;
    Object.assign(this.machine, { nextVersion: async () => ({ target: habits.installed }) });
    habits.downMs = 10_000;
    habits.goesDown = () => {
      witness.goesDown(this);
      this.#endHealthy();
      const release = witness.releaseOf(habits.installed);
      habits.returns = release.defect !== 'does not boot';
      if (!habits.returns) witness.hasFailed(this, release);
    };
    habits.comesUp = () => this.#boot(witness.releaseOf(habits.installed));
  }

  get #now(): number {
    return this.#fleet.cluster.clock.wall();
  }

  get id(): string {
    return this.machine.id;
  }

  /** Returns the longest time that the machine was continuously healthy on a version. */
  healthyMsOn(version: string): number {
    const running =
      this.machine.running === version ? this.#now - (this.#healthySince ?? this.#now) : 0;
    return Math.max(running, this.#healthyMs.get(version) ?? 0);
  }

  install(version: string): void {
    // A machine that does not boot gets no updates.
    if (!this.machine.habits.returns) return;
    this.machine.habits.installed = version;
    if (version !== this.machine.running) this.unpatchedSince ??= this.#now;
  }

  showFlawIfDue(): void {
    if (this.#now < this.failsAt || !this.machine.isUp) return;
    const release = this.#witness.releaseOf(this.machine.running);
    this.#endHealthy();
    if (release.defect === 'red late') this.machine.failChecks('it leaks memory');
    else {
      // A crash that boots a newer version looks like a reboot by hand.
      if (this.machine.habits.installed === release.name) this.#witness.hasFailed(this, release);
      this.machine.crash();
    }
  }

  /** An operator boots the last good version by hand. */
  rollBackIfBad(): void {
    const { habits, running } = this.machine;
    if (habits.returns && this.#witness.releaseOf(running).defect === undefined) return;
    Object.assign(habits, { installed: this.#lastGood, returns: true });
    this.#endHealthy();
    this.machine.crash();
  }

  setMaintenance(is: boolean): void {
    this.isUnderMaintenance = is;
    this.#endHealthy();
    if (!is) this.#healthySince = this.#now;
    this.machine.failChecks(is ? 'it is under maintenance' : undefined);
  }

  remove(): void {
    this.isGone = true;
    this.#endHealthy();
    this.machine.remove();
  }

  #boot(release: Release): void {
    const { name, defect, showsAfterMs } = release;
    this.unpatchedSince = undefined;
    this.isUnderMaintenance = false;
    const isBroken = defect === 'red at once' || defect === 'does not boot';
    this.machine.failChecks(isBroken ? 'it has no network' : undefined);
    if (isBroken) this.#witness.hasFailed(this, release);
    else this.#healthySince = this.#now;
    if (defect === undefined) this.#lastGood = name;
    else if (!isBroken) this.failsAt = this.#now + showsAfterMs;
  }

  #endHealthy(): void {
    const { running } = this.machine;
    this.#healthyMs.set(running, this.healthyMsOn(running));
    this.#healthySince = undefined;
    this.failsAt = Number.POSITIVE_INFINITY;
  }
}
