/**
 * Failures halt a group's rollout or block a version, and a `Stop` represents either. It takes
 * effect as soon as the failures are stored, and the coordinator then records it so that it
 * outlasts them. A blocked version is stored as an indefinite pause.
 */

import { ifValid } from '../policy-error.ts';
import { kernelsAmong } from './package-lists.ts';
import type { FailureRecord, Order, Stop, VersionPauseRecord } from './record-types.ts';
import { readStop } from './record-validators.ts';
import { decodeUpdate } from './update.ts';

const storedFailuresMax = 10;
const namedMax = 3;

/** Returns whether these failures reach the `breakAfter` threshold, where 0 means never. */
export function reachThreshold(failures: Iterable<FailureRecord>, breakAfter: number): boolean {
  if (breakAfter === 0) return false;
  const counted = new Set<string | FailureRecord>();
  for (const failure of failures) {
    if (counted.add(failure.isCrash ? failure : failure.host).size >= breakAfter) return true;
  }
  return false;
}

export function summarizeFailures(all: Iterable<FailureRecord>, at: number): Stop {
  const failures = [...all].sort((a, b) => a.at - b.at);
  const named = failures.slice(0, namedMax).map(({ host, reason }) => `${host}: ${reason}`);
  const count = failures.length === 1 ? '1 failure' : `${failures.length} failures`;
  const evidence = failures.slice(0, storedFailuresMax);
  return { at, reason: `${count} (${named.join('; ')})`, failures: evidence };
}

export function blockedPackagesOf(stop: Stop | undefined): string[] {
  return stop?.failures?.flatMap(({ packages = [] }) => packages) ?? [];
}

/**
 * Returns the packages of a failure that its host can clear by running them. Merely having a kernel
 * installed proves nothing.
 */
export function retestablePackages({ packages = [], isFallback }: FailureRecord): string[] {
  const kernels = kernelsAmong(packages);
  return isFallback === true ? [] : packages.filter((one) => !kernels?.includes(one));
}

/**
 * Returns whether a version block only keeps hosts from switching to that kernel, and exempts those
 * that already run it.
 */
export function isOnlyForNewKernel({ failures = [] }: Stop): boolean {
  return failures.length > 0 && failures.every((one) => decodeUpdate(one).kind === 'kernel');
}

/**
 * Adds any later failures that extend what a block covers. Returns the same object if there are
 * none.
 */
export function widenBlock(stop: Stop, later: Iterable<FailureRecord>): Stop {
  let result = stop;
  for (const failure of later) {
    const { failures } = result;
    // Skip a failure that is already listed, because some of its packages may have been unblocked
    // since. Blocks from before 1.2 list none and never widen.
    if (failures?.every(({ host, at }) => host !== failure.host || at !== failure.at) !== true)
      continue;
    const held = new Set(blockedPackagesOf(result));
    const isWider =
      (isOnlyForNewKernel(result) && decodeUpdate(failure).kind !== 'kernel') ||
      failure.packages?.some((one) => !held.has(one));
    if (isWider) result = { ...result, failures: [...failures, failure] };
  }
  return result;
}

/**
 * Parses the record of a halted rollout. The key's existence halts it, even if the value is
 * invalid.
 */
export function parseHalt(text: string): Stop {
  return ifValid(() => readStop(text)) ?? { at: 0, reason: 'unknown failures' };
}

/** What keeps hosts from rebooting into a version. */
export interface PauseAndBlock {
  readonly pause: Order | undefined;
  readonly stop: Stop | undefined;
}

export function decodeVersionPause({ stop: stored, ...order }: VersionPauseRecord): PauseAndBlock {
  if (stored === undefined) return { pause: order, stop: undefined };
  const { pause, ...stop } = stored;
  return { pause, stop };
}

/**
 * Returns the stored form of a blocked version. A temporary pause is dropped: it adds nothing,
 * because the same command lifts both.
 */
export function encodeBlock(stop: Stop, given: Order | undefined): VersionPauseRecord {
  const pause = given?.until === undefined ? given : undefined;
  return { by: 'coordinator', reason: stop.reason, at: stop.at, stop: { ...stop, pause } };
}
