/** The limits know nothing of backends, so two hosts with a slot may be the last two of one. */
import { DeniedError } from '@lockstep/client';
import type { Holder } from '../policy/records/phases.ts';
import type { HostRecord } from '../policy/records/records.ts';
import { type AgentContext, pagesOfGroups } from './context.ts';

/**
 * Returns the names of the backends that the host may leave now; undefined while hosts with an
 * earlier slot may yet take away all that could stand in for it.
 */
export async function backendsToLeave(
  own: Holder,
  context: AgentContext,
): Promise<string[] | undefined> {
  const { settings, until } = context;
  const pages = (await pagesOfGroups(context)).flat();
  if ((await settings.host.backends(pages, until)).length === 0) return [];
  const earlier = await earlierDrains(own, context);
  // After the records, so that the balancer shows each drain that has ended meanwhile.
  const backends = await settings.host.backends(pages, until);
  const mustWait = backends.some(({ name, spares }) => {
    const leaving = earlier.filter((other) => mayLeave(other, name, own)).length;
    return leaving > 0 && spares <= leaving;
  });
  return mustWait ? undefined : [...new Set(backends.map(({ name }) => name))];
}

/** A host names its backends when it begins to drain. Agents before 1.3 name none. */
function mayLeave({ state, group, grant }: HostRecord, backend: string, own: Holder): boolean {
  return grant?.backends?.includes(backend) ?? (state === 'granted' || group === own.group);
}

/** Returns the hosts that have an earlier slot, and whose drain has not ended. */
async function earlierDrains(own: Holder, { store, until }: AgentContext): Promise<HostRecord[]> {
  const earlier: HostRecord[] = [];
  try {
    for await (const record of store.hosts({ signal: until })) {
      if (record.state !== 'granted' && record.state !== 'draining') continue;
      if (Number(record.grant?.id) < Number(own.phase.slot.id)) earlier.push(record);
    }
  } catch (error) {
    // The role of a single agent may read only its own record.
    if (!(error instanceof DeniedError)) throw error;
  }
  return earlier;
}
