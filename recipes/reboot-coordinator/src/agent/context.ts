import type { NewBoot } from '../policy/canary/canary-period.ts';
import {
  type HealthFailure,
  isRun,
  type RegisteredHost,
  requestOf,
  type SlotHolder,
  slotOf,
} from '../policy/records/host-phases.ts';
import { type GroupPolicy, policyDefaults } from '../policy/records/policy-settings.ts';
import type { Step } from '../policy/steps/step.ts';
import type { FleetStore } from '../store/fleet-store.ts';
import type { RotationOutcome } from './check-outcome.ts';
import type { Abilities, HookFacts } from './host.ts';
import type { Identity } from './host-id-claim.ts';
import type { AgentSettings } from './options.ts';
import type { OwnRecord } from './own-host-record.ts';
import type { RetryBackoff } from './retry-backoff.ts';

export interface AgentContext {
  readonly record: OwnRecord;
  readonly identity: Identity;
  readonly store: FleetStore;
  readonly settings: AgentSettings;
  readonly retryPause: RetryBackoff;
  readonly bootId: string;
  readonly version: string;
  readonly abilities: Abilities;
  /** Aborts when the agent is stopped or loses its session. */
  readonly until: AbortSignal;
  /** Aborts when the agent is stopped. */
  readonly stopped: AbortSignal;
  /** Brings the next poll forward, because what the sources report may have changed. */
  pollSoon(): void;
  /** Closes the session deliberately, because the host is about to go down. */
  endSession(): Promise<void>;
}

export type StoreAccess = Pick<AgentContext, 'store' | 'until'>;

/** Returns a group's health checks, with `{id}` replaced by the host's ID. */
export function checksOf(policy: GroupPolicy | undefined, id: string): string[] {
  return (policy?.checks ?? []).map((check) => check.replaceAll('{id}', id));
}

/**
 * Reads the group's policy and passes its stats pages to the host. @throws the same errors as
 * `readPolicy`.
 */
export async function syncPolicy(
  { group }: RegisteredHost,
  { store, settings, until }: AgentContext,
): Promise<GroupPolicy | undefined> {
  const policy = await store.readPolicy(group, { signal: until });
  settings.host.setBalancers(policy?.balancers ?? [], settings.name ?? settings.id);
  return policy;
}

/** Returns each group's stats page URLs, or none if this host doesn't read stats pages. */
export async function readStatsPages({
  abilities,
  store,
  until,
}: AgentContext): Promise<(readonly string[])[]> {
  if (abilities.askedBy === undefined) return [];
  const policies = await store.readPolicies({ signal: until });
  return Array.from(policies.values(), ({ balancers = [] }) => balancers);
}

export interface HealthCheckOptions {
  /** The health checks from the group's policy. */
  readonly checks: readonly string[];
  /** The services that must run. */
  readonly services: readonly string[] | undefined;
  /** Whether a decision depends on the result, which must then be fresh. */
  readonly isDecisive: boolean;
}

/**
 * Runs the health checks, then verifies that the host is in rotation. Returns undefined if all is
 * well.
 */
export async function checkHealth(
  { checks, services = [], isDecisive }: HealthCheckOptions,
  { settings: { host }, until }: AgentContext,
): Promise<(HealthFailure & Pick<RotationOutcome, 'isHeld'>) | undefined> {
  const ofChecks = await host.check(checks, until);
  const checked = ofChecks.isHealthy ? await host.checkServices(services, until) : ofChecks;
  if (!checked.isHealthy) return { cause: 'check', why: checked.why };
  const rotation = await host.inRotation(until, isDecisive);
  if (rotation.isHealthy) return undefined;
  const { isReturning, isHeld, why } = rotation;
  return { cause: isReturning === true ? 'returning' : 'balancer', why, isHeld };
}

export function hookFactsOf({ id, group, phase }: RegisteredHost): HookFacts {
  const { reason = '', packages } = requestOf(phase) ?? {};
  const slot = slotOf(phase);
  const run = (isRun(phase) || slot?.isRunning) && { isRun: true };
  return { id, group, grant: slot?.id ?? '', reason, ...(packages && { packages }), ...run };
}

/**
 * Writes the change that `make` returns to the host's record, unless the host no longer holds the
 * slot with the ID `grant`.
 */
export async function changeInSlot(
  slotId: string,
  { record, store }: AgentContext,
  make: (now: RegisteredHost, at: number) => Step | undefined,
): Promise<void> {
  await record.change((now) =>
    slotOf(now.phase)?.id === slotId ? make(now, store.clock.now()) : undefined,
  );
}

/**
 * Returns whether an operator has paused the host, in which case its failures aren't blamed on an
 * update.
 */
export async function isUnderRepair(id: string, { store, until }: StoreAccess): Promise<boolean> {
  return (await store.client.get(store.keys.hostPause(id), { signal: until })) !== undefined;
}

/**
 * Returns the input for `markVerifying`. The canary period is the longest of all groups that use
 * this one as their canary.
 */
export async function newBootOf(
  own: SlotHolder,
  context: AgentContext,
): Promise<Omit<NewBoot, 'at'>> {
  const { store, until, bootId, version } = context;
  const times = [...(await store.readPolicies({ signal: until })).values()]
    .filter(({ canary }) => canary === own.group)
    .map(({ canaryForMs = policyDefaults.canaryForMs }) => canaryForMs);
  const canaryForMs = times.length === 0 ? undefined : Math.max(...times);
  return { slotId: own.phase.slot.id, bootId, version, canaryForMs };
}

/**
 * Makes a healthy host's kernel the default. If that fails, the next boot uses the previous kernel,
 * which also worked.
 */
export async function keepKernel({ settings }: Pick<AgentContext, 'settings'>): Promise<void> {
  const kept = await settings.host.trialBoot?.keep();
  if (kept?.isDone === false) settings.onEvent(`cannot make this kernel the default: ${kept.why}`);
}
