import { pause } from '@lockstep/client';
import type {
  AgentOptions,
  HookFacts,
  Installer,
  InstallResult,
  Need,
  TrialBoot,
} from '@lockstep/reboot-coordinator';
import type { BlockedUpdates } from '../../../src/agent/host.ts';
import type { Machine, TestFleet } from '../fleet.ts';

export const kernelDefects = ['panics', 'hangs', 'breaks the service', 'has no network'] as const;
export const packageDefects = ['breaks the service', 'has a script that fails'] as const;
/** Of kernels and packages. No check looks at sshd, and memory runs out only after the soak. */
export const quietDefects = ['stops sshd', 'leaks memory'] as const;
export type Defect = (typeof kernelDefects | typeof packageDefects | typeof quietDefects)[number];

export interface Witness {
  /** By the name of a kernel, or by `name=version` of a package. */
  readonly defects: Map<string, Defect>;
  /** Called when an installation or a reboot by the agent begins. */
  disrupts(server: Server, packages: readonly string[] | undefined): void;
  boots(server: Server, kernel: string): void;
  /** Called when the flaw of an update shows on a machine. */
  shows(update: string): void;
  /** Returns whether the installation that is starting will run out of disk space. */
  fillsDisk(server: Server): boolean;
  /** Set if a failed installation leaves its kernel installed, as dpkg and rpm do. */
  readonly keepsFailedKernel?: boolean;
  violate(how: string): void;
}

/** How the agent of a machine is started. */
export interface Setup {
  readonly options: Partial<AgentOptions>;
  /** Otherwise a timer installs each update immediately. */
  readonly installs: boolean;
  readonly hasTrials: boolean;
}

const quickSetUp: Setup = {
  options: {
    pollMs: 20_000,
    ttl: 30,
    verifyWithinMs: 90_000,
    checkEveryMs: 5_000,
    leaveWithinMs: 60_000,
  },
  installs: true,
  hasTrials: true,
};

const fullDisk = '/boot has only 0 MB free';
const installMs = 40_000;
const resetAfterMs = 60_000;
const leakMs = 150_000;

/** Returns the name by which flaws are listed: `v2` for the package `linux=v2`. */
export function updateOf(pair: string): string {
  return pair.replace(/^linux=/, '');
}

function isNewer(kernel: string, other: string): boolean {
  return Number(kernel.slice(1)) > Number(other.slice(1));
}

/** A machine with packages and a boot loader. The package `linux` is its kernel. */
export class Server {
  readonly machine: Machine;
  readonly group: string;
  readonly setUp: Setup;
  /** The versions in the repository and on the machine, by the name of the package. */
  readonly offered = new Map<string, string>();
  readonly installed = new Map<string, string>();
  /** With trial boots. `newest` is the newest kernel that was ever kept. */
  readonly loader: { kept: string; newest: string; next?: string; trial?: string } = {
    kept: 'v1',
    newest: 'v1',
  };
  isDrained = false;
  /** Whether the service is down for a reason other than an update. */
  isDisturbed = false;
  /** Whether `/boot` lacks room for an update, before any installation has found that out. */
  isDiskFull = false;
  /** Whether `/boot` has room for an update, but so little that the agent considers it full. */
  isDiskTight = false;
  /** Whether a hotfix keeps the service working despite a bad update. */
  hasWorkaround = false;
  /** Whether an operator has taken the host out of the load balancer's rotation. */
  isInMaintenance = false;
  /** The version of libc that the running processes use. It changes only with a reboot. */
  #loadedLibc: string | undefined;
  #stopped: BlockedUpdates = { versions: [], packages: [] };
  /** The update that has used up the memory in this boot. */
  #leaked: string | undefined;
  #job: { readonly grant: string; readonly boot: number; result?: InstallResult } | undefined;
  readonly #fleet: TestFleet;
  readonly #witness: Witness;

  constructor(fleet: TestFleet, id: string, group: string, witness: Witness, setUp = quickSetUp) {
    this.#fleet = fleet;
    this.#witness = witness;
    this.group = group;
    this.setUp = setUp;
    this.machine = fleet.add(id, { ...setUp.options, group });
    const { habits } = this.machine;
    Object.assign(this.machine, {
      installer: setUp.installs ? this.#installer : undefined,
      trialBoot: setUp.hasTrials ? this.#trialBoot : undefined,
      nextVersion: async () => ({ target: this.nextKernel }),
      needsReboot: async () => this.#need(),
      inRotation: async () =>
        this.isInMaintenance ? { isGreen: false, isHeld: true, why: 'MAINT' } : { isGreen: true },
      holdBack: (stopped: BlockedUpdates) => {
        this.#stopped = stopped;
      },
    });
    Object.assign(habits, {
      downMs: 10_000,
      drains: () => this.#setDrained(true),
      undrains: () => this.#setDrained(false),
      isReady: () => (this.works ? { isGreen: true } : { isGreen: false, why: 'it answers 500' }),
      goesDown: () => this.#goDown(),
      boots: () => this.#boot(),
    });
    Object.defineProperty(habits, 'services', {
      get: () => (this.#has('stops sshd') ? ['nginx'] : ['nginx', 'ssh']),
    });
    habits.checks = habits.isReady;
  }

  get id(): string {
    return this.machine.id;
  }

  get packages(): string[] {
    return [...this.installed].map((pair) => pair.join('='));
  }

  /** The running kernel and the other packages. */
  get updates(): string[] {
    const others = this.packages.filter((one) => !/^(linux|libc)=/.test(one));
    const libc = this.#loadedLibc === undefined ? [] : [`libc=${this.#loadedLibc}`];
    return [this.machine.running, ...others, ...libc];
  }

  /** Whether the service passes its check. */
  get works(): boolean {
    const hasLeaked = this.updates.includes(this.#leaked ?? '');
    const isBroken = this.#has('breaks the service') && !this.hasWorkaround;
    return !this.isDisturbed && !hasLeaked && !isBroken;
  }

  get isReachable(): boolean {
    return this.machine.isUp && !this.#has('has no network');
  }

  get serves(): boolean {
    return this.isReachable && this.works && !this.isDrained && !this.isInMaintenance;
  }

  get isInstalling(): boolean {
    const job = this.#job;
    return job?.boot === this.machine.boots && job.result === undefined && this.machine.isUp;
  }

  /** The kernel that a reboot by the agent would start. */
  get nextKernel(): string {
    if (!this.setUp.hasTrials) return this.machine.habits.installed;
    return this.#untried ?? this.loader.kept;
  }

  /** Whether the agent has taken the host down to boot this kernel. */
  isBooting(kernel: string): boolean {
    return !this.machine.isUp && this.isDrained && this.nextKernel === kernel;
  }

  offer(name: string, version: string): void {
    this.offered.set(name, version);
    if (this.setUp.installs) return;
    const retry = () => this.offered.get(name) === version && this.offer(name, version);
    if (this.isReachable) this.#unpack(name, version);
    else this.#fleet.cluster.clock.after(60_000, retry);
  }

  freeDiskSpace(): void {
    this.isDiskFull = false;
    this.machine.habits.obstacle = undefined;
  }

  /** An operator selects an earlier kernel for the next boot, or installs an earlier package. */
  goBackTo(name: string, version: string): void {
    if (name === 'linux' && this.setUp.hasTrials) this.loader.kept = version;
    else this.#unpack(name, version);
    this.machine.habits.returns = true;
  }

  #has(defect: Defect): boolean {
    return this.updates.some((one) => this.#witness.defects.get(one) === defect);
  }

  get #newKernel(): string | undefined {
    const { running, habits } = this.machine;
    const isNew = [running, this.loader.newest].every((one) => isNewer(habits.installed, one));
    return isNew ? habits.installed : undefined;
  }

  get #untried(): string | undefined {
    const kernel = this.#newKernel;
    return this.#stopped.versions.includes(kernel ?? '') ? undefined : kernel;
  }

  #need(): Need {
    const target = this.nextKernel;
    if (isNewer(target, this.machine.running))
      return { needed: 'yes', reason: `${target} is installed`, target };
    if (this.installed.get('libc') !== this.#loadedLibc)
      return { needed: 'yes', reason: 'libc was replaced', target };
    const kernel = this.#newKernel;
    if (kernel === undefined) return { needed: 'no' };
    return { needed: 'no', outdated: `${kernel} is stopped`, skipped: [kernel] };
  }

  readonly #installer: Installer = {
    pending: async () => ({
      packages: [...this.offered]
        .filter(([name, version]) => this.installed.get(name) !== version)
        .map((pair) => pair.join('='))
        .filter((one) => !this.#stopped.packages.includes(one)),
    }),
    isRunning: async () => this.isInstalling,
    installedAmong: async (packages) => packages.filter((one) => this.packages.includes(one)),
    install: async (facts, signal) => {
      const isDone = this.#job?.grant === facts.grant && this.#job.result !== undefined;
      if (!isDone && !this.isInstalling) this.#startJob(facts);
      while (this.isInstalling && !signal.aborted)
        await pause(this.#fleet.cluster.clock, 2_000, signal);
      return this.#job?.result ?? { isDone: false, why: 'aborted', hasBegun: true };
    },
  };

  readonly #trialBoot: TrialBoot = {
    isOnTrial: async () => this.loader.trial === this.machine.running,
    failedKernel: async () =>
      this.loader.trial === this.machine.running ? undefined : this.loader.trial,
    obstacle: async () => undefined,
    keep: async () => {
      const { running } = this.machine;
      delete this.loader.trial;
      if (!isNewer(running, this.loader.newest)) return { isDone: true };
      Object.assign(this.loader, { kept: running, newest: running });
      const defect = this.#witness.defects.get(running);
      if (defect !== undefined && defect !== 'leaks memory' && !this.hasWorkaround)
        this.#witness.violate(`${this.id} keeps ${running}, which ${defect}`);
      return { isDone: true };
    },
  };

  #startJob({ grant, packages = [] }: HookFacts): void {
    const isRepeated = this.#job?.grant === grant;
    const job = { grant, boot: this.machine.boots };
    if (!isRepeated) this.#witness.disrupts(this, packages);
    this.#job = job;
    const isDiskFull = this.isDiskFull || this.#witness.fillsDisk(this);
    this.#fleet.cluster.clock.after(installMs, () => {
      if (this.#job !== job || !this.isInstalling) return;
      if (isDiskFull) {
        const why = fullDisk;
        this.machine.habits.obstacle = { cause: 'half-installed', why };
        this.#job = { ...job, result: { isDone: false, why, hasBegun: true, isDiskFull } };
        return;
      }
      const fails = packages.some(
        (one) => this.#witness.defects.get(one) === 'has a script that fails',
      );
      for (const [name = '', version = ''] of packages.map((one) => one.split('=')))
        if (!fails || (name === 'linux' && this.#witness.keepsFailedKernel))
          this.#unpack(name, version);
      for (const one of packages) {
        const isAtFault = this.#witness.defects.get(one) === 'has a script that fails';
        if (isAtFault || !fails) this.#start(one);
      }
      const failure = { why: 'exit code 1', hasBegun: true, isDiskFull: this.isDiskTight };
      this.#job = { ...job, result: fails ? { isDone: false, ...failure } : { isDone: true } };
    });
  }

  #unpack(name: string, version: string): void {
    this.installed.set(name, version);
    if (name === 'linux') this.machine.habits.installed = version;
  }

  /** Lets the flaw of an update show, now or later. */
  #start(update: string): void {
    const defect = this.#witness.defects.get(update);
    if (defect === undefined) return;
    if (defect !== 'leaks memory') return this.#witness.shows(update);
    const { boots } = this.machine;
    this.#fleet.cluster.clock.after(leakMs, () => {
      const { machine } = this;
      if (machine.boots !== boots || !machine.isUp || !this.updates.includes(update)) return;
      this.#leaked = update;
      this.#witness.shows(update);
    });
  }

  #setDrained(is: boolean): { isDone: true } {
    if (!is && this.isInstalling)
      this.#witness.violate(`${this.id} undrains during its installation`);
    if (!is && this.machine.runs.isRunning)
      this.#witness.violate(`${this.id} undrains during a run`);
    if (!is && !this.works) this.#witness.violate(`${this.id} undrains although it does not work`);
    this.isDrained = is;
    return { isDone: true };
  }

  #goDown(): void {
    const { running, habits } = this.machine;
    const job = this.#job;
    if (job?.boot === this.machine.boots && job.result === undefined)
      this.#witness.violate(`${this.id} reboots during its installation`);
    if (this.machine.runs.isRunning) this.#witness.violate(`${this.id} reboots during a run`);
    this.#witness.disrupts(this, undefined);
    const next = this.nextKernel;
    const defect = this.#witness.defects.get(next);
    if (!this.setUp.hasTrials) {
      habits.returns = defect !== 'panics' && defect !== 'hangs';
      if (!habits.returns) this.#start(next);
    } else if (this.loader.trial === running) return;
    else if (this.#untried !== undefined) {
      Object.assign(this.loader, { kept: running, next, trial: next });
      if (defect === 'hangs') habits.downMs = resetAfterMs;
    } else if (this.#stopped.versions.includes(this.loader.trial ?? '')) delete this.loader.trial;
  }

  #boot(): string {
    const kept = this.setUp.hasTrials ? this.loader.kept : this.machine.habits.installed;
    const { next = kept } = this.loader;
    this.#leaked = undefined;
    this.#loadedLibc = this.installed.get('libc');
    for (const update of [next, ...this.updates.slice(1)]) this.#start(update);
    delete this.loader.next;
    this.machine.habits.downMs = 10_000;
    this.#witness.boots(this, next);
    const defect = this.#witness.defects.get(next);
    if (defect === 'has no network')
      this.#fleet.cluster.clock.after(0, () => this.machine.cutOff(true));
    return defect === 'panics' || defect === 'hangs' ? kept : next;
  }
}
