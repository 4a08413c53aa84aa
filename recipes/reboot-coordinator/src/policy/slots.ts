import { PolicyError } from './fault.ts';
import type { Labels } from './labels.ts';
import type {
  Failure,
  FailureRecord,
  Grant,
  HistoryKind,
  HostRecord,
  HostState,
  Order,
  RebootRequest,
  RefusedMachine,
  Verdict,
} from './records.ts';
import { orderText } from './records.ts';
import { policyDefaults } from './settings.ts';

/** A state transition of a host, written in one transaction that compares the revision of the record. */
export interface Step {
  readonly record: HostRecord;
  /** The kind of the history row. If undefined, no row is written. */
  readonly kind?: HistoryKind | undefined;
  readonly reason?: string | undefined;
  readonly failure?: FailureRecord | undefined;
  readonly releases?: Grant | undefined;
}

/** The properties that a host reports when it registers. */
export interface HostFacts {
  readonly id: string;
  readonly group: string;
  readonly via: HostRecord['via'];
  readonly zone?: string | undefined;
  readonly name?: string | undefined;
  readonly labels?: Labels | undefined;
  readonly bootId?: string | undefined;
  readonly version?: string | undefined;
  readonly member?: string | undefined;
  readonly credential?: string | undefined;
  readonly hardware?: string | undefined;
  /** When the running boot began. Not recorded. */
  readonly bootedAt?: number | undefined;
}

/** systemd fills an empty /etc/machine-id from the file of D-Bus. */
export const cloneAdvice =
  'delete /etc/machine-id, /var/lib/dbus/machine-id and the state directory of its agent, and run systemd-machine-id-setup; or set --id';

/** The agent of a clone tries to register every few minutes, and renews `seenAt` after a third of this time. */
export const cloneSilenceMs = 15 * 60_000;

export function isLivingClone({ clone }: RefusedMachine, now: number): boolean {
  return clone !== undefined && now < clone.seenAt + cloneSilenceMs;
}

/** The clock of a host and the store's clock may differ by this much. */
const clockErrorMs = 5_000;

/**
 * Registers the host or updates its properties. A host that holds a slot keeps its group and zone until the release, so
 * that the slot keeps counting against the limits under which it was granted.
 */
export function registered(
  record: HostRecord | undefined,
  { bootedAt, ...facts }: HostFacts,
  at: number,
): Step {
  if (record === undefined) {
    return { record: withRunning({ ...facts, state: 'idle', since: at }, at) };
  }
  const why = whyOther(record, facts, bootedAt);
  if (why !== undefined) {
    throw new PolicyError(
      `the id ${record.id} belongs to another machine: ${why}. If this machine is the host or its replacement, run ` +
        `lockstep reboot confirm ${record.id}. For a clone, ${cloneAdvice}. The agent of a ` +
        'host always needs the same --state-dir',
    );
  }
  const kept = without(record, [
    ...(['zone', 'name', 'labels', 'member'] as const),
    ...(['refusedAt', 'refused', 'leftAt', 'lostAt'] as const),
  ]);
  const placed = record.grant === undefined ? facts : { group: record.group, zone: record.zone };
  const { bootId = record.bootId, version = record.version, hardware = record.hardware } = facts;
  const refused = record.refused?.filter((one) => isLivingClone(one, at) && one.bootId !== bootId);
  const refusedAt = refused?.at(-1)?.at;
  const clones = refusedAt === undefined ? {} : { refused, refusedAt };
  const next = { ...kept, ...clones, ...facts, ...placed, bootId, version, hardware };
  const rebooted = record.bootId !== undefined && facts.bootId !== record.bootId;
  if (!rebooted || facts.bootId === undefined || isExpected(record)) {
    return { record: withRunning(next, at) };
  }
  // The version may have crashed the host, and nobody knows when. So its time does not count for a canary.
  const anew = withRunning(without(next, ['running']), at);
  return { record: anew, kind: 'unplanned reboot', reason: 'it has another boot id' };
}

const earlierMax = 10;

/** Records since when the host runs its version, and for how long it ran earlier ones. */
function withRunning(record: HostRecord, at: number): HostRecord {
  const { version, running, earlier = [] } = record;
  if (version === undefined || running?.version === version) return record;
  const next = { ...record, running: { version, since: at } };
  if (running === undefined) return next;
  const ran = { version: running.version, ms: Math.max(0, at - running.since) };
  const others = earlier.filter((one) => one.version !== ran.version);
  return { ...next, earlier: [ran, ...others].slice(0, earlierMax) };
}

export function without<Name extends keyof HostRecord>(
  record: HostRecord,
  names: readonly Name[],
): Omit<HostRecord, Name> {
  const kept = Object.entries(record).filter(([name]) => !names.some((one) => one === name));
  return Object.fromEntries(kept) as unknown as Omit<HostRecord, Name>;
}

/**
 * Returns why a machine may be a clone of the host; undefined if it is the host. Without a slot, the hardware and the
 * boot do not matter, because no slot depends on the return of the host.
 */
export function whyOther(
  record: HostRecord,
  { bootId, hardware, credential }: HostFacts,
  bootedAt: number | undefined,
): string | undefined {
  const { grant, state, since } = record;
  const hasOtherSecret = record.credential !== undefined && credential !== record.credential;
  if (grant === undefined && !hasOtherSecret) return undefined;
  const found: string[] = [];
  if (hasOtherSecret) found.push('its secret is different');
  if (hardware !== undefined && record.hardware !== undefined && hardware !== record.hardware) {
    found.push('its hardware is different');
  }
  const isOtherBoot = bootId !== grant?.bootId && bootId !== record.bootId;
  if (grant !== undefined && bootedAt !== undefined && isOtherBoot) {
    const asked = state === 'rebooting' ? since : grant.at;
    if (bootedAt < asked - clockErrorMs) found.push('it was running before the reboot');
  }
  return found.length === 0 ? undefined : found.join(', ');
}

function isExpected({ grant, state }: HostRecord): boolean {
  return grant !== undefined && state !== 'granted';
}

/** Requests a reboot. A repeated request keeps the host's place in the queue. Returns undefined if nothing changes. */
export function requested(
  record: HostRecord,
  wish: Pick<RebootRequest, 'reason' | 'target' | 'targetFault' | 'isLast'>,
  at: number,
): Step | undefined {
  if (record.grant !== undefined) return undefined;
  const { target, reason, isLast = false } = wish;
  const request: RebootRequest = {
    at,
    reason,
    isAsking: true,
    target,
    targetFault: wish.targetFault || undefined,
    isLast: isLast || undefined,
  };
  const loop = loopOf(record, request);
  if (record.state !== 'waiting' || record.request === undefined) {
    const { failure, ...rest } = record;
    return {
      record: { ...rest, state: 'waiting', since: at, request: delayed(request, failure), loop },
    };
  }
  const was = record.request;
  const isSame = was.reason === reason && was.target === target && was.isLast === request.isLast;
  if (isSame && was.targetFault === request.targetFault && was.isAsking) return undefined;
  const { target: _, isLast: __, ...kept } = was;
  const again = { ...kept, ...request, at: was.at };
  return { record: { ...record, request: again, loop } };
}

/**
 * Returns how many reboots have not helped. The need may vanish for some seconds after each boot, or its text may change.
 * So unless it has a new version ahead, all reboots of the day count that brought no other version.
 */
function loopOf(record: HostRecord, request: RebootRequest): NonNullable<HostRecord['loop']> {
  const cause = causeOf(record, request);
  const forCause = record.loop?.cause === cause ? record.loop.boots : 0;
  const isCounted = newVersionOf(record, request) === undefined && !isByOrder(request);
  const today = isCounted ? (repeatsAt(record, request.at)?.boots ?? 0) : 0;
  return { cause, boots: Math.max(forCause, today) };
}

function repeatsAt({ repeats }: HostRecord, at: number): HostRecord['repeats'] {
  return repeats && at < repeats.since + policyDefaults.repeatsWithinMs ? repeats : undefined;
}

/** Returns `repeats` after a reboot. */
function repeatsAfter(record: HostRecord, grant: Grant, at: number): HostRecord['repeats'] {
  if (record.version !== grant.version) return undefined;
  const hasRebooted = record.via !== 'agent' || record.bootId !== grant.bootId;
  if (!hasRebooted || record.request === undefined || isByOrder(record.request))
    return record.repeats;
  const { since = at, boots = 0 } = repeatsAt(record, at) ?? {};
  return { since, boots: boots + 1 };
}

/**
 * Delays the next grant of a host that has failed: otherwise a single host could open the breaker of its group within
 * seconds.
 */
function delayed(request: RebootRequest, failure: Failure | undefined): RebootRequest {
  if (failure === undefined) return request;
  const notBefore = failure.at + policyDefaults.retryAfterMs;
  return { ...request, notBefore, gaveBack: `it failed: ${failure.reason}` };
}

const orderedBy = 'ordered by ';

export function orderedReason(order: Order): string {
  return orderedBy + orderText(order);
}

export function isByOrder(request: RebootRequest | undefined): boolean {
  return request?.reason.startsWith(orderedBy) === true;
}

/**
 * Keeps the host's place in the queue. Without `place`, the queue is sorted by the revision of the record, which this
 * write changes.
 */
export function withPlace(was: HostRecord | undefined, revision: number, step: Step): Step {
  const { record } = step;
  const { request } = record;
  if (was?.state !== 'waiting' || record.state !== 'waiting' || request === undefined) return step;
  return {
    ...step,
    record: { ...record, request: { ...request, place: request.place ?? revision } },
  };
}

/** The cause by which repeated reboots of a host are counted. */
export function causeOf(record: HostRecord, request: RebootRequest): string {
  return newVersionOf(record, request) ?? request.reason;
}

function newVersionOf({ version }: HostRecord, { target }: RebootRequest): string | undefined {
  return target === version ? undefined : target;
}

/** Records that the FleetLock client has disconnected. The host keeps its place in the queue. */
export function disconnected(record: HostRecord): Step | undefined {
  const { request, state } = record;
  if (state !== 'waiting' || request === undefined || !request.isAsking) return undefined;
  return { record: { ...record, request: { ...request, isAsking: false } } };
}

export function withdrawn(record: HostRecord, at: number): Step | undefined {
  const { loop, request, ...rest } = record;
  if (record.grant !== undefined) return undefined;
  if (record.state === 'waiting') return { record: { ...rest, state: 'idle', since: at } };
  return loop === undefined ? undefined : { record: rest };
}

/** Returns whether the host holds a slot, but has no boot ahead of it. */
export function isPastReboot({ grant, state, overdueIn }: HostRecord): boolean {
  const step = overdueIn ?? state;
  return grant !== undefined && (step === 'verifying' || step === 'failed');
}

/** @throws PolicyError when the host is not waiting. */
export function granted(record: HostRecord, grant: Grant): Step {
  requireState(record, ['waiting']);
  const rest = without(record, ['failure', 'overdueIn', 'unfit', 'unfitSince', 'askedIn']);
  const held: Grant = {
    ...grant,
    bootId: record.bootId,
    version: record.version,
  };
  return { record: { ...rest, state: 'granted', since: grant.at, grant: held }, kind: 'granted' };
}

/**
 * Returns the slot of a host that has not gone down, and moves the host to the end of the queue.
 * @throws PolicyError when the host holds another slot, or may have gone down.
 */
export function givenBack(record: HostRecord, back: GivenBackSlot): Step {
  const grant = requireGrant(record, back.grant, ['granted', 'draining', 'rebooting']);
  const { grant: _, request, ...rest } = record;
  const { place: __, ...kept } = request ?? { at: back.at, reason: '' };
  const waiting = {
    ...kept,
    isAsking: back.isAsking,
    notBefore: back.notBefore,
    gaveBack: back.reason,
    suspects: back.suspects,
  };
  return {
    record: { ...rest, state: 'waiting', since: back.at, request: waiting },
    kind: 'given back',
    reason: back.reason,
    releases: grant,
  };
}

export interface GivenBackSlot {
  readonly grant: string;
  readonly at: number;
  readonly reason: string;
  /** The host gets no slot before this time, so that other hosts go first. */
  readonly notBefore: number;
  readonly isAsking: boolean;
  readonly suspects?: Verdict['suspects'];
}

/**
 * @param services see {@link Grant.services}.
 * @throws PolicyError when the host holds another slot, or `startBy` has passed.
 */
export function draining(
  record: HostRecord,
  grantId: string,
  at: number,
  services: readonly string[] = [],
): Step {
  const grant = requireGrant(record, grantId, ['granted']);
  if (at > grant.startBy) throw new PolicyError('the deadline to begin draining has passed');
  const noted = services.length === 0 ? grant : { ...grant, services };
  return { record: { ...record, state: 'draining', since: at, grant: noted }, kind: 'draining' };
}

export function withWait(record: HostRecord, wait: Grant['wait']): Step {
  return { record: { ...record, grant: record.grant && { ...record.grant, wait } } };
}

/**
 * Asks for the verdict.
 * @param target the version that the host would run now. Another one may have been installed during the drain.
 * @throws PolicyError when the host holds another slot, or is not draining.
 */
export function drained(
  record: HostRecord,
  grantId: string,
  {
    target,
    targetFault,
    ...end
  }: NonNullable<Grant['drained']> & Pick<RebootRequest, 'target' | 'targetFault'>,
): Step {
  const { verdict: _, ...grant } = requireGrant(record, grantId, ['draining']);
  const request = record.request && {
    ...record.request,
    target: target ?? record.request.target,
    targetFault,
  };
  return { record: { ...record, request, grant: { ...grant, drained: end } } };
}

/** Returns whether the host has drained, and waits for the verdict. */
export function awaitsVerdict({ state, grant }: HostRecord): boolean {
  return state === 'draining' && grant?.drained !== undefined && grant.verdict === undefined;
}

export function withVerdictNeeded(record: HostRecord): Step {
  return { record: { ...record, grant: record.grant && { ...record.grant, needsVerdict: true } } };
}

export function judged(record: HostRecord, verdict: Verdict): Step {
  return { record: { ...record, grant: record.grant && { ...record.grant, verdict } } };
}

/**
 * Marks the host as rebooting. Must be written before the host goes down.
 * @throws PolicyError when the host holds another slot, or its deadline has passed.
 */
export function rebooting(record: HostRecord, grantId: string, at: number): Step {
  const grant = requireGrant(record, grantId, ['granted', 'draining']);
  const by = record.state === 'granted' ? grant.startBy : grant.rebootBy;
  if (by !== undefined && at > by)
    throw new PolicyError('the deadline to begin the reboot has passed');
  if (grant.verdict !== undefined && at > grant.verdict.at + policyDefaults.decisionAgeMs) {
    throw new PolicyError('the permission to reboot is too old');
  }
  return { record: { ...record, state: 'rebooting', since: at }, kind: 'rebooting' };
}

export interface NewBoot {
  readonly grant: string;
  readonly at: number;
  readonly bootId: string;
  readonly version: string;
}

/** @throws PolicyError when the host holds another slot or has not rebooted. */
export function verifying(record: HostRecord, { grant: id, at, bootId, version }: NewBoot): Step {
  const grant = requireGrant(record, id, ['granted', 'draining', 'rebooting', 'overdue']);
  if (bootId === grant.bootId)
    throw new PolicyError('the boot id is unchanged: the host has not rebooted');
  const loop = record.loop && { ...record.loop, boots: record.loop.boots + 1 };
  const boot = withRunning({ ...record, loop, bootId, version }, at);
  // An overdue host stays overdue until its checks are green.
  if (record.state === 'overdue') {
    return {
      record: { ...boot, overdueIn: 'verifying' },
      kind: 'verifying',
      reason: 'back after the deadline',
    };
  }
  return { record: { ...boot, state: 'verifying', since: at }, kind: 'verifying' };
}

/** Marks the host as back in service and releases its slot. @throws PolicyError when the host holds another slot. */
export function finished(record: HostRecord, grantId: string, at: number): Step {
  const grant = requireGrant(record, grantId, holding);
  const { grant: _, overdueIn: __, request: ___, ...rest } = record;
  const repeats = repeatsAfter(record, grant, at);
  const done = withRunning({ ...rest, repeats, state: 'done', since: at }, at);
  return { record: done, kind: 'done', releases: grant };
}

export interface Failed {
  readonly grant: string;
  readonly at: number;
  readonly reason: string;
  /** Whether the host is in service despite the failure, for example after a rollback. Otherwise it keeps its slot. */
  readonly isInService: boolean;
  /** Whether the host has rebooted: only then, the failure counts for the breakers, and against the version. Default true. */
  readonly hasRebooted?: boolean | undefined;
}

/** @throws PolicyError when the host holds another slot. */
export function failed(record: HostRecord, what: Failed): Step {
  const grant = requireGrant(record, what.grant, holding);
  const { at, reason, isInService, hasRebooted = true } = what;
  const { grant: _, overdueIn: __, request, ...rest } = record;
  const failure = hasRebooted ? failureOf(record, reason, at) : { at, reason };
  const slot = isInService ? {} : { grant, request };
  return {
    record: { ...rest, ...slot, state: 'failed', since: at, failure },
    kind: 'failed',
    reason,
    failure: hasRebooted ? { ...failure, host: record.id, group: record.group } : undefined,
    releases: isInService ? grant : undefined,
  };
}

/** Marks the host as overdue and records a failure. The host keeps its slot. */
export function overdue(record: HostRecord, at: number): Step {
  requireState(record, ['draining', 'rebooting', 'verifying']);
  const reason = `not back in time: ${record.state} since ${new Date(record.since).toISOString()}`;
  const failure = failureOf(record, reason, at);
  return {
    record: { ...record, state: 'overdue', since: at, overdueIn: record.state, failure },
    kind: 'overdue',
    reason,
    failure: { ...failure, host: record.id, group: record.group },
  };
}

function failureOf({ request, version }: HostRecord, reason: string, at: number) {
  const about = request?.target ?? version;
  return { at, reason, version: about };
}

/**
 * Records the result of the checks.
 * @param why the checks are red; undefined if they have been green for the soak time.
 * @param session the session of the agent.
 */
export function fit(
  record: HostRecord,
  why: string | undefined,
  { session, at }: { readonly session: string; readonly at: number },
): Step {
  const { askedIn: _, ...next } = checked(record, why).record;
  return {
    record:
      why === undefined
        ? { ...next, provenIn: session }
        : { ...next, unfitSince: record.unfitSince ?? at },
  };
}

/** Records why the checks are red; undefined if they are green. */
export function checked(was: HostRecord, why: string | undefined): Step {
  const record = without(was, ['unfit', 'unfitSince']);
  return { record: why === undefined ? record : { ...record, unfit: why.slice(0, 500) || 'red' } };
}

/** Asks the agent to run the checks once more. Until it has answered, no decision counts on the host. */
export function asked({ provenIn: _, ...record }: HostRecord, session: string): Step {
  return { record: { ...record, askedIn: session } };
}

/** Marks a host that does not come back. Returns undefined for a host with a slot, which may be rebooting. */
export function left(record: HostRecord, at: number): Step | undefined {
  return record.grant === undefined ? { record: { ...record, leftAt: at } } : undefined;
}

/** Notes a drain of which the record knows nothing, for example because the host was decommissioned meanwhile. */
export function leftDrained(record: HostRecord): Step | undefined {
  return record.grant === undefined ? { record: { ...record, isDrained: true } } : undefined;
}

export function undrained({ isDrained: _, ...record }: HostRecord): Step {
  return { record };
}

/** Releases the slot by order of an operator. @throws PolicyError when the host holds no slot. */
export function released(record: HostRecord, at: number, reason: string): Step {
  const { grant, request: _, overdueIn: __, provenIn: ___, ...rest } = record;
  if (grant === undefined) {
    throw new PolicyError(`${record.id} holds no slot: it is ${record.state}`);
  }
  return {
    // The host may still be drained, and its agent may be disconnected: let the agent undrain the host later.
    record: {
      ...rest,
      state: 'idle',
      since: at,
      isDrained: record.via === 'agent' || undefined,
    },
    kind: 'released',
    reason,
    releases: grant,
  };
}

const holding: readonly HostState[] = [
  'granted',
  'draining',
  'rebooting',
  'verifying',
  'overdue',
  'failed',
];

function requireState(record: HostRecord, states: readonly HostState[]): void {
  if (states.includes(record.state)) return;
  throw new PolicyError(`${record.id} is ${record.state}, not ${states.join(' or ')}`);
}

function requireGrant(record: HostRecord, id: string, states: readonly HostState[]): Grant {
  const { grant } = record;
  if (grant === undefined) throw new PolicyError(`${record.id} holds no slot`);
  if (grant.id !== id) {
    throw new PolicyError(`${record.id} holds the slot ${grant.id}, not ${id}`);
  }
  requireState(record, states);
  return grant;
}
