/**
 * Failures halt a group's rollout or block a version, and a `BlockOrHalt` represents either. It
 * takes effect as soon as the failures are stored, and the coordinator then records it so that it
 * outlasts them. A blocked version is stored as an indefinite pause.
 */

import { ifValid } from '../policy-error.ts';
import { kernelsAmong } from './package-lists.ts';
import type {
  BlockOrHalt,
  FailureRecord,
  OperatorRequest,
  VersionPauseRecord,
} from './record-types.ts';
import { readBlockOrHalt } from './record-validators.ts';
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

export function summarizeFailures(all: Iterable<FailureRecord>, at: number): BlockOrHalt {
  const failures = [...all].sort((a, b) => a.at - b.at);
  const named = failures.slice(0, namedMax).map(({ host, reason }) => `${host}: ${reason}`);
  const count = failures.length === 1 ? '1 failure' : `${failures.length} failures`;
  const evidence = failures.slice(0, storedFailuresMax);
  return { at, reason: `${count} (${named.join('; ')})`, failures: evidence };
}

export function blockedPackagesOf(block: BlockOrHalt | undefined): string[] {
  return block?.failures?.flatMap(({ packages = [] }) => packages) ?? [];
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
export function isOnlyForNewKernel({ failures = [] }: BlockOrHalt): boolean {
  return failures.length > 0 && failures.every((one) => decodeUpdate(one).kind === 'kernel');
}

/**
 * Adds any later failures that extend what a block covers. Returns the same object if there are
 * none.
 */
export function widenBlock(block: BlockOrHalt, later: Iterable<FailureRecord>): BlockOrHalt {
  let result = block;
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
export function parseHalt(text: string): BlockOrHalt {
  return ifValid(() => readBlockOrHalt(text)) ?? { at: 0, reason: 'unknown failures' };
}

/** What keeps hosts from rebooting into a version. */
export interface PauseAndBlock {
  readonly pause: OperatorRequest | undefined;
  readonly block: BlockOrHalt | undefined;
}

export function decodeVersionPause({ stop: stored, ...own }: VersionPauseRecord): PauseAndBlock {
  if (stored === undefined) return { pause: own, block: undefined };
  const { pause, ...block } = stored;
  return { pause, block };
}

/**
 * Returns the stored form of a blocked version. A temporary pause is dropped: it adds nothing,
 * because the same command lifts both.
 */
export function encodeBlock(
  block: BlockOrHalt,
  given: OperatorRequest | undefined,
): VersionPauseRecord {
  const pause = given?.until === undefined ? given : undefined;
  return { by: 'coordinator', reason: block.reason, at: block.at, stop: { ...block, pause } };
}
