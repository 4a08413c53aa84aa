/** The limits know nothing of backends, so two hosts with a slot may be the last two of one. */
import { DeniedError } from '@lockstep/client';
import { ifValid } from '../policy/fault.ts';
import type { Holder } from '../policy/records/phases.ts';
import { readHostOf } from '../policy/records/stored-records.ts';
import type { AgentContext } from './context.ts';

/** Returns whether hosts with an earlier slot may yet take away all that could stand in for this host. */
export async function mustLetOthersDrain(own: Holder, context: AgentContext): Promise<boolean> {
  const { settings, until } = context;
  if ((await settings.host.spares(until)) === Infinity) return false;
  const earlier = await earlierDrains(own, context);
  // After the records, so that the balancer shows each drain that has ended meanwhile.
  return earlier > 0 && (await settings.host.spares(until)) <= earlier;
}

/** Counts the hosts with an earlier slot whose drain has not ended. */
async function earlierDrains({ phase }: Holder, { store, until }: AgentContext): Promise<number> {
  let count = 0;
  try {
    for await (const { what, text } of store.records(store.keys.hosts, { signal: until })) {
      const record = what.kind === 'host' ? ifValid(() => readHostOf(what.host, text)) : undefined;
      const isBeforeReboot = record?.state === 'granted' || record?.state === 'draining';
      if (isBeforeReboot && Number(record.grant?.id) < Number(phase.slot.id)) count++;
    }
  } catch (error) {
    // The role of a single agent may read only its own record.
    if (!(error instanceof DeniedError)) throw error;
  }
  return count;
}
