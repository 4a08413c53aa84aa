import { applyCanaryCheck } from '../policy/canary/canary-period.ts';
import { isRerunRequested } from '../policy/fleet/fleet-host.ts';
import {
  type HealthFailure,
  healthFailureOf,
  holdsSlot,
  type RegisteredHost,
} from '../policy/records/host-phases.ts';
import { type GroupPolicy, policyDefaults } from '../policy/records/policy-settings.ts';
import { recordHealth } from '../policy/steps/health.ts';
import {
  type AgentContext,
  checkHealth,
  checksOf,
  type HealthCheckOptions,
  isUnderRepair,
  keepKernel,
} from './context.ts';

/**
 * How many consecutive failed checks mark a host as down. A single one may just be a service
 * restarting.
 */
const failedChecksMin = 2;
/** The interval between runs while the host's health is stable. */
const steadyIntervalMs = 10_000;
/**
 * The longest gap in health checks that doesn't reset the host's healthy time. Gaps occur whenever
 * the agent has no session, such as during a store restart.
 */
const gapMsMax = 5 * 60_000;
/** A drained host counts as down even if its checks pass. */
const stillDrained: HealthFailure = {
  cause: 'check',
  why: 'the host is still drained because undraining keeps failing',
};

/**
 * Runs the health checks while the host holds no slot. The host counts as up once they have passed
 * for the soak period, and until they fail twice in a row. While it is down, it counts against its
 * group's limit so that no additional host reboots.
 */
export class HealthMonitor {
  #failedChecks = 0;
  /** Whether the last run found a failure that maintenance does not explain. */
  #isFailing = false;
  #healthySince: number | undefined;
  /**
   * When the checks last passed while the host counted as up, in this session or an earlier one.
   */
  #lastHealthyAt = Number.NEGATIVE_INFINITY;

  /** Restarts the soak period. */
  newSession(): void {
    this.#failedChecks = 0;
    this.#healthySince = undefined;
  }

  /**
   * Runs the health checks once and records any change in the host's health.
   * @returns the time until the next run, in milliseconds.
   */
  async run(
    own: RegisteredHost,
    policy: GroupPolicy | undefined,
    context: AgentContext,
  ): Promise<number> {
    const { settings, until, store, identity } = context;
    const { checkEveryMs, onEvent } = settings;
    if (holdsSlot(own.phase)) return steadyIntervalMs;
    const { health, canaryPeriod, services } = own;
    const session = identity.session.leaseId;
    const [checks, isDecisive] = [checksOf(policy, own.id), isRerunRequested(health, session)];
    const found = own.isDrained
      ? stillDrained
      : await this.#checkHealth(own, { checks, services, isDecisive }, context);
    if (until.aborted) return steadyIntervalMs;
    if ((canaryPeriod ?? services) !== undefined)
      await recordCanaryCheck(own, own.isDrained ? undefined : found, context);
    const now = store.client.clock.now();
    this.#failedChecks = found === undefined ? 0 : this.#failedChecks + 1;
    this.#healthySince = found === undefined ? (this.#healthySince ?? now) : undefined;
    if (found !== undefined) {
      if (health.kind === 'unhealthy')
        return isDecisive || hasChanged(found, health)
          ? writeHealth(found, context)
          : steadyIntervalMs;
      if (this.#failedChecks < failedChecksMin && !('isHeld' in found && found.isHeld))
        return checkEveryMs;
      const what =
        found.cause === 'check' ? 'a check is failing' : 'load balancer traffic is not confirmed';
      onEvent(`${what}, so the host counts as down: ${found.why}`);
      return writeHealth(found, context);
    }
    if ('session' in health && health.session === session) {
      this.#lastHealthyAt = now;
      return health.kind === 'asked' ? writeHealth(undefined, context) : steadyIntervalMs;
    }
    const leftMs = (this.#healthySince ?? now) + (policy?.soakMs ?? policyDefaults.soakMs) - now;
    if (leftMs > 0) return Math.min(checkEveryMs, leftMs);
    await keepKernel(context);
    const hasChecks = context.abilities.hasChecks || checks.length > 0;
    onEvent(
      hasChecks
        ? 'checks are passing; the host is up'
        : 'the host has no checks, so it counts as up whenever its agent is running; add one with --check',
    );
    return writeHealth(
      undefined,
      context,
      (this.#healthySince ?? now) <= this.#lastHealthyAt + gapMsMax,
    );
  }

  /**
   * Runs the health checks. A new failure while an operator has the host out of rotation is
   * reported only as being out of rotation, because it may just be a service restart.
   */
  async #checkHealth(
    { health }: RegisteredHost,
    options: HealthCheckOptions,
    context: AgentContext,
  ): ReturnType<typeof checkHealth> {
    let found = await checkHealth(options, context);
    if (
      found?.cause === 'check' &&
      !this.#isFailing &&
      healthFailureOf(health)?.cause !== 'check'
    ) {
      const rotation = await context.settings.host.inRotation(context.until, true);
      if (!rotation.isHealthy && rotation.isHeld)
        found = { cause: 'balancer', why: rotation.why, isHeld: true };
    }
    this.#isFailing = found?.cause === 'check';
    return found;
  }
}

/**
 * Returns whether a failure differs from the recorded one. A check's message is ignored because it
 * may differ on every run, but a load balancer's counts because it says what to do next.
 */
function hasChanged(found: HealthFailure, recorded: HealthFailure): boolean {
  if (found.cause !== recorded.cause) return true;
  return found.cause !== 'check' && !found.why.startsWith(recorded.why);
}

/**
 * Applies a health check result to the host's canary period. Neither being out of rotation nor
 * failing while paused for repair counts against the update.
 */
async function recordCanaryCheck(
  own: RegisteredHost,
  found: HealthFailure | undefined,
  context: AgentContext,
): Promise<void> {
  const { record, store, settings, identity } = context;
  const isAtFault = found?.cause === 'check' && !(await isUnderRepair(own.id, context));
  const fault = isAtFault ? found.why : undefined;
  const { verifyWithinMs } = settings;
  const check = { at: store.clock.now(), session: identity.session.leaseId, fault, verifyWithinMs };
  if (applyCanaryCheck(own, check) === undefined) return;
  await record.change((now) => (holdsSlot(now.phase) ? undefined : applyCanaryCheck(now, check)));
}

async function writeHealth(
  found: HealthFailure | undefined,
  context: AgentContext,
  wasHealthy = false,
): Promise<number> {
  const { record, identity, store } = context;
  const when = { session: identity.session.leaseId, at: store.clock.now(), wasHealthy };
  await record.change((now) => (holdsSlot(now.phase) ? undefined : recordHealth(now, found, when)));
  return steadyIntervalMs;
}
