/**
 * Measures how long a host has been healthy on its current version. Failures reset this clock,
 * while routine work only pauses it.
 */
import type { RegisteredHost } from '../records/host-phases.ts';
import { kernelsAmong } from '../records/package-lists.ts';

const earlierVersionsMax = 10;

export function withClockRestarted(host: RegisteredHost, since: number): RegisteredHost {
  const { version } = host;
  return version === undefined ? host : { ...host, running: { version, since } };
}

/**
 * Restarts the host's healthy time, and discards any that an older agent kept from previous boots
 * of this version.
 */
export function withHealthyTimeReset(host: RegisteredHost, at: number): RegisteredHost {
  const earlier = host.earlier?.map((one) =>
    one.version === host.version ? { ...one, ms: 0 } : one,
  );
  return withClockRestarted({ ...host, earlier }, at);
}

export function isClockPaused({ running }: Pick<RegisteredHost, 'running'>): boolean {
  return running?.pausedAt !== undefined;
}

export function withClockPaused(host: RegisteredHost, at: number): RegisteredHost {
  const { running } = host;
  return running === undefined ? host : { ...host, running: { pausedAt: at, ...running } };
}

/** Resumes the healthy time by moving its start times forward by the length of the pause. */
export function withClockResumed(host: RegisteredHost, at: number): RegisteredHost {
  const { running, installed, retesting } = host;
  if (running?.pausedAt === undefined) return host;
  const { pausedAt, since } = running;
  const shifted = (start: number): number => at - Math.max(0, pausedAt - start);
  return {
    ...withClockRestarted(host, shifted(since)),
    installed:
      installed && installed.at > since ? { ...installed, at: shifted(installed.at) } : installed,
    retesting: retesting && { ...retesting, since: shifted(retesting.since) },
  };
}

/** Sets the running version, and remembers the previous one. */
export function withVersion(
  host: RegisteredHost,
  version: string | undefined,
  at: number,
): RegisteredHost {
  const { version: was, earlier = [] } = host;
  if (version === undefined || (version === was && host.running?.version === version)) return host;
  if (was === undefined || was === version) return withClockRestarted({ ...host, version }, at);
  // A version keeps its place, so that the list stays in the order of first boots.
  const isListed = earlier.some((one) => one.version === was);
  const all = isListed
    ? earlier
    : [{ version: was, ms: 0 }, ...earlier].slice(0, earlierVersionsMax);
  const installed = isOlder(host, version, was) ? withoutKernels(host) : host.installed;
  const cleared = { canaryPeriod: undefined, kernelInstalledAt: undefined };
  return withClockRestarted({ ...host, version, earlier: all, installed, ...cleared }, at);
}

/** A host that has gone back to an older kernel no longer tests the packages of the newer one. */
function withoutKernels({ installed }: RegisteredHost): RegisteredHost['installed'] {
  const kernels = kernelsAmong(installed?.packages) ?? [];
  const packages = installed?.packages.filter((one) => !kernels.includes(one)) ?? [];
  return installed && { ...installed, packages };
}

/** Returns whether the host ran `version` before it first ran `other`. */
export function isOlder(
  { earlier = [] }: RegisteredHost,
  version: string | undefined,
  other: string | undefined,
): boolean {
  const ageOf = (one: string | undefined): number =>
    earlier.findIndex((was) => was.version === one);
  return ageOf(version) > ageOf(other);
}
