/** Reads what a dry run of `unattended-upgrade` would install. */

import { namesText } from '../../system/format-text.ts';
import { type CommandResult, failureOf } from '../../system/shell-command.ts';
import { updateDaysText } from '../host/conflicting-updaters.ts';
import { packageName } from './package-system.ts';

/**
 * What a dry run would install. Packages are `name=version`, or `name:architecture=version` for a
 * foreign architecture.
 */
export interface DryRun {
  readonly upgrades: readonly string[];
  /** The packages that the upgrades bring in, such as a new kernel. */
  readonly additions: readonly string[];
  /** The names of the packages whose update cannot be installed. */
  readonly kept: readonly string[];
}

/**
 * Makes apt print what it would hand to dpkg, in the format that apt.conf(5) documents. apt's
 * candidate version is no substitute, because it may come from an origin that is not allowed. The
 * filter drops the rest of apt's configuration, which may contain credentials.
 */
export const dryRunSettings = `DPkg::Pre-Install-Pkgs { "sed -n '/^APT::Architecture=/p; /^$/,$p'"; };
DPkg::Tools::Options::sed::Version "3";
`;

/**
 * Matches apt's line for a package to unpack: the name; the old version, architecture and multiarch
 * type; the same for the new version; and the file.
 */
const unpackLine = /^(\S+) (\S+) \S+ \S+ [<=>] (\S+) (\S+) \S+ \//gm;

/**
 * Parses the output of a dry run.
 * @throws Error unless it says what would be installed, or that nothing would.
 */
export function readDryRun(end: CommandResult): DryRun {
  const { output } = end;
  if (/^Skipping update check/m.test(output)) throw new Error(updateDaysText);
  const [, listed] = /^Packages that will be upgraded: ?(.*)$/m.exec(output) ?? [];
  if (listed === undefined && !/^No packages found that can be upgraded/m.test(output))
    throw new Error(`unattended-upgrade --dry-run: ${failureOf(end)}`);
  const { upgrades, additions } = parseUnpacked(output);
  const names = upgrades.map(packageName);
  const unknown = listed?.match(/\S+/g)?.filter((name) => !names.includes(name)) ?? [];
  if (unknown.length > 0) {
    const what = `unattended-upgrade --dry-run reported no version for ${namesText(unknown)}`;
    throw new Error(`${what}: ${failureOf(end)}`);
  }
  return {
    upgrades,
    additions,
    kept: parseKeptBack(output).filter((name) => !names.includes(name)),
  };
}

function parseUnpacked(output: string): Omit<DryRun, 'kept'> {
  const [, native] = /^APT::Architecture=(\S+)$/m.exec(output) ?? [];
  const [upgrades, additions]: [string[], string[]] = [[], []];
  for (const [, name, installed, version, architecture] of output.matchAll(unpackLine)) {
    const suffix = architecture === native || architecture === 'all' ? '' : `:${architecture}`;
    (installed === '-' ? additions : upgrades).push(`${name}${suffix}=${version}`);
  }
  return { upgrades, additions };
}

export function parseConffilePrompts(output: string): string[] {
  return output.match(/(?<=^Package )\S+(?= has conffile prompt)/gm) ?? [];
}

function parseKeptBack(output: string): string[] {
  // Only the debug output of a dry run tells which updates cannot be installed.
  const rejected = output
    .split(/^Checking: /m)
    .slice(1)
    .filter((part) =>
      /^sanity check failed|fails to be marked/m.test(part.split(/^pkgs that look/m)[0] ?? ''),
    )
    // Debian 13 appends a version to the name.
    .map((part) => part.slice(0, part.search(/[ =]/)));
  return [...new Set(rejected)];
}
