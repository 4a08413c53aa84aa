/**
 * Records the result of a pre-reboot step, unless another process has moved the host on in the
 * meantime.
 */
import { type Compare, InvalidError } from '@lockstep/client';
import { holdsSlot, type RegisteredHost, type SlotHolder } from '../policy/records/phases.ts';
import type { Step } from '../policy/steps/step.ts';
import type { AgentContext } from './context.ts';
import { nextAgentStep } from './next-step.ts';

/** Returns whether the host still holds the same slot, and is at the same step as `own`. */
export function isAtStepOf(
  own: SlotHolder,
  { phase }: RegisteredHost,
  context: AgentContext,
): boolean {
  if (!holdsSlot(phase) || phase.slot.id !== own.phase.slot.id) return false;
  return nextAgentStep(phase, context) === nextAgentStep(own.phase, context);
}

/**
 * Updates the record if the host is still at the same step as `own`. A change that is no longer
 * allowed is logged rather than thrown.
 * @returns whether the change was written.
 */
export async function advance(
  own: SlotHolder,
  context: AgentContext,
  make: (host: RegisteredHost, at: number) => Step,
  conditions: readonly Compare[] = [],
): Promise<boolean> {
  const { record, settings, store } = context;
  try {
    const written = await record.change(
      (host) => (isAtStepOf(own, host, context) ? make(host, store.clock.now()) : undefined),
      conditions,
    );
    return written !== undefined;
  } catch (error) {
    if (!(error instanceof InvalidError)) throw error;
    settings.onEvent(error.message);
    // The coordinator is about to release the slot. Wait for its write.
    await record.nextChange(settings.checkEveryMs);
    return false;
  }
}
