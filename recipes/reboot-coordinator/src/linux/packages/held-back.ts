/** Explains the updates that a package manager would leave out. */
import type { PendingUpdates } from '../../agent/host.ts';
import { namesText } from '../../system/format-text.ts';
import { packageName } from './package-system.ts';

interface LeftOut {
  /** All blocked packages, as `name=version`. */
  readonly blocked: readonly string[];
  /** The blocked packages that the host would otherwise install. */
  readonly skipped: readonly string[];
  /** The names of the packages whose update cannot be installed. */
  readonly kept: readonly string[];
  /** Those that would be kept back even if nothing were blocked. */
  readonly keptAnyway: readonly string[];
}

export function skippedUpdates(
  program: string,
  leftOut: LeftOut,
): Pick<PendingUpdates, 'heldBack' | 'skipped'> {
  const { skipped, keptAnyway } = leftOut;
  const heldBack = heldBackText(program, leftOut);
  // An update that is kept back only because it depends on a blocked one needs no operator.
  const isOnlyBlocked = skipped.length > 0 && keptAnyway.length === 0;
  return { ...(heldBack !== undefined && { heldBack }), ...(isOnlyBlocked && { skipped }) };
}

function heldBackText(
  program: string,
  { blocked, skipped, ...leftOut }: LeftOut,
): string | undefined {
  const kept = leftOut.kept.filter((name) => !skipped.map(packageName).includes(name));
  const ofKept = `${program} is holding back ${namesText(kept)}`;
  if (skipped.length > 0) {
    const ofSkipped = `the update to ${namesText(skipped)} is blocked, so the host is waiting for a newer one`;
    // Don't suggest a manual upgrade: the kept-back packages may depend on the blocked ones, and
    // would pull them in.
    return kept.length === 0 ? ofSkipped : `${ofSkipped}; ${ofKept}`;
  }
  if (kept.length === 0) return undefined;
  // Match by name, because a dry run reports no version for a package that it keeps back.
  const avoided = blocked.filter((one) => kept.includes(packageName(one)));
  const warning = avoided.length === 0 ? '' : `, but not to the blocked ${namesText(avoided)}`;
  return `${ofKept}; upgrade manually${warning}`;
}
