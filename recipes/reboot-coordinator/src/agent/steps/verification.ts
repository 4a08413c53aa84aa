import { pause } from '@lockstep/client';
import { backoffMs } from '@lockstep/client/internal';
import { withClockRestarted, withVersion } from '../../policy/canary/healthy-time.ts';
import {
  failureOf,
  type HealthFailure,
  healthFailureOf,
  isPastReboot,
  isRun,
  type RegisteredHost,
  type SlotHolder,
  slotOf,
  stateOf,
} from '../../policy/records/host-phases.ts';
import { type GroupPolicy, policyDefaults } from '../../policy/records/policy-settings.ts';
import { recordCheck, recordUpdateCheck, withSoakState } from '../../policy/steps/health.ts';
import { setPatchIssue, unanswered } from '../../policy/steps/patch-issues.ts';
import {
  hasUnverifiedRun,
  markRunDone,
  markRunFailed,
  markRunSuperseded,
  withRunResult,
} from '../../policy/steps/runs.ts';
import {
  markDone,
  markFailed,
  markFallingBack,
  markVerifying,
  returnSlot,
  type SlotFailure,
} from '../../policy/steps/slot-transitions.ts';
import type { Step } from '../../policy/steps/step.ts';
import {
  type AgentContext,
  changeInSlot,
  checkHealth,
  checksOf,
  hookFactsOf,
  isUnderRepair,
  keepKernel,
  newBootOf,
  syncPolicy,
} from '../context.ts';
import { HealthThrottle } from '../health-write-throttle.ts';
import { recordRollbacks } from '../updates/rollbacks.ts';
import { mayFallBack } from './kernel-fallback.ts';
import { undrainWhenReady } from './undrain.ts';
import { failingMsMax, hasWaitingFix, isSuperseded } from './verification-deadline.ts';

/** The maximum delay between undrain attempts. */
const retryMsMax = 30_000;

/**
 * Verifies a host after a reboot, an installation or a run, and releases the slot once all checks
 * have passed for the soak period. Restarting the agent restarts the soak period.
 */
export class Verification {
  readonly #context: AgentContext;
  /** The host as it was when the verification began. */
  readonly #own: SlotHolder;
  readonly #slotId: string;
  /** Whether a failure would be that of a run, and not of the update in this slot. */
  readonly #isOfRun: boolean;
  /**
   * Whether the host has already failed, and no command has tried to fix it since. A full disk
   * doesn't count, because the update is only excused if the host is healthy.
   */
  readonly #hasFailed: boolean;

  constructor(context: AgentContext, own: SlotHolder) {
    this.#context = context;
    this.#own = own;
    this.#slotId = own.phase.slot.id;
    this.#isOfRun = isRun(own.phase) || hasUnverifiedRun(own);
    this.#hasFailed =
      own.phase.kind === 'broken' && !own.phase.failure.isLocal && !hasUnverifiedRun(own);
  }

  async run(): Promise<void> {
    const { settings, until, bootId, version } = this.#context;
    const [own, slotId] = [this.#own, this.#slotId];
    if (!isPastReboot(own.phase)) {
      const boot = await newBootOf(own, this.#context);
      await this.#change((now, at) => markVerifying(now, { ...boot, at }));
      settings.onEvent(`rebooted into ${version}; running checks`);
    }
    if (this.#isOfRun && this.#hasFailed && (await this.#hasFailingCheck()))
      return this.#stayDrained();
    if (!(await this.#tryUndrain()) || !(await this.#awaitHealthy())) return;
    if (isRun(own.phase)) return this.#finishRun();
    const { slot } = own.phase;
    if (bootId === slot.bootId && slot.installed === undefined) return this.#requeue();
    await keepKernel(this.#context);
    // An operator may have repaired the host by downgrading a package.
    await recordRollbacks(this.#context);
    const { target } = own.phase.request;
    // The version command may have failed right after the boot. Run it again.
    const running = await settings.host.version();
    const missedTarget =
      target !== undefined && target !== running && stateOf(own.phase) !== 'failed';
    const isNewest = missedTarget && (await this.#wasInstalledLate(running));
    if (until.aborted) return;
    if (missedTarget && !isNewest) {
      const reason = `it is back in service, but running ${running} instead of ${target}`;
      settings.onEvent(reason);
      const hasFallenBack = settings.host.trialBoot !== undefined && running === slot.version;
      await this.#fail({ reason, isInService: true, blames: hasFallenBack ? 'kernel' : 'update' });
      return;
    }
    await this.#change((now, at) => {
      // The host isn't known to be patched until its sources have been polled in this boot.
      const host = setPatchIssue(now, unanswered, at)?.host ?? now;
      return markDone(this.#asHealthy(withVersion(host, running, at)), slotId, at);
    });
    settings.onEvent('back in service; slot released');
  }

  async #finishRun(): Promise<void> {
    await this.#change((now, at) => markRunDone(this.#asHealthy(now), this.#slotId, at));
    this.#context.settings.onEvent('back in service; slot released');
  }

  /** Keeps traffic away from a host that a run has broken, until its checks pass again. */
  async #stayDrained(): Promise<void> {
    const { settings, store, until } = this.#context;
    const { host, onEvent, checkEveryMs } = settings;
    if ((await host.machine()).isDrained !== true) {
      const result = await host.drain(hookFactsOf(this.#own), until);
      if (!result.isDone) onEvent(`draining failed: ${result.why}`);
    }
    await pause(store.client.clock, checkEveryMs, until);
  }

  /**
   * Undrains the host, retrying on failure. If that takes too long, the host is marked as failed.
   */
  async #tryUndrain(): Promise<boolean> {
    const { settings, until, store } = this.#context;
    const { clock } = store.client;
    const startedAt = clock.now();
    for (let attempt = 0; ; attempt++) {
      const undrained = await undrainWhenReady(this.#own, this.#context);
      if (until.aborted) return false;
      if (undrained.isDone) return true;
      const reason =
        undrained.cause === 'notReady' ? undrained.why : `undraining failed: ${undrained.why}`;
      const limitMs = this.#hasFailed ? 0 : await failingMsMax(this.#own, this.#context);
      if (undrained.cause === 'notReady' || clock.now() >= startedAt + limitMs) {
        const isAtFault = undrained.cause === 'notReady' || (await this.#hasFailingCheck());
        if (until.aborted) return false;
        const blames = isAtFault ? 'update' : 'nothing';
        if (blames === 'update' && (await this.#tryFallBack(reason))) return false;
        await this.#fail({ reason, isInService: false, blames });
        await pause(clock, settings.pollMs, until);
        return false;
      }
      if (attempt === 0) {
        settings.onEvent(`${reason}; retrying`);
        await this.#change((host) => recordCheck(host, { cause: 'balancer', why: reason }));
      }
      await pause(clock, backoffMs(attempt, settings.checkEveryMs, retryMsMax), until);
    }
  }

  /**
   * Gives back the slot of a host that failed before rebooting and has since recovered. The host
   * keeps its request.
   */
  async #requeue(): Promise<void> {
    const { settings, retryPause } = this.#context;
    const reason = failureOf(this.#own.phase)?.reason ?? 'it failed';
    await this.#change((now, at) => {
      const back = { slotId: this.#slotId, at, reason, isAsking: true };
      return returnSlot(this.#asHealthy(withClockRestarted(now, at)), {
        ...back,
        notBefore: at + retryPause.current,
      });
    });
    settings.onEvent('back in service without a reboot; slot returned');
  }

  /**
   * Returns whether this version was installed after the host reported its target. A rollback looks
   * similar, but in that case the host has run the version before.
   */
  async #wasInstalledLate(running: string): Promise<boolean> {
    const { phase, earlier = [] } = this.#own;
    const { settings, until } = this.#context;
    if ([phase.slot, ...earlier].some((before) => before.version === running)) return false;
    return (await settings.host.nextVersion(until)).target === running;
  }

  /**
   * Waits until the host has been healthy and in rotation for the soak period. @returns false if
   * the agent was stopped or the slot was released.
   */
  async #awaitHealthy(): Promise<boolean> {
    const own = this.#own;
    const { settings, until, store, record } = this.#context;
    const { clock } = store.client;
    let checkedAt = clock.now();
    let failingMs = 0;
    let healthySince: number | undefined;
    let isFailed = this.#hasFailed;
    const throttle = new HealthThrottle(healthFailureOf((record.latest ?? own).health), clock);
    for (;;) {
      // Read the policy each time, so that an operator can correct a wrong check in the meantime.
      const policy = await syncPolicy(own, this.#context);
      const soakMs = policy?.soakMs ?? policyDefaults.soakMs;
      const found = await this.#checkHealth(policy);
      if (until.aborted) return false;
      const now = clock.now();
      if (throttle.changeTo(found)) {
        settings.onEvent(healthText(found));
        await this.#change((host, at) => recordUpdateCheck(host, found, at));
      }
      healthySince = found === undefined ? (healthySince ?? now) : undefined;
      if (healthySince !== undefined && now - healthySince >= soakMs) return true;
      if (found?.cause === 'check' && this.#isOfRun && isFailed) return false;
      // The caller of a run needs an answer even if only the load balancer keeps the host out.
      if (found?.cause === 'check' || (found?.cause === 'balancer' && this.#isOfRun && !isFailed)) {
        failingMs += now - checkedAt;
        if (failingMs > (await failingMsMax(own, this.#context))) {
          if (await this.#tryFallBack(found.why)) return false;
          if (!isFailed)
            await this.#fail({ reason: found.why, isInService: false, blames: 'update' });
          if (this.#isOfRun) return false;
          isFailed = true;
        }
      }
      checkedAt = now;
      const leftMs =
        healthySince === undefined ? settings.checkEveryMs : soakMs - (now - healthySince);
      await pause(clock, Math.min(settings.checkEveryMs, Math.max(1, leftMs)), until);
      if (until.aborted) return false;
      if (slotOf((await record.read()).phase)?.id !== this.#slotId) return false;
    }
  }

  #checkHealth(policy: GroupPolicy | undefined): Promise<HealthFailure | undefined> {
    const { id, phase } = this.#own;
    const { services } = phase.slot;
    return checkHealth({ checks: checksOf(policy, id), services, isDecisive: true }, this.#context);
  }

  /**
   * Returns whether a health check fails, in which case a failed undrain is blamed on the update:
   * it may have tried to start a broken service.
   */
  async #hasFailingCheck(): Promise<boolean> {
    return (await this.#checkHealth(await syncPolicy(this.#own, this.#context)))?.cause === 'check';
  }

  /**
   * Starts a fallback if the host is failing on a trial boot, unless it is paused or about to be
   * fixed.
   */
  async #tryFallBack(why: string): Promise<boolean> {
    const { settings } = this.#context;
    if (this.#isOfRun || !(await mayFallBack(this.#context))) return false;
    if (await hasWaitingFix(this.#own, this.#context)) return false;
    const reason = `${why}; falling back to ${this.#own.phase.slot.version}`;
    settings.onEvent(`failed: ${reason}`);
    await this.#change((now, at) =>
      markFallingBack(now, { slotId: this.#slotId, at, reason, blames: 'kernel' }),
    );
    return true;
  }

  async #fail(what: Omit<SlotFailure, 'slotId' | 'at'>): Promise<void> {
    if (this.#hasFailed && !what.isInService) return;
    const isOfRun = this.#isOfRun && !what.isInService;
    if (isOfRun && (await isSuperseded(this.#own, this.#context))) {
      this.#context.settings.onEvent(`a newer run takes over: ${what.reason}`);
      const { verifyWithinMs } = this.#context.settings;
      return this.#change((now, at) =>
        markRunSuperseded(now, this.#slotId, what.reason, { at, verifyWithinMs }),
      );
    }
    this.#context.settings.onEvent(`failed: ${what.reason}`);
    const isPaused = await isUnderRepair(this.#own.id, this.#context);
    if (isOfRun)
      return this.#change((now, at) =>
        markRunFailed(now, this.#slotId, what.reason, { at, isPaused }),
      );
    await this.#change((now, at) =>
      markFailed(what.isInService ? this.#asHealthy(now) : now, {
        ...what,
        slotId: this.#slotId,
        at,
        isPaused,
      }),
    );
  }

  /** Returns the host marked as having passed its checks for the soak period. */
  #asHealthy(host: RegisteredHost): RegisteredHost {
    return withSoakState(withRunResult(host, { isHealthy: true }), {
      kind: 'healthy',
      session: this.#context.identity.session.leaseId,
    });
  }

  /** Writes nothing if a hotfix has taken over the slot. */
  #change(make: (now: RegisteredHost, at: number) => Step): Promise<void> {
    return changeInSlot(this.#slotId, this.#context, (now, at) =>
      slotOf(now.phase)?.isRunning ? undefined : make(now, at),
    );
  }
}

function healthText(found: HealthFailure | undefined): string {
  if (found === undefined) return 'all checks are passing again';
  const what = found.cause === 'check' ? 'a check is failing' : 'keeping the slot';
  return `${what}: ${found.why}`;
}
