/**
 * Checks that the host's load balancer backends have other servers to take over. The result is
 * reported with the reboot request, and read again around the drain because it grows stale.
 */
import { DeniedError, pause } from '@lockstep/client';
import type { SlotHolder } from '../../policy/records/host-phases.ts';
import type { BackendReport } from '../../policy/records/record-types.ts';
import { decodePhase } from '../../policy/records/stored-host.ts';
import { type OtherHost, shortageOf } from '../../policy/rules/backends.ts';
import { type AgentContext, readStatsPages } from '../context.ts';

interface BackendCheck {
  /**
   * The backends that the host shares with other hosts. Undefined if there are none, or if they
   * can't be read.
   */
  readonly report?: BackendReport | undefined;
  /** Why the backends are unknown. */
  readonly fault?: string;
  /** Why a backend cannot do without the host. */
  readonly shortage?: string | undefined;
}

export async function readBackends(
  context: AgentContext,
  signal: AbortSignal,
): Promise<BackendCheck> {
  const { settings, store, identity } = context;
  const groups = await readStatsPages(context);
  const at = store.clock.now();
  const backends = await settings.host.backends(groups.flat(), signal);
  if ('fault' in backends)
    return {
      fault: `cannot determine whether other servers can take over for this host: ${backends.fault}`,
    };
  const balancers = await settings.host.otherBalancers(groups, signal);
  const shared = [...backends, ...balancers.map((one) => ({ ...one, isOfBalancers: true }))];
  return shared.length === 0 ? {} : { report: { session: identity.session.leaseId, at, shared } };
}

/**
 * Checks, before the drain starts, that every backend can do without this host and the hosts with
 * earlier slots. The report behind the grant may be out of date by then.
 */
export async function checkBeforeDrain(
  own: SlotHolder,
  context: AgentContext,
): Promise<BackendCheck> {
  const first = await readBackends(context, context.until);
  if (first.report === undefined) return first;
  const earlier = await earlierSlotHolders(own, context);
  // Read the backends again after the host records, so that they reflect every drain that has ended
  // in the meantime.
  const found = await readBackends(context, context.until);
  const { shared = [] } = found.report ?? {};
  return { ...found, shortage: shortageOf({ group: own.group, shared }, earlier)?.why };
}

/**
 * Checks that each backend in which the host was serving when its drain started still has another
 * server.
 */
export async function checkLastServer(
  { group, phase }: SlotHolder,
  context: AgentContext,
  signal: AbortSignal,
): Promise<BackendCheck> {
  const { backends: left } = phase.slot;
  if (left === undefined) return {};
  const found = await readBackends(context, signal);
  const shared = found.report?.shared.map((one) => ({ ...one, isUsed: left.includes(one.name) }));
  return { ...found, shortage: shortageOf({ group, shared: shared ?? [] }, [])?.why };
}

/**
 * Resolves with the reason when a backend loses its last other server, or without one when the
 * signal aborts.
 */
export async function watchLastServer(
  own: SlotHolder,
  context: AgentContext,
  signal: AbortSignal,
): Promise<string | undefined> {
  while (own.phase.slot.backends !== undefined) {
    await pause(context.store.client.clock, context.settings.checkEveryMs, signal);
    if (signal.aborted) break;
    // Ignore errors, so that the drain continues while the store or a stats page is unreachable.
    // The check after the drain requires both.
    const found = await checkLastServer(own, context, signal).catch(() => undefined);
    if (found?.shortage !== undefined && !signal.aborted) return found.shortage;
  }
  return undefined;
}

async function earlierSlotHolders(
  own: SlotHolder,
  { store, until }: AgentContext,
): Promise<OtherHost[]> {
  const earlier: OtherHost[] = [];
  try {
    for await (const record of store.hosts({ signal: until })) {
      if (Number(record.slot?.id) < Number(own.phase.slot.id))
        earlier.push({ record, phase: decodePhase(record) });
    }
  } catch (error) {
    // A per-host role may only be allowed to read the host's own record.
    if (!(error instanceof DeniedError)) throw error;
  }
  return earlier;
}
