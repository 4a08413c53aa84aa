/**
 * Tells the host which blocked or paused updates to skip, so that it can still take other updates.
 */

import { type Compare, compare } from '@lockstep/client';
import { ifValid } from '../../policy/policy-error.ts';
import {
  blockedPackagesOf,
  decodeVersionPause,
  isOnlyForNewKernel,
  type PauseAndBlock,
  retestablePackages,
} from '../../policy/records/blocks-and-halts.ts';
import { readVersionPause } from '../../policy/records/record-validators.ts';
import { namesPackages } from '../../policy/records/update.ts';
import type { AgentContext } from '../context.ts';
import type { BlockedUpdates } from '../host.ts';
import { type BlockedKernel, findBlockedKernel } from './blocked-kernel.ts';

export interface BlockedForHost extends BlockedUpdates {
  /**
   * The packages that were blocked after this host failed with them, and that it can unblock by
   * staying healthy.
   */
  readonly ownPackages: readonly string[];
  /** Set if the host has installed a kernel that is blocked only by the name of its package. */
  readonly kernel: BlockedKernel | undefined;
}

/** Reads which updates are blocked or paused, and tells the host. */
export async function syncBlockedUpdates(context: AgentContext): Promise<BlockedForHost> {
  const { store, settings, until } = context;
  const [versions, packages, ownPackages]: [string[], string[], string[]] = [[], [], []];
  const failedBatches: string[] = [];
  for await (const { what, text } of store.records(store.keys.versionPauses, { signal: until })) {
    if (what.kind !== 'versionPause') continue;
    // Ignoring an unreadable record is safe, because no host gets a slot while one exists.
    const hold = parseVersionPause(text);
    if (what.version !== context.version || !exemptsRunningKernel(hold))
      versions.push(what.version);
    packages.push(...blockedPackagesOf(hold?.block));
    if (namesPackages(what.version)) failedBatches.push(...blockedPackagesOf(hold?.block));
    const own = hold?.block?.failures?.filter(({ host }) => host === settings.id) ?? [];
    ownPackages.push(...own.flatMap(retestablePackages));
  }
  settings.host.skipUpdates({ versions, packages });
  const kernel = await findBlockedKernel(failedBatches, context);
  if (kernel === undefined) return { versions, packages, ownPackages, kernel };
  const widened = { versions: [...versions, kernel.version], packages };
  settings.host.skipUpdates(widened);
  return { ...widened, ownPackages, kernel };
}

function parseVersionPause(text: string): PauseAndBlock | undefined {
  return ifValid(() => decodeVersionPause(readVersionPause(text)));
}

function exemptsRunningKernel(hold: PauseAndBlock | undefined): boolean {
  const { pause, block } = hold ?? {};
  return pause === undefined && block !== undefined && isOnlyForNewKernel(block);
}

/**
 * Returns a transaction condition that fails if the target version is paused or blocked for this
 * host.
 */
export async function ifVersionAllowed(target: string, context: AgentContext): Promise<Compare> {
  const { client, keys } = context.store;
  const key = keys.versionPause(target);
  const kv =
    target === context.version ? await client.get(key, { signal: context.until }) : undefined;
  const isExempt = kv !== undefined && exemptsRunningKernel(parseVersionPause(kv.value));
  return isExempt ? compare.modRevision(key, '=', kv.modRevision) : compare.missing(key);
}

/**
 * Returns whether the next boot would start a blocked or paused version, which not even a manual
 * reboot may do.
 */
export async function wouldBootBlocked(
  { versions }: BlockedUpdates,
  context: AgentContext,
): Promise<boolean> {
  if (versions.length === 0) return false;
  const { target } = await context.settings.host.nextVersion(context.until);
  return target !== undefined && versions.includes(target);
}
