import { LinkedController, systemClock } from '@lockstep/client/internal';
import type { CheckOutcome } from '../../agent/check-outcome.ts';
import type { HookFacts, HookResult, OnWait } from '../../agent/host.ts';
import type { BalancedService } from '../../balancer/balanced-service.ts';
import { whyInhibited } from '../../system/inhibitor-locks.ts';
import { hasSystemd, isStopping, type SystemContext } from '../../system/systemd.ts';
import { done, type Hooks } from './hooks.ts';
import type { LinuxHostOptions } from './host-options.ts';
import { drainedFile, readyFile, type StateFiles } from './state-files.ts';

/**
 * How long undoing a drain may take when the agent shuts down. systemd gives it 30 seconds in
 * total.
 */
const undoDrainMsMax = 15_000;

interface DrainDependencies {
  readonly service: BalancedService;
  readonly hooks: Hooks;
  readonly files: StateFiles;
  system(signal: AbortSignal): SystemContext;
  checkReady(signal: AbortSignal): Promise<CheckOutcome>;
  disabledService(signal: AbortSignal): Promise<string | undefined>;
  log(line: string): void;
}

/** Drains and undrains a host, through its load balancers and its drain commands. */
export class HostDrain {
  readonly #options: LinuxHostOptions;
  readonly #parts: DrainDependencies;
  readonly #service: BalancedService;
  #isAnswering = false;
  /** The cancellation signal of the most recent drain. */
  #canceled: AbortSignal | undefined;
  #isDrained = false;

  constructor(options: LinuxHostOptions, parts: DrainDependencies) {
    this.#options = options;
    this.#parts = parts;
    this.#service = parts.service;
  }

  /** Whether the agent is responding to load balancer health checks. */
  get isAnswering(): boolean {
    return this.#isAnswering;
  }

  /** Whether this process has drained the host. */
  get isDrained(): boolean {
    return this.#isDrained;
  }

  async answerBalancers(signal: AbortSignal): Promise<void> {
    await this.#service.healthPort?.listen(signal);
    await this.#service.agentCheck?.listen(signal);
    await this.#service.optionalAgentCheck?.listen(signal);
    this.#isAnswering = true;
  }

  async leaveBalancers(): Promise<void> {
    const { agentCheck, optionalAgentCheck, isServing } = this.#service;
    if (isServing || (agentCheck === undefined && optionalAgentCheck?.isProbed !== true)) return;
    const late = new LinkedController().abortAfter(systemClock, undoDrainMsMax);
    await late.during((signal) => this.#undoDrain(signal));
  }

  async #undoDrain(signal: AbortSignal): Promise<void> {
    const system = this.#parts.system(signal);
    if ((await hasSystemd(system)) && (await isStopping(system))) return;
    const mayServe =
      this.#canceled?.aborted === true && (await this.#parts.checkReady(signal)).isHealthy;
    if (!mayServe || !(await this.#service.undrain(signal)).isDone)
      return this.#parts.log(
        'this host is still drained; HAProxy will not send it traffic until the agent is running again',
      );
    this.#parts.log('drain canceled');
    // With a drain command, keep the drained flag so that the agent runs the undrain command when
    // it restarts.
    if (this.#options.drainCommand === undefined) await this.#setDrained(false);
  }

  async drain(
    facts: HookFacts,
    signal: AbortSignal,
    onWait: OnWait,
    canceled: AbortSignal | undefined,
  ): Promise<HookResult> {
    this.#canceled = canceled;
    const wanted = new LinkedController(signal, canceled);
    let isShown = false;
    const show: OnWait = async (wait) => {
      if (wait !== undefined || isShown) await onWait(wait);
      isShown = wait !== undefined;
    };
    try {
      return await this.#drain(facts, { ofCommand: signal, ofWaits: wanted.signal }, show);
    } finally {
      wanted.unlink();
      if (!wanted.signal.aborted) await show(undefined);
    }
  }

  async #drain(
    facts: HookFacts,
    { ofCommand, ofWaits }: { readonly ofCommand: AbortSignal; readonly ofWaits: AbortSignal },
    onWait: OnWait,
  ): Promise<HookResult> {
    const { rebootCommand, dryRun, serves, drainCommand } = this.#options;
    const warning = await this.#parts.disabledService(ofWaits);
    if (warning !== undefined) this.#parts.log(warning);
    const reboots = facts.packages === undefined && facts.isRun !== true;
    if (rebootCommand === undefined && dryRun !== true && reboots) {
      const why = await whyInhibited(this.#parts.system(ofWaits));
      if (why !== undefined) return { isDone: false, why };
      await this.#parts.hooks.awaitUsers(ofWaits, onWait);
      if (ofWaits.aborted) return { isDone: false, why: 'aborted' };
    }
    if ((serves ?? drainCommand) !== undefined) await this.#setDrained(true);
    const runCommand = (): Promise<HookResult> =>
      this.#parts.hooks.run('drain', drainCommand, facts, ofCommand);
    if (dryRun === true) return runCommand();
    const drainService = async (): Promise<HookResult> => {
      if (this.#isAnswering) return this.#service.drain(ofWaits, onWait);
      const why = 'answerBalancers() has not been called';
      return serves === undefined ? done : { isDone: false, why };
    };
    // The drain command may stop the service, so it runs last unless it may be what diverts the
    // traffic.
    const isProbed = this.#service.askedBy !== 'nobody';
    for (const step of isProbed ? [drainService, runCommand] : [runCommand, drainService]) {
      const result = await step();
      if (!result.isDone) return result;
    }
    if (!reboots) await this.#prepareInstallation(ofCommand);
    return done;
  }

  /** Notes what works before an installation, so that the undrain can require it afterwards. */
  async #prepareInstallation(signal: AbortSignal): Promise<void> {
    this.#service.prepareInstallation();
    const { isHealthy } = await this.#parts.checkReady(signal);
    await this.#parts.files.set(readyFile, isHealthy);
  }

  /**
   * Returns whether the drain command may have stopped the service in this boot, in which case it
   * stays down until the undrain.
   */
  async mayHaveStoppedService(): Promise<boolean> {
    const { files } = this.#parts;
    if (this.#options.drainCommand === undefined || files.has(readyFile)) return false;
    return this.#isDrained || files.wasSetInThisBoot(drainedFile);
  }

  async undrain(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    const ofCommand = await this.#parts.hooks.run(
      'undrain',
      this.#options.undrainCommand,
      facts,
      signal,
    );
    const result = ofCommand.isDone ? await this.#service.undrain(signal) : ofCommand;
    if (result.isDone) await this.#setDrained(false);
    return result;
  }

  async #setDrained(is: boolean): Promise<void> {
    this.#isDrained = is;
    if (!is) await this.#parts.files.set(readyFile, false);
    await this.#parts.files.set(drainedFile, is);
  }
}
