import type { Fleet } from '../fleet/fleet.ts';
import type { FleetGroup } from '../fleet/fleet-group.ts';
import { type FleetHost, isOutOfRotation } from '../fleet/fleet-host.ts';
import { type OverdueStep, type RegisteredHost, slotOf, stateOf } from '../records/host-phases.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import { markOverdue, returnSlot } from './slot-transitions.ts';
import type { Step } from './step.ts';

export interface ExpiredSlot {
  readonly host: FleetHost;
  readonly step: Step;
}

/**
 * Returns the slots whose deadline has passed, and the next deadline. A slot that was not used in
 * time is released. A host that is not back in time becomes overdue but keeps its slot until it is
 * back in service or an operator releases it.
 */
export function expiredSlots(
  fleet: Fleet,
  now: number,
): { readonly now: readonly ExpiredSlot[]; readonly next: number | undefined } {
  const due: ExpiredSlot[] = [];
  let next: number | undefined;
  for (const group of fleet.groups.values()) {
    for (const host of group.holders.values()) {
      const at = deadlineOf(host, group);
      if (at === undefined) continue;
      if (now > at) due.push({ host, step: expiryStepOf(fleet, host, now) });
      else next = Math.min(next ?? at + 1, at + 1);
    }
  }
  return { now: due, next };
}

function deadlineOf(host: FleetHost, { policy }: FleetGroup): number | undefined {
  const { phase, alive } = host;
  if (phase.kind === 'granted') return phase.slot.startBy;
  const step = timedStepOf(host);
  // A connected agent enforces its own drain timeout, but never aborts an installation or a run.
  const isWorking = phase.kind === 'installing' || slotOf(phase)?.isRunning === true;
  const isLimited = step === 'draining' && alive !== undefined && !isWorking;
  if (step === undefined || isLimited) return undefined;
  const { overdueAfterMs = policyDefaults.overdueAfterMs, soakMs = policyDefaults.soakMs } =
    policy ?? {};
  return phase.since + overdueAfterMs + (step === 'verifying' ? soakMs : 0);
}

function timedStepOf({ phase }: FleetHost): OverdueStep | undefined {
  const state = stateOf(phase);
  return state === 'draining' || state === 'rebooting' || state === 'verifying' ? state : undefined;
}

function expiryStepOf(fleet: Fleet, host: FleetHost, now: number): Step {
  const [late, step] = [host.decoded, timedStepOf(host)];
  if (step === undefined) return expireUnusedSlot(late, now);
  const waitsForBalancer =
    step === 'verifying' && host.alive !== undefined && isOutOfRotation(host);
  // Don't blame the update if an unreadable record or the load balancer is holding the host up, or
  // if a slow installation may still succeed.
  const isExcused =
    fleet.unreadable.size > 0 ||
    host.phase.kind === 'installing' ||
    waitsForBalancer ||
    fleet.group(late.group).isJob(host);
  const blames = isExcused ? 'nothing' : 'update';
  return markOverdue(late, step, { at: now, blames, isPaused: host.paused !== undefined });
}

/** Gives back the slot of a host that didn't start draining in time. */
export function expireUnusedSlot(host: RegisteredHost, now: number): Step {
  return returnSlot(host, {
    slotId: slotOf(host.phase)?.id ?? '',
    at: now,
    reason: 'it did not start draining in time',
    notBefore: now + policyDefaults.retryAfterMs,
    isAsking: host.via === 'agent',
  });
}
