import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '@lockstep/client';
import type { CheckResult, HookFacts, HookResult, Host, Need } from '@lockstep/reboot-coordinator';
import type { AgentCheck } from '@lockstep/reboot-coordinator/node';
import type { App, AppFacts } from './app.ts';
import { healthEveryMs, healthMsMax, updateKey } from './demo-settings.ts';
import { get } from './http-get.ts';

const drainMsMax = 15_000;

interface AppHostOptions {
  readonly client: Client;
  readonly app: App;
  readonly agentCheck: AgentCheck;
  readonly facts: AppFacts;
  readonly port: number;
  readonly reboot: (version: string) => void;
}

/** Implements `Host` for a host of this demo, as `LinuxHost` does for a Linux host. */
export class AppHost implements Host {
  readonly #options: AppHostOptions;
  #wanted: string;

  constructor(options: AppHostOptions) {
    this.#options = options;
    this.#wanted = options.facts.version;
  }

  async bootId(): Promise<string> {
    return this.#options.facts.bootId;
  }

  async version(): Promise<string> {
    return this.#options.facts.version;
  }

  /** A reboot is needed when the version in the store differs from the running version. */
  async needsReboot(signal: AbortSignal): Promise<Need> {
    try {
      const update = await this.#options.client.get(updateKey, { signal });
      this.#wanted = update?.value ?? this.#options.facts.version;
    } catch (error) {
      return { needed: 'unknown', why: error instanceof Error ? error.message : String(error) };
    }
    if (this.#wanted === this.#options.facts.version) return { needed: 'no' };
    return {
      needed: 'yes',
      reason: `linux-image-${this.#wanted} is installed`,
      target: this.#wanted,
    };
  }

  async nextVersion(): Promise<{ readonly target: string }> {
    return { target: this.#wanted };
  }

  /**
   * Tells the proxy to send no requests, and waits for the open connections, as `--serves` does.
   */
  async drain(_: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const { agentCheck, app } = this.#options;
    agentCheck.setDrained(true);
    const end = performance.now() + drainMsMax;
    // Require two idle polls in a row, so that the proxy has had time to read the agent's response.
    for (let idlePolls = 0; idlePolls < 2; await sleep(healthEveryMs / 2)) {
      if (signal.aborted || performance.now() > end)
        return { isDone: false, why: 'the proxy is still sending requests' };
      idlePolls = agentCheck.informed.length > 0 && app.isIdle ? idlePolls + 1 : 0;
    }
    app.served = 0;
    return { isDone: true };
  }

  async undrain(): Promise<HookResult> {
    this.#options.agentCheck.setDrained(false);
    return { isDone: true };
  }

  /** Passes once the app responds and is receiving requests from the proxy again. */
  async check(_: readonly string[], signal: AbortSignal): Promise<CheckResult> {
    try {
      const { status, body } = await get(this.#options.port, '/', healthMsMax, signal);
      if (status !== 200)
        return { isGreen: false, why: `the app returned ${status}: ${body.trim()}` };
    } catch (error) {
      return { isGreen: false, why: `the app is not responding: ${String(error)}` };
    }
    if (this.#options.app.served > 0) return { isGreen: true };
    return { isGreen: false, why: 'the proxy is not sending requests yet' };
  }

  async reboot(): Promise<HookResult> {
    this.#options.reboot(this.#wanted);
    return { isDone: true };
  }
}
