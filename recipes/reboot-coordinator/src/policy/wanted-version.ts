/** The package version that fixes a vulnerability, and whether a host has it. */
import { PolicyError } from './policy-error.ts';
import type { FoundVersion } from './records/package-questions.ts';
import { compareLikeDpkg, compareVersions, versionParts, withoutEpoch } from './version-order.ts';

export interface WantedVersion {
  readonly name: string;
  readonly version: string;
}

/** Parses `NAME>=VERSION`. @throws PolicyError */
export function parseWanted(text: string): WantedVersion {
  const [, name, version] =
    /^\s*(\w[\w+.-]{0,199})\s*>=\s*(\d[\w+.:~^-]{0,199})\s*$/.exec(text) ?? [];
  if (name === undefined || version === undefined) {
    throw new PolicyError(
      `${JSON.stringify(text)} is not NAME>=VERSION; quote it for the shell, as in 'openssl>=3.0.16-1~deb12u1'`,
    );
  }
  // These stay installed beside older kernels, and a host without one would count as unaffected.
  if (name.startsWith('linux-image-'))
    throw new PolicyError(`a host can have ${name} without running it; use 'linux>=VERSION'`);
  return { name, version };
}

/** A version without an epoch or a release says nothing about that part. */
export function isAtLeast(found: FoundVersion, wanted: string): boolean {
  if (found.release !== undefined && namesKernel(wanted, found.release, found.version))
    return compareLikeDpkg(found.release, wanted) >= 0;
  const own = versionParts(found.version);
  const { epoch = own.epoch ?? '0', upstream, release = own.release ?? '' } = versionParts(wanted);
  return compareVersions(found.scheme, found.version, `${epoch}:${upstream}-${release}`) >= 0;
}

/**
 * Returns whether a kernel is named as `uname -r` does. Debian 12's kernel 6.1.0-31 is in version
 * 6.1.128-1 of its package, which would pass for newer than 6.1.0-32.
 */
function namesKernel(wanted: string, release: string, packageVersion: string): boolean {
  const series = release.slice(0, release.indexOf('-') + 1);
  const isPackageAlike = withoutEpoch(packageVersion).startsWith(series);
  return wanted === release || (wanted.startsWith(series) && !isPackageAlike);
}

/**
 * Returns the flavor of an Ubuntu kernel that counts its releases separately, from 1000. An old
 * `5.15.0-1004-aws` would pass for newer than the generic `5.15.0-131`.
 */
export function separateFlavorOf({ release = '' }: FoundVersion): string | undefined {
  return /^\d+\.\d+\.0-\d{4}-([a-z].*)/.exec(release)?.[1];
}

/** Returns whether a version is meant for such a flavor, if the fleet has these. */
export function fitsFlavor(
  { name, version }: WantedVersion,
  flavors: ReadonlySet<string>,
): boolean {
  const isNamed = name !== 'linux' && name !== 'kernel';
  return isNamed || (flavors.size === 1 && /^\d+\.\d+\.0-\d{4}/.test(version));
}
