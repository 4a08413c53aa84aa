/**
 * Records the result of a pre-reboot step, unless another process has moved the host on in the
 * meantime.
 */
import { type Compare, InvalidError } from '@lockstep/client';
import {
  holdsSlot,
  type RegisteredHost,
  type SlotHolder,
} from '../../policy/records/host-phases.ts';
import type { Step } from '../../policy/steps/step.ts';
import type { AgentContext } from '../context.ts';
import { nextAgentStep } from './next-step.ts';

/**
 * Returns whether the host's current record has the same slot and the same next step as `own`, an
 * earlier copy of it.
 */
export function isAtSameStep(
  own: SlotHolder,
  { phase }: RegisteredHost,
  context: AgentContext,
): boolean {
  if (!holdsSlot(phase) || phase.slot.id !== own.phase.slot.id) return false;
  return nextAgentStep(phase, context) === nextAgentStep(own.phase, context);
}

/**
 * Writes the change that `makeStep` returns, if the host is still at the same step as in `own`, an
 * earlier copy of its record. A change that is no longer allowed is logged rather than thrown.
 * @returns whether the change was written.
 */
export async function advance(
  own: SlotHolder,
  context: AgentContext,
  makeStep: (host: RegisteredHost, at: number) => Step,
  conditions: readonly Compare[] = [],
): Promise<boolean> {
  const { record, settings, store } = context;
  try {
    const written = await record.change(
      (host) => (isAtSameStep(own, host, context) ? makeStep(host, store.clock.now()) : undefined),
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
