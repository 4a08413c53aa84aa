/** An application on simulated machines: services that run or not, behind a load balancer. */
import { pause } from '@lockstep/client';
import type { CheckResult, HookResult } from '@lockstep/reboot-coordinator';
import type { Machine, TestFleet } from '../fleet.ts';

/** How an operator has set up the hosts of a group. */
export interface Setup {
  readonly name: string;
  readonly size: number;
  /** How many hosts the operator allows to be down concurrently. */
  readonly limit: number;
  /** Whether a check covers the service on its own host or on all hosts. */
  readonly check: 'own' | 'all';
  /** Whether a drain takes the host out of the balancer, or stops its service. */
  readonly drain: 'balancer' | 'stop';
  readonly drainMs: number;
  /** The time that a service needs to start. */
  readonly startMs: number;
  /** `idle`: no backup runs. `whole`: all services run. */
  readonly conditions: readonly ('idle' | 'whole')[];
}

/** Learns what the machines of an application do. */
export interface Witness {
  rebootCommand(service: Service): void;
  undrained(service: Service): void;
}

/** The services of a group, and what else its reboots depend on. */
export class Tier {
  readonly setup: Setup;
  readonly services: readonly Service[];
  backupSince: number | undefined;
  /** Since when a blackout or a pause is stored. */
  readonly stoppedSince = new Map<'blackout' | 'pause', number>();
  /** When a service, a machine or a backup last went wrong. */
  troubleAt = Number.NEGATIVE_INFINITY;
  /** Called when a drain begins. */
  onDrain: ((service: Service) => void) | undefined;

  constructor(fleet: TestFleet, setup: Setup, witness: Witness) {
    this.setup = setup;
    const options = { pollMs: 60_000, ttl: 60, verifyWithinMs: 300_000 };
    this.services = fleet
      .addGroup(setup.name, setup.size, options)
      .map((machine) => new Service(fleet, this, machine, witness));
  }

  get isWhole(): boolean {
    return this.services.every(({ runs }) => runs);
  }

  isMet(condition: string): boolean {
    return condition === 'idle' ? this.backupSince === undefined : this.isWhole;
  }
}

export interface Drain {
  readonly at: number;
  /** Whether the host served when the drain began. */
  readonly hasServed: boolean;
  /** Whether something else went wrong during the previous, canceled drain. */
  readonly followsTrouble: boolean;
}

const done: HookResult = { isDone: true };

export class Service {
  readonly machine: Machine;
  readonly tier: Tier;
  readonly #fleet: TestFleet;
  #isBroken = false;
  #isDrained = false;
  #startsAt = 0;
  #hadTrouble = false;
  /** Since when the service gets no requests, or fails them. */
  outSince: number | undefined;
  drain: Drain | undefined;

  constructor(fleet: TestFleet, tier: Tier, machine: Machine, witness: Witness) {
    this.#fleet = fleet;
    this.tier = tier;
    this.machine = machine;
    const { check, drain } = tier.setup;
    Object.assign(machine.habits, {
      checks: () => resultOf(check === 'own' ? this.runs : tier.isWhole),
      // A service that the undrain starts cannot be ready before it.
      isReady: () => resultOf(drain === 'stop' || this.runs),
      drains: () => this.#drains(),
      undrains: () => {
        witness.undrained(this);
        return this.#undrains();
      },
      goesDown: () => {
        witness.rebootCommand(this);
        this.drain = undefined;
        this.#hadTrouble = false;
        this.#changed();
      },
      comesUp: () => this.#start(),
    });
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  get isStarting(): boolean {
    return this.#fleet.cluster.now < this.#startsAt;
  }

  get runs(): boolean {
    const isStopped = this.#isDrained && this.tier.setup.drain === 'stop';
    return this.machine.isUp && !this.#isBroken && !isStopped && !this.isStarting;
  }

  get needsReboot(): boolean {
    return this.machine.running !== this.machine.habits.installed;
  }

  setBroken(is: boolean): void {
    this.#isBroken = is;
    if (is) this.tier.troubleAt = this.#fleet.cluster.now;
    this.#changed();
  }

  crash(downMs: number): void {
    if (!this.machine.isUp) return;
    this.tier.troubleAt = this.#fleet.cluster.now;
    this.machine.crash(downMs);
    this.#changed();
  }

  async #drains(): Promise<HookResult> {
    const { now, clock } = this.#fleet.cluster;
    // A restarted agent repeats its drain.
    this.drain ??= {
      at: now,
      hasServed: this.outSince === undefined,
      followsTrouble: this.#hadTrouble,
    };
    this.#isDrained = true;
    this.#changed();
    this.tier.onDrain?.(this);
    await pause(clock, this.tier.setup.drainMs);
    return done;
  }

  #undrains(): HookResult {
    if (this.drain !== undefined) this.#hadTrouble = this.tier.troubleAt >= this.drain.at;
    this.drain = undefined;
    if (this.#isDrained && this.tier.setup.drain === 'stop') this.#start();
    this.#isDrained = false;
    this.#changed();
    return done;
  }

  #start(): void {
    const { now, clock } = this.#fleet.cluster;
    const { startMs } = this.tier.setup;
    this.#startsAt = now + startMs;
    clock.after(startMs + 1, () => this.#changed());
  }

  #changed(): void {
    const serves = this.runs && !this.#isDrained;
    this.outSince = serves ? undefined : (this.outSince ?? this.#fleet.cluster.now);
  }
}

function resultOf(isGreen: boolean): CheckResult {
  return isGreen ? { isGreen } : { isGreen, why: 'a service does not answer' };
}
