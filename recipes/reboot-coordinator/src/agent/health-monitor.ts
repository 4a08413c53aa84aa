import { isAsked } from '../policy/fleet-host.ts';
import { isHolding, type Red, type RegisteredHost, redOf } from '../policy/records/phases.ts';
import { type GroupPolicy, policyDefaults } from '../policy/records/settings.ts';
import { canaryChecked } from '../policy/steps/canary-period.ts';
import { fit } from '../policy/steps/health.ts';
import {
  type AgentContext,
  checksOf,
  type Examination,
  examine,
  isUnderRepair,
  keepKernel,
} from './context.ts';

/** A single failed check may just be a service restarting. */
const redMin = 2;
/** The interval between runs while the host's health is stable. */
const steadyMs = 10_000;
/**
 * Checks don't run without a session. A gap shorter than this, such as a store restart, doesn't
 * reset the host's healthy time.
 */
const gapMsMax = 5 * 60_000;
/** A drained host counts as down even if its checks pass. */
const stillDrained: Red = {
  cause: 'check',
  why: 'the host is still drained because undraining keeps failing',
};

/**
 * Runs the health checks while the host holds no slot. The host counts as up once they have passed
 * for the soak period, and until they fail twice in a row. While it is down, it counts against its
 * group's limit so that no additional host reboots.
 */
export class HealthMonitor {
  #red = 0;
  /** Whether the last run found a failure that maintenance does not explain. */
  #isFailing = false;
  #greenSince: number | undefined;
  /**
   * When the checks last passed while the host counted as up, in this session or an earlier one.
   */
  #provenAt = Number.NEGATIVE_INFINITY;

  /** Restarts the soak period. */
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
    const { health, trying, services } = own;
    const session = identity.session.leaseId;
    const [checks, isDecisive] = [checksOf(policy, own.id), isAsked(health, session)];
    const found = own.isDrained
      ? stillDrained
      : await this.#examine(own, { checks, services, isDecisive }, context);
    if (until.aborted) return steadyMs;
    if ((trying ?? services) !== undefined)
      await followCanaryPeriod(own, own.isDrained ? undefined : found, context);
    const now = store.client.clock.now();
    this.#red = found === undefined ? 0 : this.#red + 1;
    this.#greenSince = found === undefined ? (this.#greenSince ?? now) : undefined;
    if (found !== undefined) {
      if (health.kind === 'red')
        return isDecisive || isNews(found, health) ? write(found, context) : steadyMs;
      if (this.#red < redMin && !('isHeld' in found && found.isHeld)) return checkEveryMs;
      const what =
        found.cause === 'check' ? 'a check is failing' : 'load balancer traffic is not confirmed';
      onEvent(`${what}, so the host counts as down: ${found.why}`);
      return write(found, context);
    }
    if ('session' in health && health.session === session) {
      this.#provenAt = now;
      return health.kind === 'asked' ? write(undefined, context) : steadyMs;
    }
    const leftMs = (this.#greenSince ?? now) + (policy?.soakMs ?? policyDefaults.soakMs) - now;
    if (leftMs > 0) return Math.min(checkEveryMs, leftMs);
    await keepKernel(context);
    const hasChecks = context.abilities.hasChecks || checks.length > 0;
    onEvent(
      hasChecks
        ? 'checks are passing; the host is up'
        : 'the host has no checks, so it counts as up whenever its agent is running; add one with --check',
    );
    return write(undefined, context, (this.#greenSince ?? now) <= this.#provenAt + gapMsMax);
  }

  /**
   * Tolerates a service restart while an operator has the host out of rotation, unless the service
   * was already failing.
   */
  async #examine(
    { health }: RegisteredHost,
    examination: Examination,
    context: AgentContext,
  ): ReturnType<typeof examine> {
    let found = await examine(examination, context);
    if (found?.cause === 'check' && !this.#isFailing && redOf(health)?.cause !== 'check') {
      const rotation = await context.settings.host.inRotation(context.until, true);
      if (!rotation.isGreen && rotation.isHeld)
        found = { cause: 'balancer', why: rotation.why, isHeld: true };
    }
    this.#isFailing = found?.cause === 'check';
    return found;
  }
}

/**
 * Ignores a check's message, which may differ on every run. A load balancer's message matters
 * because it says what to do next.
 */
function isNews(found: Red, shown: Red): boolean {
  if (found.cause !== shown.cause) return true;
  return found.cause !== 'check' && !found.why.startsWith(shown.why);
}

/** Neither being out of rotation nor failing while under repair counts against the update. */
async function followCanaryPeriod(
  own: RegisteredHost,
  found: Red | undefined,
  context: AgentContext,
): Promise<void> {
  const { record, store, settings, identity } = context;
  const isAtFault = found?.cause === 'check' && !(await isUnderRepair(own.id, context));
  const fault = isAtFault ? found.why : undefined;
  const { verifyWithinMs } = settings;
  const check = { at: store.clock.now(), session: identity.session.leaseId, fault, verifyWithinMs };
  if (canaryChecked(own, check) === undefined) return;
  await record.change((now) => (isHolding(now.phase) ? undefined : canaryChecked(now, check)));
}

async function write(
  found: Red | undefined,
  context: AgentContext,
  wasGreen = false,
): Promise<number> {
  const { record, identity, store } = context;
  const when = { session: identity.session.leaseId, at: store.clock.now(), wasGreen };
  await record.change((now) => (isHolding(now.phase) ? undefined : fit(now, found, when)));
  return steadyMs;
}
