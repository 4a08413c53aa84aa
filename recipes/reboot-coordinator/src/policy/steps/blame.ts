/** The failures of a host whose update has passed its checks: a crash, or a rollback. */
import { kernelsAmong, packagesText, updateName } from '../records/packages.ts';
import { isHolding, isPastReboot, type RegisteredHost, slotOf } from '../records/phases.ts';
import { policyDefaults } from '../records/settings.ts';
import { isOlder } from './green-time.ts';
import { lacking } from './slots.ts';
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

/** Returns the packages of the host's last installation, if that was in the last week. */
export function recentPackages(host: RegisteredHost | undefined, at: number): readonly string[] {
  const { installed } = host ?? {};
  return installed !== undefined && isRecent(installed.at, at) ? installed.packages : [];
}

interface TakenBack {
  /** The packages that the host no longer has. */
  readonly gone: readonly string[];
  /** Those of them to stop. */
  readonly blamed: readonly string[];
}

export function rolledBack(host: RegisteredHost, { gone, blamed }: TakenBack, at: number): Step {
  const { id, installed: was } = host;
  const installed = was && { ...was, packages: was.packages.filter((one) => !gone.includes(one)) };
  const next = { ...(isHolding(host.phase) ? lacking(host, gone) : host), installed };
  if (blamed.length === 0) return { host: next };
  const reason = `it was rolled back from ${packagesText(blamed)}`;
  const update = { version: updateName(blamed), packages: blamed };
  return {
    host: next,
    failure: { id: `rollback-${at}-${id}`, at, reason, ...update, isFallback: true },
  };
}

export function failedTrial(id: string, version: string, at: number): Step['failure'] {
  const reason = `it failed to boot ${version}`;
  return { id: `trial-${at}-${id}`, at, reason, version, isFallback: true };
}
