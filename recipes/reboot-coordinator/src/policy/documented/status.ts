/** The status as the library and `--output json` show it. `convert-status.ts` produces it. */
import type { Opening } from '../calendar/schedule.ts';
import type { FleetPolicy, GroupPolicy } from '../records/policy-settings.ts';
import type { HostRecord, Order, Stop } from './records.ts';

/** The kind of a {@link WaitReason}. Also used as a metric label, so the set must stay small. */
export type BlockKind =
  | 'unreadable'
  | 'clock'
  | 'no_coordinator'
  | 'undeclared_group'
  | 'paused'
  | 'window_closed'
  | 'breaker_open'
  | 'gap'
  | 'full'
  | 'zone_full'
  | 'fleet_full'
  | 'backend'
  | 'members'
  | 'quarantined'
  | 'version_blocked'
  | 'canary'
  | 'condition'
  | 'absent'
  | 'red'
  | 'later'
  | 'behind'
  | 'next';

/**
 * A reason why a slot is not being granted. `until` is when the reason expires or will be
 * rechecked, if known.
 */
export interface WaitReason {
  readonly kind: BlockKind;
  readonly message: string;
  readonly until?: number | undefined;
  /** Whether the wait lasts until an operator intervenes. Not set for a pause. */
  readonly isLasting?: true | undefined;
  /** The blocked version, if that is the reason. */
  readonly version?: string | undefined;
  /** The ID of the canary that is down, if that is the reason. */
  readonly canary?: string | undefined;
  /** The end of `message`, if that is a command for which the console has a button. */
  readonly cure?: string | undefined;
}

/** A group has waiting hosts, and none of them can reboot until an operator intervenes. */
export interface Standstill {
  /** When the group last made progress, or when its first host started waiting. */
  readonly since: number;
  /** The host that has waited longest, and its wait reason. */
  readonly host: string;
  readonly name: string;
  readonly block: WaitReason;
}

/**
 * A problem with a host, a group or the fleet. Its messages are human-readable and contain no
 * elapsed times.
 */
export interface Problem<Kind extends string = string> {
  readonly kind: Kind;
  /** When the problem started, if known. */
  readonly since?: number | undefined;
  readonly why: string;
  /** How to fix the problem, unless `why` already explains that. */
  readonly cure?: string | undefined;
  /** False while the problem is routine and expected to resolve without intervention. */
  readonly needsPerson: boolean;
}

export type HostProblem = Problem<
  | 'left'
  | 'failed'
  | 'overdue'
  | 'quarantined'
  | 'clone'
  | 'refused'
  | 'stuck-canary'
  | 'absent'
  | 'red'
  | 'starting'
  | 'silent'
  | 'outdated'
  | 'no-balancer'
  | 'cannot-tell'
  | 'gave-back'
  | 'long-wait'
  | 'no-checks'
>;

/** The cause of a lasting wait, and whether it is expected to clear on its own. */
export interface WaitCause {
  readonly needsPerson: boolean;
  /** The ID of the host whose outage causes the wait. */
  readonly blockedBy?: string | undefined;
  /** Set while routine work, such as a deploy, explains the wait. */
  readonly isRoutine?: true | undefined;
}

export interface GroupProblem
  extends Problem<
      'breaker-open' | 'needs-token' | 'stands-still' | 'undeclared' | 'unseen-balancer'
    >,
    WaitCause {
  /** The ID and name of the host that this problem has delayed the longest. */
  readonly host?: string | undefined;
  readonly name?: string | undefined;
  /** Why the hosts are waiting. */
  readonly block?: WaitReason['kind'] | undefined;
  /** The blocked version that the hosts are waiting for. */
  readonly version?: string | undefined;
}

export interface FleetProblem
  extends Problem<'version-stopped' | 'stands-still' | 'undelivered'>,
    WaitCause {
  readonly block?: WaitReason['kind'] | undefined;
  readonly version?: string | undefined;
}

/** A problem, and the group and host that it is about. */
export type Symptom = (
  | (HostProblem & { readonly of: 'host'; readonly host: string; readonly name: string })
  | (GroupProblem & { readonly of: 'group' })
  | (FleetProblem & { readonly of: 'fleet' })
) & { readonly group?: string | undefined };

/** Problems with a common cause. An incident ends as soon as none of them needs an operator. */
export interface Incident {
  /** Identifies the cause, and stays the same while it lasts. */
  readonly id?: string | undefined;
  /**
   * The root cause. A stuck canary counts as `stands-still`, and so does a host that is down while
   * its group waits for it.
   */
  readonly kind: Symptom['kind'] | 'unreadable';
  /** The blocked or paused version, if that is the cause. */
  readonly version?: string | undefined;
  /** Undefined if the cause is a version or affects the whole fleet. */
  readonly group?: string | undefined;
  /** Causes come before their consequences, so the first is the one to act on. */
  readonly problems: readonly [Symptom, ...Symptom[]];
}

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
  readonly paused?: Order | undefined;
  readonly isQuarantined: boolean;
  /** When the coordinator will remove the host. Set only if the agent was stopped permanently. */
  readonly removalAt?: number | undefined;
  /** For a host that is out of rotation, until when that counts as routine work. */
  readonly routineUntil?: number | undefined;
}

/** A host's record with derived fields, for display. */
export interface HostStatus extends HostView {
  /** The host's position in its group's queue, starting at 1. */
  readonly position?: number | undefined;
  /** For a waiting host, why it has no slot. Never empty. */
  readonly whyNot?: readonly WaitReason[] | undefined;
  /** The host's problems, most urgent first. */
  readonly problems?: readonly HostProblem[] | undefined;
}

export interface GroupStatus {
  readonly name: string;
  /**
   * The policy, with passwords removed. Undefined if hosts use the group but no operator has
   * declared it.
   */
  readonly policy?: GroupPolicy | undefined;
  readonly slots: number;
  /**
   * The number of slots in use, including those counted for failed, overdue and disconnected hosts.
   */
  readonly taken: number;
  readonly hosts: number;
  readonly waiting: number;
  readonly isBreakerOpen: boolean;
  readonly paused?: Order | undefined;
  /**
   * Whether the group and fleet windows allow reboots to start now; undefined if the group is not
   * declared.
   */
  readonly opening?: Opening | undefined;
  /** The time zone in which to display `opening`. */
  readonly timeZone: string;
  readonly blocks: readonly WaitReason[];
  /** Why the limit is being treated as 1, with the command that confirms it. */
  readonly heldBack?: string | undefined;
  readonly standstill?: Standstill | undefined;
  /** The group's problems, most urgent first. */
  readonly problems?: readonly GroupProblem[] | undefined;
}

export interface StoppedVersion extends Stop {
  readonly version: string;
  /** An operator's pause of the version. Unblocking the version also lifts the pause. */
  readonly paused?: Order | undefined;
}

/** A snapshot of a fleet's status at a given revision and time. */
export interface FleetStatus {
  readonly at: number;
  readonly policy: FleetPolicy;
  readonly paused?: Order | undefined;
  readonly blocks: readonly WaitReason[];
  /** Why certain versions are paused or blocked. Absent in 0.1.0. */
  readonly versionBlocks?: readonly WaitReason[] | undefined;
  /** The versions blocked by failures. */
  readonly stoppedVersions?: readonly StoppedVersion[] | undefined;
  /** Problems with the coordinator candidates, such as clock skew. */
  readonly warnings?: readonly string[] | undefined;
  /** Problems that affect the whole fleet. */
  readonly problems?: readonly FleetProblem[] | undefined;
  /** All problems that need an operator, grouped by their root cause. */
  readonly incidents?: readonly Incident[] | undefined;
  readonly groups: readonly GroupStatus[];
  /**
   * Sorted by group. Within a group: hosts with a slot, then waiting hosts in queue order, then the
   * others.
   */
  readonly hosts: readonly HostStatus[];
}
