/** How long a host's checks may fail after a reboot, an installation, a run or a canceled drain. */
import { holdsSlot, isRun, type RegisteredHost } from '../../policy/records/host-phases.ts';
import { hasUnverifiedRun } from '../../policy/steps/runs.ts';
import type { AgentContext } from '../context.ts';
import { asSubmitted } from '../runs/local-runs.ts';

/**
 * Returns `verifyWithinMs`, or a fraction of it if a waiting run may take over. That run may also be
 * an ordinary deploy that has met a slow start, so the checks still get some time.
 */
export async function failingMsMax(own: RegisteredHost, context: AgentContext): Promise<number> {
  const { verifyWithinMs } = context.settings;
  if (!(await isSuperseded(own, context))) return verifyWithinMs;
  return verifyWithinMs / (isRun(own.phase) ? 10 : 5);
}

/**
 * Returns whether a waiting run may cut the checks short. It never does after an update, because
 * their failure would block that update.
 */
export async function isSuperseded(own: RegisteredHost, context: AgentContext): Promise<boolean> {
  return !isVerifyingUpdate(own, context) && hasWaitingFix(own, context);
}

function isVerifyingUpdate(own: RegisteredHost, { bootId }: AgentContext): boolean {
  const { phase } = own;
  if (!holdsSlot(phase) || isRun(phase) || hasUnverifiedRun(own)) return false;
  return bootId !== phase.slot.bootId || phase.slot.installed !== undefined;
}

/** A run that was submitted before the previous command exited is not a response to its result. */
export async function hasWaitingFix(own: RegisteredHost, context: AgentContext): Promise<boolean> {
  const { record, settings, store } = context;
  const host = record.latest ?? own;
  const { exitedAt = -Infinity } = (hasUnverifiedRun(host) && host.lastRun) || {};
  return (await settings.host.runs.list()).some(
    (run) => run.stage === 'waiting' && asSubmitted(run, store.clock.now()).since >= exitedAt,
  );
}
