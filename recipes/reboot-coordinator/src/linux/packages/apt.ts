/** Installs updates with `unattended-upgrade`, whose configuration selects the packages. */

import { join } from 'node:path';
import type { PendingUpdates } from '../../agent/host.ts';
import { namesText } from '../../system/format-text.ts';
import { type CommandResult, failureOf, runProgram } from '../../system/shell-command.ts';
import { readSmallFile } from '../../system/small-file.ts';
import { type DryRun, dryRunSettings, parseConffilePrompts, readDryRun } from './apt-dry-run.ts';
import { skippedUpdates } from './held-back.ts';
import { changedAt, save } from './installer-files.ts';
import {
  jobExitText,
  listBytesMax,
  listMsMax,
  type PackageSystem,
  packageName,
} from './package-system.ts';

const database = '/var/lib/dpkg/status';
const inputs = [database, '/var/lib/apt/lists', '/etc/apt/apt.conf.d'];
const nonInteractiveEnv = {
  LC_ALL: 'C.UTF-8',
  LANGUAGE: '',
  DEBIAN_FRONTEND: 'noninteractive',
  // needrestart's apt hook would restart services after each installation step, even in a dry run.
  NEEDRESTART_SUSPEND: '1',
};

/**
 * Finishes any interrupted dpkg run and fixes broken dependencies, then installs the updates. After
 * a power failure, apt refuses to run without that repair.
 */
const installScript = `if ls /var/lib/dpkg/updates | grep -q '^[0-9]' || dpkg --audit | grep -q .; then
  dpkg --force-confold --configure -a
  apt-get --yes --fix-broken --no-remove -o Dpkg::Options::=--force-confold install
fi
exec unattended-upgrade --verbose`;

interface Plan extends DryRun {
  /** The names of the packages that would ask what to do with a modified conffile. */
  readonly prompting: readonly string[];
}

const skippedFile = 'skipped';

/**
 * Returns the package system for `--install apt`.
 * @param folder stores the extra apt settings, and the packages skipped in the last listing.
 */
export function apt(baseEnv: NodeJS.ProcessEnv, folder: string): PackageSystem {
  const dryRun = async (skipped: readonly string[], signal: AbortSignal): Promise<Plan> => {
    const settings = settingsFor(skipped, baseEnv.APT_CONFIG) + dryRunSettings;
    const more = { APT_CONFIG: await save(folder, 'dry-run.conf', settings) };
    const line = 'unattended-upgrade --dry-run --debug --no-minimal-upgrade-steps';
    const end = await run(line, { ...baseEnv, ...more }, signal);
    // Repeat the dry run without any packages that have a conffile prompt. Without minimal steps,
    // unattended-upgrade crashes on them instead of skipping them.
    const prompting = parseConffilePrompts(end.output).filter((name) => !skipped.includes(name));
    if (prompting.length === 0) return { ...readDryRun(end), prompting };
    const rest = await dryRun([...skipped, ...prompting], signal);
    const kept = [...new Set([...prompting, ...rest.kept])];
    return { ...rest, kept, prompting: [...prompting, ...rest.prompting] };
  };

  /**
   * Lists the pending updates, skipping blocked versions. apt's blacklist takes only names, so a
   * package goes on it once a dry run has chosen its blocked version.
   */
  const list = async (blocked: readonly string[], signal: AbortSignal): Promise<PendingUpdates> => {
    const skipped: string[] = [];
    const unrestricted = await dryRun(skipped, signal);
    let plan = unrestricted;
    while (blockedIn(plan, blocked).some((one) => !skipped.includes(one))) {
      skipped.push(...blockedIn(plan, blocked).filter((one) => !skipped.includes(one)));
      plan = await dryRun(skipped, signal);
    }
    await save(folder, skippedFile, [...skipped, ...plan.prompting].join('\n'));
    return {
      ...skippedUpdates('unattended-upgrade', {
        blocked,
        skipped,
        kept: plan.kept,
        keptAnyway: unrestricted.kept,
      }),
      // If the host's settings clear the blacklist, the blocked packages stay listed and the host
      // waits.
      packages: [...new Set([...plan.upgrades, ...blockedIn(plan, blocked)])],
    };
  };

  return {
    refresh: (signal) => refreshLists(baseEnv, signal),
    changedAt: aptChangedAt,
    list: (blocked, signal) =>
      list(blocked, signal).catch((error: Error) => ({ packages: [], fault: error.message })),
    async installation(packages, blocked) {
      // Read the skipped packages from disk, because a restarted agent cannot repeat the dry run
      // while dpkg is running or has been interrupted.
      const text = await readSmallFile(join(folder, skippedFile), listBytesMax);
      const skipped = [
        ...(text?.match(/\S+/g) ?? []),
        ...packages.filter((one) => blocked.includes(one)),
      ];
      const more = skipped.length > 0 && {
        APT_CONFIG: await save(folder, 'apt.conf', settingsFor(skipped, baseEnv.APT_CONFIG)),
      };
      return { words: ['sh', '-c', installScript], env: { ...nonInteractiveEnv, ...more } };
    },
    async resultOf(end, { missing, blockedPackages }, signal) {
      const hasBegun = (await changedAt(database)) >= end.startedAt;
      const audit = await run('dpkg --audit', baseEnv, signal);
      const isConsistent = audit.code === 0 && audit.output.trim() === '';
      // Look at which packages are still missing, because the exit code is unreliable:
      // unattended-upgrade exits with 1 if it keeps packages back, and with 0 if its settings skip
      // the run.
      const left = missing?.filter((one) => !blockedPackages.includes(one));
      // List the updates only if dpkg is consistent, because even a dry run would repair
      // half-installed packages.
      if (hasBegun && isConsistent && left?.length === 0) {
        if (end.code === 0 || (await this.list(blockedPackages, signal)).heldBack !== undefined)
          return { isDone: true };
      }
      const what = end.code === 0 && left?.length ? ` did not install ${namesText(left)}` : '';
      return { isDone: false, hasBegun, why: `unattended-upgrade${what}: ${jobExitText(end)}` };
    },
  };
}

/** Runs `apt-get update`. @returns the error, if any. */
export async function refreshLists(
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<string | undefined> {
  // Fail if a repository is unreachable, which by default is only a warning.
  const end = await run('apt-get -qq -o APT::Update::Error-Mode=any update', env, signal);
  return end.code === 0 ? undefined : `apt-get update: ${failureOf(end)}`;
}

/** Returns when the packages, their lists or apt's settings last changed. */
export async function aptChangedAt(): Promise<number> {
  return Math.max(...(await Promise.all(inputs.map(changedAt))));
}

function run(line: string, env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<CommandResult> {
  return runProgram(['sh', '-c', `umask 022; exec ${line} 2>&1`], {
    env: { ...env, ...nonInteractiveEnv },
    signal,
    timeoutMs: listMsMax,
    outputBytesMax: listBytesMax,
  });
}

function blockedIn({ upgrades, additions }: DryRun, blocked: readonly string[]): string[] {
  return [...upgrades, ...additions].filter((one) => blocked.includes(one));
}

/**
 * Returns an `APT_CONFIG` file that blacklists the skipped packages. apt reads it first, so the
 * host's own blacklist is appended to it.
 */
function settingsFor(skipped: readonly string[], usersFile: string | undefined): string {
  const patterns = skipped
    .map(packageName)
    .filter((name) => /^[a-z\d][a-z\d+.:-]*$/.test(name))
    .map((name) => `"${name.replace(/[+.]/g, '[$&]')}$";`);
  const include = usersFile ? `#include "${usersFile}";\n` : '';
  return `${include}Unattended-Upgrade::Package-Blacklist { ${patterns.join(' ')} };\n`;
}
