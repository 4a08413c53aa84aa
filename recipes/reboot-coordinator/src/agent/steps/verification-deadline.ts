/** How long a host's checks may fail after a reboot, an installation, a run or a canceled drain. */
import { isRun, type RegisteredHost } from '../../policy/records/host-phases.ts';
import { hasUnverifiedRun } from '../../policy/steps/runs.ts';
import type { AgentContext } from '../context.ts';
import { asSubmitted } from '../runs/local-runs.ts';

/**
 * Returns `verifyWithinMs`, or a fraction of it while a fix is waiting. The run may also be an
 * ordinary deploy that has met a slow start, so the checks still get some time, and more of it if
 * their failure would block an update.
 */
export async function failingMsMax(own: RegisteredHost, context: AgentContext): Promise<number> {
  const { verifyWithinMs } = context.settings;
  if (!(await hasWaitingFix(own, context))) return verifyWithinMs;
  return verifyWithinMs / (isRun(own.phase) ? 10 : 5);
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
