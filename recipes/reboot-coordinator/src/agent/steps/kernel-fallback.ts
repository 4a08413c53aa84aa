/**
 * The `fallingBack` phase: the host reboots out of a kernel that failed its trial boot. It still
 * holds its slot, so it needs no approval.
 */
import { type Clock, pause } from '@lockstep/client';
import type { SlotHolder } from '../../policy/records/host-phases.ts';
import { type AgentContext, hookFactsOf, isUnderRepair } from '../context.ts';
import type { HookFacts } from '../host.ts';
import type { AgentSettings } from '../options.ts';

interface FallBackOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /**
   * Returns whether to go ahead with the reboot. Called after the drain, which may take minutes.
   */
  isStillWanted(): Promise<boolean>;
}

/** Returns whether the host is on a trial boot, has a kernel to fall back to, and is not paused. */
export async function mayFallBack(context: AgentContext): Promise<boolean> {
  const { id, host } = context.settings;
  if (!(await host.trialBoot?.isOnTrial()) || (await host.trialBoot?.obstacle())) return false;
  return !(await isUnderRepair(id, context));
}

/** The step for the `fallingBack` phase. */
export function fallBackStep(own: SlotHolder, context: AgentContext): Promise<void> {
  return fallBack(hookFactsOf(own), context.settings, {
    clock: context.store.client.clock,
    signal: context.stopped,
    // Fall back even if the store is unreachable, because the new kernel may be the cause.
    isStillWanted: () => mayFallBack(context).catch(() => true),
  });
}

/**
 * Drains the host and reboots it into the last working kernel. Resolves only if the reboot is
 * canceled or the host doesn't go down in time.
 */
export async function fallBack(
  facts: HookFacts,
  { host, onEvent, leaveWithinMs, pollMs }: AgentSettings,
  { clock, signal, isStillWanted }: FallBackOptions,
): Promise<void> {
  onEvent('rebooting into the last working kernel');
  // A failed drain is tolerated: a kernel without networking can't drain, but isn't serving either.
  const drained = await host.drain(facts, signal);
  if (signal.aborted) return;
  if (!(await isStillWanted())) return onEvent('the reboot was canceled');
  if (!drained.isDone) onEvent(`draining failed: ${drained.why}; rebooting anyway`);
  const obstacle = await host.obstacle(signal);
  const result =
    obstacle?.cause === 'installing'
      ? ({ isDone: false, why: obstacle.why } as const)
      : await host.reboot(facts, signal);
  if (!result.isDone) onEvent(`cannot reboot: ${result.why}`);
  await pause(clock, result.isDone ? leaveWithinMs : pollMs, signal);
}
