import type { Clock } from '@lockstep/client';
import { policyDefaults } from '../policy/records/policy-settings.ts';
import type { AgentSettings } from './options.ts';
import { isCommandRunning } from './runs/local-runs.ts';
import { fallBack } from './steps/kernel-fallback.ts';

/**
 * Brings a host back into service while the agent cannot reach the store. The host keeps its slot.
 */
export class StoreOutage {
  readonly #settings: AgentSettings;
  readonly #clock: Clock;
  #since: number | undefined;

  constructor(settings: AgentSettings, clock: Clock) {
    this.#settings = settings;
    this.#clock = clock;
  }

  end(): void {
    this.#since = undefined;
  }

  /**
   * Undrains the host or falls back to its previous kernel, once the outage has lasted long enough.
   * Called after each failed attempt to reach the store.
   */
  async act(signal: AbortSignal): Promise<void> {
    const { host, id, group, verifyWithinMs, onEvent } = this.#settings;
    this.#since ??= this.#clock.now();
    if ((await host.installer?.isRunning()) || (await isCommandRunning(host.runs))) return;
    const facts = { id, group, grant: (await host.machine()).lastReboot?.grant ?? '', reason: '' };
    // Fall back from a trial boot if the outage persists, because the new kernel may be its cause.
    if (this.#clock.now() > this.#since + verifyWithinMs && (await host.trialBoot?.isOnTrial()))
      return fallBack(facts, this.#settings, {
        clock: this.#clock,
        signal,
        isStillWanted: async () => true,
      });
    if (!(await this.#mayUndrain(this.#since, signal))) return;
    const result = await host.undrain(facts, signal);
    onEvent(
      result.isDone
        ? 'undrained while the store is unreachable'
        : `undraining failed: ${result.why}`,
    );
  }

  async #mayUndrain(since: number, signal: AbortSignal): Promise<boolean> {
    const { host, leaveWithinMs } = this.#settings;
    const { isDrained, lastReboot } = await host.machine();
    if (isDrained !== true) return false;
    // Wait until any earlier approval has expired and any earlier reboot command would have taken
    // effect.
    const hasRunCommand = lastReboot?.bootId === (await host.bootId());
    const waitMs = Math.max(policyDefaults.decisionAgeMs, hasRunCommand ? leaveWithinMs : 0);
    if (this.#clock.now() <= since + waitMs || (await host.isGoingDown())) return false;
    return (await host.isReady(signal)).isHealthy;
  }
}
