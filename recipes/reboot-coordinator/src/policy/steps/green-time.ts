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
    was === undefined || was === version ? host : withEarlier(host, was, keptMs(host, was));
  return greenSince({ ...noted, version }, at);
}

/** Returns for how long the host was green on a version in an earlier boot. */
export function keptMs({ earlier }: Pick<RegisteredHost, 'earlier'>, version: string): number {
  return earlier?.find((one) => one.version === version)?.ms ?? 0;
}

function withEarlier(host: RegisteredHost, version: string, ms: number): RegisteredHost {
  const others = host.earlier?.filter((one) => one.version !== version) ?? [];
  return { ...host, earlier: [{ version, ms }, ...others].slice(0, earlierMax) };
}
