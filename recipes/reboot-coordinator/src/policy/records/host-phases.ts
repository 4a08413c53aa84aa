/**
 * The decoded form of a host that decisions use. `stored-host.ts` converts it to and from the
 * stored record.
 */
import type {
  Failure,
  HostRecord,
  HostState,
  RebootRequest,
  Recheck,
  SlotRecord,
} from './record-types.ts';

/**
 * Why a host wants a slot. `source`: it has detected that it needs a reboot. `operator`: only
 * because an operator requested a reboot. `run`: to run a local command, not to reboot.
 */
export type Origin = 'source' | 'operator' | 'run';

export interface Request extends Omit<RebootRequest, 'isOfSource'> {
  readonly origin: Origin;
}

/** The fields of a `SlotRecord` that aren't specific to one phase. */
export type Slot = Omit<
  SlotRecord,
  'mounts' | 'wait' | 'drained' | 'recheck' | 'isInstalling' | 'isFallingBack'
>;

export type Drain = NonNullable<SlotRecord['drained']>;

/** The phases of a host without a slot. */
type SlotlessPhase =
  | { readonly kind: 'idle' | 'done'; readonly lastFailure: Failure | undefined }
  | { readonly kind: 'waiting'; readonly request: Request }
  /** The reboot has failed, but the host is in service, for example after a rollback. */
  | { readonly kind: 'failed'; readonly failure: Failure };

export type OverdueStep = 'draining' | 'installing' | 'rebooting' | 'verifying';

/** The phases of a host with a slot, in their order. */
export type SlotStep =
  | { readonly kind: 'granted' }
  | { readonly kind: 'draining'; readonly wait: SlotRecord['wait'] }
  /** The host may no longer reboot, so its drain must stop waiting. */
  | { readonly kind: 'canceled'; readonly recheck: Recheck }
  /** The host is waiting for the coordinator's recheck. */
  | { readonly kind: 'drained'; readonly drain: Drain }
  | { readonly kind: 'rechecked'; readonly drain: Drain; readonly recheck: Recheck }
  | { readonly kind: 'installing' }
  /**
   * The installation requires a reboot. The host drains again, then goes through `drained` and
   * `rechecked` again.
   */
  | { readonly kind: 'installed'; readonly wait: SlotRecord['wait'] }
  | { readonly kind: 'rebooting' }
  | { readonly kind: 'verifying' }
  | { readonly kind: 'overdue'; readonly step: OverdueStep; readonly failure: Failure }
  /** The new kernel failed its trial boot, so the host is rebooting into the previous one. */
  | { readonly kind: 'fallingBack'; readonly failure: Failure }
  /** The reboot has failed, and the host is not in service. */
  | { readonly kind: 'broken'; readonly failure: Failure };

export type SlotPhase = SlotStep & {
  readonly since: number;
  readonly request: Request;
  readonly slot: Slot;
};

/** `since` is the time at which the host entered the phase's {@link stateOf state}. */
export type Phase = (SlotlessPhase & { readonly since: number }) | SlotPhase;

/**
 * Whether the checks have passed the soak period in an agent session. In any other session, the
 * host counts as `unproven`.
 */
export type SoakState =
  | { readonly kind: 'unproven' }
  /** The checks have passed for the soak period. */
  | { readonly kind: 'healthy'; readonly session: string }
  /** A decision is waiting for the agent to rerun the checks. */
  | { readonly kind: 'asked'; readonly session: string };

/** Why a host isn't serving. Only the cause `check` can be blamed on an update. */
export interface HealthFailure {
  readonly cause: 'check' | NonNullable<HostRecord['unhealthyCause']>;
  readonly why: string;
}

export type Health =
  | SoakState
  | (HealthFailure & {
      readonly kind: 'unhealthy';
      /**
       * When the checks started failing. Unknown for checks that ran during a slot, and in records
       * from before 1.1.
       */
      readonly since: number | undefined;
      readonly soak: SoakState;
    });

export type PhaseField = 'state' | 'since' | 'request' | 'slot' | 'overdueIn' | 'failure';
export type HealthField =
  'whyUnhealthy' | 'unhealthySince' | 'unhealthyCause' | 'healthyIn' | 'askedIn';

export interface RegisteredHost extends Omit<HostRecord, PhaseField | HealthField | 'mounts'> {
  readonly phase: Phase;
  readonly health: Health;
}

export type SlotHolder = RegisteredHost & { readonly phase: SlotPhase };

/**
 * Returns the phase for a drain: `draining` for the slot's first one, or `installed` for the one
 * after an installation.
 */
export function drainPhaseOf({ installed }: Slot, wait?: SlotRecord['wait']): SlotStep {
  return { kind: installed === undefined ? 'draining' : 'installed', wait };
}

export function holdsSlot(phase: Phase): phase is SlotPhase {
  return 'slot' in phase;
}

export function slotOf(phase: Phase | undefined): Slot | undefined {
  return phase !== undefined && holdsSlot(phase) ? phase.slot : undefined;
}

export function requestOf(phase: Phase | undefined): Request | undefined {
  return phase !== undefined && 'request' in phase ? phase.request : undefined;
}

/** Returns why the last reboot failed. The next request clears this. */
export function failureOf(phase: Phase): Failure | undefined {
  if ('failure' in phase) return phase.failure;
  return 'lastFailure' in phase ? phase.lastFailure : undefined;
}

/** Returns a phase's state name, as used in records, the CLI and metrics. */
export function stateOf({ kind }: Pick<Phase, 'kind'>): HostState {
  switch (kind) {
    case 'canceled':
    case 'drained':
    case 'rechecked':
    case 'installing':
    case 'installed':
      return 'draining';
    case 'broken':
    case 'fallingBack':
      return 'failed';
    default:
      return kind;
  }
}

/** Returns whether the host holds a slot but is past the point of booting its target version. */
export function isPastReboot(phase: Phase): boolean {
  const step = phase.kind === 'overdue' ? phase.step : phase.kind;
  return step === 'verifying' || step === 'broken' || step === 'fallingBack';
}

export function soakStateOf(health: Health): SoakState {
  return health.kind === 'unhealthy' ? health.soak : health;
}

export function healthFailureOf(health: Health): HealthFailure | undefined {
  return health.kind === 'unhealthy' ? health : undefined;
}

/** Returns whether the host is waiting for, or holds, a slot for `lockstep reboot run`. */
export function isRun(phase: Phase): boolean {
  return requestOf(phase)?.origin === 'run';
}

/**
 * Returns whether the host is waiting for, or holds, a slot for a run that began while it served no
 * requests.
 */
export function isOutOfServiceRun(phase: Phase): boolean {
  return requestOf(phase)?.run?.hotfix === 'out-of-rotation';
}
