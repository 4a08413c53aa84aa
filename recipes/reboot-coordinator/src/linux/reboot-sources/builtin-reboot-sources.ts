import { existsSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import type { Need } from '../../agent/host.ts';
import { PolicyError } from '../../policy/policy-error.ts';
import { oneLine } from '../../system/format-text.ts';
import { hasPath, textOf } from '../../system/host-files.ts';
import { osRelease } from '../../system/os-release.ts';
import { resolveInRoot } from '../../system/resolve-in-root.ts';
import {
  type CommandResult,
  failureOf,
  firstLine,
  isOnPath,
  runProgram,
  runShell,
} from '../../system/shell-command.ts';
import { readSmallFile } from '../../system/small-file.ts';
import { changedInThisBoot, packagesChangedAt } from '../packages/package-state.ts';
import { microcodeSource } from './microcode.ts';
import { hasNeedrestart, needrestartSource } from './needrestart.ts';
import type { Source, SourceContext } from './reboot-source.ts';
import { replacedLibrariesSource } from './replaced-libraries.ts';
import { securityUpdatesSource } from './security-updates.ts';

export type { Source, SourceContext };

/** The formats that `parseSource` accepts, for error messages. */
export const sourceForms = [
  'debian',
  'suse',
  'needs-restarting',
  'rpm-ostree',
  'command:<shell command>',
  'file:</path>',
] as const;

const debianPaths = ['/run/reboot-required', '/var/run/reboot-required'];

const no: Need = { needed: 'no' };
const unknown = (why: string): Need => ({ needed: 'unknown', why });

/**
 * Debian and Ubuntu: `/run/reboot-required`. The packages that require the reboot are listed in
 * `/run/reboot-required.pkgs`.
 */
export const debianSource: Source = {
  name: 'debian',
  files: ['/run/reboot-required'],
  async ask({ root }) {
    const found = await firstExisting(root, debianPaths);
    if (found.path === undefined) return found.need;
    const packages = packagesText(await debianPackages(root));
    return { needed: 'yes', reason: packages === '' ? found.path : `${found.path}: ${packages}` };
  },
};

/** SUSE: `/run/reboot-needed`, which contains the kind of reboot. */
export const suseSource: Source = {
  name: 'suse',
  files: ['/run/reboot-needed'],
  async ask({ root }) {
    const path = '/run/reboot-needed';
    return (await firstExisting(root, [path, `/var${path}`])).need;
  },
};

/**
 * RHEL and derivatives: `needs-restarting -r` exits with 1 if a reboot is needed and with 0 if not.
 * All errors of dnf exit with 1 too, but they print no verdict to standard output.
 */
export const needsRestartingSource: Source = {
  name: 'needs-restarting',
  async ask(context) {
    const env = { ...context.env, LC_ALL: 'C' };
    const name = 'needs-restarting';
    const isOwnProgram = await isOnPath(name, env);
    if (!isOwnProgram && !(await isOnPath('dnf', env)))
      return unknown(`${name}: program "${name}" not found; install yum-utils or set --source`);
    // It compares installation times with the boot time, so after a clock error it would request a
    // reboot on every boot.
    const changedAt = await packagesChangedAt(context.root);
    if (changedAt > 0 && !(await changedInThisBoot(context.root, changedAt))) return no;
    // dnf 5 would otherwise download the repositories' metadata.
    const words = isOwnProgram ? [name, '-q'] : ['dnf', '-q', '--disablerepo=*', name];
    let end = await runProgram([...words, '-r'], { ...context, env });
    // The SUSE and yum versions don't support -q, and exit with 2 for an unknown option.
    if (isOwnProgram && end.code === 2) end = await runProgram([name, '-r'], { ...context, env });
    const hasVerdict = isOwnProgram ? end.output.trim() !== '' : /^ +\* \S/m.test(end.output);
    if (end.code === 1 && !hasVerdict) return unknown(`${name}: ${failureOf(end)}`);
    return needFromExit(end, { name, yes: 1, reason: 'needs-restarting -r' });
  },
};

/** Image-based systems: a deployment is pending for the next boot. */
const rpmOstreeSource: Source = {
  name: 'rpm-ostree',
  async ask(context) {
    const end = await runProgram(['rpm-ostree', 'status', '--pending-exit-77'], context);
    const reason = 'rpm-ostree: a deployment is pending';
    return needFromExit(end, { name: 'rpm-ostree', yes: 77, reason });
  },
};

/**
 * A shell command that exits with 0 if a reboot is needed and with 1 if not. Other exit codes mean
 * unknown. The first line of its output is the reason.
 */
export function commandSource(line: string): Source {
  const name = `command:${line}`;
  return {
    name,
    async ask(context) {
      const end = await runShell(line, context);
      if (end.code === 1) return no;
      if (end.code !== 0) return unknown(`"${oneLine(line, 100)}": ${failureOf(end)}`);
      return { needed: 'yes', reason: firstLine(end) ?? `"${oneLine(line, 100)}" exited with 0` };
    },
  };
}

/** A file that exists while a reboot is needed. Its first line is the reason. */
function fileSource(path: string): Source {
  return {
    name: `file:${path}`,
    files: [path],
    ask: async ({ root }) => (await firstExisting(root, [path])).need,
  };
}

/**
 * Parses a source.
 *
 * @throws {PolicyError} if the kind is unknown or the value is missing.
 */
export function parseSource(text: string): Source {
  const simple = [debianSource, suseSource, needsRestartingSource, rpmOstreeSource];
  const found = simple.find(({ name }) => name === text);
  if (found !== undefined) return found;
  const [, kind, value = ''] = /^(command|file):(.*)$/s.exec(text.trim()) ?? [];
  if (kind === 'command') {
    if (value.trim() === '')
      throw new PolicyError('a "command:" source needs a command after the colon');
    return commandSource(value.trim());
  }
  if (kind === 'file') {
    if (isAbsolute(value)) return fileSource(value);
    throw new PolicyError(
      `a "file:" source needs an absolute path after the colon, not "${value}"`,
    );
  }
  throw new PolicyError(`"${text}" is not a valid source; use one of ${sourceForms.join(', ')}`);
}

/**
 * Returns the default sources: the Debian and SUSE marker files, which are cheap to check on any
 * host, the package manager's own tool, and one that finds services with outdated code.
 */
export async function autoSources({
  root,
  env,
}: Pick<SourceContext, 'root' | 'env'>): Promise<readonly Source[]> {
  const files = [debianSource, suseSource];
  if (await hasPath(root, '/run/ostree-booted')) return [...files, rpmOstreeSource];
  // Always use needs-restarting on RHEL-like systems, so that its absence is reported. They write
  // neither marker file, so nothing else would request a reboot.
  const { ID = '', ID_LIKE = '' } = await osRelease(root);
  const isLikeRhel = /\b(?:rhel|fedora)\b/.test(`${ID} ${ID_LIKE}`);
  const isUsed = isLikeRhel || (await isOnPath('needs-restarting', env));
  const ofPackages = isUsed ? [...files, needsRestartingSource] : files;
  const ofServices = (await hasNeedrestart({ root, env }))
    ? needrestartSource()
    : replacedLibrariesSource();
  const isDebian = /\b(?:debian|ubuntu)\b/.test(`${ID} ${ID_LIKE}`);
  // apt would describe the agent's own container.
  const hasApt = isDebian && root === '/' && (await isOnPath('apt-get', env));
  return [
    ...ofPackages,
    ofServices,
    ...(isDebian ? [microcodeSource] : []),
    ...(hasApt ? [securityUpdatesSource()] : []),
  ];
}

export type CombinedNeed = Need & { readonly isOnlyReplacedCode?: true };

/**
 * Runs all sources concurrently. `yes` takes precedence over `unknown`, and `unknown` over `no`.
 */
export async function askAll(
  sources: readonly Source[],
  context: SourceContext,
): Promise<CombinedNeed> {
  if (sources.length === 0) return unknown('no sources are configured');
  const needs = await Promise.all(
    sources.map(async (source) => {
      try {
        return await source.ask(context);
      } catch (error) {
        return unknown(`${source.name}: ${oneLine(String(error), 200)}`);
      }
    }),
  );
  const reasons = needs.flatMap((need) => (need.needed === 'yes' ? [need.reason] : []));
  if (reasons.length > 0) {
    const isOnlyReplacedCode = sources.every(
      ({ findsReplacedCode }, at) => findsReplacedCode || needs[at]?.needed !== 'yes',
    );
    const reason = reasons.join('; ');
    return { needed: 'yes', reason, ...(isOnlyReplacedCode && { isOnlyReplacedCode }) };
  }
  const unknowns = needs.flatMap((need) => (need.needed === 'unknown' ? [need.why] : []));
  if (unknowns.length > 0) return unknown(unknowns.join('; '));
  return (
    needs.find(
      (need) => need.needed === 'no' && (need.uninstalled ?? need.outranked ?? need.unchecked),
    ) ?? no
  );
}

function needFromExit(
  end: CommandResult,
  { name, yes, reason }: { readonly name: string; readonly yes: number; readonly reason: string },
): Need {
  if (end.code === yes) return { needed: 'yes', reason };
  return end.code === 0 ? no : unknown(`${name}: ${failureOf(end)}`);
}

interface FoundFile {
  readonly path?: string | undefined;
  readonly need: Need;
}

/** Returns the first file that exists. Errors other than a missing file give `unknown`. */
async function firstExisting(root: string, paths: readonly string[]): Promise<FoundFile> {
  for (const path of paths) {
    try {
      const text = await readSmallFile(await resolveInRoot(root, path));
      if (text === undefined) continue;
      const line = oneLine(text.trim().split('\n')[0] ?? '', 200);
      const reason = line === '' ? path : `${path}: ${line}`;
      return { path, need: { needed: 'yes', reason } };
    } catch (error) {
      return { need: unknown(`cannot read ${path}: ${(error as Error).message}`) };
    }
  }
  return { need: existsSync(root) ? no : unknown(`directory ${root} does not exist`) };
}

/** Returns the names of the packages for which Debian or Ubuntu asks for a reboot. */
export async function debianPackages(root: string): Promise<string[]> {
  const { path } = await firstExisting(root, debianPaths);
  const text = path === undefined ? '' : await textOf(root, `${path}.pkgs`);
  return [...new Set(text.match(/\S+/g))];
}

const packagesShown = 10;

function packagesText(names: readonly string[]): string {
  const more = names.length - packagesShown;
  const shown = oneLine(names.slice(0, packagesShown).join(', '), 400);
  return more > 0 ? `${shown} and ${more} more` : shown;
}
