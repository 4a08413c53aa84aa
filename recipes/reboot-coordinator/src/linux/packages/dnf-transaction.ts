/** Reads the transaction table that dnf 4 and dnf 5 print. */
import { type CommandResult, failureOf } from '../../system/shell-command.ts';
import { packageName } from './package-system.ts';

/** Packages are `name=version`, or `name:i686=version` for a 32-bit package on a 64-bit host. */
export interface Transaction {
  /** Everything that would be installed, including new kernels and dependencies. */
  readonly packages: readonly string[];
  /** The names of the packages whose update cannot be installed. */
  readonly kept: readonly string[];
}

const heading =
  /^((?:Installing|Upgrading|Downgrading|Reinstalling|Removing|Skipping|Enabling|Switching|Changing)\b.*:)$/m;
/**
 * Matches a package's name, architecture and version. dnf 4 may wrap a row after any column. Rows
 * for replaced packages are indented further.
 */
const row = /^ (\S+)\s+(\w+)\s+((?:\d+:)?[\w.+~^]+-[\w.+~^]+)\s/gm;
const summaryRow = /^ ?(?:Install|Upgrad|Downgrad)(?:e|ing:)? +(\d+) packages?$/gim;

/** @throws Error unless the output says what would be installed, or that nothing would. */
export function readTransaction(end: CommandResult): Transaction {
  if (end.code !== 0) throw new Error(`dnf upgrade --downloadonly: ${failureOf(end)}`);
  const [table = '', summary = ''] = end.output.split(/^Transaction Summary:?$/m);
  const [, ...parts] = table.split(heading);
  const [packages, kept]: [string[], string[]] = [[], []];
  for (let at = 0; at < parts.length; at += 2) {
    const rows = [...(parts[at + 1] ?? '').matchAll(row)].map(([, name, architecture, version]) =>
      packageOf(`${name}`, `${architecture}`, `${version}`),
    );
    if (/^(Install|Upgrad|Downgrad)ing/.test(parts[at] ?? '')) packages.push(...rows);
    // An update that dnf 5 skips because it would change the vendor isn't reported as held back.
    if (parts[at]?.startsWith('Skipping')) kept.push(...rows.map(packageName));
  }
  // Compare with dnf's own count, so that a changed format is never mistaken for "no updates".
  const counted = [...summary.matchAll(summaryRow)];
  const count = counted.reduce((sum, [, one]) => sum + Number(one), 0);
  const isEmpty = /^Nothing to do\.$/m.test(end.output);
  if (count !== packages.length || (count === 0 && !isEmpty && summary === ''))
    throw new Error(`cannot read the output of dnf upgrade --downloadonly: ${failureOf(end)}`);
  return { packages: [...new Set(packages)], kept: [...new Set(kept)] };
}

/** Omits the native architecture, so that a block also applies to hosts with another one. */
function packageOf(name: string, architecture: string, version: string): string {
  const suffix = /^i\d86$/.test(architecture) ? `:${architecture}` : '';
  return `${name}${suffix}=${version.replace(/^0:/, '')}`;
}

/** Returns a package as dnf and rpm spell it: `name-epoch:version-release[.architecture]`. */
export function nevraOf(one: string): string {
  const [, name, architecture, epoch = '0:', version] =
    /^(\w[\w.+-]*)(?::(\w+))?=(\d+:)?([\w.+~^-]+)$/.exec(one) ?? [];
  if (name === undefined) throw new Error(`${JSON.stringify(one)} is not an RPM package`);
  return `${name}-${epoch}${version}${architecture ? `.${architecture}` : ''}`;
}
