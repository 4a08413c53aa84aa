/** A host as `status` reports it, and the conversions to and from that form. */

import { removalTimeOf } from '../fleet/departed-hosts.ts';
import { type FleetHost, isLost, isQuarantined, isUnproven } from '../fleet/fleet-host.ts';
import type { RegisteredHost } from '../records/host-phases.ts';
import { type GroupPolicy, policyDefaults } from '../records/policy-settings.ts';
import type { HostRecord, OperatorRequest } from '../records/record-types.ts';
import { decodeHealth, decodePhase } from '../records/stored-host.ts';
import { checksApplication } from './supervisors.ts';

/** A host's record, combined with its other keys and its group's policy. */
export interface HostView extends HostRecord {
  /** Whether the agent is connected; always true for a host without an agent. */
  readonly isAlive: boolean;
  /**
   * Set until the agent has confirmed that the checks pass. Until then, the host counts as down.
   */
  readonly isUnproven?: true | undefined;
  /** Set if neither the agent nor the group has any checks. */
  readonly hasNoChecks?: true | undefined;
  /** A process supervisor's unit, if no check tests what it runs. */
  readonly supervisor?: string | undefined;
  /**
   * Whether the agent can determine which version the host will boot; undefined if the agent is
   * disconnected.
   */
  readonly knowsTarget?: boolean | undefined;
  /** Set if the agent refreshes its package lists when its group is opened. */
  readonly canRefresh?: true | undefined;
  /** Set if the agent answers `patched --package`. */
  readonly describesPackages?: true | undefined;
  readonly paused?: OperatorRequest | undefined;
  readonly isQuarantined: boolean;
  /** When the coordinator will remove the host. Set only if the agent was stopped permanently. */
  readonly removalAt?: number | undefined;
  /** For a host that is out of rotation, until when that counts as routine work. */
  readonly routineUntil?: number | undefined;
}

/**
 * How long a host may be down without a slot before it is reported. Longer than a deploy to one
 * host, and than most unplanned reboots.
 */
export const routineMsMax = 10 * 60_000;

/**
 * Returns until when a host's being out of rotation counts as routine. This allows for the soak
 * period, in which it still counts as down.
 */
export function routineUntilOf(
  { health }: FleetHost,
  policy: GroupPolicy | undefined,
): number | undefined {
  if (health.kind !== 'unhealthy' || health.cause === 'check' || health.since === undefined)
    return undefined;
  return health.since + routineMsMax + (policy?.soakMs ?? policyDefaults.soakMs);
}

type DerivedFields = Omit<HostView, keyof HostRecord>;

/** A decoded host with the fields that a view adds. */
export type DescribedHost = RegisteredHost & DerivedFields;

export function viewOf(host: FleetHost, policy: GroupPolicy | undefined): HostView {
  return Object.assign({}, host.record, derivedFields(host, policy));
}

export function describeHost(host: FleetHost, policy: GroupPolicy | undefined): DescribedHost {
  // Faster than spreading, which matters because the metrics describe every host.
  return Object.assign({}, host.decoded, derivedFields(host, policy));
}

/**
 * Decodes the phase and health of a `HostView`, for public functions whose callers only have a
 * status.
 */
export function decodeView(view: HostView): DescribedHost {
  return Object.assign({}, view, { phase: decodePhase(view), health: decodeHealth(view) });
}

function derivedFields(host: FleetHost, policy: GroupPolicy | undefined): DerivedFields {
  const { record, alive, paused } = host;
  const supervisor = alive?.supervisor;
  const removalAt = removalTimeOf(host, policy);
  const routineUntil = routineUntilOf(host, policy);
  return {
    isAlive: record.via !== 'agent' || alive !== undefined,
    ...(isUnproven(host) ? { isUnproven: true } : {}),
    ...(alive?.hasChecks === false && !policy?.checks?.length ? { hasNoChecks: true } : {}),
    ...(supervisor === undefined || checksApplication(policy?.checks) ? {} : { supervisor }),
    ...(alive?.knowsTarget === undefined ? {} : { knowsTarget: alive.knowsTarget }),
    ...(alive?.canRefresh === true ? { canRefresh: true } : {}),
    ...(alive?.describesPackages === true ? { describesPackages: true } : {}),
    ...(paused === undefined ? {} : { paused }),
    isQuarantined: isQuarantined(record, policy?.bootsMax),
    ...(removalAt === undefined ? {} : { removalAt }),
    ...(routineUntil === undefined ? {} : { routineUntil }),
  };
}

/** Returns whether the limits count the host as down. */
export function isDown(host: HostView): boolean {
  return isLost(decodeView(host), host.isAlive && !host.isUnproven);
}
