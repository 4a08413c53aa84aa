/**
 * Failures stop a group or a version. A stop is due as soon as the failures are stored, and the
 * coordinator then records it.
 * The stop of a version is stored as a pause without an end, which coordinators of 1.0 and 1.1
 * obey. A stop that followed only from its failures would end when they are deleted.
 */
import { ifValid } from '../fault.ts';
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
