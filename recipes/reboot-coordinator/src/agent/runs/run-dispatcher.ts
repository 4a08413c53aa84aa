import { LinkedController, messageOf } from '@lockstep/client/internal';
import {
  failureOf,
  healthFailureOf,
  isRun,
  type RegisteredHost,
  requestOf,
  slotOf,
} from '../../policy/records/host-phases.ts';
import { hasUnverifiedRun, withdrawRun, withRunResult } from '../../policy/steps/runs.ts';
import { markCanceled } from '../../policy/steps/slot-transitions.ts';
import type { Step } from '../../policy/steps/step.ts';
import { ChangeSignal } from '../../store/change-signal.ts';
import type { FleetStore } from '../../store/fleet-store.ts';
import type { AgentSettings } from '../options.ts';
import { asSubmitted, exitTimeOf, type LocalRun, type RunReply } from './local-runs.ts';
import { changeRecord, RunAdmission, type RunContext } from './run-admission.ts';

/** A new run gives up quickly without a store. */
const firstContactMs = 15_000;
/** A run that has been accepted outlasts the reboot of a host that runs the only member. */
const outageMsMax = 10 * 60_000;

interface Tracked {
  /** When the store last responded during this run, or else when the run arrived. */
  contactAt: number;
  admission?: RunAdmission;
}

/**
 * Connects the local `lockstep reboot run` processes to the host's record: requests their slots one
 * at a time, and tells each how it is progressing. It runs alongside the agent's main loop, which
 * takes the steps inside a slot, so that callers get an answer even while the store is unreachable.
 */
export class RunDispatcher {
  /** Undefined while the agent has no session. */
  context: RunContext | undefined;
  readonly #settings: AgentSettings;
  readonly #store: FleetStore;
  readonly #changes = new ChangeSignal();
  #tracked = new Map<string, Tracked>();
  /**
   * Whether the record may have a request for a run, which must be withdrawn if its caller is gone.
   */
  #hasRequest = false;
  #verification: LinkedController | undefined;

  constructor(settings: AgentSettings, store: FleetStore) {
    this.#settings = settings;
    this.#store = store;
  }

  /** Runs until the signal aborts. Never rejects, because reboots don't depend on it. */
  async serve(signal: AbortSignal): Promise<void> {
    const { host, checkEveryMs, pollMs, onEvent } = this.#settings;
    const report = (error: unknown): void =>
      onEvent(`cannot serve "lockstep reboot run": ${messageOf(error)}`);
    await host.runs.open(() => this.#changes.notify(), signal).catch(report);
    while (!signal.aborted) {
      this.#changes.clear();
      await this.#poll(signal).catch(report);
      const isBusy = this.#tracked.size > 0 || this.#hasRequest;
      await this.#changes.wait(this.#store.client.clock, isBusy ? checkEveryMs : pollMs, signal);
    }
  }

  /**
   * Called with each record that the main loop reads, which may have a previous agent's request.
   */
  follow({ phase }: RegisteredHost): void {
    if (!isRun(phase) || this.#hasRequest) return;
    this.#hasRequest = true;
    this.#changes.notify();
  }

  /** Runs a verification, which may last indefinitely, until a hotfix takes over the slot. */
  async untilHotfix(
    until: AbortSignal,
    verify: (until: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const verification = new LinkedController(until);
    this.#verification = verification;
    await verification.during(verify).catch((error: unknown) => {
      if (until.aborted || !verification.signal.aborted) throw error;
    });
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const runs = await this.#settings.host.runs.list();
    const { clock } = this.#store.client;
    this.#tracked = new Map(
      runs.map(({ id }) => [id, this.#tracked.get(id) ?? { contactAt: clock.now() }]),
    );
    if (runs.length === 0 && !this.#hasRequest) return;
    try {
      const { host } = await this.#store.read(this.#settings.id, { signal });
      if (host === undefined || this.context === undefined)
        throw new Error('the agent has no session');
      await this.#dispatch(runs, host, this.context);
      for (const tracked of this.#tracked.values()) tracked.contactAt = clock.now();
    } catch (error) {
      if (signal.aborted) return;
      for (const run of runs) await this.#reply(run, this.#outageReply(run, error));
    }
  }

  async #dispatch(
    runs: readonly LocalRun[],
    own: RegisteredHost,
    context: RunContext,
  ): Promise<void> {
    const request = requestOf(own.phase);
    this.#hasRequest = isRun(own.phase) || runs.length > 0;
    if (slotOf(own.phase)?.isRunning) this.#verification?.abort();
    for (const step of [recordExit, cleanUp])
      if (step(own, runs, 0) !== undefined)
        await changeRecord(context, (host, at) => step(host, runs, at));
    const next = runs.find(({ stage, isAbandoned }) => stage !== 'exited' || !isAbandoned);
    for (const run of runs) {
      const tracked = this.#tracked.get(run.id) ?? { contactAt: 0 };
      const submitted = asSubmitted(run, this.#store.clock.now());
      const since = request?.run?.id === run.id ? request.at : submitted.since;
      tracked.admission ??= new RunAdmission({ ...submitted, since }, this.#store.clock.now());
      if (run.stage === 'exited') await this.#reply(run, outcomeOf(run, own));
      else if (
        run.stage === 'started' ||
        (own.lastRun?.id === run.id && slotOf(own.phase)?.isRunning)
      )
        continue;
      else if (run === next) await this.#reply(run, await tracked.admission.step(own, context));
      else
        await this.#reply(run, { kind: 'waiting', why: `this host is busy with ${next?.label}` });
    }
  }

  #outageReply({ id, stage }: LocalRun, error: unknown): RunReply | undefined {
    const { contactAt = 0, admission } = this.#tracked.get(id) ?? {};
    const why = `the store is unavailable: ${messageOf(error)}`;
    const limitMs = admission === undefined && stage === 'waiting' ? firstContactMs : outageMsMax;
    const isLate = this.#store.client.clock.now() >= contactAt + limitMs;
    if (stage === 'waiting') return { kind: isLate ? 'rejected' : 'waiting', why };
    return stage === 'exited' ? { kind: isLate ? 'failed' : 'verifying', why } : undefined;
  }

  async #reply({ id }: LocalRun, reply: RunReply | undefined): Promise<void> {
    if (reply !== undefined) await this.#settings.host.runs.reply(id, reply);
  }
}

/**
 * Tells the other hosts at once that a command has exited, because the next deploy may be its fix.
 */
function recordExit(host: RegisteredHost, runs: readonly LocalRun[], at: number): Step | undefined {
  const run = runs.find(({ id, stage }) => id === host.lastRun?.id && stage === 'exited');
  if (run === undefined || !hasUnverifiedRun(host) || host.lastRun?.exitedAt !== undefined)
    return undefined;
  return { host: withRunResult(host, { exitedAt: exitTimeOf(run, at) }) };
}

/** Returns the step that ends a run whose caller is gone, if that can't wait for the main loop. */
function cleanUp(host: RegisteredHost, runs: readonly LocalRun[], at: number): Step | undefined {
  const { phase } = host;
  const id = requestOf(phase)?.run?.id;
  if (id === undefined || runs.some((run) => run.id === id && !run.isAbandoned)) return undefined;
  if (phase.kind === 'waiting' || phase.kind === 'granted') return withdrawRun(host);
  if (phase.kind === 'draining' && !phase.slot.isRunning)
    return markCanceled(host, { at, whyNot: 'the run was canceled' });
  return undefined;
}

function outcomeOf({ id }: LocalRun, own: RegisteredHost): RunReply {
  const { lastRun, phase, health } = own;
  const why = healthFailureOf(health)?.why;
  if (lastRun?.id === id) {
    if (hasUnverifiedRun(own)) return { kind: 'verifying', why };
    if (lastRun.isHealthy === true) return { kind: 'done' };
    if (lastRun.isHealthy === false)
      return {
        kind: 'failed',
        why: `this host is unhealthy and keeps its slot: ${why ?? failureOf(phase)?.reason}`,
      };
  }
  return { kind: 'failed', why: 'the slot was released before this host was verified' };
}
