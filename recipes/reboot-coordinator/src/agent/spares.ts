/** The limits know nothing of backends, so a host with a slot may be the last server of one. */
import { DeniedError, pause } from '@lockstep/client';
import type { Holder } from '../policy/records/phases.ts';
import type { HostRecord } from '../policy/records/records.ts';
import { decodePhase } from '../policy/records/stored-host.ts';
import { type AgentContext, pagesOfGroups } from './context.ts';
import type { Backend, Backends, OnWait } from './host.ts';

const minuteMs = 60_000;
/** As long as a drain waits for open requests by default. */
const awaitMsMax = 10 * minuteMs;

/** `unknown` and `empty` forbid the drain. A drain command may remove the host from its backends, so that none is shown. */
type Finding =
  | { readonly kind: 'unknown' | 'empty'; readonly why: string }
  | { readonly kind: 'spared'; readonly backends: readonly Backend[] };

export async function backendsOf(context: AgentContext, signal: AbortSignal): Promise<Backends> {
  return context.settings.host.backends((await pagesOfGroups(context)).flat(), signal);
}

export function doubtText(fault: string): string {
  return `cannot determine whether other servers can take over for this host: ${fault}`;
}

/** Looks at the backends that the host has named in its slot. */
export async function findSpares(
  { phase }: Holder,
  context: AgentContext,
  signal: AbortSignal,
): Promise<Finding> {
  const { backends: left = [] } = phase.slot;
  const backends = left.length === 0 ? [] : await backendsOf(context, signal);
  if ('fault' in backends) return { kind: 'unknown', why: doubtText(backends.fault) };
  const shown = backends.filter(({ name }) => left.includes(name));
  const empty = shown.find(({ spares }) => spares === 0);
  if (empty !== undefined) {
    const advice =
      'if this is its only server, add another or exclude the backend with "stats scope"';
    return {
      kind: 'empty',
      why: `no other server is in rotation in backend ${empty.name}; ${advice}`,
    };
  }
  return { kind: 'spared', backends: shown };
}

/**
 * Waits while hosts with an earlier slot may yet take away all servers that could stand in.
 * Returns why the drain must not begin.
 */
export async function awaitSpares(
  own: Holder,
  context: AgentContext,
  onWait: OnWait,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (own.phase.slot.backends === undefined) return undefined;
  const { clock } = context.store.client;
  const giveUpAt = clock.now() + awaitMsMax;
  let shown: string | undefined;
  while (!signal.aborted) {
    const earlier = await earlierDrains(own, context);
    // After the records, so that the balancer shows each drain that has ended meanwhile.
    const found = await findSpares(own, context, signal);
    if (found.kind !== 'spared') return found.why;
    const awaited = found.backends.flatMap(({ name, spares }) => {
      const leaving = earlier.filter((other) => mayLeave(other, name, own));
      return spares <= leaving.length ? leaving.map((host) => host.name ?? host.id) : [];
    });
    const what = awaited.length === 0 ? undefined : `${[...new Set(awaited)].join(', ')} to drain`;
    const ms = Math.ceil((giveUpAt - clock.now()) / minuteMs) * minuteMs;
    if (what !== undefined && ms <= 0)
      return `waited too long for ${what}, which could leave a backend with no other server`;
    if (what !== shown) await onWait(what === undefined ? undefined : { what, ms });
    if (what === undefined) return undefined;
    shown = what;
    await pause(clock, context.settings.checkEveryMs, signal);
  }
  return 'aborted';
}

/** Resolves with the reason when a backend that the host leaves has no other server, or without one when the signal aborts. */
export async function awaitEmptyBackend(
  own: Holder,
  context: AgentContext,
  signal: AbortSignal,
): Promise<string | undefined> {
  while (own.phase.slot.backends !== undefined) {
    await pause(context.store.client.clock, context.settings.checkEveryMs, signal);
    if (signal.aborted) break;
    // The drain goes on while the store or a page is away. The look before the reboot needs both.
    const found = await findSpares(own, context, signal).catch(() => undefined);
    if (found?.kind === 'empty') return found.why;
  }
  return undefined;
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
      const { kind } = decodePhase(record);
      if (kind !== 'granted' && kind !== 'draining') continue;
      if (Number(record.grant?.id) < Number(own.phase.slot.id)) earlier.push(record);
    }
  } catch (error) {
    // The role of a single agent may read only its own record.
    if (!(error instanceof DeniedError)) throw error;
  }
  return earlier;
}
