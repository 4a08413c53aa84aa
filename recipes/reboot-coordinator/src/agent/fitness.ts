import { isAsked } from '../policy/fleet-host.ts';
import { isHolding, type RegisteredHost } from '../policy/records/phases.ts';
import { type GroupPolicy, policyDefaults } from '../policy/records/settings.ts';
import { canaryChecked } from '../policy/steps/canary-time.ts';
import { fit } from '../policy/steps/health.ts';
import { type AgentContext, checkAll, checksOf, isUnderRepair, keepKernel } from './context.ts';
import type { CheckResult } from './host.ts';

/** A single red check may be a restart of a service. */
const redMin = 2;
/** The time between two runs while nothing is in doubt. */
const steadyMs = 10_000;
/** No checks run without a session. A shorter gap, as during a restart of the store, does not end the host's green time. */
const gapMsMax = 5 * 60_000;
/** The checks may pass on a host that gets no work. */
const stillDrained = {
  isGreen: false,
  why: 'the host is still drained, because its undrain fails',
} as const;

/**
 * Runs the checks of a host that holds no slot. The host is up once they have been green for the soak time, and until they
 * are red twice in a row. Meanwhile the host uses up a slot of its group, so that no other host reboots in addition.
 */
export class Fitness {
  #red = 0;
  #greenSince: number | undefined;
  /** When the checks of the proven host were last green, also in an earlier session. */
  #provenAt = Number.NEGATIVE_INFINITY;

  /** Begins the soak time anew. */
  newSession(): void {
    this.#red = 0;
    this.#greenSince = undefined;
  }

  /** @returns the time until the next run, in milliseconds. */
  async run(
    own: RegisteredHost,
    policy: GroupPolicy | undefined,
    context: AgentContext,
  ): Promise<number> {
    const { settings, until, store, identity } = context;
    const { checkEveryMs, onEvent } = settings;
    if (isHolding(own.phase)) return steadyMs;
    const checked = own.isDrained
      ? stillDrained
      : await checkAll(checksOf(policy, own.id), own.trying?.services, context);
    const found = checked.isGreen ? await settings.host.inRotation() : checked;
    if (until.aborted) return steadyMs;
    if (own.trying !== undefined)
      await followCanaryTime(own, own.isDrained ? undefined : checked, context);
    const now = store.client.clock.now();
    this.#red = found.isGreen ? 0 : this.#red + 1;
    this.#greenSince = found.isGreen ? (this.#greenSince ?? now) : undefined;
    const { health } = own;
    const session = identity.session.leaseId;
    if (!found.isGreen) {
      if (health.kind === 'red')
        return isAsked(health, session) ? write(found.why, context) : steadyMs;
      if (this.#red < redMin) return checkEveryMs;
      onEvent(`a check is red, so the host uses up a slot: ${found.why}`);
      return write(found.why, context);
    }
    if ('session' in health && health.session === session) {
      this.#provenAt = now;
      return health.kind === 'asked' ? write(undefined, context) : steadyMs;
    }
    const leftMs = (this.#greenSince ?? now) + (policy?.soakMs ?? policyDefaults.soakMs) - now;
    if (leftMs > 0) return Math.min(checkEveryMs, leftMs);
    await keepKernel(context);
    const hasChecks = context.abilities.hasChecks || checksOf(policy, own.id).length > 0;
    onEvent(
      hasChecks
        ? 'the checks are green, so the host is up'
        : 'the host has no checks, so it counts as up while its agent runs; add one with --check',
    );
    return write(undefined, context, (this.#greenSince ?? now) <= this.#provenAt + gapMsMax);
  }
}

/** A balancer that leaves the host out says nothing about the update, and neither does a host under repair. */
async function followCanaryTime(
  own: RegisteredHost,
  checked: CheckResult | undefined,
  context: AgentContext,
): Promise<void> {
  const { record, store, settings, identity } = context;
  const isAtFault = checked?.isGreen === false && !(await isUnderRepair(own.id, context));
  const fault = isAtFault ? checked.why : undefined;
  const { verifyWithinMs } = settings;
  const check = { at: store.clock.now(), session: identity.session.leaseId, fault, verifyWithinMs };
  if (canaryChecked(own, check) === undefined) return;
  await record.change((now) => (isHolding(now.phase) ? undefined : canaryChecked(now, check)));
}

async function write(
  why: string | undefined,
  context: AgentContext,
  wasGreen = false,
): Promise<number> {
  const { record, identity, store } = context;
  const when = { session: identity.session.leaseId, at: store.clock.now(), wasGreen };
  await record.change((now) => (isHolding(now.phase) ? undefined : fit(now, why, when)));
  return steadyMs;
}
