/**
 * Installs updates with dnf 4 or dnf 5. It keeps a cache of its own, so that no other dnf process
 * can change the metadata or delete the downloads between listing and installing.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { InstallResult, PendingUpdates } from '../../agent/host.ts';
import { packagesMax } from '../../policy/records/package-lists.ts';
import { namesText } from '../../system/format-text.ts';
import { type CommandResult, failureOf, runProgram } from '../../system/shell-command.ts';
import { readSmallFile } from '../../system/small-file.ts';
import { whyKernelUnfinished } from '../boot/missing-initramfs.ts';
import { latestAmazonRelease, newerReleaseText } from './amazon-release.ts';
import type { Job, JobResult } from './detached-job.ts';
import { automaticConfigFiles, readAutomaticConfig } from './dnf-automatic.ts';
import { nevraOf, readTransaction, type Transaction } from './dnf-transaction.ts';
import { skippedUpdates } from './held-back.ts';
import { changedAt, save } from './installer-files.ts';
import { rpmChangedAt } from './package-state.ts';
import {
  type InstallOutcome,
  jobExitText,
  listBytesMax,
  listMsMax,
  type PackageSystem,
  packageName,
} from './package-system.ts';

const inputs = [
  ...automaticConfigFiles,
  '/etc/dnf/dnf.conf',
  '/etc/dnf/plugins/versionlock.list',
  '/etc/dnf/versionlock.toml',
  '/etc/dnf/vars/releasever',
  '/etc/yum.repos.d',
];
/** Without buffering, dnf 4's error comes last in the log. */
const plainEnv = { LC_ALL: 'C.UTF-8', LANGUAGE: '', PYTHONUNBUFFERED: '1' };
const [cache, latestCache] = ['dnf-cache', 'dnf-latest-cache'];
const listedFile = 'listed';
/** Names the packages of an installation that has begun, until it has succeeded. */
const markerFile = 'dnf-running';

/**
 * Installs the packages in `$LOCKSTEP_PACKAGES`. Hiding all other versions from dnf keeps it from
 * choosing any; `includepkgs` appends to the host's own lists, so those are cleared first. If the
 * marker shows that this installation was left unfinished, the packages that it got to are reinstalled
 * first, which runs their remaining scripts and removes their old versions.
 */
const installScript = `set -f
marker=$1
shift
only="--setopt=includepkgs= --setopt=*.includepkgs=,$(echo $LOCKSTEP_PACKAGES | tr ' ' ,)"
if [ "$(cat "$marker" 2>/dev/null)" = "$LOCKSTEP_PACKAGES" ]; then
  begun=$(for one in $LOCKSTEP_PACKAGES; do rpm --quiet -q $one && echo $one; done)
  [ -z "$begun" ] || "$@" $only --setopt=keepcache=1 reinstall $begun || exit
fi
echo "$LOCKSTEP_PACKAGES" >"$marker"
sync
"$@" $only upgrade || exit
"$@" --quiet clean packages || true`;

/** The package system for `--install dnf`. */
export class Dnf implements PackageSystem {
  readonly database = 'rpm';
  readonly #env: NodeJS.ProcessEnv;
  readonly #folder: string;
  readonly #log: (line: string) => void;
  /** The newest release of Amazon Linux at the last refresh; undefined on other systems. */
  #latestRelease: string | undefined;
  #whyUnfinished: string | undefined;

  /** @param folder stores dnf's cache and the last list of updates. */
  constructor(env: NodeJS.ProcessEnv, folder: string, log: (line: string) => void) {
    this.#log = log;
    this.#env = { ...env, ...plainEnv };
    this.#folder = folder;
  }

  async refresh(signal: AbortSignal): Promise<string | undefined> {
    const end = await this.#run([...this.#strictCommand, 'makecache', '--refresh'], signal);
    if (end.code !== 0) return `dnf makecache: ${failureOf(end)}`;
    // dnf 4 only warns about a repository file that it can't parse.
    const [, file] = /failed loading '(.*)', skipping/.exec(end.errors) ?? [];
    if (file !== undefined) return `dnf makecache: cannot parse ${file}`;
    try {
      const dnf = this.#commandWith(latestCache);
      this.#latestRelease = await latestAmazonRelease((words) => this.#run(words, signal), dnf);
      return undefined;
    } catch (error) {
      return (error as Error).message;
    }
  }

  async changedAt(): Promise<number> {
    return Math.max(await rpmChangedAt('/'), ...(await Promise.all(inputs.map(changedAt))));
  }

  list(blocked: readonly string[], signal: AbortSignal): Promise<PendingUpdates> {
    return this.#list(blocked, signal).catch((error: Error) => ({
      packages: [],
      fault: error.message,
    }));
  }

  whyUnfinished(): string | undefined {
    return this.#whyUnfinished;
  }

  async installation(packages: readonly string[], blocked: readonly string[]): Promise<Job> {
    const folder = this.#folder;
    // A host's record lists only part of a very large update.
    const isPartial = packages.length >= packagesMax;
    const saved = isPartial ? await readSmallFile(join(folder, listedFile), listBytesMax) : '';
    const all = new Set([...packages, ...(saved?.match(/\S+/g) ?? [])]);
    const allowed = [...all].filter((one) => !blocked.includes(one));
    // To dnf, an empty list would allow everything.
    if (allowed.length === 0) return { words: ['true'], env: {} };
    await this.#removeLocks();
    // Run a file, because systemd-run would expand the variables in an argument.
    const script = await save(folder, 'dnf-install', installScript);
    return {
      words: ['sh', script, join(folder, markerFile), ...this.#cachedCommand],
      env: { ...plainEnv, LOCKSTEP_PACKAGES: allowed.map(nevraOf).join(' ') },
    };
  }

  async resultOf(end: JobResult, outcome: InstallOutcome): Promise<InstallResult> {
    const left = outcome.missing?.filter((one) => !outcome.blockedPackages.includes(one));
    const log = (await readSmallFile(join(this.#folder, 'log'), listBytesMax)) ?? '';
    if (end.code === 0 && left?.length === 0) return this.#checkSuccess(log);
    // A script that fails before its package is unpacked leaves the database unchanged.
    const hasBegun = (await rpmChangedAt('/')) >= end.startedAt || log.includes('scriptlet failed');
    const what = end.code === 0 && left?.length ? ` did not install ${namesText(left)}` : '';
    return { isDone: false, hasBegun, why: `dnf${what}: ${jobExitText(end)}` };
  }

  /**
   * dnf 4 reports success even if a script fails after its package is unpacked. That is often
   * harmless, so the health checks decide, unless the script has left a kernel unbootable.
   */
  async #checkSuccess(log: string): Promise<InstallResult> {
    const warnings = log.match(/%\w+\(\S+\) scriptlet failed/g) ?? [];
    if (warnings.length > 0) this.#log(`dnf succeeded with warnings: ${namesText(warnings)}`);
    const why = await whyKernelUnfinished('/');
    if (why !== undefined) return { isDone: false, hasBegun: true, why };
    await rm(join(this.#folder, markerFile), { force: true });
    return { isDone: true };
  }

  async #list(blocked: readonly string[], signal: AbortSignal): Promise<PendingUpdates> {
    this.#whyUnfinished = await this.#findUnfinished(signal);
    if (this.#whyUnfinished !== undefined) return { packages: [], fault: this.#whyUnfinished };
    const skipped: string[] = [];
    const unrestricted = await this.#download(skipped, signal);
    let plan = unrestricted;
    for (;;) {
      const more = plan.packages.filter((one) => blocked.includes(one) && !skipped.includes(one));
      if (more.length === 0) break;
      skipped.push(...more);
      plan = await this.#download(skipped, signal);
    }
    const { packages, kept } = plan;
    await save(this.#folder, listedFile, packages.join('\n'));
    // A newer release needs an operator, so it takes precedence over skipped updates.
    const heldBack = await newerReleaseText(
      (words) => this.#run(words, signal),
      this.#latestRelease,
    );
    if (heldBack !== undefined) return { heldBack, packages };
    const keptAnyway = unrestricted.kept;
    return { ...skippedUpdates('dnf', { blocked, skipped, kept, keptAnyway }), packages };
  }

  async #download(skipped: readonly string[], signal: AbortSignal): Promise<Transaction> {
    const { isSecurityOnly, excludes } = await readAutomaticConfig('/');
    // Exclude by name. Otherwise dnf would choose an older version that no canary has tested.
    const names = [...excludes, ...skipped.map((one) => packageName(one).replace(':', '.'))];
    const options = [
      ...(isSecurityOnly ? ['--security'] : []),
      ...names.map((name) => `--exclude=${name}`),
    ];
    const words = [
      ...this.#cachedCommand,
      '--setopt=debuglevel=2',
      'upgrade',
      '--downloadonly',
      ...options,
    ];
    return readTransaction(await this.#run(words, signal));
  }

  /**
   * rpm installs the new versions before it removes the old ones, so an interruption leaves both.
   */
  async #findUnfinished(signal: AbortSignal): Promise<string | undefined> {
    const query = ['repoquery', '--duplicates'];
    const end = await this.#run(
      [...this.#cachedCommand, '--quiet', '--disablerepo=*', ...query, '--latest-limit=1'],
      signal,
    );
    if (end.code !== 0) throw new Error(`dnf repoquery --duplicates: ${failureOf(end)}`);
    const newest = end.output.match(/^\S+-\S+-\S+\.\w+$/gm);
    if (newest === null) return undefined;
    const list = `dnf -q ${query.join(' ')} --latest-limit`;
    return `an unfinished transaction left older versions next to ${namesText(newest)}; run "dnf reinstall $(${list}=1)", or if that fails, "rpm -e --noscripts $(${list}=-1)"`;
  }

  /**
   * Many repositories ask dnf to skip them if they are unreachable, which looks like "no updates".
   */
  get #strictCommand(): string[] {
    return [...this.#commandWith(cache), '--setopt=*.skip_if_unavailable=0'];
  }

  get #cachedCommand(): string[] {
    return [...this.#strictCommand, '--setopt=*.metadata_expire=-1'];
  }

  #commandWith(cacheName: string): string[] {
    const options = [
      `cachedir=${join(this.#folder, cacheName)}`,
      `system_cachedir=${join(this.#folder, cacheName)}`,
      'color=never',
      'exit_on_lock=0',
      'keepcache=0',
      // Skip an update whose dependencies are blocked, instead of failing.
      'best=0',
    ];
    return ['dnf', '--assumeyes', ...options.map((option) => `--setopt=${option}`)];
  }

  /**
   * dnf 4 waits as long as any process has the PID in a lock file. A boot removes those in the
   * system's cache, but not those in ours, which no other program uses.
   */
  async #removeLocks(): Promise<void> {
    for (const folder of [cache, latestCache])
      for (const name of ['download_lock.pid', 'metadata_lock.pid'])
        await rm(join(this.#folder, folder, name), { force: true });
  }

  async #run(words: readonly string[], signal: AbortSignal): Promise<CommandResult> {
    await this.#removeLocks().catch(() => {});
    return runProgram(['sh', '-c', 'umask 022; exec "$@"', 'sh', ...words], {
      env: this.#env,
      signal,
      timeoutMs: listMsMax,
      outputBytesMax: listBytesMax,
    });
  }
}
