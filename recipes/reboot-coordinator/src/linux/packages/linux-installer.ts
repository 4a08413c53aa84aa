import type {
  HookFacts,
  Installer,
  InstallResult,
  Obstacle,
  PendingUpdates,
  Rollbacks,
} from '../../agent/host.ts';
import { PolicyError } from '../../policy/policy-error.ts';
import { packagesText } from '../../policy/records/package-lists.ts';
import { policyDefaults } from '../../policy/records/policy-settings.ts';
import { apt } from './apt.ts';
import type { DetachedJob } from './detached-job.ts';
import { DiskFullRetry } from './disk-full-retry.ts';
import { Dnf } from './dnf.ts';
import { findFullDisk } from './full-disk.ts';
import { installCommand } from './install-command.ts';
import type { InstalledVersions } from './installed-versions.ts';
import { OwnChange } from './own-change.ts';
import { packageObstacle, packagesChangedAt, recentActivity } from './package-state.ts';
import type { PackageSystem } from './package-system.ts';

export interface InstallerOptions {
  readonly system: PackageSystem;
  readonly job: Pick<DetachedJob, 'run' | 'isRunning'>;
  readonly versions: Pick<
    InstalledVersions,
    'note' | 'reportRollbacks' | 'missingAmong' | 'installedAmong'
  >;
  readonly root: string;
  /** Where the installer keeps its state. Default: only in memory. */
  readonly folder?: string | undefined;
  readonly env: NodeJS.ProcessEnv;
  /** Returns the command that restarts the services after an installation, if any. */
  readonly restartServices?: (() => Promise<string | undefined>) | undefined;
  /** Returns a time in milliseconds. Default: a monotonic clock. */
  readonly now?: (() => number) | undefined;
}

const never = new AbortController().signal;
const retryMs = 5 * 60_000;

/** Parses `apt`, `dnf` or `command:LINE`. @throws PolicyError */
export function parseSystem(
  text: string,
  env: NodeJS.ProcessEnv,
  folder: string,
  log: (line: string) => void = () => {},
): PackageSystem {
  if (text === 'apt') return apt(env, folder);
  if (text === 'dnf') return new Dnf(env, folder, log);
  const [, line = ''] = /^command:(.*)$/s.exec(text) ?? [];
  if (line.trim() !== '') return installCommand(line, env);
  throw new PolicyError(`"${text}" is not a valid install method; use apt, dnf or command:LINE`);
}

/** Looks for updates once an hour, and soon after the packages of the host have changed. */
export class LinuxInstaller implements Installer {
  readonly #options: InstallerOptions;
  #refreshAt = Number.NEGATIVE_INFINITY;
  #wasRefreshOk = false;
  /**
   * Why the last refresh failed. A single failure after a success is routine and isn't recorded.
   */
  #fault: string | undefined;
  #listed: { readonly stamp: string; readonly pending: PendingUpdates } | undefined;
  #blocked: readonly string[] = [];
  /** The progress of a refresh that `requestRefresh` has asked for. */
  #requested: 'due' | 'done' | undefined;
  readonly #ownChange: OwnChange;
  #installedAt: number | undefined;
  /**
   * What kept the last `pending` from looking for updates. The next `obstacle` reports it even if
   * it has just cleared, because an ordinary wait would otherwise look like a failure to list
   * updates.
   */
  #postponedBy: Obstacle | undefined;
  readonly #retry: DiskFullRetry;

  constructor(options: InstallerOptions) {
    this.#options = options;
    this.#retry = new DiskFullRetry(options.folder);
    this.#ownChange = new OwnChange(options.folder);
  }

  /** Leaves out these packages, each as `name=version`, if the system can. */
  skipUpdates(packages: readonly string[]): void {
    this.#blocked = packages;
  }

  /** Returns whether this installer made the change to the package database at this time. */
  madeChangeAt(at: number): boolean {
    return at === this.#installedAt;
  }

  requestRefresh(): void {
    this.#refreshAt = Number.NEGATIVE_INFINITY;
    this.#requested = 'due';
  }

  async pending(signal: AbortSignal, isDecisive = false): Promise<PendingUpdates> {
    const { system, root, now = () => performance.now() } = this.#options;
    this.#postponedBy = undefined;
    const unfinished = await this.#packagesToFinish();
    if (unfinished !== undefined) return { packages: unfinished };
    const busy = await packageObstacle(root);
    if (busy !== undefined && this.#listed !== undefined) return this.#listed.pending;
    const obstacle = busy ?? (await this.#recentActivity());
    if (obstacle !== undefined) {
      this.#postponedBy = obstacle;
      return { packages: [], fault: obstacle.why };
    }
    if (now() >= this.#refreshAt) {
      const fault = await system.refresh(signal);
      await this.#ownChange.set(await system.changedAt());
      if (signal.aborted) return { packages: [], fault: 'aborted' };
      this.#fault = this.#wasRefreshOk ? undefined : fault;
      this.#wasRefreshOk = fault === undefined;
      if (this.#requested === 'due' && fault === undefined) this.#requested = 'done';
      this.#refreshAt = now() + (fault === undefined ? policyDefaults.updateCheckMs : retryMs);
      this.#listed = undefined;
    }
    const blockedPackages = this.#blocked;
    const stamp = `${await system.changedAt()} ${blockedPackages.toSorted()}`;
    const listed =
      this.#listed?.stamp === stamp && !isDecisive
        ? this.#listed
        : { stamp, pending: await system.list(blockedPackages, signal) };
    this.#listed = signal.aborted ? undefined : listed;
    const { pending } = listed;
    if (pending.fault !== undefined) this.#refreshAt = Math.min(this.#refreshAt, now() + retryMs);
    const isRefreshed = this.#requested === 'done' && pending.fault === undefined;
    return { ...pending, fault: pending.fault ?? this.#fault, ...(isRefreshed && { isRefreshed }) };
  }

  installedAmong(packages: readonly string[], signal: AbortSignal): Promise<string[] | undefined> {
    return this.#options.versions.installedAmong(packages, signal);
  }

  reportRollbacks(
    report: (found: Rollbacks) => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<void> {
    return this.#options.versions.reportRollbacks(report, signal);
  }

  async install(facts: HookFacts, signal: AbortSignal): Promise<InstallResult> {
    const result = await this.#install(facts, signal);
    if (signal.aborted) return result;
    const fullDisk = result.isDone ? undefined : await this.#whyDiskFull();
    const { packages = [] } = facts;
    await this.#retry.set(fullDisk === undefined ? [] : packages);
    if (result.isDone || fullDisk === undefined) return result;
    const failed = await this.#failureText(packages, signal);
    return { ...result, why: `${fullDisk}; ${failed}; ${result.why}`, isDiskFull: true };
  }

  /** Names what a failed batch has left uninstalled, because the disk may not be the real cause. */
  async #failureText(batch: readonly string[], signal: AbortSignal): Promise<string> {
    const installed = (await this.installedAmong(batch, signal)) ?? [];
    const failed = batch.filter((one) => !installed.includes(one));
    return `${packagesText(failed.length > 0 ? failed : batch)} failed to install`;
  }

  #whyDiskFull(): Promise<string | undefined> {
    return findFullDisk(this.#options.root);
  }

  /**
   * Returns the packages that a full disk has left half-installed. Installing them again repairs
   * that, so they count as pending.
   */
  async #packagesToFinish(): Promise<readonly string[] | undefined> {
    const { root, system } = this.#options;
    const packages = await this.#retry.packages();
    if (packages.length === 0 || packages.some((one) => this.#blocked.includes(one)))
      return undefined;
    const cause = (await packageObstacle(root))?.cause;
    const isUnfinished = cause === 'half-installed' || system.whyUnfinished?.() !== undefined;
    return isUnfinished ? packages : undefined;
  }

  async #install(
    { grant: slotId, packages = [] }: HookFacts,
    signal: AbortSignal,
  ): Promise<InstallResult> {
    const { system, job, versions, env, restartServices } = this.#options;
    this.#listed = undefined;
    try {
      const blockedPackages = this.#blocked;
      const { words, env: own } = await system.installation(packages, blockedPackages);
      // Restart the services inside the detached job, because doing so may kill the agent.
      const afterSuccess = await restartServices?.();
      const program = { words, env: { ...env, ...own }, afterSuccess };
      // Include the packages in the job's name, because slot IDs can repeat after the store is
      // restored.
      const end = await job.run(`${slotId} ${packages}`, program, signal);
      if (end === undefined) return { isDone: false, why: 'aborted', hasBegun: true };
      this.#installedAt = await packagesChangedAt(this.#options.root);
      await this.#ownChange.set(await system.changedAt());
      await versions.note(packages, signal);
      const missing = await versions.missingAmong(packages, signal);
      return await system.resultOf(end, { missing, blockedPackages }, signal);
    } catch (error) {
      return { isDone: false, why: (error as Error).message, hasBegun: false };
    }
  }

  /** Returns why the host must neither install nor reboot now. */
  async obstacle(): Promise<Obstacle | undefined> {
    const postponedBy = this.#postponedBy;
    this.#postponedBy = undefined;
    if (await this.isRunning())
      return { cause: 'installing', why: 'an installation from an earlier slot is still running' };
    const ofPackages = (await packageObstacle(this.#options.root)) ?? (await this.#unfinished());
    if (ofPackages?.cause === 'installing') return ofPackages;
    const unfinished = (await this.#packagesToFinish()) === undefined ? ofPackages : undefined;
    return (
      (await this.#diskObstacle(unfinished)) ??
      unfinished ??
      (await this.#recentActivity()) ??
      postponedBy
    );
  }

  async #unfinished(): Promise<Obstacle | undefined> {
    const why = this.#options.system.whyUnfinished?.();
    if (why === undefined) return undefined;
    // The finding may be outdated if someone has just repaired the host.
    return (await this.#recentActivity()) ?? { cause: 'half-installed', why };
  }

  /** After a failed installation, neither a retry nor a repair can work until there is space. */
  async #diskObstacle(unfinished: Obstacle | undefined): Promise<Obstacle | undefined> {
    const batch = await this.#retry.packages();
    const hasFailed = batch.length > 0;
    if (!hasFailed && unfinished === undefined) return undefined;
    const fullDisk = await this.#whyDiskFull();
    if (fullDisk === undefined) {
      // Unless something is left to finish, the package manager's own list takes over from here. A
      // blocked batch is still to be finished once it is resumed.
      if (hasFailed && unfinished === undefined && (await this.#packagesToFinish()) === undefined)
        await this.#retry.set([]);
      return undefined;
    }
    const failed = hasFailed ? ` and ${await this.#failureText(batch, never)}` : '';
    const repair = unfinished === undefined ? '' : ` first: ${unfinished.why}`;
    return {
      cause: 'half-installed',
      why: `${fullDisk}${failed}, so free up space there${repair}`,
    };
  }

  /** Checking for updates acquires the dpkg lock, which could make a script's next command fail. */
  async #recentActivity(): Promise<Obstacle | undefined> {
    const { system, root } = this.#options;
    const changedAt = await system.changedAt();
    const obstacle = await recentActivity(root, changedAt);
    return obstacle === undefined || (await this.#ownChange.is(changedAt)) ? undefined : obstacle;
  }

  isRunning(): Promise<boolean> {
    return this.#options.job.isRunning();
  }
}
