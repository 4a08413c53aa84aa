import type { SlotHolder } from '../../policy/records/host-phases.ts';
import { setPatchIssue, unanswered } from '../../policy/steps/patch-issues.ts';
import { withdrawRequest } from '../../policy/steps/reboot-requests.ts';
import { returnUnusedSlot } from '../../policy/steps/slot-transitions.ts';
import type { AgentContext } from '../context.ts';
import { advance } from './advance-phase.ts';

/**
 * Gives back the slot and returns true if the reason for the reboot is gone, or may be about to go.
 *
 * This must not run after the drain. A drain command that stops the outdated service would look
 * like a restart, and the update would then reach every host without a canary period.
 */
export async function yieldIfNeedless(own: SlotHolder, context: AgentContext): Promise<boolean> {
  const { settings, store, until } = context;
  const { slot, request } = own.phase;
  const need = request.origin === 'source' ? await settings.host.rescan(until) : undefined;
  if (until.aborted) return true;
  const unsettled = need?.needed === 'yes' ? need.unsettled : undefined;
  if (need?.needed !== 'no' && unsettled === undefined) return false;
  if ((await store.client.get(store.keys.now(own.id), { signal: until })) !== undefined)
    return false;
  const reason = unsettled?.why ?? 'no service runs replaced code any more';
  settings.onEvent(`returning the slot: ${reason}`);
  await advance(own, context, (holder, at) => {
    const step = returnUnusedSlot(holder, { slotId: slot.id, at, reason }, request.backends);
    const { host } = (unsettled ? undefined : withdrawRequest(step.host, at)) ?? step;
    // Until the next poll, the host must neither get another slot nor look patched.
    return { ...step, host, ...setPatchIssue(host, unsettled ?? unanswered, at) };
  });
  return true;
}
