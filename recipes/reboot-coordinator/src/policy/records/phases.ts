/** A host as decisions see it. `stored-host.ts` converts between this form and the record in the store. */
import type { Failure, Grant, HostRecord, HostState, RebootRequest, Verdict } from './records.ts';

/** `source`: the host has found that it needs a reboot. `order`: it reboots only because an operator says so. */
export type Origin = 'source' | 'order';

export interface Request extends Omit<RebootRequest, 'isOfSource'> {
  readonly origin: Origin;
}

/** The part of a grant that lasts from the grant to the release. */
export type Slot = Omit<Grant, 'wait' | 'drained' | 'verdict' | 'isInstalling' | 'isFallingBack'>;

export type Drain = NonNullable<Grant['drained']>;

/** The phases of a host without a slot. */
type Resting =
  | { readonly kind: 'idle' | 'done'; readonly lastFailure: Failure | undefined }
  | { readonly kind: 'waiting'; readonly request: Request }
  /** The reboot has failed, but the host is in service, for example after a rollback. */
  | { readonly kind: 'failed'; readonly failure: Failure };

export type OverdueStep = 'draining' | 'installing' | 'rebooting' | 'verifying';

/** The phases of a host with a slot, in their order. */
export type SlotStep =
  | { readonly kind: 'granted' }
  | { readonly kind: 'draining'; readonly wait: Grant['wait'] }
  /** The host may no longer reboot, so its drain must stop waiting. */
  | { readonly kind: 'calledOff'; readonly verdict: Verdict }
  /** The host waits for the coordinator's verdict. */
  | { readonly kind: 'drained'; readonly drain: Drain }
  | { readonly kind: 'judged'; readonly drain: Drain; readonly verdict: Verdict }
  | { readonly kind: 'installing' }
  /** The installation asks for a reboot. The host drains again, and is then `drained` and `judged` again. */
  | { readonly kind: 'installed'; readonly wait: Grant['wait'] }
  | { readonly kind: 'rebooting' }
  | { readonly kind: 'verifying' }
  | { readonly kind: 'overdue'; readonly step: OverdueStep; readonly failure: Failure }
  /** The new kernel has failed its trial, so the host reboots into the one before. */
  | { readonly kind: 'fallingBack'; readonly failure: Failure }
  /** The reboot has failed, and the host is not in service. */
  | { readonly kind: 'broken'; readonly failure: Failure };

export type Holding = SlotStep & {
  readonly since: number;
  readonly request: Request;
  readonly slot: Slot;
};

/** `since` is the time at which the host entered the phase's {@link stateOf state}. */
export type Phase = (Resting & { readonly since: number }) | Holding;

/** What the checks have shown in a session of the agent. In any other session, the host is unproven. */
export type Proof =
  | { readonly kind: 'unproven' }
  /** The checks were green for the soak time. */
  | { readonly kind: 'green'; readonly session: string }
  /** A decision waits until the agent has run the checks once more. */
  | { readonly kind: 'asked'; readonly session: string };

/** Why a host does not serve. Only the cause `check` can blame an update. */
export interface Red {
  readonly cause: 'check' | NonNullable<HostRecord['unfitCause']>;
  readonly why: string;
}

export type Health =
  | Proof
  | (Red & {
      readonly kind: 'red';
      /** Unknown for agents before 1.1, and for checks that ran during a slot. */
      readonly since: number | undefined;
      readonly proof: Proof;
    });

export type PhaseField = 'state' | 'since' | 'request' | 'grant' | 'overdueIn' | 'failure';
export type HealthField = 'unfit' | 'unfitSince' | 'unfitCause' | 'provenIn' | 'askedIn';

export interface RegisteredHost extends Omit<HostRecord, PhaseField | HealthField> {
  readonly phase: Phase;
  readonly health: Health;
}

export type Holder = RegisteredHost & { readonly phase: Holding };

/** Returns the phase of a drain: the first of a slot, or the one after its installation. */
export function drainOf({ installed }: Slot, wait?: Grant['wait']): SlotStep {
  return { kind: installed === undefined ? 'draining' : 'installed', wait };
}

export function isHolding(phase: Phase): phase is Holding {
  return 'slot' in phase;
}

export function slotOf(phase: Phase | undefined): Slot | undefined {
  return phase !== undefined && isHolding(phase) ? phase.slot : undefined;
}

export function requestOf(phase: Phase | undefined): Request | undefined {
  return phase !== undefined && 'request' in phase ? phase.request : undefined;
}

/** Returns why the last reboot has failed. The next request ends this. */
export function failureOf(phase: Phase): Failure | undefined {
  if ('failure' in phase) return phase.failure;
  return 'lastFailure' in phase ? phase.lastFailure : undefined;
}

/** Returns the name that records, commands and metrics have for a phase. */
export function stateOf({ kind }: Pick<Phase, 'kind'>): HostState {
  switch (kind) {
    case 'calledOff':
    case 'drained':
    case 'judged':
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

/** Returns whether the host holds a slot, but has no boot into its target ahead of it. */
export function isPastReboot(phase: Phase): boolean {
  const step = phase.kind === 'overdue' ? phase.step : phase.kind;
  return step === 'verifying' || step === 'broken' || step === 'fallingBack';
}

export function proofOf(health: Health): Proof {
  return health.kind === 'red' ? health.proof : health;
}

export function redOf(health: Health): Red | undefined {
  return health.kind === 'red' ? health : undefined;
}
