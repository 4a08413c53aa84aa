/**
 * The updates that have passed their canary period in a group. A pass is due as soon as a host has
 * been healthy for long enough. The coordinator then records it, so that it outlasts that host's
 * later updates, outages and removal.
 */

import type { FleetGroup } from '../fleet/fleet-group.ts';
import { availabilityOf, type FleetHost } from '../fleet/fleet-host.ts';
import type { CanaryPass, FailureRecord } from '../records/record-types.ts';
import { passedUpdate } from '../records/update.ts';
import { isClockPaused } from './healthy-time.ts';

/**
 * The maximum number of passes in a group's record. Hosts that still run a dropped update continue
 * to count as evidence for it.
 */
const passesMax = 30;

/**
 * Returns how long a host has been healthy with an update that it got at this time; undefined if it
 * is down.
 */
export function healthyMsOf(host: FleetHost, updatedAt: number, now: number): number | undefined {
  const since = healthySince(host);
  return since === undefined ? undefined : now - Math.max(since, updatedAt);
}

function healthySince(host: FleetHost): number | undefined {
  const { record, phase } = host;
  const use = availabilityOf(host);
  if ((use !== 'up' && use !== 'asked') || isClockPaused(record)) return undefined;
  // A FleetLock host has no checks, and stays up while it requests its next slot.
  if (record.via !== 'agent' && record.updatedAt !== undefined) return record.updatedAt;
  if (record.running !== undefined && record.running.version === record.version)
    return record.running.since;
  // Fall back to the end of the last reboot, because a record from 0.1.0 has no `running`.
  return phase.kind === 'done' ? phase.since : undefined;
}

/** Returns each update that a host has been testing, with its healthy time so far. */
function evidenceOf(host: FleetHost, now: number): CanaryPass[] {
  const { version, updatedAt, installed, retesting, earlier = [] } = host.record;
  // Start with the healthy time on previous versions, which records from 1.3 and earlier contain.
  const evidence: CanaryPass[] = earlier
    .filter(({ ms }) => ms > 0)
    .map((one) => ({ version: one.version, updatedAt: 0, healthyMs: one.ms }));
  const since = healthySince(host);
  if (since === undefined) return evidence;
  const add = (update: Pick<CanaryPass, 'version' | 'packages'>, at: number): void => {
    evidence.push({ ...update, updatedAt: at, healthyMs: now - Math.max(since, at) });
  };
  if (version !== undefined) add({ version }, since);
  if (updatedAt !== undefined) add({}, updatedAt);
  if (installed !== undefined) add({ packages: installed.packages }, installed.at);
  if (retesting !== undefined) add({ packages: retesting.packages }, retesting.since);
  return evidence;
}

function contradicts({ at, version, packages, isLocal }: FailureRecord, pass: CanaryPass): boolean {
  if (at < pass.updatedAt || version === undefined || isLocal) return false;
  const passed = passedUpdate(pass);
  if (passed.kind === 'packages') return passed.packages.some((one) => packages?.includes(one));
  return passed.kind === 'unnamed' || passed.name === version;
}

export interface GroupPasses {
  /** The recorded passes that no failure contradicts, plus those not recorded yet. Newest first. */
  readonly all: readonly CanaryPass[];
  /** What the group's record should hold; undefined if it is up to date. */
  readonly toRecord: readonly CanaryPass[] | undefined;
  /** When the next pass is due if no record changes. */
  readonly nextAt: number;
}

/** @param periods the canary periods for which the group's hosts test updates, shortest first. */
export function passesOf(group: FleetGroup, periods: readonly number[], now: number): GroupPasses {
  const periodsPassed = ({ healthyMs }: CanaryPass): number =>
    periods.filter((ms) => ms <= healthyMs).length;
  const best = new Map<string, CanaryPass>();
  const keepBest = (pass: CanaryPass): void => {
    // Keep the best pass for each update. For unnamed updates, keep the latest one per canary
    // period, because it covers all earlier requests.
    const { kind, name, packages } = passedUpdate(pass);
    const key = packages?.join(' ') ?? name ?? ` ${periodsPassed(pass)}`;
    const was = best.get(key);
    const measure = (one: CanaryPass): number =>
      kind === 'unnamed' ? one.updatedAt : periodsPassed(one);
    if (was === undefined || measure(pass) > measure(was)) best.set(key, pass);
  };
  const failures = [...group.failures.values()];
  for (const pass of group.passes)
    if (!failures.some((one) => contradicts(one, pass))) keepBest(pass);
  let nextAt = Number.POSITIVE_INFINITY;
  for (const host of periods.length === 0 ? [] : group.hosts.values()) {
    for (const pass of group.isJob(host) ? [] : evidenceOf(host, now)) {
      const count = periodsPassed(pass);
      if (count > 0) keepBest(pass);
      if (pass.updatedAt > 0)
        nextAt = Math.min(nextAt, now + (periods[count] ?? Infinity) - pass.healthyMs);
    }
  }
  const all = [...best.values()].sort((a, b) => b.updatedAt - a.updatedAt);
  const kept = all.slice(0, passesMax);
  const summary = (passes: readonly CanaryPass[]): string =>
    passes
      .map((one) => `${one.updatedAt} ${periodsPassed(one)} ${one.version ?? one.packages}`)
      .sort()
      .join();
  return { all, toRecord: summary(kept) === summary(group.passes) ? undefined : kept, nextAt };
}
