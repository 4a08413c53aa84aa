/** A version counts as tested only for the time in which a host was green on it, without a break. */
import type { RegisteredHost } from '../records/phases.ts';

const earlierMax = 10;

/** Begins the green time on the running version anew. */
export function greenSince(host: RegisteredHost, since: number): RegisteredHost {
  const { version } = host;
  return version === undefined ? host : { ...host, running: { version, since } };
}

/** Keeps the green time of a host that is about to reboot. */
export function withTimeKept(host: RegisteredHost, until: number): RegisteredHost {
  const { running, version } = host;
  if (running === undefined || running.version !== version) return host;
  return withEarlier(host, version, Math.max(keptMs(host, version), until - running.since));
}

/** Removes all green time on the running version, because the host has turned red or crashed on it. */
export function withTimeLost(host: RegisteredHost, at: number): RegisteredHost {
  const { version } = host;
  if (version === undefined) return host;
  return greenSince(keptMs(host, version) === 0 ? host : withEarlier(host, version, 0), at);
}

/** Sets the running version, and notes the one before it. */
export function withVersion(
  host: RegisteredHost,
  version: string | undefined,
  at: number,
): RegisteredHost {
  const was = host.version;
  if (version === undefined || (version === was && host.running?.version === version)) return host;
  const noted =
    was === undefined || was === version
      ? host
      : { ...withEarlier(host, was, keptMs(host, was)), trying: undefined };
  return greenSince({ ...noted, version }, at);
}

/** Returns for how long the host was green on a version in an earlier boot. */
export function keptMs({ earlier }: Pick<RegisteredHost, 'earlier'>, version: string): number {
  return earlier?.find((one) => one.version === version)?.ms ?? 0;
}

/** Returns whether the host has run `version` before it first ran `other`. */
export function isOlder(
  { earlier = [] }: RegisteredHost,
  version: string | undefined,
  other: string | undefined,
): boolean {
  const ageOf = (one: string | undefined): number =>
    earlier.findIndex((was) => was.version === one);
  return ageOf(version) > ageOf(other);
}

/** A version keeps its place, so that the list stays in the order of the first boots. */
function withEarlier(host: RegisteredHost, version: string, ms: number): RegisteredHost {
  const { earlier = [] } = host;
  const entry = { version, ms };
  const next = earlier.some((one) => one.version === version)
    ? earlier.map((one) => (one.version === version ? entry : one))
    : [entry, ...earlier];
  return { ...host, earlier: next.slice(0, earlierMax) };
}
