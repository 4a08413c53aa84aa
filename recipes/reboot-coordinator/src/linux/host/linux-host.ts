import { resolve } from 'node:path';
import { type CheckOutcome, documentedResult } from '../../agent/check-outcome.ts';
import type {
  Abilities,
  Backend,
  Backends,
  BlockedUpdates,
  CheckResult,
  HookFacts,
  HookResult,
  Host,
  Installer,
  MachineFacts,
  Need,
  NextVersion,
  Obstacle,
  OnWait,
  PackageLists,
  Rotation,
  Services,
} from '../../agent/host.ts';
import { BalancedService, type ServiceOptions } from '../../balancer/balanced-service.ts';
import { whyOnlyNginx } from '../../balancer/only-nginx.ts';
import { servedAddress } from '../../balancer/served-address.ts';
import {
  type Check,
  type CheckContext,
  parseCheck,
  parseStoredCheck,
  runChecks,
} from '../../checks/health-checks.ts';
import { activeMounts, checkMounts } from '../../checks/systemd-mounts-check.ts';
import {
  checkServices,
  enabledSupervisor,
  runningServices,
} from '../../checks/systemd-services-check.ts';
import { checksApplication } from '../../policy/diagnosis/supervisors.ts';
import { PolicyError } from '../../policy/policy-error.ts';
import type { PackageFacts } from '../../policy/records/package-questions.ts';
import { isMountUnit } from '../../policy/records/stored-host.ts';
import { readBootId } from '../../system/boot-id.ts';
import { oneLine } from '../../system/format-text.ts';
import { readHardwareIds } from '../../system/hardware-id.ts';
import { hasPath } from '../../system/host-files.ts';
import {
  failureOf,
  ranToCompletion,
  runShell,
  withoutCredentials,
} from '../../system/shell-command.ts';
import {
  hasSystemd,
  reachesSystemd,
  type SystemContext,
  whyBooting,
} from '../../system/systemd.ts';
import { timerJobs } from '../../system/timer-jobs.ts';
import { readUptimeMs } from '../../system/uptime.ts';
import { watchFiles } from '../../system/watch-files.ts';
import { GrubTrials } from '../boot/grub-trials.ts';
import { HostImage } from '../images/host-image.ts';
import { aptLists } from '../packages/apt-lists.ts';
import { describePackage } from '../packages/describe-package.ts';
import { DetachedJob } from '../packages/detached-job.ts';
import { InstalledVersions } from '../packages/installed-versions.ts';
import { LinuxInstaller, parseSystem } from '../packages/linux-installer.ts';
import {
  packageFiles,
  packageObstacle,
  packagesChangedAt,
  quietMs,
  recentActivity,
} from '../packages/package-state.ts';
import { hasNeedrestart, restartCommand } from '../reboot-sources/needrestart.ts';
import { RebootNeedDetector } from '../reboot-sources/reboot-required.ts';
import type { SourceContext } from '../reboot-sources/reboot-source.ts';
import { securityUpdatesName } from '../reboot-sources/security-updates.ts';
import { RunInbox } from '../runs/run-inbox.ts';
import { disabledUnitWarning } from './agent-systemd-unit.ts';
import { findConflictingUpdaters } from './conflicting-updaters.ts';
import { Hooks } from './hooks.ts';
import { HostDrain } from './host-drain.ts';
import {
  agentCheckOf,
  checkCommands,
  checkedDurations,
  type Durations,
  type LinuxHostOptions,
} from './host-options.ts';
import { HostVersions } from './host-versions.ts';
import { drainedFile, StateFiles, stoppedFile } from './state-files.ts';

const never = new AbortController().signal;

export class LinuxHost implements Host {
  readonly installer: Installer | undefined;
  readonly trialBoot: GrubTrials | undefined;
  readonly runs: Host['runs'];
  readonly #options: LinuxHostOptions;
  readonly #times: Durations;
  readonly #checks: readonly Check[];
  readonly #readyChecks: readonly Check[];
  readonly #root: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #log: (line: string) => void;
  readonly #installer: LinuxInstaller | undefined;
  readonly #need: RebootNeedDetector;
  readonly #aptLists: PackageLists;
  readonly #versions: HostVersions;
  readonly #service: BalancedService;
  readonly #files: StateFiles;
  readonly #hooks: Hooks;
  readonly #drain: HostDrain;
  #onNeedChange = (): void => {};
  #quietTimer: NodeJS.Timeout | undefined;
  #bootId: string | undefined;
  #hasBooted = false;
  #image: HostImage | undefined;
  /** Why the last attempt couldn't tell whether the host has booted an image. */
  #imageFault: string | undefined;
  #blockedVersions: readonly string[] = [];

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
    checkCommands(options);
    this.#files = new StateFiles(options, () => this.bootId());
    this.#hooks = new Hooks(options, this.#times, (signal) => this.#system(signal));
    this.#service = this.#newService(address);
    this.#drain = new HostDrain(options, {
      service: this.#service,
      hooks: this.#hooks,
      files: this.#files,
      system: (signal) => this.#system(signal),
      checkReady: (signal) => runChecks(this.#readyChecks, this.#checkContext(signal)),
      disabledService: (signal) => this.disabledService(signal),
      log: this.#log,
    });
    this.#installer =
      options.install === undefined ? undefined : this.#installerOf(options.install);
    this.installer = this.#installer;
    this.#aptLists = aptLists(this.#packageEnv);
    const { stateDirectory, dryRun } = options;
    this.runs = stateDirectory === undefined || dryRun ? undefined : new RunInbox(stateDirectory);
    this.trialBoot = options.trialBoot === true ? new GrubTrials(this.#root) : undefined;
    this.#need = new RebootNeedDetector({
      root: this.#root,
      env: this.#env,
      timeoutMs: this.#times.sourceTimeoutMs,
      sources: options.sources,
      trials: this.trialBoot,
      isBlocked: (version) => this.#blockedVersions.includes(version),
      isSimulatedBoot: this.#isSimulatedBoot,
      othersActivity: () => this.#othersActivity(),
      imageSources: async () => (await this.#watchedImage(never))?.sources,
    });
    this.#versions = new HostVersions(options, {
      image: ({ signal }) => this.#findImage(signal),
      nextKernel: async () => (await this.#need.kernels())?.next,
    });
  }

  get #isSimulatedBoot(): boolean {
    return this.#options.bootIdFile !== undefined && this.#root === '/';
  }

  /** The environment of a package manager, which runs other people's scripts. */
  get #packageEnv(): NodeJS.ProcessEnv {
    const { NOTIFY_SOCKET: _, ...env } = withoutCredentials(this.#env);
    return env;
  }

  #installerOf(text: string): LinuxInstaller {
    const { stateDirectory } = this.#options;
    const env = this.#packageEnv;
    const folder = resolve(stateDirectory ?? '', 'installation');
    const system = parseSystem(text, env, folder, this.#log);
    if (stateDirectory === undefined) throw new PolicyError('install requires stateDirectory');
    const job = new DetachedJob({
      folder,
      bootId: () => this.bootId(),
      hasSystemd: () => hasSystemd(this.#system(never)),
    });
    const restartServices = async (): Promise<string | undefined> => {
      if (this.#isSimulatedBoot || !(await hasNeedrestart(this.#system(never)))) return undefined;
      // A timer may start its job during the installation.
      return restartCommand((await timerJobs(this.#system(never))).flatMap(({ Id }) => Id ?? []));
    };
    const root = this.#root;
    const versions = new InstalledVersions({
      path: resolve(folder, 'versions'),
      root,
      env,
      database: system.database,
    });
    return new LinuxInstaller({ system, job, versions, root, folder, env, restartServices });
  }

  #newService(served: ServiceOptions['served']): BalancedService {
    const { serves, drainCommand, healthPort: port } = this.#options;
    if (
      port !== undefined &&
      !(serves !== undefined && Number.isInteger(port) && port > 0 && port < 2 ** 16)
    )
      throw new PolicyError('healthPort requires serves and must be a port from 1 to 65535');
    const checkService = (): Promise<CheckOutcome> =>
      runChecks(this.#checks.slice(0, 1), this.#checkContext(never));
    const delayMs = this.#times.balancerDelayMs;
    return new BalancedService({
      served,
      agentCheck: agentCheckOf(this.#options),
      healthPort: port === undefined ? undefined : { port, delayMs, checkService },
      hasDrainCommand: drainCommand !== undefined,
      drainMs: this.#times.hookTimeoutMs,
      isDrained: this.#files.has(drainedFile),
      notes: {
        has: (name) => this.#files.has(name),
        keep: (name, is) => this.#files.set(name, is),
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
    await this.#drain.answerBalancers(signal);
  }

  /**
   * Call this after the agent stops, while health checks are still being served. It undoes a drain
   * that will not lead to a reboot, because HAProxy remembers the last response.
   */
  async leaveBalancers(): Promise<void> {
    await this.#drain.leaveBalancers();
  }

  setBalancers(pages: readonly string[], name: string): void {
    this.#service.setPages(pages, name);
  }

  async retireBalancers(isInFleet: (id: string) => Promise<boolean>): Promise<void> {
    await this.#service.healthPort?.retirePollers(isInFleet);
  }

  async whyOnlyBalancer(
    groups: readonly (readonly string[])[],
    signal: AbortSignal,
    mayRebootAnyTime = false,
  ): Promise<string | undefined> {
    const why = await this.#service.whyOnlyBalancer(groups, signal);
    // An nginx host that can be drained has something else to take over its traffic.
    const canDrain = (this.#options.serves ?? this.#options.drainCommand) !== undefined;
    return why ?? (mayRebootAnyTime && !canDrain ? whyOnlyNginx(this.#root) : undefined);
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

  async inRotation(signal: AbortSignal = never, isDecisive = true): Promise<Rotation> {
    return documentedResult(await this.#service.rotation(signal, isDecisive));
  }

  /** @throws {HostError} if the boot ID cannot be read. */
  async bootId(): Promise<string> {
    this.#bootId ??= await readBootId(this.#root, this.#options.bootIdFile);
    return this.#bootId;
  }

  async machine(): Promise<MachineFacts> {
    const { bootIdFile, hardwareIdFile } = this.#options;
    const [hardware, ...hardwareAliases] = await readHardwareIds(this.#root, hardwareIdFile);
    const lastReboot = await this.#files.lastReboot();
    // Omit the uptime with a custom boot ID file, because a container's boot ID changes without a
    // kernel reboot.
    const uptimeMs = bootIdFile === undefined ? await readUptimeMs(this.#root) : undefined;
    const isDrained = this.#files.has(drainedFile);
    const wasStoppedCleanly = this.#files.has(stoppedFile);
    const versionAliases = await this.#versions.aliases(this.#sourceContext(never));
    return {
      hardware,
      hardwareAliases,
      lastReboot,
      uptimeMs,
      ...(versionAliases && { versionAliases }),
      ...(isDrained && { isDrained }),
      ...(wasStoppedCleanly && { wasStoppedCleanly }),
    };
  }

  recordCleanStop(isStopped: boolean): Promise<void> {
    return this.#files.set(stoppedFile, isStopped);
  }

  /** Returns the running version, or `unknownVersion` if the version command fails. */
  version(): Promise<string> {
    return this.#versions.running(this.#sourceContext(never));
  }

  holdBack({ versions, packages }: BlockedUpdates): void {
    this.#blockedVersions = versions;
    this.trialBoot?.skipUpdates(versions);
    this.#installer?.skipUpdates(packages);
  }

  async needsReboot(signal: AbortSignal): Promise<Need> {
    await this.#replaceBlockedImage(signal);
    const need = await this.#askSources(signal, false);
    return need.needed === 'yes' ? { ...need, ...(await this.nextVersion(signal)) } : need;
  }

  async #askSources(signal: AbortSignal, isDecisive: boolean): Promise<Need> {
    const need = await this.#need.ask(signal, isDecisive);
    const why = this.#options.sources === undefined ? this.#imageFault : undefined;
    return need.needed === 'no' && why !== undefined ? { needed: 'unknown', why } : need;
  }

  /** @internal */
  describePackage(name: string, signal: AbortSignal): Promise<PackageFacts> {
    return describePackage(name, this.#system(signal), () => this.#askSources(signal, true));
  }

  /** @internal */
  async packageLists(): Promise<PackageLists | undefined> {
    const { install, dryRun } = this.#options;
    // An install command downloads the updates itself, and would find the lists locked.
    if (install !== undefined || dryRun === true || this.#isSimulatedBoot) return undefined;
    const readsLists = (await this.#need.sources()).some(
      ({ name }) => name === securityUpdatesName,
    );
    return readsLists ? this.#aptLists : undefined;
  }

  /** @internal */
  rescan(signal: AbortSignal): Promise<Need | undefined> {
    return this.#need.rescan(signal);
  }

  async #othersActivity(): Promise<Obstacle | undefined> {
    const at = await packagesChangedAt(this.#root);
    if (this.#installer?.madeChangeAt(at)) return undefined;
    const activity = await recentActivity(this.#root, at);
    // No file changes when the quiet period ends, and the next poll may be hours away.
    clearTimeout(this.#quietTimer);
    if (activity !== undefined)
      this.#quietTimer = setTimeout(this.#onNeedChange, at + quietMs - Date.now() + 100).unref();
    return activity;
  }

  async #replaceBlockedImage(signal: AbortSignal): Promise<void> {
    const image = this.#options.dryRun ? undefined : await this.#watchedImage(signal);
    await image
      ?.replaceIfStaged(this.#blockedVersions, this.#sourceContext(signal))
      .catch((error: Error) => this.#log(`cannot check for a newer image: ${error.message}`));
  }

  async #findImage(signal: AbortSignal): Promise<HostImage | undefined> {
    let fault: string | undefined;
    const onFault = (why: string): void => {
      fault = why;
    };
    this.#image ??= await HostImage.find(
      this.#sourceContext(signal),
      this.#options.dryRun,
      onFault,
    );
    this.#imageFault = fault;
    return this.#image;
  }

  /** Returns the host's image, unless the agent has sources of its own. */
  async #watchedImage(signal: AbortSignal): Promise<HostImage | undefined> {
    return this.#options.sources === undefined ? this.#findImage(signal) : undefined;
  }

  async watchNeed(onChange: () => void, signal: AbortSignal): Promise<void> {
    const sources = await this.#need.sources();
    const paths = [...sources.flatMap(({ files = [] }) => files), ...packageFiles];
    this.#onNeedChange = onChange;
    await watchFiles(this.#root, paths, onChange, signal);
  }

  async obstacle(signal: AbortSignal): Promise<Obstacle | undefined> {
    // A running installation takes precedence, because it also delays a fallback reboot.
    const ofService = this.#drain.isAnswering ? await this.#service.obstacle(signal) : undefined;
    const ofPackages = await (this.#installer?.obstacle() ?? packageObstacle(this.#root));
    const ofImage = await (await this.#watchedImage(signal))?.obstacle(this.#sourceContext(signal));
    const found =
      ofImage ??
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

  async abilities(): Promise<Abilities> {
    const hasOwnChecks = this.#checks.length > 0;
    const system = this.#system(never);
    const hasUnits = await reachesSystemd(system);
    const isChecked = checksApplication(this.#checks.map(({ text }) => text));
    return {
      knowsTarget: await this.#versions.knowsNext(this.#sourceContext(never)),
      hasChecks: hasOwnChecks || hasUnits,
      supervisor: hasUnits && !isChecked ? await enabledSupervisor(system) : undefined,
      refusesCommands: this.#options.runsStoreCommands !== true || undefined,
      askedBy: this.#service.askedBy,
    };
  }

  async services(signal: AbortSignal): Promise<Services> {
    const system = this.#system(signal);
    if (!(await reachesSystemd(system))) return { names: [] };
    const services = await runningServices(system);
    if ('fault' in services) return services;
    const mounts = await activeMounts(system);
    return 'fault' in mounts ? mounts : { names: [...services.names, ...mounts.names] };
  }

  async checkServices(names: readonly string[], signal: AbortSignal): Promise<CheckResult> {
    const system = this.#system(signal);
    const [mounts, services] = [
      names.filter(isMountUnit),
      names.filter((one) => !isMountUnit(one)),
    ];
    // A missing mount comes first, because it is the likely cause of a failed service.
    const ofMounts = mounts.length > 0 ? await checkMounts(mounts, system) : undefined;
    if (ofMounts?.isHealthy === false) return documentedResult(ofMounts);
    return documentedResult(
      services.length > 0 ? await checkServices(services, system) : { isHealthy: true },
    );
  }

  nextVersion(signal: AbortSignal): Promise<NextVersion> {
    return this.#versions.next(this.#sourceContext(signal));
  }

  /**
   * Returns whether this host must reboot after the rest of its group, according to `lastCommand`.
   * Assumes so if the command cannot be run.
   */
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
    return this.#drain.drain(facts, signal, onWait, canceled);
  }

  async isReady(signal: AbortSignal): Promise<CheckResult> {
    const why = await this.#whyBooting(signal);
    if (why !== undefined) return documentedResult({ isHealthy: false, why });
    if (await this.#drain.mayHaveStoppedService()) return documentedResult({ isHealthy: true });
    return documentedResult(await this.#runWithBalancers(this.#readyChecks, signal));
  }

  /** Runs the checks, and if they pass, asks whether the balancers can use the service. */
  async #runWithBalancers(checks: readonly Check[], signal: AbortSignal): Promise<CheckOutcome> {
    const context = this.#checkContext(signal);
    const result = await runChecks(checks, context);
    return result.isHealthy ? this.#service.check(context) : result;
  }

  async undrain(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const disarmed = await this.trialBoot?.disarm();
    if (disarmed?.isDone === false)
      this.#log(`cannot update the GRUB environment: ${disarmed.why}`);
    return this.#drain.undrain(facts, signal);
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
        return [parseStoredCheck(text, this.#options.runsStoreCommands ?? false)];
      } catch (error) {
        faults.push((error as Error).message);
        return [];
      }
    });
    const result = await this.#runWithBalancers([...this.#checks, ...more], signal);
    if (faults.length === 0) return documentedResult(result);
    const why = [...faults, ...(result.isHealthy ? [] : [result.why])].join('; ');
    return documentedResult({ isHealthy: false, why });
  }

  async reboot(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const { dryRun } = this.#options;
    const armed = dryRun ? undefined : await this.trialBoot?.arm();
    if (armed?.isDone === false) return armed;
    if (!dryRun) await this.#files.recordReboot(facts.grant);
    return this.#hooks.reboot(facts, signal);
  }

  /** Returns whether logind has a shutdown scheduled, for example by `shutdown -r +10`. */
  async isGoingDown(): Promise<boolean> {
    return hasPath(this.#root, '/run/systemd/shutdown/scheduled');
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
    return disabledUnitWarning(this.#system(signal), process.pid);
  }

  #checkContext(signal: AbortSignal): CheckContext {
    const { keyCheck } = this.#options;
    const env = this.#drain.isDrained ? { ...this.#env, LOCKSTEP_DRAINED: '1' } : this.#env;
    return { env, timeoutMs: this.#times.checkTimeoutMs, signal, keyCheck };
  }

  #system(signal: AbortSignal): SystemContext {
    return { root: this.#root, env: this.#env, signal };
  }

  #sourceContext(signal: AbortSignal): SourceContext {
    return { ...this.#system(signal), timeoutMs: this.#times.sourceTimeoutMs };
  }
}
