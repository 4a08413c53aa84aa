/** Updates through `unattended-upgrade`, whose settings choose the packages. */

import { mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { PendingUpdates } from '../../agent/host.ts';
import { updateDaysText } from '../host/rivals.ts';
import { namesText } from '../host/sentence.ts';
import { type CommandEnd, failureOf, runProgram } from '../host/shell-command.ts';
import { writeSmallFile } from '../host/small-file.ts';
import { endText, listBytesMax, listMsMax, type PackageSystem } from './package-system.ts';

interface Versions {
  readonly name: string;
  readonly installed: string;
  readonly candidate: string;
}

interface LeftOut {
  readonly packages: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

const database = '/var/lib/dpkg/status';
const inputs = [database, '/var/lib/apt/lists', '/etc/apt/apt.conf.d'];
const plain = {
  LC_ALL: 'C.UTF-8',
  LANGUAGE: '',
  DEBIAN_FRONTEND: 'noninteractive',
  // Its hook would restart services after each step of an installation, and even in a dry run.
  NEEDRESTART_SUSPEND: '1',
};

/** Unless it is told otherwise, apt takes a name that it does not know for a pattern. */
const exactPolicy = 'apt-cache -o APT::Cmd::Pattern-Only=true policy';

/** After a power failure, apt refuses to work until dpkg has finished its steps, and the dependencies fit again. */
const installation = `if ls /var/lib/dpkg/updates | grep -q '^[0-9]' || dpkg --audit | grep -q .; then
  dpkg --force-confold --configure -a
  apt-get --yes --fix-broken --no-remove -o Dpkg::Options::=--force-confold install
fi
exec unattended-upgrade --verbose`;

/** @param folder keeps the settings that leave out stopped packages. */
export function apt(given: NodeJS.ProcessEnv, folder: string): PackageSystem {
  const env = { ...given, ...plain };
  const run = (
    line: string,
    names: readonly string[],
    signal: AbortSignal,
    more: NodeJS.ProcessEnv = {},
  ): Promise<CommandEnd> =>
    runProgram(['sh', '-c', `umask 022; exec ${line} "$@" 2>&1`, 'sh', ...names], {
      env: { ...env, ...more },
      signal,
      timeoutMs: listMsMax,
      outputBytesMax: listBytesMax,
    });

  /** Returns the stopped packages that apt would install now, and the variables that prevent it. */
  const leaveOut = async (stopped: readonly string[], signal: AbortSignal): Promise<LeftOut> => {
    const names = stopped.flatMap((one) => /^([a-z\d][a-z\d+.:-]*)=/.exec(one)?.[1] ?? []);
    if (names.length === 0) return { packages: [], env: {} };
    const policy = await run(exactPolicy, [...new Set(names)], signal);
    if (policy.code !== 0) throw new Error(`apt-cache policy: ${failureOf(policy)}`);
    const offered = versionsIn(policy.output).filter(
      ({ name, installed, candidate }) =>
        ![candidate, '(none)'].includes(installed) && stopped.includes(`${name}=${candidate}`),
    );
    if (offered.length === 0) return { packages: [], env: {} };
    const path = join(folder, 'apt.conf');
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeSmallFile(path, blacklistOf(offered, given.APT_CONFIG));
    const packages = offered.map(({ name, candidate }) => `${name}=${candidate}`);
    return { packages, env: { APT_CONFIG: path } };
  };

  return {
    hasOwnLists: true,
    async refresh(signal) {
      // By default, a repository that is away is only a warning.
      const end = await run('apt-get -qq -o APT::Update::Error-Mode=any update', [], signal);
      return end.code === 0 ? undefined : `apt-get update: ${failureOf(end)}`;
    },
    changedAt: async () => Math.max(...(await Promise.all(inputs.map(changedAt)))),
    async list(stopped, signal) {
      const leftOut = await leaveOut(stopped, signal).catch((error: Error) => error);
      if (leftOut instanceof Error) return { packages: [], fault: leftOut.message };
      const end = await run(
        'unattended-upgrade --dry-run --debug --no-minimal-upgrade-steps',
        [],
        signal,
        leftOut.env,
      );
      const { names, ...found } = dryRunResult(end, leftOut.packages);
      if (names.length === 0) return { ...found, packages: [] };
      const policy = await run('apt-cache policy', names, signal);
      // apt's candidate may come from an origin that is not allowed.
      const lines = end.output.matchAll(/^adjusting candidate version: (([^=\s]+)=\S+)$/gm);
      const adjusted = new Map(Array.from(lines, ([, whole = '', name = '']) => [name, whole]));
      const packages = versionsIn(policy.output).map(
        ({ name, candidate }) => adjusted.get(name) ?? `${name}=${candidate}`,
      );
      return packages.length === names.length
        ? { ...found, packages }
        : { packages: [], fault: `apt-cache policy: ${failureOf(policy)}` };
    },
    installation: async (stopped, signal) => ({
      words: ['sh', '-c', installation],
      env: { ...plain, ...(await leaveOut(stopped, signal)).env },
    }),
    async resultOf(end, { packages, stopped }, signal) {
      const hasBegun = (await changedAt(database)) >= end.startedAt;
      // The program also exits with 1 for packages that it keeps back, and with 0 if its settings say "not now".
      const audit = await run('dpkg --audit', [], signal);
      // Even a dry run would repair half-installed packages.
      if (hasBegun && audit.code === 0 && audit.output.trim() === '') {
        const left = await this.list(stopped, signal);
        const isLeft = left.packages.some((one) => packages.includes(one));
        if (!isLeft && (end.code === 0 || left.heldBack !== undefined)) return { isDone: true };
      }
      return { isDone: false, hasBegun, why: `unattended-upgrade: ${endText(end)}` };
    },
  };
}

/** apt reads the file of `APT_CONFIG` first, and its own files add to the list. */
function blacklistOf(packages: readonly Versions[], usersFile: string | undefined): string {
  const patterns = packages.map(({ name }) => `"${name.replace(/[+.]/g, '[$&]')}$";`);
  const include = usersFile ? `#include "${usersFile}";\n` : '';
  return `${include}Unattended-Upgrade::Package-Blacklist { ${patterns.join(' ')} };\n`;
}

function changedAt(path: string): Promise<number> {
  return stat(path).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0,
  );
}

/** Reads the output of a dry run. An output that says neither what is upgraded nor that nothing is, proves nothing. */
function dryRunResult(
  end: CommandEnd,
  stopped: readonly string[],
): Omit<PendingUpdates, 'packages'> & { readonly names: readonly string[] } {
  const { output } = end;
  const [, listed] = /^Packages that will be upgraded: ?(.*)$/m.exec(output) ?? [];
  if (/^Skipping update check/m.test(output)) return { names: [], fault: updateDaysText };
  if (listed === undefined && !/^No packages found that can be upgraded/m.test(output))
    return { names: [], fault: `unattended-upgrade --dry-run: ${failureOf(end)}` };
  const names: readonly string[] = listed?.match(/\S+/g) ?? [];
  const prompts = output.matchAll(/^Package (\S+) has conffile prompt/gm);
  // Only the debug output of a dry run tells which updates cannot be installed.
  const refused = output
    .split(/^Checking: /m)
    .slice(1)
    .filter((part) =>
      /^sanity check failed|fails to be marked/m.test(part.split(/^pkgs that look/m)[0] ?? ''),
    )
    .map((part) => part.slice(0, part.indexOf(' ')));
  const kept = [...new Set([...Array.from(prompts, ([, name = '']) => name), ...refused])].filter(
    (name) => !names.includes(name),
  );
  const heldBack = heldBackText(kept, stopped);
  return { names, ...(heldBack !== undefined && { heldBack }) };
}

function heldBackText(kept: readonly string[], stopped: readonly string[]): string | undefined {
  const ofKept = `unattended-upgrade is holding back ${namesText(kept)}`;
  if (stopped.length === 0) return kept.length === 0 ? undefined : `${ofKept}; upgrade manually`;
  const ofStopped = `the update to ${namesText(stopped)} is blocked, so the host is waiting for a newer one`;
  // The others may depend on the stopped packages, so an installation by hand would bring those.
  return kept.length === 0 ? ofStopped : `${ofStopped}; ${ofKept}`;
}

function versionsIn(policy: string): Versions[] {
  const found = policy.matchAll(/^(\S+):\n +Installed: (.*)\n +Candidate: (\S+)$/gm);
  return Array.from(found, ([, name = '', installed = '', candidate = '']) => ({
    name,
    installed,
    candidate,
  }));
}
