/** The limits know nothing of backends, so two hosts with a slot may be the last two of one. */
import { DeniedError } from '@lockstep/client';
import type { Holder } from '../policy/records/phases.ts';
import type { HostRecord } from '../policy/records/records.ts';
import { isAtStepOf } from './advance.ts';
import { type AgentContext, pagesOfGroups } from './context.ts';

/** `awaited`: the hosts with an earlier slot that may yet take away all servers that could stand in. */
type Finding = { readonly backends: string[] } | { readonly awaited: string[] };

/**
 * Waits until the host may leave its backends, and returns their names.
 * Returns undefined if its slot ends first.
 */
export async function backendsToLeave(
  own: Holder,
  context: AgentContext,
): Promise<string[] | undefined> {
  const { record, store, settings, until } = context;
  let said = '';
  do {
    const found = await lookAtBackends(own, context);
    if ('backends' in found) return found.backends;
    const line = `waiting for the drain of ${found.awaited.join(', ')}, because a backend may have no other server`;
    if (line !== said) settings.onEvent(line);
    said = line;
    await record.nextChange(settings.checkEveryMs);
  } while (
    !until.aborted &&
    store.clock.now() <= own.phase.slot.startBy &&
    isAtStepOf(own, await record.read(), context)
  );
  return undefined;
}

async function lookAtBackends(own: Holder, context: AgentContext): Promise<Finding> {
  const { settings, until } = context;
  const pages = (await pagesOfGroups(context)).flat();
  if ((await settings.host.backends(pages, until)).length === 0) return { backends: [] };
  const earlier = await earlierDrains(own, context);
  // After the records, so that the balancer shows each drain that has ended meanwhile.
  const backends = await settings.host.backends(pages, until);
  const awaited = backends.flatMap(({ name, spares }) => {
    const leaving = earlier.filter((other) => mayLeave(other, name, own));
    return spares <= leaving.length ? leaving.map(({ id }) => id) : [];
  });
  return awaited.length > 0
    ? { awaited: [...new Set(awaited)] }
    : { backends: [...new Set(backends.map(({ name }) => name))] };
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
