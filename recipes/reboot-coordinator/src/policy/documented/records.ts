/** The records as the library and `--output json` show them. Only the edges use these types. */
import type { Labels } from '../records/labels.ts';
import type {
  CanaryDeadline,
  Failure,
  FailureRecord,
  HostState,
  PatchIssueCause,
  RebootRequest,
  RefusedMachine,
} from '../records/record-types.ts';

/** The latest `lockstep reboot run` on a host that was cleared to start its command. */
export interface LastRun {
  readonly id: string;
  /** The ID of the slot in which it ran. */
  readonly grant: string;
  /** Why the command failed. */
  readonly error?: string | undefined;
  /** The result of the checks after the command; undefined until it is known. */
  readonly isHealthy?: boolean | undefined;
  /** When the command exited. */
  readonly exitedAt?: number | undefined;
  /** When this run or an earlier one last failed. */
  readonly failedAt?: number | undefined;
  /** That failure rejects the group's runs from before this time. Defaults to `failedAt`. */
  readonly rejectsBefore?: number | undefined;
}

/** The coordinator's final decision on a reboot, made after the drain. */
export interface Verdict {
  readonly at: number;
  /** Why the host must not reboot; undefined if it may. */
  readonly whyNot?: string | undefined;
  /**
   * Failures that the drain itself may have caused: unmet conditions, and groups whose hosts all
   * became unhealthy.
   */
  readonly suspects?: readonly string[] | undefined;
}

/**
 * A granted slot. Every step includes the `id`, so a delayed step from an earlier grant is
 * rejected.
 */
export interface Grant {
  readonly id: string;
  readonly at: number;
  /** The deadline for starting the drain. A slot that is still unused by then is released. */
  readonly startBy: number;
  /** The deadline for starting the reboot, which is the end of the maintenance window. */
  readonly rebootBy?: number | undefined;
  /** The boot ID when the slot was granted. A different ID proves that the host has rebooted. */
  readonly bootId?: string | undefined;
  readonly version?: string | undefined;
  /**
   * Whether the checks were already failing before the reboot, in which case a failure is not
   * blamed on the update.
   */
  readonly wasRed?: boolean | undefined;
  /** Set for every agent's slot. Without it, a 2.0 agent returns the slot. */
  readonly needsVerdict?: boolean | undefined;
  /**
   * Set by the agent to request the recheck. `isRed` is true if the drained host's checks are
   * failing.
   */
  readonly drained?: { readonly at: number; readonly isRed: boolean } | undefined;
  /**
   * The recheck result. If `drained` is unset, it cancels the drain in progress.
   */
  readonly verdict?: Verdict | undefined;
  /** The services that were running before the drain and must be running after the reboot. */
  readonly services?: readonly string[] | undefined;
  /** The same for mount units. */
  readonly mounts?: readonly string[] | undefined;
  /**
   * The load balancer backends in which other hosts must take over for this one.
   */
  readonly backends?: readonly string[] | undefined;
  /** The packages that the host has started installing under this slot. */
  readonly installed?: readonly string[] | undefined;
  /** Set while the installation is running. */
  readonly isInstalling?: boolean | undefined;
  /** Set while the command of `lockstep reboot run` may be running. */
  readonly isRunning?: boolean | undefined;
  /**
   * Set from a failed trial boot until the host is back in service. The state is `failed` during
   * that time.
   */
  readonly isFallingBack?: boolean | undefined;
  /**
   * Set while the drain is waiting, with the deadline in `until`. `isRed` is true if the host's
   * checks are failing.
   */
  readonly wait?:
    | { readonly what: string; readonly until: number; readonly isRed?: boolean | undefined }
    | undefined;
}

/** What the fleet knows about a host. */
export interface HostRecord {
  readonly id: string;
  readonly group: string;
  /** A rack or an availability zone. */
  readonly zone?: string | undefined;
  /** The display name. Defaults to the ID. */
  readonly name?: string | undefined;
  readonly labels?: Labels | undefined;
  readonly via: 'agent' | 'fleetlock';
  readonly state: HostState;
  /** When the host entered this state. */
  readonly since: number;
  readonly bootId?: string | undefined;
  readonly version?: string | undefined;
  /**
   * The running version, and the time since which the host has been healthy on it. `pausedAt` is
   * set during routine work, such as a deploy, after which `since`
   * moves forward by the length of the pause.
   */
  readonly running?:
    | { readonly version: string; readonly since: number; readonly pausedAt?: number | undefined }
    | undefined;
  /** A hash of a secret unique to this machine, used to detect clones with the same ID. */
  readonly credential?: string | undefined;
  /** A hash of the hardware ID, which differs on a cloned machine. */
  readonly hardware?: string | undefined;
  /** The name of the store member that runs on the host. */
  readonly member?: string | undefined;
  readonly request?: RebootRequest | undefined;
  /** Present only while the host holds a slot. */
  readonly grant?: Grant | undefined;
  /** For an `overdue` host, the state it was in when the deadline passed. */
  readonly overdueIn?: HostState | undefined;
  /** Set if the host lost its slot but may still be drained. Cleared once the agent undrains it. */
  readonly isDrained?: boolean | undefined;
  /**
   * When another machine with this ID was rejected. Cleared when this host's agent starts, unless a
   * clone is still running.
   */
  readonly refusedAt?: number | undefined;
  /**
   * The rejected machines that an operator can confirm, newest last. Valid only if the newest was
   * rejected at `refusedAt`, because records from 0.1.0 lack this field.
   */
  readonly refused?: readonly RefusedMachine[] | undefined;
  /** For a FleetLock host, when its client last requested a slot. */
  readonly seenAt?: number | undefined;
  /** When the agent was stopped permanently. The coordinator later removes the host. */
  readonly leftAt?: number | undefined;
  /**
   * When the agent shut down gracefully during the canary period, so that its absence is not blamed
   * on the update.
   */
  readonly stoppedAt?: number | undefined;
  /**
   * When the coordinator noticed that the agent was disconnected. Set only if the group removes
   * such hosts automatically.
   */
  readonly lostAt?: number | undefined;
  /** Why the checks are failing. An unhealthy host counts against the limit even without a slot. */
  readonly unfit?: string | undefined;
  /** When the checks started failing. Missing in records from before 1.1. */
  readonly unfitSince?: number | undefined;
  /**
   * Set if the checks pass but the host may be out of rotation, as `unfit` explains. `returning` is
   * expected to resolve without intervention.
   */
  readonly unfitCause?: 'balancer' | 'returning' | undefined;
  /**
   * The agent session in which the checks passed for the soak period. In any other session, the
   * host counts as down.
   */
  readonly provenIn?: string | undefined;
  /**
   * The session in which the host was asked to rerun its checks. `provenIn` is removed at the same
   * time.
   */
  readonly askedIn?: string | undefined;
  /**
   * Why the host may be unpatched, apart from a pending request. `cause` is absent if a source is
   * failing, and before 1.2.
   */
  readonly unknownNeed?:
    | {
        readonly since: number;
        readonly why: string;
        readonly cause?: PatchIssueCause | undefined;
        /** The blocked or paused updates that are the only reason for `outdated`. */
        readonly skipped?: readonly string[] | undefined;
      }
    | undefined;
  /**
   * The installed packages that have lacked a security update since this time. Unlike
   * `unknownNeed`, it outlasts the host's other issues and its reboots.
   */
  readonly uninstalled?:
    | { readonly since: number; readonly packages: readonly string[] }
    | undefined;
  /** The time of the group's opening for which the agent has refreshed its package lists. */
  readonly refreshedFor?: number | undefined;
  /** When the host last returned to service after rebooting for an update. */
  readonly updatedAt?: number | undefined;
  /** Equals `updatedAt` if that reboot changed the kernel. */
  readonly kernelChangedAt?: number | undefined;
  /**
   * The packages from the last successful installation under a slot, and when the host returned to
   * service.
   */
  readonly installed?: { readonly at: number; readonly packages: readonly string[] } | undefined;
  /**
   * Set during the host's canary period: the update under test, the length of the period, and when
   * its checks started failing.
   */
  readonly trying?:
    | {
        readonly version: string;
        readonly packages?: readonly string[] | undefined;
        readonly isNewKernel?: boolean | undefined;
        readonly forMs: number;
        readonly redSince?: number | undefined;
        /**
         * Set if the host was rebooted by hand while failing, which may only have hidden the cause.
         */
        readonly isSuspect?: boolean | undefined;
        /** When the host requested the update. */
        readonly requestedAt?: number | undefined;
        /** Set by the coordinator while no other host has passed with this update. */
        readonly deadline?: CanaryDeadline | undefined;
      }
    | undefined;
  /** The kernel packages that the agent has installed but not yet booted successfully. */
  readonly newKernels?: readonly string[] | undefined;
  /** When the agent first installed a kernel since the host's version last changed. */
  readonly kernelInstalledAt?: number | undefined;
  /**
   * The packages that were blocked after this host's failures but are still installed, and when it
   * began retesting them.
   */
  readonly retesting?: { readonly since: number; readonly packages: readonly string[] } | undefined;
  /**
   * The services that must stay running during the canary period or, if it fails, until the host is
   * repaired.
   */
  readonly services?: readonly string[] | undefined;
  /** The same for mount units. */
  readonly mounts?: readonly string[] | undefined;
  /**
   * The previously booted versions, newest first. In records from 1.3 and earlier, `ms` is how long
   * the host was healthy on each.
   */
  readonly earlier?: readonly { readonly version: string; readonly ms: number }[] | undefined;
  readonly lastRun?: LastRun | undefined;
  /** Why the last reboot failed. Cleared by the next grant. */
  readonly failure?: Failure | undefined;
  /** The number of consecutive reboots for the same cause. */
  readonly loop?: { readonly cause: string; readonly boots: number } | undefined;
  /**
   * The number of reboots within a day of `since` that did not change the version, regardless of
   * cause.
   */
  readonly repeats?: { readonly since: number; readonly boots: number } | undefined;
}

/** An operator's pause or reboot request. */
export interface Order {
  readonly by: string;
  readonly reason: string;
  readonly at: number;
  /** When it expires. By default, it lasts until an operator resumes. */
  readonly until?: number | undefined;
  /** For a reboot request, whether the host may reboot outside the maintenance windows. */
  readonly ignoresWindows?: boolean | undefined;
  /**
   * For a reboot request, whether the host was unhealthy. If so, it reboots even while other hosts
   * are down.
   */
  readonly isForRedHost?: boolean | undefined;
  /**
   * For a reboot request, whether it applies to the whole group. If so, the hosts keep their usual
   * order.
   */
  readonly isForGroup?: boolean | undefined;
}

/** Why a group's rollout is halted or a version is blocked. Lasts until an operator resumes it. */
export interface Stop {
  readonly at: number;
  readonly reason: string;
  /** The first few failures that caused it. */
  readonly failures?: readonly FailureRecord[] | undefined;
}
