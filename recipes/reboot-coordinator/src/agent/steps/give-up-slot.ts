/** Handles every case in which an agent gives up its slot without rebooting. */

import { pause } from '@lockstep/client';
import { durationText } from '../../policy/duration-text.ts';
import type { SlotHolder } from '../../policy/records/host-phases.ts';
import { policyDefaults } from '../../policy/records/policy-settings.ts';
import type { BackendReport, OperatorRequest, Recheck } from '../../policy/records/record-types.ts';
import { requestRerun } from '../../policy/steps/health.ts';
import { markSuperseded, yieldToRun } from '../../policy/steps/runs.ts';
import {
  markFailed,
  markVerifying,
  returnSlot,
  returnUnusedSlot,
} from '../../policy/steps/slot-transitions.ts';
import { type AgentContext, newBootOf } from '../context.ts';
import { asSubmitted } from '../runs/local-runs.ts';
import { manualRebootOf } from '../updates/manual-reboot.ts';
import { advance } from './advance-phase.ts';
import { undrainWhenReady } from './undrain.ts';
import { isSuperseded } from './verification-deadline.ts';

export interface GiveUpReason {
  /**
   * | cause | meaning | checks after the undrain | then the host |
   * | --- | --- | --- | --- |
   * | `objection` | the host may not reboot now | the services | waits, and reruns its checks |
   * | `fault` | a command failed | all | waits, after a pause |
   * | `overdue` | the host didn't go down in time | all | has failed |
   */
  readonly cause: 'objection' | 'fault' | 'overdue';
  readonly reason: string;
  readonly suspects?: Recheck['suspects'];
}

/**
 * Undrains the host and gives back its slot. A host that fails to return to service keeps the slot.
 */
export async function giveUp(
  own: SlotHolder,
  what: GiveUpReason,
  context: AgentContext,
): Promise<void> {
  const { cause, reason, suspects } = what;
  const { settings, until, identity, retryPause } = context;
  const { slot, request } = own.phase;
  const slotId = slot.id;
  if (slot.installed !== undefined) {
    // Packages were installed in this slot, so verify them before releasing it. The host will
    // request another slot for the reboot.
    settings.onEvent(`reboot postponed: ${reason}`);
    const boot = await newBootOf(own, context);
    await advance(own, context, (host, at) => ({
      ...markVerifying(host, { ...boot, at }),
      reason,
    }));
    return;
  }
  settings.onEvent(cause === 'overdue' ? reason : `returning the slot: ${reason}`);
  // Someone is waiting for a run, so it fails instead of retrying later.
  if (request.run !== undefined && cause !== 'objection')
    await settings.host.runs.reply(request.run.id, { kind: 'rejected', why: reason });
  const fault = await undrainAndCheck(own, cause, context);
  if (until.aborted) return;
  const manualReboot = await manualRebootOf(own.id, context);
  const mayYield = cause === 'objection' && request.run === undefined;
  const [run] = mayYield ? await settings.host.runs.list() : [];
  // Skip the retry delay after a first objection, because whatever ruled out the reboot already
  // keeps the host waiting.
  const skipsPause =
    cause === 'objection' && (request.gaveBack === undefined || fault !== undefined);
  const pauseMs =
    skipsPause || (request.run ?? run) !== undefined ? 0 : retryPause.next(manualReboot?.at);
  const isTakenOver = cause === 'objection' && (await isSuperseded(own, context));
  if (fault !== undefined && isTakenOver) {
    await advance(own, context, (host, at) =>
      markSuperseded(host, slotId, `${reason}; then ${fault}`, at),
    );
    return;
  }
  if (fault !== undefined || cause === 'overdue') {
    const why = cause === 'overdue' ? reason : `${reason}; then ${fault}`;
    const isInService = fault === undefined;
    await advance(own, context, (host, at) =>
      markFailed(host, { slotId, at, reason: why, blames: 'nothing', isInService }),
    );
    return;
  }
  if (cause === 'fault' && pauseMs > 0) settings.onEvent(`retrying in ${durationText(pauseMs)}`);
  const at = nowAfter(manualReboot, context);
  const back = { slotId, at, reason, notBefore: at + pauseMs, isAsking: true, suspects };
  await advance(own, context, (host) => {
    const step =
      run === undefined
        ? returnSlot(host, back)
        : yieldToRun(host, slotId, asSubmitted(run, at), at);
    return cause === 'fault'
      ? step
      : { ...step, ...requestRerun(step.host, identity.session.leaseId) };
  });
}

/**
 * Gives back the slot before the drain has started, because a backend can't do without the host.
 */
export async function yieldSlot(
  own: SlotHolder,
  reason: string,
  backends: BackendReport | undefined,
  context: AgentContext,
): Promise<void> {
  const { slot, request } = own.phase;
  const slotId = slot.id;
  context.settings.onEvent(`returning the slot: ${reason}`);
  // Back off if the coordinator ignored the host's backend report, because it would grant the slot
  // again immediately.
  const wasIgnored = slot.backends === undefined && request.backends?.session === backends?.session;
  const manualReboot = await manualRebootOf(own.id, context);
  const pauseMs = wasIgnored ? context.retryPause.next(manualReboot?.at) : 0;
  const at = nowAfter(manualReboot, context);
  await advance(own, context, (host) =>
    pauseMs === 0
      ? returnUnusedSlot(host, { slotId, at, reason }, backends)
      : returnSlot(host, { slotId, at, reason, notBefore: at + pauseMs, isAsking: true }),
  );
}

/**
 * Returns the current time, adjusted to be later than the operator's request. A request that looked
 * newer would trigger an immediate retry.
 */
function nowAfter(manualReboot: OperatorRequest | undefined, { store }: AgentContext): number {
  return Math.max(store.clock.now(), (manualReboot?.at ?? 0) + 1);
}

/** Undrains and checks the host. Returns the reason it is not back in service, if any. */
async function undrainAndCheck(
  own: SlotHolder,
  cause: GiveUpReason['cause'],
  context: AgentContext,
): Promise<string | undefined> {
  const { settings, until, store } = context;
  const undrained = await undrainWhenReady(own, context);
  if (!undrained.isDone) return `undraining failed: ${undrained.why}`;
  if (cause !== 'objection') {
    const checked = await settings.host.check([], until);
    if (!checked.isHealthy) return `a check failed: ${checked.why}`;
  }
  // Check that the services survive the soak period. The undrain may have started one that the
  // update broke, which the next drain wouldn't record as running.
  const { services } = own.phase.slot;
  if (services === undefined) return undefined;
  const policy = await store.readPolicy(own.group, { signal: until });
  await pause(store.client.clock, policy?.soakMs ?? policyDefaults.soakMs, until);
  const checked = await settings.host.checkServices(services, until);
  return checked.isHealthy ? undefined : checked.why;
}
