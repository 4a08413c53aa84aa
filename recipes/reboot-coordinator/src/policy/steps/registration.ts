/** The steps by which a host joins the fleet, reports its properties and leaves. */

import { blame, type EventContext, type StartEvent } from '../blocks/blame.ts';
import { withUpdateRetest } from '../canary/canary-period.ts';
import {
  withClockPaused,
  withClockRestarted,
  withHealthyTimeReset,
  withVersion,
} from '../canary/healthy-time.ts';
import { PolicyError } from '../policy-error.ts';
import { holdsSlot, type RegisteredHost, slotOf } from '../records/host-phases.ts';
import type { Labels } from '../records/labels.ts';
import type { RefusedMachine } from '../records/record-types.ts';
import type { Step } from './step.ts';
import { withCurrentName } from './version-names.ts';

/** The properties that a host reports when it registers. */
export interface HostFacts {
  readonly id: string;
  readonly group: string;
  readonly via: 'agent' | 'fleetlock';
  readonly zone?: string | undefined;
  readonly name?: string | undefined;
  readonly labels?: Labels | undefined;
  readonly bootId?: string | undefined;
  readonly version?: string | undefined;
  readonly member?: string | undefined;
  readonly credential?: string | undefined;
  readonly hardware?: string | undefined;
  /** When the host booted. Not stored. */
  readonly bootedAt?: number | undefined;
}

/** What an agent knows about the circumstances of its start. */
export interface StartContext
  extends Pick<EventContext, 'isPaused'>,
    Pick<StartEvent, 'trialBoot'> {
  /** Whether an operator has requested a reboot of the host. */
  readonly isRequested?: boolean | undefined;
  /** See `MachineFacts`. */
  readonly wasStoppedCleanly?: boolean | undefined;
  /** See `MachineFacts`. */
  readonly versionAliases?: readonly string[] | undefined;
}

/**
 * How to give a clone its own ID. D-Bus's copy must go too, because systemd restores
 * /etc/machine-id from it.
 */
export const cloneAdvice =
  "delete /etc/machine-id, /var/lib/dbus/machine-id and the agent's state directory, then run systemd-machine-id-setup (or set --id instead)";

/**
 * A clone counts as gone after this long without being seen. Its agent tries to register every few
 * minutes, and refreshes `seenAt` after a third of this time.
 */
export const cloneSilenceMs = 15 * 60_000;

export function isActiveClone({ clone }: RefusedMachine, now: number): boolean {
  return clone !== undefined && now < clone.seenAt + cloneSilenceMs;
}

/** The clock of a host and the store's clock may differ by this much. */
const clockErrorMs = 5_000;

/**
 * Registers the host or updates its properties. A host that holds a slot keeps its group and zone
 * until the release, so that the slot keeps counting against the limits under which it was granted.
 */
export function registerHost(
  registered: RegisteredHost | undefined,
  { bootedAt, ...facts }: HostFacts,
  at: number,
  { isPaused, isRequested, wasStoppedCleanly, versionAliases, trialBoot }: StartContext = {},
): Step {
  if (registered === undefined) {
    const phase = { kind: 'idle', since: at, lastFailure: undefined } as const;
    return { host: withClockRestarted({ ...facts, phase, health: { kind: 'unproven' } }, at) };
  }
  const host = withCurrentName(registered, { ...facts, aliases: versionAliases });
  const why = whyOtherMachine(host, facts, bootedAt);
  if (why !== undefined) {
    throw new PolicyError(
      `ID ${host.id} belongs to another machine: ${why}. If this machine is the ` +
        `host or its replacement, run: lockstep reboot confirm ${host.id}. If it ` +
        `is a clone, ${cloneAdvice}. A host's agent must always use the same ` +
        '--state-dir',
    );
  }
  const { zone, name, labels, member, refusedAt, refused, leftAt, stoppedAt, lostAt, ...kept } =
    host;
  const placed = holdsSlot(host.phase) ? { group: host.group, zone } : facts;
  const { bootId = host.bootId, version = host.version, hardware = host.hardware } = facts;
  const clones = refused?.filter((one) => isActiveClone(one, at) && one.bootId !== bootId) ?? [];
  const refusals = clones.length === 0 ? {} : { refused: clones, refusedAt: clones.at(-1)?.at };
  const next = {
    ...kept,
    ...refusals,
    ...facts,
    ...placed,
    // Anyone can move a FleetLock client, which mustn't make it known in its new group.
    ...(host.seenAt !== undefined && placed.group !== host.group && { seenAt: undefined }),
    bootId,
    version: host.version,
    hardware,
  };
  const hasRebooted = host.bootId !== undefined && bootId !== host.bootId;
  // A reboot is planned if the host holds a slot, unless it comes before the drain or is a second
  // one during verification.
  const isPlanned = holdsSlot(host.phase) && !['granted', 'verifying'].includes(host.phase.kind);
  const isGraceful =
    (wasStoppedCleanly === true || stoppedAt !== undefined) && version === host.version;
  const unplanned = isRequested || isGraceful ? 'manual' : 'unexplained';
  const reboot = hasRebooted ? (isPlanned ? 'planned' : unplanned) : 'none';
  const event = { kind: 'started', booted: version, reboot, trialBoot } as const;
  const failure = blame(host, event, { at, isPaused });
  if (!hasRebooted || isPlanned) return { host: withVersion(next, version, at), failure };
  const hasNoSlot = !holdsSlot(host.phase);
  const back =
    isGraceful && hasNoSlot ? withUpdateRetest(next, at) : withHealthyTimeReset(next, at);
  return {
    host: withVersion(back, version, at),
    kind: 'unplanned reboot',
    reason: 'its boot ID changed',
    failure,
  };
}

/**
 * Returns why a machine may be a clone of the host; undefined if it is the host. Without a slot,
 * the hardware and the boot do not matter, because no slot depends on the return of the host.
 */
export function whyOtherMachine(
  host: RegisteredHost,
  { bootId, hardware, credential }: HostFacts,
  bootedAt: number | undefined,
): string | undefined {
  const { phase } = host;
  const slot = slotOf(phase);
  const hasOtherSecret = host.credential !== undefined && credential !== host.credential;
  if (slot === undefined && !hasOtherSecret) return undefined;
  const found: string[] = [];
  if (hasOtherSecret) found.push('its secret is different');
  if (hardware !== undefined && host.hardware !== undefined && hardware !== host.hardware) {
    found.push('its hardware is different');
  }
  const isOtherBoot = bootId !== slot?.bootId && bootId !== host.bootId;
  if (slot !== undefined && bootedAt !== undefined && isOtherBoot) {
    const asked = phase.kind === 'rebooting' ? phase.since : slot.at;
    if (bootedAt < asked - clockErrorMs) found.push('it was already running before the reboot');
  }
  return found.length === 0 ? undefined : found.join(', ');
}

/**
 * Records an agent's graceful shutdown, where that matters. Returns undefined for a host with a
 * slot, which may be rebooting.
 * @param isLeaving whether the host is leaving the fleet permanently.
 */
export function recordAgentStop(
  host: RegisteredHost,
  at: number,
  isLeaving: boolean,
): Step | undefined {
  const isTesting = (host.canaryPeriod ?? host.retesting) !== undefined;
  if (holdsSlot(host.phase) || (!isLeaving && !isTesting)) return undefined;
  const stoppedAt = isTesting ? at : undefined;
  const paused = host.health.kind === 'healthy' ? withClockPaused(host, at) : host;
  return { host: { ...paused, stoppedAt, leftAt: isLeaving ? at : undefined } };
}
