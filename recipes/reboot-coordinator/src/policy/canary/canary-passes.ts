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

/** The canary periods for which a group's hosts test updates, shortest first. */
type Periods = readonly number[];

export function passesOf(group: FleetGroup, periods: Periods, now: number): GroupPasses {
  const failures = [...group.failures.values()];
  const recorded = group.passes.filter((pass) => !failures.some((one) => contradicts(one, pass)));
  const evidence = (periods.length === 0 ? [] : [...group.hosts.values()])
    .filter((host) => !group.isJob(host))
    .flatMap((host) => evidenceOf(host, now));
  const due = evidence.filter((pass) => periodsPassed(pass, periods) > 0);
  const all = bestPasses([...recorded, ...due], periods).sort((a, b) => b.updatedAt - a.updatedAt);
  const kept = all.slice(0, passesMax);
  const isRecorded = summaryOf(kept, periods) === summaryOf(group.passes, periods);
  return {
    all,
    toRecord: isRecorded ? undefined : kept,
    nextAt: now + msToNextPass(evidence, periods),
  };
}

function periodsPassed({ healthyMs }: CanaryPass, periods: Periods): number {
  return periods.filter((ms) => ms <= healthyMs).length;
}

/**
 * Keeps the pass that covers the most periods for each version or list of packages. For unnamed
 * updates, keeps the latest one per number of periods, because it covers all earlier requests.
 */
function bestPasses(passes: readonly CanaryPass[], periods: Periods): CanaryPass[] {
  const byUpdate = Map.groupBy(passes, (pass) => {
    const { name, packages } = passedUpdate(pass);
    return packages?.join(' ') ?? name ?? periodsPassed(pass, periods);
  });
  return [...byUpdate].map(([update, rivals]) => {
    const merit = (pass: CanaryPass): number =>
      typeof update === 'number' ? pass.updatedAt : periodsPassed(pass, periods);
    return rivals.reduce((best, pass) => (merit(pass) > merit(best) ? pass : best));
  });
}

function msToNextPass(evidence: readonly CanaryPass[], periods: Periods): number {
  // The healthy time on a previous version, which has no `updatedAt`, no longer grows.
  return evidence
    .filter(({ updatedAt }) => updatedAt > 0)
    .map((pass) => (periods[periodsPassed(pass, periods)] ?? Infinity) - pass.healthyMs)
    .reduce((least, ms) => Math.min(least, ms), Infinity);
}

/** Returns a text that changes only if the record needs to, unlike the ever-growing `healthyMs`. */
function summaryOf(passes: readonly CanaryPass[], periods: Periods): string {
  return passes
    .map((one) => `${one.updatedAt} ${periodsPassed(one, periods)} ${one.version ?? one.packages}`)
    .sort()
    .join();
}
