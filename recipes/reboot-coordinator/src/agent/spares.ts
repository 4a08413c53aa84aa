/** The limits know nothing of backends, so two hosts with a slot may be the last two of one. */
import { DeniedError } from '@lockstep/client';
import type { Holder } from '../policy/records/phases.ts';
import type { AgentContext } from './context.ts';

/** Returns whether hosts with an earlier slot may yet take away all that could stand in for this host. */
export async function mustLetOthersDrain(own: Holder, context: AgentContext): Promise<boolean> {
  const { settings, until } = context;
  if ((await settings.host.spares(until)) === Infinity) return false;
  const earlier = await earlierDrains(own, context);
  // After the records, so that the balancer shows each drain that has ended meanwhile.
  return earlier > 0 && (await settings.host.spares(until)) <= earlier;
}

/** Counts the hosts behind any balancer that have an earlier slot, and whose drain has not ended. */
async function earlierDrains(own: Holder, { store, until }: AgentContext): Promise<number> {
  const call = { signal: until };
  let count = 0;
  try {
    const policies = await store.readPolicies(call);
    // Two URLs may name one balancer.
    const isNeighbour = (group: string): boolean =>
      group === own.group || (policies.get(group)?.balancers ?? []).length > 0;
    for await (const record of store.hosts(call)) {
      if (record.state !== 'granted' && record.state !== 'draining') continue;
      if (isNeighbour(record.group) && Number(record.grant?.id) < Number(own.phase.slot.id))
        count++;
    }
  } catch (error) {
    // The role of a single agent may read only its own record.
    if (!(error instanceof DeniedError)) throw error;
  }
  return count;
}
