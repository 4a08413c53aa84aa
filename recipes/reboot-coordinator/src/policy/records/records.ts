/**
 * The records of a fleet, one JSON document per key. All times are milliseconds since 1970 on the members' clock,
 * never on a host's own.
 */
import type { Labels } from './labels.ts';

/**
 * The states of a host. `idle`: no reboot is requested. A host holds its slot in all states from `granted` to
 * `overdue`, and in `failed` unless the host is known to be back in service.
 */
export const hostStates = [
  'idle',
  'waiting',
  'granted',
  'draining',
  'rebooting',
  'verifying',
  'overdue',
  'failed',
  'done',
] as const;
export type HostState = (typeof hostStates)[number];

export interface RebootRequest {
  readonly at: number;
  /**
   * The revision by which the queue is sorted. Default: the revision of the record, which was last written with the
   * request.
   */
  readonly place?: number | undefined;
  /** The cause, as text: `/run/reboot-required: linux-image-6.1`. */
  readonly reason: string;
  /** Set if the reason of a source begins like that of an operator's order. */
  readonly isOfSource?: boolean | undefined;
  /** The version that the host will run after the reboot, if known. */
  readonly target?: string | undefined;
  /** Why the target is not known, although the host should know it. */
  readonly targetFault?: string | undefined;
  /** The updates that the host installs with the slot, as `name=version`. Its target is known only afterwards. */
  readonly packages?: readonly string[] | undefined;
  /** Whether the host gets a slot only when no other host of its group waits or holds one. */
  readonly isLast?: boolean | undefined;
  /**
   * Whether a client waits for the slot. False for a FleetLock client that has disconnected; the host keeps its place
   * in the queue.
   */
  readonly isAsking: boolean;
  /** The earliest time of the next grant. Set when the host returns a slot, so that other hosts go first. */
  readonly notBefore?: number | undefined;
  /** Why the host returned its last slot. */
  readonly gaveBack?: string | undefined;
  /** The {@link Verdict.suspects} of the last attempt. */
  readonly suspects?: readonly string[] | undefined;
}

/** The second decision about a slot, which the coordinator makes after the drain. */
export interface Verdict {
  readonly at: number;
  /** Why the host must not reboot; undefined if it may. */
  readonly whyNot?: string | undefined;
  /** The groups whose hosts all turned red during the drain, and why conditions were not met. The drain may be the cause. */
  readonly suspects?: readonly string[] | undefined;
}

/** A granted slot. Each step of the host names the `id`, so that a delayed step of an earlier grant is refused. */
export interface Grant {
  readonly id: string;
  readonly at: number;
  /** The deadline to begin draining. A slot that is unused at that time is released. */
  readonly startBy: number;
  /** The deadline to begin the reboot: the end of the window. */
  readonly rebootBy?: number | undefined;
  /** The boot id at the time of the grant. A different one proves that the host has rebooted. */
  readonly bootId?: string | undefined;
  readonly version?: string | undefined;
  /** Whether the checks were red before the reboot. A failure then says nothing about the update. */
  readonly wasRed?: boolean | undefined;
  /** Whether the agent must wait for a verdict after the drain. Coordinators before 1.1 give none. */
  readonly needsVerdict?: boolean | undefined;
  /** Set by the agent to ask for the verdict. `isRed`: whether the checks of the drained host fail. */
  readonly drained?: { readonly at: number; readonly isRed: boolean } | undefined;
  /** Without `drained`, the verdict calls off a drain that still waits. Agents before 1.3 ignore that. */
  readonly verdict?: Verdict | undefined;
  /** The services that ran before the drain, and must run after the reboot. */
  readonly services?: readonly string[] | undefined;
  /** The backends of balancers that the host leaves to others. */
  readonly backends?: readonly string[] | undefined;
  /** The packages whose installation has begun with this slot. */
  readonly installed?: readonly string[] | undefined;
  /** Set during that installation. Versions before 1.2 take it for a part of the drain. */
  readonly isInstalling?: boolean | undefined;
  /** Set after a kernel has failed its trial, until the host is back in service. The state is `failed` meanwhile. */
  readonly isFallingBack?: boolean | undefined;
  /** Set while the drain waits, at most until that time. `isRed`: whether the host's checks fail. */
  readonly wait?:
    | { readonly what: string; readonly until: number; readonly isRed?: boolean | undefined }
    | undefined;
}

export interface Failure {
  readonly at: number;
  readonly reason: string;
  /** The version that failed. Too many failures block the version. */
  readonly version?: string | undefined;
}

/**
 * `in-use`: a drained host gets requests. `no-fallback`: the kernel to which a trial would return is missing.
 * `only-balancer`: the site is down while the host reboots; this holds back no installation.
 */
export type ObstacleCause =
  | 'installing'
  | 'half-installed'
  | 'booting'
  | 'no-balancer'
  | 'in-use'
  | 'no-fallback'
  | 'only-balancer';

/** `unanswered`: the sources still run. `outdated`: they ask for no reboot, although the host has a newer version installed. */
export type DoubtCause = ObstacleCause | 'unanswered' | 'outdated';

/** A machine whose agent was refused, because it could be a clone of the host. */
export interface RefusedMachine {
  /** When the machine was refused first. */
  readonly at: number;
  /** How the machine differs from the host. */
  readonly why: string;
  readonly bootId: string;
  readonly credential?: string | undefined;
  readonly hardware?: string | undefined;
  /** Set for a clone, which runs beside the host: its own name, and when its agent last tried to register. */
  readonly clone?: { readonly name: string; readonly seenAt: number } | undefined;
}

/**
 * `hosts/<id>`. A host has one record, whatever its group. Each write compares the revision of the record. Decisions use
 * the decoded form, `RegisteredHost`.
 */
export interface HostRecord {
  readonly id: string;
  readonly group: string;
  /** A rack or an availability zone. */
  readonly zone?: string | undefined;
  /** The display name. Default: the id. */
  readonly name?: string | undefined;
  readonly labels?: Labels | undefined;
  readonly via: 'agent' | 'fleetlock';
  readonly state: HostState;
  /** When the host entered this state. */
  readonly since: number;
  readonly bootId?: string | undefined;
  readonly version?: string | undefined;
  /** The running version, and since when the host is green on it. Agents before 1.2 write the time of the boot. */
  readonly running?: { readonly version: string; readonly since: number } | undefined;
  /** A hash of a secret that only this machine has, to detect a cloned machine with the same id. */
  readonly credential?: string | undefined;
  /** A hash of the hardware's id, which a cloned machine does not share. */
  readonly hardware?: string | undefined;
  /** The name of the store member that runs on the host. */
  readonly member?: string | undefined;
  readonly request?: RebootRequest | undefined;
  /** Present exactly while the host holds a slot. */
  readonly grant?: Grant | undefined;
  /** For an `overdue` host: the state in which the deadline passed. */
  readonly overdueIn?: HostState | undefined;
  /**
   * Set for a host that may still be drained although it has lost its slot, until the agent has undrained it.
   */
  readonly isDrained?: boolean | undefined;
  /** When another machine with this id was refused. Removed when the agent of this host starts, unless a clone lives. */
  readonly refusedAt?: number | undefined;
  /**
   * The machines that were refused, the newest last, which an operator can confirm. Only valid if the newest was refused at
   * `refusedAt`: agents of 0.1.0 do not write this field.
   */
  readonly refused?: readonly RefusedMachine[] | undefined;
  /** For a FleetLock host: when its client last asked for a slot. Missing before 1.2. */
  readonly seenAt?: number | undefined;
  /** When the agent was stopped for good. The coordinator then removes the host. */
  readonly leftAt?: number | undefined;
  /** When the agent was stopped in order during the canary time. Its silence then blames no update. */
  readonly stoppedAt?: number | undefined;
  /** When the coordinator found the agent disconnected, if the group removes such hosts after a time. */
  readonly lostAt?: number | undefined;
  /** Why the checks are red. A host without a slot then uses up one. */
  readonly unfit?: string | undefined;
  /** When the checks turned red. Missing for agents before 1.1. */
  readonly unfitSince?: number | undefined;
  /**
   * Set if the checks pass, and `unfit` says why the balancers are not known to send requests.
   * `returning` is expected to end by itself. Missing before 1.3.
   */
  readonly unfitCause?: 'balancer' | 'returning' | undefined;
  /** The session of the agent in which the checks were green for the soak time. In any other session, the host is down. */
  readonly provenIn?: string | undefined;
  /**
   * The session in which the host is asked to run its checks once more. To ask, `provenIn` is removed: agents of 1.0 then
   * answer, too.
   */
  readonly askedIn?: string | undefined;
  /** Why the host is not known to be patched, besides a request. `cause` is missing if a source fails, and before 1.2. */
  readonly unknownNeed?:
    | { readonly since: number; readonly why: string; readonly cause?: DoubtCause | undefined }
    | undefined;
  /** When the host was last back in service after a reboot for an update. Missing before 1.2. */
  readonly updatedAt?: number | undefined;
  /** The packages of the last installation inside a slot that has succeeded, and when the host was back in service. */
  readonly installed?: { readonly at: number; readonly packages: readonly string[] } | undefined;
  /** Set during the host's canary time: the update that it tries, for how long, and since when its checks fail. Missing before 1.3. */
  readonly trying?:
    | {
        readonly version: string;
        readonly packages?: readonly string[] | undefined;
        readonly forMs: number;
        readonly redSince?: number | undefined;
      }
    | undefined;
  /** The services that must keep running: in the canary time, and after a failed one until the host is repaired. */
  readonly services?: readonly string[] | undefined;
  /** For how long the host was green on the versions of earlier boots, the newest version first. */
  readonly earlier?: readonly { readonly version: string; readonly ms: number }[] | undefined;
  /** The failure of the last reboot. Removed by the next grant. */
  readonly failure?: Failure | undefined;
  /** The number of consecutive reboots for the same cause. */
  readonly loop?: { readonly cause: string; readonly boots: number } | undefined;
  /** The reboots within a day from `since` that brought no other version, whatever their causes. */
  readonly repeats?: { readonly since: number; readonly boots: number } | undefined;
}

/** `alive/<id>`, attached to the lease of the agent's session. */
export interface AliveRecord {
  readonly bootId: string;
  /** Identifies one run of the agent. */
  readonly instance: string;
  /** Missing for agents of 0.1.0, whose hosts count as up as soon as they are connected. */
  readonly session?: string | undefined;
  /** Missing for agents before 1.1, which do not record that their sources fail. */
  readonly tellsFaults?: boolean | undefined;
  /** Whether the agent can tell the version after a reboot. Missing for agents before 1.2. */
  readonly knowsTarget?: boolean | undefined;
  /** Whether the agent checks anything if its group has no checks. Missing for agents before 1.2. */
  readonly hasChecks?: boolean | undefined;
  /** Set if the agent runs no `command:` check of its group. Missing before 1.3. */
  readonly refusesCommands?: boolean | undefined;
  /** How balancers ask the agent. Missing if the agent reads no statistics page, as before 1.3. */
  readonly askedBy?: 'agent-check' | 'http' | 'nobody' | undefined;
}

/**
 * `pauses/fleet`, `pauses/groups/<name>`, `pauses/hosts/<id>`, `pauses/versions/<version>`, and `now/<id>` for an order to
 * reboot now.
 */
export interface Order {
  readonly by: string;
  readonly reason: string;
  readonly at: number;
  /** When the coordinator ends the order. Default: it lasts until an operator resumes. */
  readonly until?: number | undefined;
  /** For an order to reboot now: whether the host may reboot outside of the windows. */
  readonly ignoresWindows?: boolean | undefined;
  /** For an order to reboot now: whether the host was red. It then goes although other hosts are down, too. */
  readonly isForRedHost?: boolean | undefined;
  /** For an order to reboot now: whether all hosts of the group got it. They then keep their usual order. */
  readonly isForGroup?: boolean | undefined;
}

/** `failures/<group>/<id>`. Counted by the group's breaker and against the version, until the breaker is reset or a week is over. */
export interface FailureRecord extends Failure {
  readonly host: string;
  readonly group: string;
  /** Set for a reboot without a slot after an update. Each crash counts, but the failed reboots of a host count once. */
  readonly isCrash?: boolean | undefined;
  /** Set if a kernel has failed its trial. That stops the version at once, but not the group: the host has repaired itself. */
  readonly isFallback?: boolean | undefined;
  /** The packages that the host has installed. A stop of the version holds them back. */
  readonly packages?: readonly string[] | undefined;
}

/** Why a group or a version is stopped. A stop lasts until a person ends it. `breakers/<group>` is such a record. */
export interface Stop {
  readonly at: number;
  readonly reason: string;
  /** The first failures that have caused the stop. Missing before 1.2. */
  readonly failures?: readonly FailureRecord[] | undefined;
}

/**
 * `pauses/versions/<version>`: a pause, a stop, or both. Coordinators before 1.2 know no stop of a version, so a stop is
 * written as a pause without an end.
 */
export interface VersionHold extends Order {
  readonly stop?: (Stop & { readonly pause?: Order | undefined }) | undefined;
}

/** `paces/fleet` and `paces/groups/<group>`: the times of the last grant and the last release, for `gapMs`. */
export interface PaceRecord {
  readonly grantedAt?: number | undefined;
  readonly releasedAt?: number | undefined;
}

/** `conditions/fleet` and `conditions/groups/<name>`: exists while a condition is not met. */
export interface UnmetCondition {
  /** When the coordinator last checked the conditions. */
  readonly at: number;
  readonly why: string;
}

/** `undelivered/<hash of the URL>`: exists from a message that has not arrived until one does. */
export interface Undelivered {
  /** The origin of the URL. The rest is a secret. */
  readonly to: string;
  /** The name of the process that has tried last. */
  readonly from: string;
  readonly since: number;
  readonly why: string;
  /** Whether the receiver has refused a message, which is not sent again. */
  readonly isDropped: boolean;
}

export const historyKinds = [
  'granted',
  'given back',
  'draining',
  'rebooting',
  'verifying',
  'done',
  'failed',
  'overdue',
  'released',
  'decommissioned',
  'confirmed',
  'paused',
  'resumed',
  'ordered',
  'breaker open',
  'group set',
  'group removed',
  'fleet set',
  'imported',
  'unplanned reboot',
  'id in use twice',
  'unknown group',
  'quarantined',
  'version blocked',
  'stands still',
  'cannot tell',
  'long wait',
  'installing',
] as const;
export type HistoryKind = (typeof historyKinds)[number];

export interface HistoryEntry {
  readonly kind: HistoryKind;
  readonly at: number;
  /** An operator's name, `agent`, `coordinator` or `fleetlock`. */
  readonly by: string;
  readonly host?: string | undefined;
  /** The display name of the host. */
  readonly name?: string | undefined;
  readonly group?: string | undefined;
  readonly grant?: string | undefined;
  readonly version?: string | undefined;
  readonly reason?: string | undefined;
}

/** Returns the reason that a program gave. Records need one. */
export function givenReason(reason: string | undefined): string {
  return reason === undefined || reason === '' ? 'no reason given' : String(reason);
}

/** Returns a version, quoted for a shell. */
export function versionWord(version: string): string {
  return /^[\w.+:~@/=-]+$/.test(version) ? version : `'${version.replaceAll("'", "'\\''")}'`;
}

/** `ann: the sale is on`, or `ann` without a reason. */
export function orderText({ by, reason }: Pick<Order, 'by' | 'reason'>): string {
  return reason === '' ? by : `${by}: ${reason}`;
}
