/**
 * Failures stop a group or a version. A stop is due as soon as the failures are stored, and the
 * coordinator then records it.
 * The stop of a version is stored as a pause without an end, which coordinators of 1.0 and 1.1
 * obey. A stop that followed only from its failures would end when they are deleted.
 */
import { ifValid } from '../fault.ts';
import { kernelsAmong } from './packages.ts';
import type { FailureRecord, Order, Stop, VersionHold } from './records.ts';
import { readStop } from './stored-records.ts';

const evidenceMax = 10;
const namedMax = 3;

/** Returns whether these failures reach a setting `breakAfter`, of which 0 means never. */
export function areTooMany(failures: Iterable<FailureRecord>, breakAfter: number): boolean {
  if (breakAfter === 0) return false;
  const counted = new Set<string | FailureRecord>();
  for (const failure of failures) {
    if (counted.add(failure.isCrash ? failure : failure.host).size >= breakAfter) return true;
  }
  return false;
}

export function stopFor(all: Iterable<FailureRecord>, at: number): Stop {
  const failures = [...all].sort((a, b) => a.at - b.at);
  const named = failures.slice(0, namedMax).map(({ host, reason }) => `${host}: ${reason}`);
  const count = failures.length === 1 ? '1 failure' : `${failures.length} failures`;
  const evidence = failures.slice(0, evidenceMax);
  return { at, reason: `${count} (${named.join('; ')})`, failures: evidence };
}

/** Returns the packages that a stop holds back. */
export function packagesOf(stop: Stop | undefined): string[] {
  return stop?.failures?.flatMap(({ packages = [] }) => packages) ?? [];
}

/** Returns the packages of a failure that its host can clear by running them. Merely having a kernel installed proves nothing. */
export function releasableOf({ packages = [], isFallback }: FailureRecord): string[] {
  const kernels = kernelsAmong(packages);
  return isFallback === true ? [] : packages.filter((one) => !kernels?.includes(one));
}

/** Returns whether a stop only keeps hosts from changing to its kernel, and spares those that already run it. */
export function isOnlyForNewKernel({ failures = [] }: Stop): boolean {
  return failures.length > 0 && failures.every(({ isNewKernel }) => isNewKernel === true);
}

/** Adds the later failures that make a stop hold back more. Returns the same stop if there are none. */
export function widened(stop: Stop, later: Iterable<FailureRecord>): Stop {
  let result = stop;
  for (const failure of later) {
    const { failures } = result;
    // A stop from before 1.2 has no failures, and one that was listed may since have had packages released.
    if (failures?.every(({ host, at }) => host !== failure.host || at !== failure.at) !== true)
      continue;
    const held = new Set(packagesOf(result));
    const isWider =
      (isOnlyForNewKernel(result) && failure.isNewKernel !== true) ||
      failure.packages?.some((one) => !held.has(one));
    if (isWider) result = { ...result, failures: [...failures, failure] };
  }
  return result;
}

/** The key alone opens a breaker, whatever its value is. */
export function breakerIn(text: string): Stop {
  return ifValid(() => readStop(text)) ?? { at: 0, reason: 'unknown failures' };
}

/** What keeps hosts from rebooting into a version. */
export interface Holds {
  readonly pause: Order | undefined;
  readonly stop: Stop | undefined;
}

export function decodeHolds({ stop: stored, ...order }: VersionHold): Holds {
  if (stored === undefined) return { pause: order, stop: undefined };
  const { pause, ...stop } = stored;
  return { pause, stop };
}

/** A pause with an end adds nothing to a stop, because the same command ends both. */
export function encodeStop(stop: Stop, given: Order | undefined): VersionHold {
  const pause = given?.until === undefined ? given : undefined;
  return { by: 'coordinator', reason: stop.reason, at: stop.at, stop: { ...stop, pause } };
}
