import {
  type Holder,
  type Red,
  type RegisteredHost,
  requestOf,
  slotOf,
} from '../policy/records/phases.ts';
import { type GroupPolicy, policyDefaults } from '../policy/records/settings.ts';
import type { NewBoot } from '../policy/steps/canary-period.ts';
import type { Step } from '../policy/steps/step.ts';
import type { FleetStore } from '../store/fleet-store.ts';
import type { Abilities, HookFacts, Rotation } from './host.ts';
import type { Identity } from './identity.ts';
import type { AgentSettings } from './options.ts';
import type { OwnRecord } from './own-record.ts';
import type { RetryPause } from './retry-pause.ts';

export interface AgentContext {
  readonly record: OwnRecord;
  readonly identity: Identity;
  readonly store: FleetStore;
  readonly settings: AgentSettings;
  readonly retryPause: RetryPause;
  readonly bootId: string;
  readonly version: string;
  readonly abilities: Abilities;
  /** Aborts when the agent is stopped or loses its session. */
  readonly until: AbortSignal;
  /** Aborts when the agent is stopped. */
  readonly stopped: AbortSignal;
  /** Closes the session on purpose, because the host goes down. */
  endSession(): Promise<void>;
}

export type StoreAccess = Pick<AgentContext, 'store' | 'until'>;

/** Returns the checks of a group for one of its hosts. */
export function checksOf(policy: GroupPolicy | undefined, id: string): string[] {
  return (policy?.checks ?? []).map((check) => check.replaceAll('{id}', id));
}

/** Reads the policy of the host's group, and tells the host its balancers. @throws as `readPolicy`. */
export async function policyOf(
  { group }: RegisteredHost,
  { store, settings, until }: AgentContext,
): Promise<GroupPolicy | undefined> {
  const policy = await store.readPolicy(group, { signal: until });
  settings.host.setBalancers(policy?.balancers ?? [], settings.name ?? settings.id);
  return policy;
}

/** Returns the statistics pages of each group; none for a host that reads no pages. */
export async function pagesOfGroups({
  abilities,
  store,
  until,
}: AgentContext): Promise<(readonly string[])[]> {
  if (abilities.askedBy === undefined) return [];
  const policies = await store.readPolicies({ signal: until });
  return Array.from(policies.values(), ({ balancers = [] }) => balancers);
}

export interface Examination {
  /** The checks of the group. */
  readonly checks: readonly string[];
  /** The services that must run. */
  readonly services: readonly string[] | undefined;
  /** Whether a decision waits for the result. */
  readonly isDecisive: boolean;
}

/** Runs the checks, and then looks at the balancers. Returns undefined if the host serves. */
export async function examine(
  { checks, services = [], isDecisive }: Examination,
  { settings: { host }, until }: AgentContext,
): Promise<(Red & Pick<Rotation, 'isHeld'>) | undefined> {
  const ofChecks = await host.check(checks, until);
  const checked = ofChecks.isGreen ? await host.checkServices(services, until) : ofChecks;
  if (!checked.isGreen) return { cause: 'check', why: checked.why };
  const rotation = await host.inRotation(until, isDecisive);
  if (rotation.isGreen) return undefined;
  const { isReturning, isHeld, why } = rotation;
  return { cause: isReturning === true ? 'returning' : 'balancer', why, isHeld };
}

export function factsOf({ id, group, phase }: RegisteredHost): HookFacts {
  const { reason = '', packages } = requestOf(phase) ?? {};
  return { id, group, grant: slotOf(phase)?.id ?? '', reason, ...(packages && { packages }) };
}

/** Writes a step, unless the host no longer holds this slot. */
export async function changeInSlot(
  grant: string,
  { record, store }: AgentContext,
  make: (now: RegisteredHost, at: number) => Step,
): Promise<void> {
  await record.change((now) =>
    slotOf(now.phase)?.id === grant ? make(now, store.clock.now()) : undefined,
  );
}

/** Returns whether an operator has paused the host. Its faults then say nothing about an update. */
export async function isUnderRepair(id: string, { store, until }: StoreAccess): Promise<boolean> {
  return (await store.client.get(store.keys.hostPause(id), { signal: until })) !== undefined;
}

/** Returns what `verifying` needs to know. The canary time is the longest that a group waits for this one. */
export async function newBootOf(own: Holder, context: AgentContext): Promise<Omit<NewBoot, 'at'>> {
  const { store, until, bootId, version } = context;
  const times = [...(await store.readPolicies({ signal: until })).values()]
    .filter(({ canary }) => canary === own.group)
    .map(({ canaryForMs = policyDefaults.canaryForMs }) => canaryForMs);
  const canaryForMs = times.length === 0 ? undefined : Math.max(...times);
  return { grant: own.phase.slot.id, bootId, version, canaryForMs };
}

/** Makes the kernel of a green host the default. If that fails, the next boot starts the kernel before, which worked too. */
export async function keepKernel({ settings }: Pick<AgentContext, 'settings'>): Promise<void> {
  const kept = await settings.host.trialBoot?.keep();
  if (kept?.isDone === false) settings.onEvent(`cannot make this kernel the default: ${kept.why}`);
}
