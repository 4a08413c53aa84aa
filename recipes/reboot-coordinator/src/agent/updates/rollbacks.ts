/**
 * Records package rollbacks. A package counts as tested only while the host still has it, and one
 * that an operator has downgraded is blocked.
 */

import { recentPackages } from '../../policy/blocks/blame.ts';
import { packagesMax } from '../../policy/records/package-lists.ts';
import { recordRollback } from '../../policy/steps/slot-transitions.ts';
import type { AgentContext } from '../context.ts';
import type { Rollbacks } from '../host.ts';
import { syncBlockedUpdates } from './blocked-updates.ts';

/** Records the rollbacks that the installer has detected. */
export async function recordRollbacks(context: AgentContext): Promise<void> {
  const { installer } = context.settings.host;
  await installer?.reportRollbacks?.((found) => writeRollbacks(found, context), context.until);
}

/** Records a rollback for any recently installed packages that are pending again. */
export async function recordPendingAgain(
  pending: readonly string[],
  context: AgentContext,
): Promise<void> {
  const { record, store } = context;
  const downgraded = recentPackages(record.latest, store.clock.now()).filter((one) =>
    pending.includes(one),
  );
  if (downgraded.length > 0) await writeRollbacks({ downgraded, removed: [] }, context);
}

async function writeRollbacks(
  { downgraded, removed }: Rollbacks,
  context: AgentContext,
): Promise<boolean> {
  const { record, store } = context;
  // Don't blame packages that are already blocked, because blocking one twice would require a
  // second `resume`.
  const { packages: blocked } = await syncBlockedUpdates(context);
  const blamed = downgraded.filter((one) => !blocked.includes(one)).slice(0, packagesMax);
  const gone = [...downgraded, ...removed];
  const written = await record.change((now) =>
    recordRollback(now, { gone, downgraded: blamed }, store.clock.now()),
  );
  return written !== undefined;
}
