/**
 * Converts between a host and its stored record, whose format all released versions share.
 * Decisions see only a `Phase` and a `Health`, not the record's optional fields. Installations and
 * fallbacks are stored as `draining` and `failed`, because 1.8 rejects an unknown state and would
 * then grant no slots in the whole fleet.
 */
import {
  drainPhaseOf,
  failureOf,
  type Health,
  type HealthField,
  holdsSlot,
  type OverdueStep,
  type Phase,
  type PhaseField,
  type RegisteredHost,
  type Request,
  requestOf,
  type SlotPhase,
  type SlotStep,
  type SoakState,
  soakStateOf,
  stateOf,
} from './host-phases.ts';
import {
  type Failure,
  type HostRecord,
  type OperatorRequest,
  operatorRequestText,
  type RebootRequest,
  reasonOrDefault,
  type SlotRecord,
} from './record-types.ts';

type StoredPhase = Pick<HostRecord, PhaseField>;
type StoredHealth = Pick<HostRecord, HealthField>;

/**
 * Decodes a stored host. Unknown fields from later versions are kept, so that a write does not
 * remove them.
 */
export function decodeHost(record: HostRecord): RegisteredHost {
  const { state, since, request, slot, overdueIn, failure, ...others } = record;
  const { whyUnhealthy, unhealthySince, unhealthyCause, healthyIn, askedIn, ...rest } = others;
  return { ...joinUnits(rest), phase: decodePhase(record), health: decodeHealth(record) };
}

export function encodeHost({ phase, health, ...rest }: RegisteredHost): HostRecord {
  return { ...splitUnits(rest), ...encodePhase(phase), ...encodeHealth(health) };
}

export function isMountUnit(name: string): boolean {
  return name.endsWith('.mount');
}

type Units = Pick<SlotRecord, 'services' | 'mounts'>;

/** Decisions treat mounts like services, but 1.8 would fail a mount that is stored among them. */
function splitUnits<Holder extends Pick<Units, 'services'>>(holder: Holder): Holder & Units {
  const { services: all = [] } = holder;
  const mounts = all.filter(isMountUnit);
  if (mounts.length === 0) return holder;
  const services = all.filter((name) => !isMountUnit(name));
  return { ...holder, services: services.length > 0 ? services : undefined, mounts };
}

function joinUnits<Holder extends Units>(holder: Holder): Omit<Holder, 'mounts'> {
  if (holder.mounts === undefined) return holder;
  const { mounts, ...rest } = holder;
  return { ...rest, services: [...(holder.services ?? []), ...mounts] };
}

/**
 * Derives the phase from the stored fields. If they are inconsistent, `slot` wins, because every
 * version counts slots by it.
 */
export function decodePhase(record: StoredPhase): Phase {
  const { state, since, slot: slotRecord, failure } = record;
  if (slotRecord !== undefined) {
    const { wait, drained, recheck, isInstalling, isFallingBack, ...stored } =
      joinUnits(slotRecord);
    const request = decodeRequest(record);
    // Releases up to 1.8 stored an empty package list for a run.
    const { installed, ...withoutPackages } = stored;
    const slot = request.origin === 'run' ? withoutPackages : stored;
    return { ...decodeStep(record, slotRecord), since, request, slot };
  }
  if (state === 'waiting') return { kind: state, since, request: decodeRequest(record) };
  if (state === 'failed') return { kind: state, since, failure: decodeFailure(record) };
  return { kind: state === 'done' ? state : 'idle', since, lastFailure: failure };
}

function decodeStep(record: StoredPhase, slot: SlotRecord): SlotStep {
  const { wait, drained: drain, recheck, isInstalling, isFallingBack } = slot;
  const { state } = record;
  switch (state) {
    case 'granted':
    case 'verifying':
      return { kind: state };
    case 'draining':
      if (isInstalling === true) return { kind: 'installing' };
      if (drain === undefined)
        return recheck ? { kind: 'canceled', recheck } : drainPhaseOf(slot, wait);
      return recheck ? { kind: 'rechecked', drain, recheck } : { kind: 'drained', drain };
    case 'overdue':
      return { kind: state, step: decodeOverdue(record, slot), failure: decodeFailure(record) };
    case 'failed':
      return {
        kind: isFallingBack === true ? 'fallingBack' : 'broken',
        failure: decodeFailure(record),
      };
    default:
      return { kind: 'rebooting' };
  }
}

function decodeOverdue({ overdueIn }: StoredPhase, { installed }: SlotRecord): OverdueStep {
  if (overdueIn === 'draining') return installed === undefined ? overdueIn : 'installing';
  return overdueIn === 'verifying' ? overdueIn : 'rebooting';
}

function decodeFailure({ failure, since }: StoredPhase): Failure {
  return failure ?? { at: since, reason: reasonOrDefault(undefined) };
}

function encodePhase(phase: Phase): StoredPhase {
  const request = requestOf(phase);
  return {
    state: stateOf(phase),
    since: phase.since,
    request: request && encodeRequest(request),
    slot: holdsSlot(phase) ? splitUnits(encodeSlot(phase)) : undefined,
    overdueIn: phase.kind === 'overdue' ? stateOf({ kind: phase.step }) : undefined,
    failure: failureOf(phase),
  };
}

function encodeSlot(phase: SlotPhase): SlotRecord {
  switch (phase.kind) {
    case 'draining':
    case 'installed':
      return { ...phase.slot, wait: phase.wait };
    case 'canceled':
      return { ...phase.slot, recheck: phase.recheck };
    case 'drained':
      return { ...phase.slot, drained: phase.drain };
    case 'rechecked':
      return { ...phase.slot, drained: phase.drain, recheck: phase.recheck };
    case 'installing':
      return { ...phase.slot, isInstalling: true };
    case 'fallingBack':
      return { ...phase.slot, isFallingBack: true };
    default:
      return phase.slot;
  }
}

/** The prefix of a manual reboot's reason, which is the only record of a request's origin. */
const manualPrefix = 'ordered by ';

export function manualReason(manualReboot: OperatorRequest): string {
  return manualPrefix + operatorRequestText(manualReboot);
}

/**
 * A run is stored like a manual reboot whose request has been canceled, so an agent before 1.5
 * doesn't reboot for it. It may replace the reason and leave `run` behind, so both must be present.
 */
export const runReasonPrefix = 'reboot run: ';

function decodeRequest({ request, since }: StoredPhase): Request {
  const { isOfSource, run, ...rest }: RebootRequest = request ?? {
    at: since,
    reason: '',
    isAsking: false,
  };
  if (run !== undefined && rest.reason.startsWith(manualPrefix + runReasonPrefix))
    return { ...rest, run, reason: rest.reason.slice(manualPrefix.length), origin: 'run' };
  const isManual = rest.reason.startsWith(manualPrefix) && isOfSource !== true;
  return { ...rest, origin: isManual ? 'operator' : 'source' };
}

export function encodeRequest({ origin, ...request }: Request): RebootRequest {
  if (origin === 'run') return { ...request, reason: manualPrefix + request.reason };
  const looksManual = origin === 'source' && request.reason.startsWith(manualPrefix);
  return looksManual ? { ...request, isOfSource: true } : request;
}

export function decodeHealth(record: StoredHealth): Health {
  const { whyUnhealthy: why, unhealthySince: since, unhealthyCause } = record;
  const soak = decodeSoakState(record);
  return why === undefined
    ? soak
    : { kind: 'unhealthy', cause: unhealthyCause ?? 'check', why, since, soak };
}

/**
 * Derives the soak state. A record from 1.0 may have both fields, in which case `healthyIn` is the
 * newer one.
 */
function decodeSoakState({ healthyIn, askedIn }: StoredHealth): SoakState {
  if (healthyIn !== undefined) return { kind: 'healthy', session: healthyIn };
  return askedIn === undefined ? { kind: 'unproven' } : { kind: 'asked', session: askedIn };
}

function encodeHealth(health: Health): StoredHealth {
  const soak = soakStateOf(health);
  const unhealthy = health.kind === 'unhealthy' ? health : undefined;
  return {
    whyUnhealthy: unhealthy?.why,
    unhealthySince: unhealthy?.since,
    unhealthyCause: unhealthy?.cause === 'check' ? undefined : unhealthy?.cause,
    healthyIn: soak.kind === 'healthy' ? soak.session : undefined,
    askedIn: soak.kind === 'asked' ? soak.session : undefined,
  };
}

/** Returns the phase that a run has set aside, which says whether the host needs a reboot. */
export function withoutRun(phase: Phase): Phase {
  const { run, place } = requestOf(phase) ?? {};
  if (run === undefined) return phase;
  const { deferred, failure } = run;
  if (failure !== undefined) return { kind: 'failed', since: failure.at, failure };
  if (deferred === undefined) return { kind: 'idle', since: phase.since, lastFailure: undefined };
  const request = { ...deferred, place: deferred.place ?? place };
  return decodePhase({ state: 'waiting', since: run.waitingSince ?? deferred.at, request });
}
