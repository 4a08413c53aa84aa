/**
 * Keeps one host serving in each load balancer backend. The coordinator and the agents share this
 * rule.
 */

import type { FleetHost } from '../fleet/fleet-host.ts';
import { holdsSlot, type Phase, requestOf, slotOf } from '../records/host-phases.ts';
import type { BackendReport, HostRecord, SharedBackend } from '../records/record-types.ts';
import { fullGroup, ignoredBy } from './limit-rules.ts';
import type { HostContext } from './rule-context.ts';
import { lastingReason, type WaitReason } from './wait-reason.ts';

export interface OtherHost {
  readonly record: Pick<HostRecord, 'id' | 'name' | 'group'>;
  readonly phase: Phase;
}

/** A backend that cannot do without a host. */
export interface BackendShortage {
  readonly backend: SharedBackend;
  readonly why: string;
}

interface DrainCandidate {
  readonly group: string;
  readonly shared: readonly SharedBackend[];
  /** When the backends were read. Omitted if they were read after the other hosts' records. */
  readonly readAt?: number | undefined;
}

/**
 * How long a host may be a backend's last server before its wait needs an operator. A deploy often
 * keeps the other servers out of rotation for this long.
 */
const deployGraceMs = 5 * 60_000;

/**
 * Returns the first backend that could be left without a server if this host drained too.
 * @param ahead the hosts whose slots come first.
 */
export function shortageOf(
  own: DrainCandidate,
  ahead: readonly OtherHost[],
): BackendShortage | undefined {
  for (const backend of own.shared.filter(({ isUsed }) => isUsed)) {
    const leaving = ahead.filter((other) => mayLeave(other, backend, own));
    if (backend.spares <= leaving.length) return { backend, why: shortageText(backend, leaving) };
  }
  return undefined;
}

/**
 * Returns whether a host that is going down may still be included in the backend's `spares` count.
 */
function mayLeave(
  { record, phase }: OtherHost,
  backend: SharedBackend,
  own: DrainCandidate,
): boolean {
  if (!holdsSlot(phase)) return false;
  const isGoingOut = phase.kind === 'granted' || phase.kind === 'draining';
  const { backends, at: grantedAt } = phase.slot;
  if (backends === undefined) {
    // The host may not read a stats page, so guess: any host counts until it begins to drain, and
    // one of the same group until it has drained.
    return isGoingOut && (phase.kind === 'granted' || record.group === own.group);
  }
  if (!backends.includes(backend.name)) return false;
  // A load balancer can't be drained, so it counts as a spare until the moment it reboots.
  if (isGoingOut || backend.isOfBalancers === true) return true;
  // The host has drained by now, but an earlier reading still counted it.
  const wasReadBeforeGrant = own.readAt !== undefined && own.readAt <= grantedAt;
  return wasReadBeforeGrant && !('failure' in phase);
}

function shortageText(
  { name, spares, isOfBalancers }: SharedBackend,
  leaving: readonly OtherHost[],
): string {
  if (spares > 0) {
    const [{ record } = { record: undefined }] = leaving;
    const who = leaving.length === 1 ? (record?.name ?? record?.id) : `${leaving.length} hosts`;
    return `it must keep serving ${isOfBalancers ? 'as one of the' : 'in backend'} ${name} while ${who} may be down`;
  }
  return isOfBalancers
    ? `it runs the only one of the ${name} that responds; start the other HAProxy and let this host read its stats page`
    : `no other server is in rotation in backend ${name}`;
}

function reportOf({ phase, alive }: FleetHost): BackendReport | undefined {
  const report = requestOf(phase)?.backends;
  return report?.session === alive?.session ? report : undefined;
}

/** Returns the value for `SlotRecord.backends`. */
export function backendNamesOf(host: FleetHost): string[] | undefined {
  return reportOf(host)?.shared.map(({ name }) => name);
}

export function lastServerReason(context: HostContext): WaitReason | undefined {
  const { fleet, host, now } = context;
  const report = reportOf(host);
  if (report === undefined) return undefined;
  const own = { group: host.record.group, shared: report.shared };
  const { holders } = fleet;
  const slot = slotOf(host.phase);
  if (slot !== undefined) {
    const earlier = holders.filter(({ phase }) => Number(slotOf(phase)?.id) < Number(slot.id));
    const found = shortageOf(own, earlier);
    return found && { kind: 'backend', message: found.why };
  }
  // If the group is at its limit, that reason is enough and usually names the same host.
  if (fullGroup({ ...context, ignored: ignoredBy(host) }) !== undefined) return undefined;
  const found = shortageOf({ ...own, readAt: report.at }, holders);
  if (found === undefined) return undefined;
  const { backend, why } = found;
  const isComingBack = holders.some(
    ({ phase }) => !('failure' in phase) && slotOf(phase)?.backends?.includes(backend.name),
  );
  const isLasting = backend.spares === 0 && !isComingBack && now >= report.at + deployGraceMs;
  return isLasting ? lastingReason('backend', why) : { kind: 'backend', message: why };
}
