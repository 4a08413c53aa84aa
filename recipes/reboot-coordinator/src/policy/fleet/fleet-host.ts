import {
  type Health,
  holdsSlot,
  type Phase,
  type RegisteredHost,
  requestOf,
  soakStateOf,
} from '../records/host-phases.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import type {
  AliveRecord,
  HostRecord,
  ManualReboot,
  OperatorRequest,
} from '../records/record-types.ts';
import type { Availability } from './slot-usage.ts';

/**
 * A host's record, joined with its agent session, pause and manual reboot request. Decisions read
 * `phase` and `health`, never the stored fields behind them.
 */
export interface FleetHost {
  readonly record: HostRecord;
  readonly revision: number;
  /** The decoded record, which is the input for state transitions. */
  readonly decoded: RegisteredHost;
  readonly phase: Phase;
  readonly health: Health;
  readonly alive: AliveRecord | undefined;
  readonly paused: OperatorRequest | undefined;
  readonly manualReboot: ManualReboot | undefined;
}

type HostHealth = Pick<FleetHost, 'record' | 'phase' | 'health' | 'alive'>;

/**
 * Returns whether the host is up and, if not, how it counts against the limits. A host with an
 * agent is up only while the agent is connected and has confirmed that the checks pass. A host
 * without an agent is up unless it holds a slot.
 */
export function availabilityOf(host: HostHealth): Availability {
  const { record, phase, health, alive } = host;
  const isVouchedFor = record.via !== 'agent' || (alive !== undefined && !isUnproven(host));
  if (isLost(host, isVouchedFor)) return 'lost';
  if (holdsSlot(phase)) return 'busy';
  return isRerunRequested(health, alive?.session) ? 'asked' : 'up';
}

/** @param isVouchedFor false if the host needs an agent to confirm its health, and none does. */
export function isLost(
  { phase, health }: Pick<FleetHost, 'phase' | 'health'>,
  isVouchedFor: boolean,
): boolean {
  return holdsSlot(phase) ? 'failure' in phase : !isVouchedFor || health.kind === 'unhealthy';
}

/**
 * Returns whether the checks have yet to pass for the soak period in the agent's current session.
 */
export function isUnproven(host: HostHealth): boolean {
  const { phase, health, alive } = host;
  if (alive === undefined || health.kind === 'unhealthy' || holdsSlot(phase)) return false;
  return health.kind === 'unproven' || health.session !== alive.session;
}

/**
 * Returns whether the checks of the host pass, but its balancers are not known to send it requests.
 */
export function isOutOfRotation({ health }: Pick<FleetHost, 'health'>): boolean {
  return health.kind === 'unhealthy' && health.cause !== 'check';
}

/** Returns whether the host has been asked to rerun its checks in this agent session. */
export function isRerunRequested(health: Health, session: string | undefined): boolean {
  const soak = soakStateOf(health);
  return soak.kind === 'asked' && soak.session === session;
}

/**
 * Returns the earliest time for the next grant. An operator's request allows one immediate attempt.
 */
export function notBeforeOf({ phase, manualReboot }: FleetHost): number | undefined {
  return manualReboot !== undefined && manualReboot.at >= phase.since
    ? undefined
    : requestOf(phase)?.notBefore;
}

/**
 * Returns whether the host has an unexpired operator request to reboot outside the maintenance
 * windows.
 */
export function ignoresWindows(
  { manualReboot }: Pick<FleetHost, 'manualReboot'>,
  now: number,
): boolean {
  return manualReboot?.ignoresWindows === true && now < (manualReboot.until ?? Infinity);
}

export function isQuarantined(
  { loop }: HostRecord,
  bootsMax: number = policyDefaults.bootsMax,
): boolean {
  return loop !== undefined && loop.boots >= bootsMax;
}

/**
 * Returns whether a supported agent or a FleetLock client is connected. Without one, the host gets
 * no slot.
 */
export function isConnected(host: FleetHost): boolean {
  const { record, phase } = host;
  if (record.via === 'agent') return host.alive !== undefined;
  return requestOf(phase)?.isAsking === true;
}

/**
 * Returns when an inactive FleetLock host starts to count as `silent` (possibly gone), or infinity
 * for other hosts. FleetLock doesn't report removed hosts, so one is only known to exist while it
 * requests a slot.
 */
export function silentFrom(host: FleetHost): number {
  const { record, phase } = host;
  if (record.via === 'agent' || holdsSlot(phase) || isConnected(host))
    return Number.POSITIVE_INFINITY;
  if (phase.kind !== 'waiting') return Number.NEGATIVE_INFINITY;
  return Math.max(record.seenAt ?? 0, phase.since) + policyDefaults.seenWithinMs;
}

export function nameOf({ record }: FleetHost): string {
  return record.name ?? record.id;
}
