import { namesPackages } from '@lockstep/reboot-coordinator/internal/description';
import type { HistoryEntry, HistoryKind } from '@lockstep/reboot-coordinator/internal/policy';

/** A longer pause between two reboots of a group ends a rollout. */
const rolloutGapMs = 6 * 3_600_000;

export const stepKinds = [
  'granted',
  'draining',
  'rebooting',
  'verifying',
  'overdue',
  'failed',
] as const;
const endKinds: readonly HistoryKind[] = ['done', 'given back', 'released', 'decommissioned'];

export interface Step {
  readonly kind: (typeof stepKinds)[number];
  readonly from: number;
  /** When the step ended; undefined while it is in progress. */
  to: number | undefined;
}

export interface Reboot {
  readonly host: string;
  readonly name: string;
  readonly group: string;
  /** The version that the host has booted or failed on, or else its target. */
  version: string | undefined;
  readonly from: number;
  readonly steps: Step[];
  /** The history entry that ended the reboot. If there is none, `asFinished` uses the last step. */
  end?: Pick<HistoryEntry, 'kind' | 'at' | 'version'>;
  /** Set if the host failed on this version, during the reboot or its canary period. */
  hasFailed?: true;
}

/** Returns the reboot as it appears once its host no longer holds a slot. */
export function asFinished(reboot: Reboot): Reboot {
  const last = reboot.steps.at(-1);
  if (reboot.end !== undefined || last === undefined) return reboot;
  const steps = reboot.steps.with(-1, { ...last, to: last.from });
  return { ...reboot, steps, end: { kind: last.kind, at: last.from } };
}

/**
 * Returns each host's latest reboot in the last rollout of its group, oldest first. It is preceded
 * by the host's failed update in that rollout, unless it has reached that version or a newer one.
 * @param entries oldest first.
 */
export function rolloutsIn(
  entries: readonly HistoryEntry[],
): ReadonlyMap<string, readonly Reboot[]> {
  const rollouts = new Map<string, Reboot[]>();
  const latest = new Map<string, Reboot>();
  const failureBefore = new Map<Reboot, Reboot>();
  const movedAt = new Map<string, number>();
  for (const entry of entries) {
    const { kind, at, host, name = host, group } = entry;
    const step = stepKinds.find((one) => one === kind);
    if (!host || !name || !group || (step === undefined && !endKinds.includes(kind))) continue;
    if (kind === 'granted') {
      const reboot = { host, name, group, version: undefined, from: at, steps: [] };
      const earlier = (rollouts.get(group) ?? []).filter((one) => one.host !== host);
      const isNew = at - (movedAt.get(group) ?? 0) > rolloutGapMs;
      rollouts.set(group, [...earlier.filter(({ end }) => !isNew || end === undefined), reboot]);
      const previous = latest.get(host);
      const failure = previous?.hasFailed
        ? asFinished(previous)
        : previous && previous.end?.kind !== 'done' && failureBefore.get(previous);
      if (failure && !isNew) failureBefore.set(reboot, failure);
      latest.set(host, reboot);
    }
    movedAt.set(group, at);
    const reboot = latest.get(host);
    if (reboot === undefined) continue;
    // A repair may boot another version, but the bar is about the one that failed.
    if (!reboot.hasFailed && reboot.end === undefined)
      reboot.version = entry.version ?? reboot.version;
    if (kind === 'failed') reboot.hasFailed = true;
    if (reboot.end !== undefined) continue;
    const last = reboot.steps.at(-1);
    if (last !== undefined) last.to = at;
    if (step !== undefined) reboot.steps.push({ kind: step, from: at, to: undefined });
    else reboot.end = entry;
  }
  const withFailure = (reboot: Reboot): readonly Reboot[] => {
    const failure = failureBefore.get(reboot);
    return failure === undefined || supersedes(reboot, failure) ? [reboot] : [failure, reboot];
  };
  for (const [group, reboots] of rollouts)
    rollouts.set(
      group,
      reboots.flatMap(withFailure).sort((a, b) => a.from - b.from),
    );
  return rollouts;
}

function supersedes({ version, end, hasFailed }: Reboot, { version: failed }: Reboot): boolean {
  if (version === undefined || failed === undefined) return false;
  // Until the reboot has a result, its version may be only a target.
  if (end?.kind !== 'done' && !hasFailed) return false;
  if (version === failed) return true;
  return !namesPackages(failed) && version.localeCompare(failed, 'en', { numeric: true }) > 0;
}

export interface TimeAxis {
  readonly from: number;
  readonly to: number;
}

/**
 * Returns the period that the timeline covers: the fleet's latest rollout. Neither an
 * earlier rollout nor a host that stays failed for days may squeeze it into a sliver.
 */
export function timeAxisOf(reboots: readonly Reboot[], now: number): TimeAxis {
  let [from, to] = [now, Number.NEGATIVE_INFINITY];
  for (const reboot of reboots.toSorted((a, b) => a.from - b.from)) {
    if (reboot.from - to > rolloutGapMs) from = reboot.from;
    to = Math.max(to, lastProgressOf(reboot, now));
  }
  // Leave room for the bar of a host that is stuck.
  if (reboots.some(({ end }) => end === undefined)) to = Math.min(now, to + (to - from) / 4);
  return { from, to: Math.max(to, from + 1_000) };
}

function lastProgressOf({ steps, end }: Reboot, now: number): number {
  const last = steps.at(-1);
  return end?.at ?? (last?.kind === 'failed' || last?.kind === 'overdue' ? last.from : now);
}
