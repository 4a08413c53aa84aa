/** What an update is, and how requests, canary periods, failures and passes store it. */
import { updateName } from './package-lists.ts';
import type { CanaryPass, FailureRecord, RebootRequest } from './record-types.ts';

type Packages = readonly string[];

/** Failures are counted, and an update is blocked, under this name. Undefined if unknown. */
type Name = string | undefined;

export type Update =
  /** A new OS version, with any packages that were installed along with it. */
  | { readonly kind: 'kernel'; readonly name: Name; readonly packages?: Packages | undefined }
  | { readonly kind: 'packages'; readonly name: Name; readonly packages: Packages }
  /** A change such as a new libc, for which the running kernel's name has to stand in. */
  | { readonly kind: 'unnamed'; readonly name: Name; readonly packages?: undefined };

export function kernelUpdate(version: string | undefined, packages?: Packages): Update {
  return { kind: 'kernel', name: version, packages };
}

export function packageUpdate(packages: Packages): Update {
  return { kind: 'packages', name: updateName(packages), packages };
}

export function unnamedUpdate(runningVersion?: string): Update {
  return { kind: 'unnamed', name: runningVersion };
}

/**
 * Returns whether a name stands for packages, such as `nginx=1.22+3more`, rather than an OS
 * version.
 */
export function namesPackages(name: string): boolean {
  return name.includes('=');
}

/** How an update is stored in a failure record and in `HostRecord.canaryPeriod`. */
type StoredUpdate = Pick<FailureRecord, 'version' | 'packages' | 'isNewKernel'>;

export function decodeUpdate({ version: name, packages, isNewKernel }: StoredUpdate): Update {
  if (isNewKernel === true) return kernelUpdate(name, packages);
  return packages === undefined ? unnamedUpdate(name) : { kind: 'packages', name, packages };
}

export function encodeUpdate({ kind, name, packages }: Update): StoredUpdate {
  return { version: name, packages, isNewKernel: kind === 'kernel' || undefined };
}

/** Returns the update that a host would get next. Packages are installed before any reboot. */
export function requestedUpdate(
  { target, packages }: Pick<RebootRequest, 'target' | 'packages'>,
  runningVersion: string | undefined,
): Update {
  if (packages !== undefined) return packageUpdate(packages);
  return target === undefined || target === runningVersion
    ? unnamedUpdate(target)
    : kernelUpdate(target);
}

export function passedUpdate({ version, packages }: CanaryPass): Update {
  if (version !== undefined) return kernelUpdate(version);
  return packages === undefined ? unnamedUpdate() : packageUpdate(packages);
}
