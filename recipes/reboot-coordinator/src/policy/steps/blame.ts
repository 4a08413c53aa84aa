/** The failures of a host whose update has passed its checks: a crash, or a rollback. */
import { kernelsAmong, packagesText, updateName } from '../records/packages.ts';
import { isPastReboot, type RegisteredHost, slotOf } from '../records/phases.ts';
import { policyDefaults } from '../records/settings.ts';
import { isOlder } from './green-time.ts';
import type { Step } from './step.ts';

interface Update {
  readonly version?: string | undefined;
  readonly packages?: readonly string[] | undefined;
}

/** Returns the update that the host tries, or for which it has rebooted in the last week. */
function recentUpdate(host: RegisteredHost, at: number): Update | undefined {
  const { version, phase, trying, updatedAt, installed } = host;
  if (trying !== undefined) return { version: trying.version, packages: trying.packages };
  if (isPastReboot(phase))
    return isRecent(phase.since, at) ? { version, packages: slotOf(phase)?.installed } : undefined;
  if (updatedAt === undefined || !isRecent(updatedAt, at)) return undefined;
  return { version, packages: installed?.at === updatedAt ? installed.packages : undefined };
}

function isRecent(since: number, at: number): boolean {
  return at <= since + policyDefaults.failureAgeMs;
}

/**
 * Returns the failure of a host that has rebooted without a slot soon after an update. Nothing
 * tells a crash from a reboot by hand, except that a person who boots a new version has meant to.
 */
export function crashOf(
  host: RegisteredHost,
  booted: string | undefined,
  at: number,
): Step['failure'] {
  const { id, version, earlier = [] } = host;
  const update = recentUpdate(host, at);
  const isNew = booted !== version && !earlier.some((one) => one.version === booted);
  if (update === undefined || isNew) return undefined;
  const reason = 'it rebooted without a slot after an update';
  return { id: `crash-${at}-${id}`, at, reason, ...update, isCrash: true };
}

/**
 * Returns the failure of a host that has booted an older version soon after an update. Otherwise
 * the next host would try the same version.
 */
export function rollbackOf(
  host: RegisteredHost,
  booted: string | undefined,
  at: number,
): Step['failure'] {
  const { id, version, phase } = host;
  const update = recentUpdate(host, at);
  if (update === undefined || !isOlder(host, booted, version)) return undefined;
  // A host that has missed a third version fails its verification, which blames that one.
  const target = phase.kind === 'rebooting' ? phase.request.target : undefined;
  if (![undefined, booted, version].includes(target)) return undefined;
  const reason = `it was rolled back to ${booted}`;
  const packages = kernelsAmong(update.packages);
  return { id: `rollback-${at}-${id}`, at, reason, version, packages, isFallback: true };
}

/** Records that packages of the last installation are pending again, because a person has downgraded them. */
export function downgraded(
  host: RegisteredHost,
  pending: readonly string[],
  at: number,
): Step | undefined {
  const { id, installed } = host;
  if (installed === undefined || !isRecent(installed.at, at)) return undefined;
  const packages = installed.packages.filter((one) => pending.includes(one));
  if (packages.length === 0) return undefined;
  const kept = installed.packages.filter((one) => !packages.includes(one));
  return {
    host: { ...host, installed: { ...installed, packages: kept } },
    failure: downgradeOf(id, packages, at),
  };
}

export function downgradeOf(id: string, packages: readonly string[], at: number): Step['failure'] {
  const reason = `it was rolled back from ${packagesText(packages)}`;
  const version = updateName(packages);
  return { id: `rollback-${at}-${id}`, at, reason, version, packages, isFallback: true };
}

export function failedTrial(id: string, version: string, at: number): Step['failure'] {
  const reason = `it has not come up with ${version}`;
  return { id: `trial-${at}-${id}`, at, reason, version, isFallback: true };
}
