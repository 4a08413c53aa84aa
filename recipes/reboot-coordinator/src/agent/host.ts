import { type AliveRecord, givenReason, type ObstacleCause } from '../policy/records/records.ts';
import { HostRefusedError } from '../store/errors.ts';

/** Whether a host needs a reboot. `unknown` never causes a reboot. */
export type Need =
  /** `outdated` says why the host is not patched all the same, for example because it was set to boot an older kernel. */
  | { readonly needed: 'no'; readonly outdated?: string | undefined }
  | { readonly needed: 'unknown'; readonly why: string }
  | ({ readonly needed: 'yes'; readonly reason: string } & NextVersion);

/** What a host knows about the version that it would run after a reboot. */
export interface NextVersion {
  readonly target?: string | undefined;
  /** Why the host cannot tell its target now. It then waits while any version is paused or blocked. */
  readonly targetFault?: string | undefined;
}

/** What a reboot would interrupt or make worse. The host gets no slot meanwhile. */
export interface Obstacle {
  readonly cause: ObstacleCause;
  readonly why: string;
}

/** What the agent can tell about its host. `status` and `pause` warn of what is missing. */
export interface Abilities {
  /** Whether the host can tell the version that it would run after a reboot. */
  readonly knowsTarget: boolean;
  /** Whether anything is checked if the group has no checks. */
  readonly hasChecks: boolean;
  /** Set if a `command:` check of the group would be red, because the host does not run it. */
  readonly refusesCommands?: boolean | undefined;
  /** How balancers ask the host. Set only by a host that has `setBalancers`. */
  readonly askedBy?: AliveRecord['askedBy'];
}

/** The services that must run again after a reboot, or why the host cannot tell them. */
export type Services = { readonly names: readonly string[] } | { readonly fault: string };

/** Shows operators for what a drain waits, and at most how long. Undefined ends the wait. */
export type OnWait = (
  wait: { readonly what: string; readonly ms: number } | undefined,
) => Promise<void>;

export type CheckResult =
  | { readonly isGreen: true }
  | { readonly isGreen: false; readonly why: string };

/** `isReturning`: the balancers are expected to send requests soon. */
export type Rotation = CheckResult & { readonly isReturning?: boolean | undefined };

export type HookResult =
  | { readonly isDone: true }
  | { readonly isDone: false; readonly why: string };

/** Facts that are not copied with the disk of a machine. They show whether a host is the one that rebooted. */
export interface MachineFacts {
  /** An id of the hardware. */
  readonly hardware?: string | undefined;
  /** Other forms of the same id, which an earlier agent may have registered. */
  readonly hardwareAliases?: readonly string[] | undefined;
  /**
   * The slot with which the host last went down, and the boot that ended, as its disk has them. An earlier copy of the
   * disk does not.
   */
  readonly lastReboot?: { readonly grant: string; readonly bootId: string } | undefined;
  /** Whether the host has begun a drain and not finished an undrain, as its disk has it. The store may have forgotten. */
  readonly isDrained?: boolean | undefined;
  /** The time since the boot. */
  readonly uptimeMs?: number | undefined;
}

/** The context of a drain, undrain or reboot command. */
export interface HookFacts {
  readonly id: string;
  readonly group: string;
  readonly grant: string;
  readonly reason: string;
  /** Set for the drain before an installation. If a reboot follows, it gets a drain of its own. */
  readonly packages?: readonly string[] | undefined;
}

export interface PendingUpdates {
  /** What an installation would bring, each as `name=version`. The packages are downloaded. */
  readonly packages: readonly string[];
  /** Why the list may lack updates. */
  readonly fault?: string | undefined;
  /** Says which updates need a person. */
  readonly heldBack?: string | undefined;
}

/** `hasBegun`: whether the failed installation may have changed the host. */
export type InstallResult =
  | { readonly isDone: true }
  | { readonly isDone: false; readonly why: string; readonly hasBegun: boolean };

/** What failures have stopped, or an operator has paused, in the whole fleet. */
export interface Stopped {
  readonly versions: readonly string[];
  /** Each as `name=version`. */
  readonly packages: readonly string[];
}

/** A backend of a balancer that the host shares with other hosts. */
export interface Backend {
  /** Includes the address of the balancer, because two balancers may use one name. */
  readonly name: string;
  /** How many other hosts serve in it. */
  readonly spares: number;
  /** Whether the host itself serves in it. */
  readonly isUsed: boolean;
}

/** `fault` says why a balancer that uses the host does not show its backends. */
export type Backends = readonly Backend[] | { readonly fault: string };

/** Packages as `name=version`. */
export interface Rollbacks {
  readonly downgraded: readonly string[];
  /** Also those that a newer version has replaced. */
  readonly removed: readonly string[];
}

/** Installs the updates of a host inside its slot. */
export interface Installer {
  /** @param isDecisive whether the installation follows, so that the list must not be out of date. */
  pending(signal: AbortSignal, isDecisive?: boolean): Promise<PendingUpdates>;
  /** Installs `facts.packages`, once for each slot. The signal ends only the wait, and a later call waits on. */
  install(facts: HookFacts, signal: AbortSignal): Promise<InstallResult>;
  isRunning(): Promise<boolean>;
  /**
   * Calls `report` if a person has taken back packages of the last week's installations. Once it has
   * returned true, these are not reported again. Without this method, only a package that is pending again counts.
   */
  reportRollbacks?(
    report: (found: Rollbacks) => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<void>;
}

/** Of a host whose `reboot` starts a new kernel only once. Any further boot returns to the kernel that was kept. */
export interface TrialBoot {
  /** Returns whether the running kernel was started on trial, and is not kept yet. */
  isOnTrial(): Promise<boolean>;
  /** Returns the kernel whose trial has ended in this boot of another one. */
  failedKernel(): Promise<string | undefined>;
  /** Returns why the host could not come back from a failed trial. */
  obstacle(): Promise<Obstacle | undefined>;
  /** Makes the running kernel the default, if it is new. */
  keep(): Promise<HookResult>;
}

/**
 * The interface between an agent and its host. Methods report failures in their result instead of rejecting, and stop
 * when the signal aborts.
 */
export interface Host {
  readonly installer?: Installer | undefined;
  readonly trialBoot?: TrialBoot | undefined;
  /** Returns an id that changes with each boot. */
  bootId(): Promise<string>;
  /** Without this method, each new boot id proves that the host has rebooted. */
  machine?(): Promise<MachineFacts>;
  /** Returns the running version of the kernel or OS image. */
  version(): Promise<string>;
  /**
   * Called before the host is asked for its need, its updates or its next version, and before it
   * installs or reboots. A host that can do so leaves these updates out. Any other host waits.
   */
  holdBack?(stopped: Stopped): void;
  needsReboot(signal: AbortSignal): Promise<Need>;
  /** Calls `onChange` when `needsReboot` may have another answer, until the signal aborts. Otherwise the agent only polls. */
  watchNeed?(onChange: () => void, signal: AbortSignal): Promise<void>;
  /** Returns the version that the host would run after a reboot; undefined if it is not known. */
  target?(signal: AbortSignal): Promise<string | undefined>;
  /** Like `target`, which it replaces, but also tells why the version is not known. */
  nextVersion?(signal: AbortSignal): Promise<NextVersion>;
  /** Returns what speaks against a reboot now. Asked with the need, before and after the drain, and before the reboot. */
  obstacle?(signal: AbortSignal): Promise<Obstacle | undefined>;
  /** Without this method, the host has checks, and knows its target if it has a method for that. */
  abilities?(): Promise<Abilities>;
  /** Asked before the drain. After the reboot, `checkServices` gets the names. */
  services?(signal: AbortSignal): Promise<Services>;
  checkServices?(names: readonly string[], signal: AbortSignal): Promise<CheckResult>;
  /** Returns whether the other hosts of the group must reboot first. Without this method, the order does not matter. */
  isLast?(signal: AbortSignal): Promise<boolean>;
  /** Returns why the host must reboot only on an order. `groups` has the statistics pages of each group. */
  whyOnlyBalancer?(
    groups: readonly (readonly string[])[],
    signal: AbortSignal,
  ): Promise<string | undefined>;
  /** Returns its backends on any of these pages, also while it is drained. Without this method, the limits alone decide. */
  backends?(pages: readonly string[], signal: AbortSignal): Promise<Backends>;
  /**
   * Moves work off the host before a reboot.
   * @param calledOff aborts when the reboot will not follow, also after the drain has resolved. A
   * wait should end then. A command should not be interrupted.
   */
  drain(
    facts: HookFacts,
    signal: AbortSignal,
    onWait?: OnWait,
    calledOff?: AbortSignal,
  ): Promise<HookResult>;
  /** Returns whether the host can take work. The undrain waits for it. Without this method, it does not wait. */
  isReady?(signal: AbortSignal): Promise<CheckResult>;
  /** Lets the host accept work again, after a reboot or when the reboot is cancelled. */
  undrain(facts: HookFacts, signal: AbortSignal): Promise<HookResult>;
  /** Runs the checks of the host and the given checks of its group. Green if all of them pass. */
  check(extra: readonly string[], signal: AbortSignal): Promise<CheckResult>;
  /** Called with the statistics pages of the host's group before each step, and with the name of the host. */
  setBalancers?(pages: readonly string[], name: string): void;
  /**
   * Fails while balancers are not known to use the host. That blames no update.
   * @param isDecisive whether a decision waits for the answer, which must then be fresh.
   */
  inRotation?(signal?: AbortSignal, isDecisive?: boolean): Promise<Rotation>;
  /** Starts the reboot. `isDone` means that the command was accepted; the host may take a while to go down. */
  reboot(facts: HookFacts, signal: AbortSignal): Promise<HookResult>;
  /** Returns whether a shutdown is scheduled. The host then keeps its slot beyond `leaveWithinMs`. */
  isGoingDown?(): Promise<boolean>;
}

/** The version that is recorded if the host cannot tell its version. Never equal to a target version. */
export const unknownVersion = 'unknown';

/** Adds what a host of a program's own leaves out: optional methods, and reasons, which records need. */
export class CompleteHost implements Host {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  get installer(): Installer | undefined {
    return this.#host.installer;
  }

  get trialBoot(): TrialBoot | undefined {
    return this.#host.trialBoot;
  }

  async bootId(): Promise<string> {
    const id = await this.#host.bootId();
    if (typeof id === 'string' && id !== '') return id;
    throw new HostRefusedError('the host has no boot id, so a reboot could not be recognised');
  }

  async machine(): Promise<MachineFacts> {
    return (await this.#host.machine?.()) ?? {};
  }

  async version(): Promise<string> {
    return (await this.#host.version()) || unknownVersion;
  }

  holdBack(stopped: Stopped): void {
    this.#host.holdBack?.(stopped);
  }

  async needsReboot(signal: AbortSignal): Promise<Need> {
    const need = await this.#host.needsReboot(signal);
    if (need.needed === 'unknown') return { needed: 'unknown', why: givenReason(need.why) };
    if (need.needed === 'no') return { needed: 'no', outdated: need.outdated || undefined };
    const { target, ...others } = need;
    return { ...others, reason: givenReason(need.reason), target: target || undefined };
  }

  async watchNeed(onChange: () => void, signal: AbortSignal): Promise<void> {
    await this.#host.watchNeed?.(onChange, signal);
  }

  async nextVersion(signal: AbortSignal): Promise<NextVersion> {
    const { target, targetFault } = (await this.#host.nextVersion?.(signal)) ?? {
      target: await this.#host.target?.(signal),
    };
    return { target: target || undefined, targetFault: targetFault || undefined };
  }

  async obstacle(signal: AbortSignal): Promise<Obstacle | undefined> {
    const found = await this.#host.obstacle?.(signal);
    return found && { cause: found.cause, why: givenReason(found.why) };
  }

  async abilities(): Promise<Abilities> {
    const knowsTarget = (this.#host.nextVersion ?? this.#host.target) !== undefined;
    return (await this.#host.abilities?.()) ?? { knowsTarget, hasChecks: true };
  }

  async services(signal: AbortSignal): Promise<Services> {
    return (await this.#host.services?.(signal)) ?? { names: [] };
  }

  async checkServices(names: readonly string[], signal: AbortSignal): Promise<CheckResult> {
    const result = names.length === 0 ? undefined : await this.#host.checkServices?.(names, signal);
    return explained(result ?? { isGreen: true });
  }

  async isLast(signal: AbortSignal): Promise<boolean> {
    return (await this.#host.isLast?.(signal)) === true;
  }

  async whyOnlyBalancer(
    groups: readonly (readonly string[])[],
    signal: AbortSignal,
  ): Promise<string | undefined> {
    return this.#host.whyOnlyBalancer?.(groups, signal);
  }

  async backends(pages: readonly string[], signal: AbortSignal): Promise<Backends> {
    return (await this.#host.backends?.(pages, signal)) ?? [];
  }

  async drain(...given: Parameters<Host['drain']>): Promise<HookResult> {
    return reasoned(await this.#host.drain(...given));
  }

  async isReady(signal: AbortSignal): Promise<CheckResult> {
    return explained((await this.#host.isReady?.(signal)) ?? { isGreen: true });
  }

  async undrain(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    return reasoned(await this.#host.undrain(facts, signal));
  }

  async check(extra: readonly string[], signal: AbortSignal): Promise<CheckResult> {
    return explained(await this.#host.check(extra, signal));
  }

  setBalancers(pages: readonly string[], name: string): void {
    this.#host.setBalancers?.(pages, name);
  }

  async inRotation(signal?: AbortSignal, isDecisive?: boolean): Promise<Rotation> {
    const found = (await this.#host.inRotation?.(signal, isDecisive)) ?? { isGreen: true };
    return { ...explained(found), isReturning: found.isReturning };
  }

  async reboot(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    return reasoned(await this.#host.reboot(facts, signal));
  }

  async isGoingDown(): Promise<boolean> {
    return (await this.#host.isGoingDown?.()) === true;
  }
}

function explained(result: CheckResult): CheckResult {
  return result.isGreen ? result : { isGreen: false, why: givenReason(result.why) };
}

function reasoned(result: HookResult): HookResult {
  return result.isDone ? result : { isDone: false, why: givenReason(result.why) };
}
