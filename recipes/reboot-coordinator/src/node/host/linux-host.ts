import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { LinkedController, systemClock } from '@lockstep/client/internal';
import {
  type Abilities,
  type Backend,
  type Backends,
  type BlockedUpdates,
  type CheckResult,
  type HookFacts,
  type HookResult,
  type Host,
  type Installer,
  type MachineFacts,
  type Need,
  type NextVersion,
  type Obstacle,
  type OnWait,
  type Rotation,
  type Services,
  unknownVersion,
} from '../../agent/host.ts';
import { durationText } from '../../policy/duration-text.ts';
import { PolicyError } from '../../policy/policy-error.ts';
import { isObject } from '../../policy/records/fields.ts';
import { agentCheckPort } from '../balancer/agent-check.ts';
import { balancerDelayMsDefault } from '../balancer/health-port.ts';
import { servedAddress } from '../balancer/served-address.ts';
import { Service, type ServiceOptions } from '../balancer/service.ts';
import { DetachedJob } from '../install/detached-job.ts';
import { InstalledVersions } from '../install/installed-versions.ts';
import { LinuxInstaller, parseSystem } from '../install/linux-installer.ts';
import { GrubTrials } from '../trial-boot/grub-trials.ts';
import { disabledService } from './agent-unit.ts';
import {
  type Check,
  type CheckContext,
  type KeyCheck,
  parseCheck,
  parseStoredCheck,
  runChecks,
} from './checks.ts';
import { findConflictingUpdaters } from './conflicting-updaters.ts';
import { namesText, oneLine } from './format-text.ts';
import { hasPath } from './host-files.ts';
import { whyInhibited } from './inhibitors.ts';
import { runningKernel } from './kernels.ts';
import { readBootId, readHardwareIds, readUptimeMs } from './machine-id.ts';
import { hasNeedrestart } from './needrestart.ts';
import { packageFiles, packageObstacle } from './packages.ts';
import { RebootNeed } from './reboot-need.ts';
import { checkServices, runningServices } from './services.ts';
import {
  type CommandResult,
  failureOf,
  firstLine,
  ranToCompletion,
  runProgram,
  runShell,
  withoutCredentials,
} from './shell-command.ts';
import { readSmallFile, writeSmallFile } from './small-file.ts';
import type { Source } from './sources.ts';
import {
  hasSystemd,
  isStopping,
  reachesSystemd,
  type SystemContext,
  whyBooting,
} from './systemd.ts';
import { awaitUsers, loggedInUsers } from './users.ts';
import { watchFiles } from './watch-files.ts';

/**
 * Options for a {@link LinuxHost}. Commands are run with `sh`. Durations are in milliseconds, up to
 * 24 days.
 */
export interface LinuxHostOptions {
  /** The sources that detect whether a reboot is needed. See `autoSources` for the default. */
  readonly sources?: readonly Source[] | undefined;
  /** The timeout for sources and version commands. Default 2 min. */
  readonly sourceTimeoutMs?: number | undefined;
  /**
   * A command that prints the running version on its first line. By default, the kernel release is
   * used.
   */
  readonly versionCommand?: string | undefined;
  /**
   * A command that prints, on its first line, the version that the host will run after a reboot.
   * Unless `versionCommand` is set, the default is the kernel that the boot loader will start.
   */
  readonly targetCommand?: string | undefined;
  /**
   * How to install updates while holding a slot: `apt` or `command:LINE`. Requires
   * `stateDirectory`.
   */
  readonly install?: string | undefined;
  /** Whether new kernels get a trial boot. Call `switchTrialsOn` before running the agent. */
  readonly trialBoot?: boolean | undefined;
  /**
   * A command that exits with 0 as long as the other hosts in the group must reboot before this
   * one.
   */
  readonly lastCommand?: string | undefined;
  /**
   * The health check URL of the host's service, used as both a check and a readiness check. The
   * drain waits for the service's requests to finish, and load balancers learn of it through
   * {@link LinuxHost.answerBalancers}.
   */
  readonly serves?: string | undefined;
  /**
   * The address for HAProxy's agent checks. Defaults to port 2382 on all interfaces, unless
   * `drainCommand` or `healthPort` is set.
   */
  readonly agentCheck?: { readonly host?: string | undefined; readonly port: number } | undefined;
  /**
   * The port for HTTP health checks from load balancers. Responds with 200 while `serves` passes
   * and the host is not drained, and 503 otherwise.
   */
  readonly healthPort?: number | undefined;
  /** How long those load balancers take to react to a status change. Default 150 s. */
  readonly balancerDelayMs?: number | undefined;
  readonly drainCommand?: string | undefined;
  readonly undrainCommand?: string | undefined;
  /**
   * The timeout after which the drain, undrain and reboot commands receive SIGTERM and a drain
   * stops waiting for connections. Default 10 min.
   */
  readonly hookTimeoutMs?: number | undefined;
  /** The grace period between SIGTERM and SIGKILL. Default 5 s. */
  readonly hookGraceMs?: number | undefined;
  /**
   * Health checks, in `parseCheck` format. In addition, services that were running before the
   * reboot must be running again.
   */
  readonly checks?: readonly string[] | undefined;
  /** Checks that must pass after a boot before the host is undrained. */
  readonly readyChecks?: readonly string[] | undefined;
  /**
   * Whether to run the group's `command:` checks, which anyone with write access to the policy
   * controls. Default true.
   */
  readonly runsStoreCommands?: boolean | undefined;
  /** The timeout for each check. Default 10 s. */
  readonly checkTimeoutMs?: number | undefined;
  /** Runs `key:` checks. Without it, they always fail. */
  readonly keyCheck?: KeyCheck | undefined;
  /**
   * The command that reboots the host. Defaults to `systemctl reboot`, respecting inhibitor locks.
   */
  readonly rebootCommand?: string | undefined;
  /**
   * How long logged-in users have to log out before the drain. Ignored if `rebootCommand` is set.
   * Default 5 min.
   */
  readonly userGraceMs?: number | undefined;
  /** Logs the drain, undrain and reboot commands instead of running them. */
  readonly dryRun?: boolean | undefined;
  /** The root directory for reading system files, for tests and containers. Default `/`. */
  readonly root?: string | undefined;
  /**
   * The file containing the boot ID. Defaults to `/proc/sys/kernel/random/boot_id` under `root`.
   */
  readonly bootIdFile?: string | undefined;
  /** The file containing the hardware ID. See `readHardwareId` for the default. */
  readonly hardwareIdFile?: string | undefined;
  /**
   * The directory that records whether the host is drained, and its last reboot (which identifies
   * the host if its motherboard is replaced during that reboot). Default: none.
   */
  readonly stateDirectory?: string | undefined;
  /** The environment for all commands. Defaults to this process's environment. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** Called with each log message. */
  readonly log?: ((line: string) => void) | undefined;
}

type HookPhase = 'drain' | 'undrain' | 'reboot';

const defaultDurations = {
  sourceTimeoutMs: 2 * 60_000,
  hookTimeoutMs: 10 * 60_000,
  hookGraceMs: 5_000,
  checkTimeoutMs: 10_000,
  userGraceMs: 5 * 60_000,
  balancerDelayMs: balancerDelayMsDefault,
} as const;
type Durations = { readonly [name in keyof typeof defaultDurations]: number };

/** Node's timers fire immediately if the delay is more than 2^31 ms. */
const msMax = 24 * 24 * 3_600_000;

/** systemd gives the agent 30 seconds to stop. */
const leaveMsMax = 15_000;

const never = new AbortController().signal;
const done: HookResult = { isDone: true };

export const systemReboot: readonly string[] = ['systemctl', 'reboot'];

export class LinuxHost implements Host {
  readonly installer: Installer | undefined;
  readonly trialBoot: GrubTrials | undefined;
  readonly #options: LinuxHostOptions;
  readonly #times: Durations;
  readonly #checks: readonly Check[];
  readonly #readyChecks: readonly Check[];
  readonly #root: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #log: (line: string) => void;
  readonly #installer: LinuxInstaller | undefined;
  readonly #need: RebootNeed;
  readonly #service: Service;
  #isAnswering = false;
  /** The cancellation signal of the most recent drain. */
  #canceled: AbortSignal | undefined;
  #onNeedChange = (): void => {};
  #bootId: string | undefined;
  #isDrained = false;
  #hasBooted = false;

  /** @throws {PolicyError} if a check, command or duration is invalid. */
  constructor(options: LinuxHostOptions = {}) {
    this.#options = options;
    this.#times = checkedDurations(options);
    const { serves, checks = [], readyChecks = [] } = options;
    const address = serves === undefined ? undefined : servedAddress(serves);
    const served = serves === undefined ? [] : [serves];
    this.#checks = [...new Set([...served, ...checks])].map(parseCheck);
    this.#readyChecks = [...new Set([...served, ...readyChecks])].map(parseCheck);
    this.#root = options.root ?? '/';
    this.#env = options.env ?? process.env;
    this.#log = options.log ?? (() => {});
    for (const name of commandOptions) {
      if (options[name]?.trim() === '')
        throw new PolicyError(`${name} is empty; omit the option instead`);
    }
    this.#service = this.#newService(address);
    this.#installer =
      options.install === undefined ? undefined : this.#installerOf(options.install);
    this.installer = this.#installer;
    this.trialBoot = options.trialBoot === true ? new GrubTrials(this.#root) : undefined;
    this.#need = new RebootNeed({
      root: this.#root,
      env: this.#env,
      timeoutMs: this.#times.sourceTimeoutMs,
      sources: options.sources,
      trials: this.trialBoot,
      isSimulatedBoot: this.#isSimulatedBoot,
    });
  }

  get #isSimulatedBoot(): boolean {
    return this.#options.bootIdFile !== undefined && this.#root === '/';
  }

  #installerOf(text: string): LinuxInstaller {
    const { stateDirectory } = this.#options;
    const { NOTIFY_SOCKET: _, ...env } = withoutCredentials(this.#env);
    const folder = resolve(stateDirectory ?? '', 'installation');
    const system = parseSystem(text, env, folder);
    if (stateDirectory === undefined) throw new PolicyError('install requires stateDirectory');
    const job = new DetachedJob({
      folder,
      bootId: () => this.bootId(),
      hasSystemd: () => hasSystemd(this.#system(never)),
    });
    const restartsServices = async (): Promise<boolean> =>
      !this.#isSimulatedBoot && hasNeedrestart(this.#system(never));
    const root = this.#root;
    const versions = new InstalledVersions({ path: resolve(folder, 'versions'), root, env });
    return new LinuxInstaller({ system, job, versions, root, env, restartsServices });
  }

  #newService(served: ServiceOptions['served']): Service {
    const { serves, drainCommand, healthPort: port } = this.#options;
    if (
      port !== undefined &&
      !(serves !== undefined && Number.isInteger(port) && port > 0 && port < 2 ** 16)
    )
      throw new PolicyError('healthPort requires serves and must be a port from 1 to 65535');
    const checkService = (): Promise<CheckResult> =>
      runChecks(this.#checks.slice(0, 1), this.#checkContext(never));
    const delayMs = this.#times.balancerDelayMs;
    return new Service({
      served,
      agentCheck: agentCheckOf(this.#options),
      healthPort: port === undefined ? undefined : { port, delayMs, checkService },
      hasDrainCommand: drainCommand !== undefined,
      drainMs: this.#times.hookTimeoutMs,
      isDrained: this.#hasFile(drainedFile),
      notes: {
        has: (name) => this.#hasFile(name),
        keep: (name, is) => this.#setFlagFile(name, is),
      },
      log: this.#log,
      onChange: () => this.#onNeedChange(),
    });
  }

  /**
   * Responds to load balancer health checks until the signal aborts. Call this before running the
   * agent.
   * @throws Error if it cannot listen on `agentCheck` or `healthPort`.
   */
  async answerBalancers(signal: AbortSignal): Promise<void> {
    await this.#service.healthPort?.listen(signal);
    await this.#service.agentCheck?.listen(signal);
    this.#isAnswering = true;
  }

  /**
   * Call this after the agent stops, while health checks are still being served. It undoes a drain
   * that will not lead to a reboot, because HAProxy remembers the last response.
   */
  async leaveBalancers(): Promise<void> {
    if (this.#service.agentCheck === undefined || this.#service.isServing) return;
    const late = new LinkedController().abortAfter(systemClock, leaveMsMax);
    await late.during((signal) => this.#undoDrain(signal));
  }

  async #undoDrain(signal: AbortSignal): Promise<void> {
    const system = this.#system(signal);
    if ((await hasSystemd(system)) && (await isStopping(system))) return;
    const mayServe =
      this.#canceled?.aborted === true &&
      (await runChecks(this.#readyChecks, this.#checkContext(signal))).isGreen;
    if (!mayServe || !(await this.#service.undrain(signal)).isDone)
      return this.#log(
        'this host is still drained; HAProxy will not send it traffic until the agent is running again',
      );
    this.#log('drain canceled');
    // The next agent must still run the undrain command.
    if (this.#options.drainCommand === undefined) await this.#setDrained(false);
  }

  setBalancers(pages: readonly string[], name: string): void {
    this.#service.setPages(pages, name);
  }

  whyOnlyBalancer(
    groups: readonly (readonly string[])[],
    signal: AbortSignal,
  ): Promise<string | undefined> {
    return this.#service.whyOnlyBalancer(groups, signal);
  }

  async backends(pages: readonly string[], signal: AbortSignal): Promise<Backends> {
    return this.#options.dryRun === true ? [] : this.#service.backends(pages, signal);
  }

  async otherBalancers(
    groups: readonly (readonly string[])[],
    signal: AbortSignal,
  ): Promise<readonly Backend[]> {
    return this.#options.dryRun === true ? [] : this.#service.otherBalancers(groups, signal);
  }

  inRotation(signal: AbortSignal = never, isDecisive = true): Promise<Rotation> {
    return this.#service.rotation(signal, isDecisive);
  }

  #hasFile(name: string): boolean {
    const { stateDirectory } = this.#options;
    return stateDirectory !== undefined && existsSync(join(stateDirectory, name));
  }

  /** @throws {HostError} if the boot ID cannot be read. */
  async bootId(): Promise<string> {
    this.#bootId ??= await readBootId(this.#root, this.#options.bootIdFile);
    return this.#bootId;
  }

  async machine(): Promise<MachineFacts> {
    const { bootIdFile, hardwareIdFile, stateDirectory } = this.#options;
    const [hardware, ...hardwareAliases] = await readHardwareIds(this.#root, hardwareIdFile);
    const lastReboot =
      stateDirectory === undefined ? undefined : await readLastReboot(stateDirectory);
    // The boot ID of a container changes without a reboot of the kernel.
    const uptimeMs = bootIdFile === undefined ? await readUptimeMs(this.#root) : undefined;
    const isDrained = this.#hasFile(drainedFile);
    const wasStoppedCleanly = this.#hasFile(stoppedFile);
    return {
      hardware,
      hardwareAliases,
      lastReboot,
      uptimeMs,
      ...(isDrained && { isDrained }),
      ...(wasStoppedCleanly && { wasStoppedCleanly }),
    };
  }

  recordCleanStop(isStopped: boolean): Promise<void> {
    return this.#setFlagFile(stoppedFile, isStopped);
  }

  /** Returns the running version, or `unknownVersion` if the version command fails. */
  async version(): Promise<string> {
    const { versionCommand } = this.#options;
    if (versionCommand === undefined) return runningKernel(this.#root);
    return (
      (await this.#runVersionCommand('version', versionCommand, never)).version ?? unknownVersion
    );
  }

  holdBack({ versions, packages }: BlockedUpdates): void {
    this.trialBoot?.holdBack(versions);
    this.#installer?.holdBack(packages);
  }

  async needsReboot(signal: AbortSignal): Promise<Need> {
    const need = await this.#need.ask(signal);
    return need.needed === 'yes' ? { ...need, ...(await this.nextVersion(signal)) } : need;
  }

  async watchNeed(onChange: () => void, signal: AbortSignal): Promise<void> {
    const sources = await this.#need.sources();
    const paths = [...sources.flatMap(({ files = [] }) => files), ...packageFiles];
    this.#onNeedChange = onChange;
    await watchFiles(this.#root, paths, onChange, signal);
  }

  async obstacle(signal: AbortSignal): Promise<Obstacle | undefined> {
    // A running installation takes precedence, because it also delays a fallback reboot.
    const ofService = this.#isAnswering ? await this.#service.obstacle(signal) : undefined;
    const ofPackages = await (this.#installer?.obstacle() ?? packageObstacle(this.#root));
    const found =
      (ofPackages?.cause === 'installing' ? ofPackages : (ofService ?? ofPackages)) ??
      (await this.trialBoot?.obstacle());
    if (found !== undefined) return found;
    const why = await this.#whyBooting(signal);
    return why === undefined ? undefined : { cause: 'booting', why };
  }

  async #whyBooting(signal: AbortSignal): Promise<string | undefined> {
    const system = this.#system(signal);
    if (this.#hasBooted || !(await hasSystemd(system))) return undefined;
    const why = await whyBooting(system);
    this.#hasBooted = why === undefined;
    return why;
  }

  async #nextKernel(): Promise<string | undefined> {
    return this.#options.versionCommand === undefined
      ? (await this.#need.kernels())?.next
      : undefined;
  }

  async abilities(): Promise<Abilities> {
    const hasOwnChecks = this.#checks.length > 0;
    return {
      knowsTarget: (this.#options.targetCommand ?? (await this.#nextKernel())) !== undefined,
      hasChecks: hasOwnChecks || (await reachesSystemd(this.#system(never))),
      refusesCommands: this.#options.runsStoreCommands === false || undefined,
      askedBy: this.#service.askedBy,
    };
  }

  async services(signal: AbortSignal): Promise<Services> {
    const system = this.#system(signal);
    return (await reachesSystemd(system)) ? runningServices(system) : { names: [] };
  }

  async checkServices(names: readonly string[], signal: AbortSignal): Promise<CheckResult> {
    return checkServices(names, this.#system(signal));
  }

  async nextVersion(signal: AbortSignal): Promise<NextVersion> {
    const { targetCommand } = this.#options;
    if (targetCommand === undefined) {
      const target = await this.#nextKernel();
      return target === undefined ? {} : { target };
    }
    const { version, fault } = await this.#runVersionCommand('target', targetCommand, signal);
    return version === undefined ? { targetFault: fault } : { target: version };
  }

  async target(signal: AbortSignal): Promise<string | undefined> {
    return (await this.nextVersion(signal)).target;
  }

  /** Also returns true if the command cannot be run. */
  async isLast(signal: AbortSignal): Promise<boolean> {
    const { lastCommand } = this.#options;
    if (lastCommand === undefined) return false;
    const timeoutMs = this.#times.sourceTimeoutMs;
    const end = await runShell(lastCommand, { env: this.#env, timeoutMs, signal });
    const isKnown = ranToCompletion(end);
    if (!isKnown && !signal.aborted) {
      this.#log(
        `command "${oneLine(lastCommand, 100)}" failed, so this host will reboot last: ${failureOf(end)}`,
      );
    }
    return !isKnown || end.code === 0;
  }

  async drain(
    facts: HookFacts,
    signal: AbortSignal,
    onWait: OnWait = async () => {},
    canceled?: AbortSignal,
  ): Promise<HookResult> {
    this.#canceled = canceled;
    const wanted = new LinkedController(signal, canceled);
    let isShown = false;
    const show: OnWait = async (wait) => {
      if (wait !== undefined || isShown) await onWait(wait);
      isShown = wait !== undefined;
    };
    try {
      return await this.#drain(facts, { ofCommand: signal, ofWaits: wanted.signal }, show);
    } finally {
      wanted.unlink();
      if (!wanted.signal.aborted) await show(undefined);
    }
  }

  async #drain(
    facts: HookFacts,
    { ofCommand, ofWaits }: { readonly ofCommand: AbortSignal; readonly ofWaits: AbortSignal },
    onWait: OnWait,
  ): Promise<HookResult> {
    const { rebootCommand, dryRun, serves, drainCommand } = this.#options;
    const warning = await this.disabledService(ofWaits);
    if (warning !== undefined) this.#log(warning);
    if (rebootCommand === undefined && dryRun !== true && facts.packages === undefined) {
      const why = await whyInhibited(this.#system(ofWaits));
      if (why !== undefined) return { isDone: false, why };
      await this.#awaitUsers(ofWaits, onWait);
      if (ofWaits.aborted) return { isDone: false, why: 'aborted' };
    }
    if ((serves ?? drainCommand) !== undefined) await this.#setDrained(true);
    const runCommand = (): Promise<HookResult> =>
      this.#runHook('drain', drainCommand, facts, ofCommand);
    if (dryRun === true) return runCommand();
    const drainService = async (): Promise<HookResult> => {
      if (this.#isAnswering) return this.#service.drain(ofWaits, onWait);
      const why = 'answerBalancers() has not been called';
      return serves === undefined ? done : { isDone: false, why };
    };
    // The drain command may stop the service, so it runs last unless it is what diverts the
    // traffic.
    const isProbed = this.#service.askedBy !== 'nobody';
    for (const step of isProbed ? [drainService, runCommand] : [runCommand, drainService]) {
      const result = await step();
      if (!result.isDone) return result;
    }
    if (facts.packages !== undefined) await this.#prepareInstallation(ofCommand);
    return done;
  }

  /** Notes what works before an installation, so that the undrain can require it afterwards. */
  async #prepareInstallation(signal: AbortSignal): Promise<void> {
    this.#service.prepareInstallation();
    const { isGreen } = await runChecks(this.#readyChecks, this.#checkContext(signal));
    await this.#setFlagFile(readyFile, isGreen);
  }

  async #awaitUsers(signal: AbortSignal, onWait: OnWait): Promise<void> {
    const options = { ...this.#hookOptions(signal), env: { ...this.#env, LC_ALL: 'C' } };
    const users = await loggedInUsers(options);
    if (users.length === 0) return;
    const ms = this.#times.userGraceMs;
    this.#log(`warned logged-in users: ${users.join('; ')}`);
    await onWait({ what: `users to log out (${namesText(users)})`, ms });
    await awaitUsers(ms, options);
    if (!signal.aborted) await onWait(undefined);
  }

  async isReady(signal: AbortSignal): Promise<CheckResult> {
    const why = await this.#whyBooting(signal);
    if (why !== undefined) return { isGreen: false, why };
    // Without a reboot, whatever the drain command stopped stays down until the undrain.
    const mayBeStopped = this.#options.drainCommand !== undefined && !this.#hasFile(readyFile);
    if (mayBeStopped && (await this.#wasDrainedInThisBoot())) return { isGreen: true };
    return this.#runWithBalancers(this.#readyChecks, signal);
  }

  /** Runs the checks, and if they pass, asks whether the balancers can use the service. */
  async #runWithBalancers(checks: readonly Check[], signal: AbortSignal): Promise<CheckResult> {
    const context = this.#checkContext(signal);
    const result = await runChecks(checks, context);
    return result.isGreen ? this.#service.check(context) : result;
  }

  async #wasDrainedInThisBoot(): Promise<boolean> {
    const { stateDirectory } = this.#options;
    if (this.#isDrained || stateDirectory === undefined) return this.#isDrained;
    const drainedIn = await readSmallFile(join(stateDirectory, drainedFile)).catch(() => undefined);
    return drainedIn === (await this.bootId().catch(() => 'unknown'));
  }

  async undrain(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const disarmed = await this.trialBoot?.disarm();
    if (disarmed?.isDone === false)
      this.#log(`cannot update the GRUB environment: ${disarmed.why}`);
    const ofCommand = await this.#runHook('undrain', this.#options.undrainCommand, facts, signal);
    const result = ofCommand.isDone ? await this.#service.undrain(signal) : ofCommand;
    if (result.isDone) await this.#setDrained(false);
    return result;
  }

  async #setDrained(is: boolean): Promise<void> {
    this.#isDrained = is;
    if (!is) await this.#setFlagFile(readyFile, false);
    await this.#setFlagFile(drainedFile, is);
  }

  /** Writes or removes a file of the state directory. */
  async #setFlagFile(name: string, is: boolean): Promise<void> {
    const { stateDirectory, dryRun } = this.#options;
    if (stateDirectory === undefined || dryRun) return;
    const path = join(stateDirectory, name);
    const bootId = await this.bootId().catch(() => '');
    // The file is only needed if the agent is restarted meanwhile.
    await (is ? writeSmallFile(path, bootId) : rm(path, { force: true })).catch((error: Error) =>
      this.#log(`cannot update ${path}: ${error.message}`),
    );
  }

  async check(extra: readonly string[], signal: AbortSignal): Promise<CheckResult> {
    const own = new Set(this.#checks.map(({ text }) => text));
    const booting = await this.#whyBooting(signal);
    const faults = booting === undefined ? [] : [booting];
    // The policy may contain kinds of checks that this agent version doesn't support. Report those
    // as failing.
    const more = [...new Set(extra)].flatMap((text) => {
      if (own.has(text)) return [];
      try {
        return [parseStoredCheck(text, this.#options.runsStoreCommands ?? true)];
      } catch (error) {
        faults.push((error as Error).message);
        return [];
      }
    });
    const result = await this.#runWithBalancers([...this.#checks, ...more], signal);
    if (faults.length === 0) return result;
    const why = [...faults, ...(result.isGreen ? [] : [result.why])].join('; ');
    return { isGreen: false, why };
  }

  async reboot(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const { rebootCommand, dryRun } = this.#options;
    const armed = dryRun ? undefined : await this.trialBoot?.arm();
    if (armed?.isDone === false) return armed;
    if (!dryRun) await this.#recordReboot(facts);
    if (rebootCommand !== undefined) {
      return this.#runHook('reboot', rebootCommand, facts, signal);
    }
    const line = systemReboot.join(' ');
    if (dryRun) return this.#logDryRun('reboot', line, facts);
    this.#log(`reboot: ${line}`);
    // Check this ourselves, because `systemctl --check-inhibitors=yes` also refuses if any user is
    // logged in.
    const why = await whyInhibited(this.#system(signal));
    if (why !== undefined) return { isDone: false, why };
    const env = {
      ...this.#environment('reboot', facts),
      // A soft reboot keeps the kernel and the boot ID, so the host would not count as rebooted.
      SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT: '1',
    };
    const end = await runProgram(systemReboot, { ...this.#hookOptions(signal), env });
    return end.code === 0 || isKilled(end) ? done : { isDone: false, why: systemctlFailure(end) };
  }

  /** Returns whether logind has a shutdown scheduled, for example by `shutdown -r +10`. */
  async isGoingDown(): Promise<boolean> {
    return hasPath(this.#root, '/run/systemd/shutdown/scheduled');
  }

  async #recordReboot({ grant }: HookFacts): Promise<void> {
    const { stateDirectory } = this.#options;
    if (stateDirectory === undefined) return;
    try {
      await writeLastReboot(stateDirectory, { grant, bootId: await this.bootId() });
    } catch (error) {
      // The file is only needed if the motherboard is replaced during this reboot.
      this.#log(`cannot record the last reboot in ${stateDirectory}: ${(error as Error).message}`);
    }
  }

  /** Returns a warning for each other program that may reboot this host. */
  rivals(signal: AbortSignal = never): Promise<readonly string[]> {
    return findConflictingUpdaters({
      ...this.#system(signal),
      installs: this.installer !== undefined,
    });
  }

  /** Returns a warning if this agent is not set to start after a reboot. */
  disabledService(signal: AbortSignal = never): Promise<string | undefined> {
    return disabledService(this.#system(signal), process.pid);
  }

  async #runHook(
    phase: HookPhase,
    line: string | undefined,
    facts: HookFacts,
    signal: AbortSignal,
  ): Promise<HookResult> {
    if (line === undefined) return done;
    if (this.#options.dryRun) return this.#logDryRun(phase, line, facts);
    this.#log(`${phase}: ${line}`);
    const env = this.#environment(phase, facts);
    const end = await runShell(line, { ...this.#hookOptions(signal), env });
    if (phase === 'reboot' && isKilled(end)) return done;
    return end.code === 0 ? done : { isDone: false, why: `${phase} command: ${failureOf(end)}` };
  }

  #logDryRun(phase: HookPhase, line: string, { grant, reason }: HookFacts): HookResult {
    this.#log(`dry run, ${phase} not run: ${line} (grant ${grant}, ${oneLine(reason, 200)})`);
    return done;
  }

  #environment(phase: HookPhase, facts: HookFacts): NodeJS.ProcessEnv {
    return {
      ...this.#env,
      LOCKSTEP_HOST: facts.id,
      LOCKSTEP_GROUP: facts.group,
      LOCKSTEP_GRANT: facts.grant,
      // Environment variables must not contain NUL characters.
      LOCKSTEP_REASON: oneLine(facts.reason, 1_000),
      LOCKSTEP_PHASE: phase,
    };
  }

  #checkContext(signal: AbortSignal): CheckContext {
    const { keyCheck } = this.#options;
    const env = this.#isDrained ? { ...this.#env, LOCKSTEP_DRAINED: '1' } : this.#env;
    return { env, timeoutMs: this.#times.checkTimeoutMs, signal, keyCheck };
  }

  #system(signal: AbortSignal): SystemContext {
    return { root: this.#root, env: this.#env, signal };
  }

  #hookOptions(signal: AbortSignal) {
    return { timeoutMs: this.#times.hookTimeoutMs, graceMs: this.#times.hookGraceMs, signal };
  }

  async #runVersionCommand(
    what: string,
    line: string,
    signal: AbortSignal,
  ): Promise<{ readonly version?: string; readonly fault?: string }> {
    const timeoutMs = this.#times.sourceTimeoutMs;
    const end = await runShell(line, { env: this.#env, timeoutMs, signal });
    const version = end.code === 0 ? firstLine(end) : undefined;
    if (version !== undefined) return { version };
    const fault = end.code === 0 ? 'it printed nothing' : failureOf(end);
    this.#log(`the ${what} command "${oneLine(line, 100)}" printed no version: ${fault}`);
    return { fault };
  }
}

/**
 * Returns the address for HAProxy's agent checks; undefined if the host is drained in another way.
 */
export function agentCheckOf(options: LinuxHostOptions): LinuxHostOptions['agentCheck'] {
  const { serves, agentCheck, drainCommand, healthPort } = options;
  if (serves === undefined) return undefined;
  const isDefault = drainCommand === undefined && healthPort === undefined;
  return agentCheck ?? (isDefault ? { port: agentCheckPort } : undefined);
}

const commandOptions = [
  'versionCommand',
  'targetCommand',
  'lastCommand',
  'drainCommand',
  'undrainCommand',
  'rebootCommand',
] as const;

/**
 * Returns whether a reboot command was killed by a signal, possibly from the shutdown that it
 * started.
 */
function isKilled({ kind, code = 0 }: CommandResult): boolean {
  return kind === 'signaled' || (code > 128 && code <= 128 + 64);
}

function systemctlFailure(end: CommandResult): string {
  const instead = 'use --reboot-command to specify how to reboot this host';
  if (end.kind === 'missing') {
    return `systemctl is not installed; ${instead}`;
  }
  return `systemctl reboot: ${failureOf(end)}`;
}

function checkedDurations(options: LinuxHostOptions): Durations {
  const times = { ...defaultDurations } as { -readonly [name in keyof Durations]: number };
  for (const name of Object.keys(defaultDurations) as (keyof Durations)[]) {
    const ms = options[name] ?? defaultDurations[name];
    if (!(ms > 0 && ms <= msMax)) {
      const most = durationText(msMax);
      throw new PolicyError(
        `${name} is ${ms}; it must be greater than 0 and at most ${msMax} ms (${most})`,
      );
    }
    times[name] = ms;
  }
  return times;
}

type LastReboot = NonNullable<MachineFacts['lastReboot']>;

const lastRebootFile = 'last-reboot.json';
/** Exists from the drain to the undrain, and holds the boot ID of the drain. */
const drainedFile = 'drained';
/** Exists from a graceful shutdown of the agent until its next registration. */
const stoppedFile = 'stopped';
/** Exists until the undrain if the ready checks passed between the drain and an installation. */
const readyFile = 'was-ready';

/** Returns undefined if the agent has not rebooted this host yet, or the file is damaged. */
async function readLastReboot(directory: string): Promise<LastReboot | undefined> {
  try {
    const found: unknown = JSON.parse((await readSmallFile(join(directory, lastRebootFile))) ?? '');
    if (!isObject(found)) return undefined;
    const { grant, bootId } = found;
    return typeof grant === 'string' && typeof bootId === 'string' ? { grant, bootId } : undefined;
  } catch {
    return undefined;
  }
}

function writeLastReboot(directory: string, last: LastReboot): Promise<void> {
  return writeSmallFile(join(directory, lastRebootFile), `${JSON.stringify(last)}\n`);
}
