import type { AliveRecord, HostRecord, Order } from './records.ts';
import { policyDefaults } from './settings.ts';
import type { HostUse } from './usage.ts';

/** A host's record, joined with its other keys. */
export interface FleetHost {
  readonly record: HostRecord;
  readonly revision: number;
  readonly alive: AliveRecord | undefined;
  readonly paused: Order | undefined;
  readonly ordered: Order | undefined;
}

/**
 * Returns whether the host is up, and how it counts against the limits if not. A host with an agent is up only while the
 * agent is connected and has proven that the checks are green. A host without an agent is up unless it holds a slot.
 */
export function useOf({ record, alive }: FleetHost): HostUse {
  if (record.grant !== undefined) {
    return record.state === 'overdue' || record.state === 'failed' ? 'lost' : 'busy';
  }
  if (record.via === 'agent' && (alive === undefined || isUnproven({ record, alive })))
    return 'lost';
  if (record.unfit !== undefined) return 'lost';
  return isAsked(record, alive?.session) ? 'asked' : 'up';
}

/** Returns whether the agent has begun a session, and the checks have not been green in it for the soak time yet. */
export function isUnproven({ record, alive }: Pick<FleetHost, 'record' | 'alive'>): boolean {
  return lacksProof(record, alive?.session) && record.askedIn !== alive?.session;
}

/** Returns whether the host must run its checks once more in this session of its agent. */
export function isAsked(record: HostRecord, session: string | undefined): boolean {
  return lacksProof(record, session) && record.askedIn === session;
}

function lacksProof({ provenIn, unfit, grant }: HostRecord, session: string | undefined): boolean {
  return (
    session !== undefined && provenIn !== session && unfit === undefined && grant === undefined
  );
}

/** Returns the earliest time of the next grant. An order lets a host try at once, but only once. */
export function notBeforeOf({ record, ordered }: FleetHost): number | undefined {
  return ordered !== undefined && ordered.at >= record.since
    ? undefined
    : record.request?.notBefore;
}

/** Returns whether an operator has ordered the host to reboot outside of the windows, and the order has not ended. */
export function ignoresWindows({ ordered }: Pick<FleetHost, 'ordered'>, now: number): boolean {
  return ordered?.ignoresWindows === true && now < (ordered.until ?? Infinity);
}

/** Returns the revision by which the queue is sorted. */
export function placeOf({ record, revision }: FleetHost): number {
  return record.request?.place ?? revision;
}

export function isQuarantined(
  { loop }: HostRecord,
  bootsMax: number = policyDefaults.bootsMax,
): boolean {
  return loop !== undefined && loop.boots >= bootsMax;
}

/** Returns whether the host's agent or FleetLock client is connected. Without one, a granted slot would stay unused. */
export function isConnected({ record, alive }: FleetHost): boolean {
  if (record.via === 'agent') return alive !== undefined;
  return record.request?.isAsking === true;
}
