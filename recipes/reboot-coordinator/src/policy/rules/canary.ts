/** A host waits until another host has been green with its update for the time of `canaryForMs`. */

import { hasLeft } from '../departure.ts';
import { type FleetHost, isConnected, nameOf, useOf } from '../fleet-host.ts';
import { isHolding, requestOf } from '../records/phases.ts';
import { policyDefaults } from '../records/settings.ts';
import { downSentence } from '../sentences.ts';
import { keptMs } from '../steps/green-time.ts';
import { type Block, lasting } from './block.ts';
import type { HostCase, Trial } from './cases.ts';

interface TrialCase extends HostCase {
  readonly canary: string;
  readonly forMs: number;
}

export function canaryBlock(given: HostCase): Block | undefined {
  const { group, host, trials } = given;
  const { canary, canaryForMs: forMs = policyDefaults.canaryForMs } = group.policy ?? {};
  const request = requestOf(host.phase);
  if (canary === undefined || request === undefined) return undefined;
  const what = { ...given, canary, forMs };
  const { target, origin, at, packages } = request;
  const trialOf = (key: string | undefined, find: () => Trial): Trial => {
    const trial = trials.get(key) ?? find();
    trials.set(key, trial);
    return trial;
  };
  if (packages !== undefined) {
    const trial = trialOf(packageTrials, () => packageTrial(what));
    if (packages.every((one) => trial.packages?.has(one))) return undefined;
    return trial.block ?? headStart(what, at);
  }
  if (target !== undefined && target !== host.record.version)
    return trialOf(target, () => ({ block: versionBlock(what, target) })).block;
  if (target === undefined && canary !== group.name) return unknownTarget(canary);
  if (origin === 'order' || host.ordered !== undefined) return undefined;
  const { coversUntil, block } = trialOf(undefined, () => updateTrial(what));
  if (coversUntil !== undefined && at <= coversUntil) return undefined;
  return block ?? headStart(what, at);
}

/**
 * An update reaches hosts at different times, and some updates never reach the canary group. So a
 * host waits for that group only for a while, and then tries the update itself.
 */
function headStart(what: TrialCase, askedAt: number): Block | undefined {
  const { group, canary, forMs, now } = what;
  const until = askedAt + Math.min(forMs, policyDefaults.headStartMsMax);
  if (canary === group.name || now >= until) return undefined;
  return waits(`canary group ${canary} may also get this update and would test it first`, until);
}

function unknownTarget(canary: string): Block {
  return lasting(
    'canary',
    `its next version is unknown, so it cannot follow canary group ${canary} (an agent that finds no kernel needs --target-command, and FleetLock clients do not report versions)`,
  );
}

/** Returns why hosts wait with a version. In a group that is its own canary, the first host begins the trial. */
function versionBlock(what: TrialCase, target: string): Block | undefined {
  const { group, canary, forMs, now } = what;
  const hosts = othersIn(what, canary);
  const running = hosts.filter(({ record }) => record.version === target);
  const down = running.find((host) => useOf(host) === 'lost');
  const since = running
    .filter((host) => useOf(host) !== 'lost' && !isHolding(host.phase))
    .reduce((first, host) => Math.min(first, greenSinceOf(host)), Number.POSITIVE_INFINITY);
  const hasPassed =
    since + forMs <= now || hosts.some(({ record }) => isKept(record, target, forMs));
  // In its own group, a host that is down uses up a slot.
  if (hasPassed && (down === undefined || canary === group.name)) return undefined;
  if (down !== undefined) return downBlock(down);
  if (Number.isFinite(since))
    return waits(`canary group ${canary} is still testing ${target}`, since + forMs);
  const coming = hosts.filter(({ phase }) => requestOf(phase)?.target === target);
  if (canary === group.name)
    return behind(
      [...running, ...coming].find(({ phase }) => isHolding(phase)),
      target,
    );
  const message = `no host in canary group ${canary} is running ${target} yet`;
  return coming.length > 0 ? waits(message) : lasting('canary', message);
}

function isKept(record: FleetHost['record'], version: string, forMs: number): boolean {
  const ms = keptMs(record, version);
  return ms > 0 && ms >= forMs;
}

/**
 * The trial of an update without a new version, such as one of libc. Nothing names such an update. So it counts as tried by
 * a host that has rebooted for an update since the request. If there is none, the first host that asks tries it.
 */
function updateTrial(what: TrialCase): Trial {
  const { passed, block } = lastUpdates(what, ({ updatedAt }) => updatedAt);
  return { coversUntil: latest(passed.map(({ record }) => record.updatedAt)), block };
}

/** No version is empty. */
const packageTrials = '';

/** Packages count as tried if each of them was in the last installation of a host that has stayed green since. */
function packageTrial(what: TrialCase): Trial {
  const { passed, block } = lastUpdates(what, ({ installed }) => installed?.at);
  const packages = new Set(passed.flatMap(({ record }) => record.installed?.packages ?? []));
  return { block, packages };
}

/** Returns the hosts that have been green for long enough since their last update, and why no further host may try one. */
function lastUpdates(
  what: TrialCase,
  timeOf: (record: FleetHost['record']) => number | undefined,
): { readonly passed: readonly FleetHost[]; readonly block: Block | undefined } {
  const { group, canary, forMs, now } = what;
  const early = canary === group.name ? [] : othersIn(what, canary);
  // As with a version, a canary that has passed does not excuse one that is down in its canary time.
  const down = early.find((host) => host.record.trying !== undefined && useOf(host) === 'lost');
  if (down !== undefined) return { passed: [], block: downBlock(down) };
  const hosts = [...early, ...othersIn(what, group.name)];
  const updatedAt = ({ record }: FleetHost): number => timeOf(record) ?? Number.NEGATIVE_INFINITY;
  const endOf = (host: FleetHost): number =>
    Math.max(updatedAt(host), host.record.running?.since ?? 0) + forMs;
  const passed = hosts.filter((host) => useOf(host) !== 'lost' && endOf(host) <= now);
  const passedAt = latest(passed.map(updatedAt));
  // A host that has gone down after its canary time tries nothing. Its agent has ended that time.
  const hasFailedLater = (host: FleetHost): boolean => {
    const { record, health } = host;
    if (record.trying !== undefined) return false;
    if (health.kind === 'red') return (health.since ?? 0) >= updatedAt(host) + forMs;
    return endOf(host) <= now && !isConnected(host) && record.group === canary;
  };
  const trying = hosts
    .filter((host) => updatedAt(host) > passedAt && !isHolding(host.phase) && !hasFailedLater(host))
    .reduce<FleetHost | undefined>(
      (first, host) => (first && endOf(first) <= endOf(host) ? first : host),
      undefined,
    );
  if (trying !== undefined) {
    const message = `${nameOf(trying)} is still in its canary period`;
    const isLost = useOf(trying) === 'lost';
    return { passed, block: isLost ? downBlock(trying) : waits(message, endOf(trying)) };
  }
  const first =
    hosts.find(({ phase }) => isHolding(phase)) ??
    early.find(
      (host) => host.phase.kind === 'waiting' && isConnected(host) && host.paused === undefined,
    );
  return { passed, block: behind(first, 'the update') };
}

function latest(times: readonly (number | undefined)[]): number {
  return times.reduce<number>((last, at) => Math.max(last, at ?? last), Number.NEGATIVE_INFINITY);
}

/** Returns the hosts of a group. A host that asks for its verdict waits neither for itself nor for later slots. */
function othersIn({ fleet, host }: TrialCase, group: string): FleetHost[] {
  const hosts = [...(fleet.groups.get(group)?.hosts.values() ?? [])];
  if (!isHolding(host.phase)) return hosts;
  const own = Number(host.phase.slot.id);
  return hosts.filter(({ phase }) => !isHolding(phase) || Number(phase.slot.id) < own);
}

/** Agents of version 0.1.0 update `version` alone. */
function greenSinceOf({ record: { running, version }, phase }: FleetHost): number {
  if (running !== undefined && running.version === version) return running.since;
  return phase.kind === 'done' ? phase.since : Number.POSITIVE_INFINITY;
}

function waits(message: string, until?: number): Block {
  return { kind: 'canary', message, ...(until === undefined ? {} : { until }) };
}

/** Without a first host, the host that asks is the first. */
function behind(first: FleetHost | undefined, update: string): Block | undefined {
  if (first === undefined) return undefined;
  const isLost = useOf(first) === 'lost';
  return isLost ? downBlock(first) : waits(`${nameOf(first)} is the canary for ${update}`);
}

function downBlock(host: FleetHost): Block {
  const { health, phase, record } = host;
  const why = health.kind === 'red' && !isHolding(phase) ? ` (${health.why})` : '';
  const message = `in group ${record.group}, canary ${downSentence([host])}${why}`;
  // A host that has left is removed without a person.
  return hasLeft(host) ? { kind: 'canary', message } : lasting('canary', message);
}
