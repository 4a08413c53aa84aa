import { type Client, InvalidError, LockstepError, pause } from '@lockstep/client';
import { invalid, LinkedController } from '@lockstep/client/internal';
import { holdsSlot, type RegisteredHost, slotOf } from '../policy/records/host-phases.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { withoutRun } from '../policy/records/stored-host.ts';
import { recordRefusal } from '../policy/steps/duplicate-ids.ts';
import { markStillDrained, markUndrained } from '../policy/steps/health.ts';
import { type HostFacts, recordAgentStop, registerHost } from '../policy/steps/registration.ts';
import type { Step } from '../policy/steps/step.ts';
import { HostRefusedError, ignoreInvalid, retryErrorText } from '../store/errors.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { FleetStore } from '../store/fleet-store.ts';
import { type AgentContext, isUnderRepair, syncPolicy } from './context.ts';
import { HealthMonitor } from './health-monitor.ts';
import { type MachineFacts, unknownVersion } from './host.ts';
import { claimIdentity, type Identity } from './host-id-claim.ts';
import { type AgentOptions, type AgentSettings, agentSettings } from './options.ts';
import { OwnRecord } from './own-host-record.ts';
import { keepRetiringBalancers } from './retire-balancers.ts';
import { RetryBackoff } from './retry-backoff.ts';
import { RunDispatcher } from './runs/run-dispatcher.ts';
import { nextAgentStep } from './steps/next-step.ts';
import { runStep } from './steps/steps.ts';
import { undrainWhenReady } from './steps/undrain.ts';
import { StoreOutage } from './store-outage.ts';
import { clearFulfilledRequest, manualRebootOf } from './updates/manual-reboot.ts';
import { keepAnswering } from './updates/package-answers.ts';
import { UpdatePoller } from './updates/update-poller.ts';

const retryMs = 2_000;

/**
 * Reboots one host when needed: requests a slot, drains and reboots the host, and releases the slot
 * once the host's checks pass. Progress is stored in the host's record, so a restarted agent picks
 * up where it left off.
 *
 * The agent cannot stop other programs from rebooting the host, but it detects such reboots from
 * the boot ID and records them in the history.
 */
export class Agent {
  readonly #client: Client;
  readonly #settings: AgentSettings;
  readonly #store: FleetStore;
  readonly #clock: FleetClock;
  readonly #healthMonitor = new HealthMonitor();
  readonly #retryPause = new RetryBackoff();
  readonly #updatePoller = new UpdatePoller();
  readonly #outage: StoreOutage;
  readonly #runs: RunDispatcher;
  #machine: MachineFacts = {};
  /** Whether the host has reported a change since its sources were last polled. */
  #isPollDue = false;
  #member: string | undefined;
  #isRunning = false;
  #hasRegistered = false;
  #lastEvent = '';

  /** @throws InvalidError when an option is invalid. */
  constructor(client: Client, options: AgentOptions) {
    this.#client = client;
    this.#settings = agentSettings(options);
    this.#clock = new FleetClock(client);
    this.#outage = new StoreOutage(this.#settings, client.clock);
    this.#store = new FleetStore(client, new FleetKeys(options.fleet), this.#clock);
    this.#runs = new RunDispatcher(this.#settings, this.#store);
  }

  /**
   * Runs until the signal aborts, reconnecting after errors. Never reboots the host while the store
   * is unreachable.
   * @throws HostRefusedError when another machine has the same ID or the host is decommissioned;
   * ClosedError when the client is closed.
   */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#isRunning) throw invalid('this agent is already running');
    this.#isRunning = true;
    const finished = new LinkedController(signal);
    const syncing = this.#clock.keep(finished.signal);
    const serving = this.#runs.serve(finished.signal);
    const instance = `${this.#clock.now()}-${Math.floor(this.#client.clock.random() * 1e9)}`;
    let recordedStop: Promise<void> | undefined;
    // Record a graceful shutdown on disk, but only once the host has registered, because
    // registration needs the value from the previous run.
    const recordStop = (): void => {
      if (signal.aborted && this.#hasRegistered)
        recordedStop = this.#settings.host
          .recordCleanStop(true)
          .catch((error) => this.#report(String(error)));
    };
    finished.signal.addEventListener('abort', recordStop, { once: true });
    try {
      while (!signal.aborted) {
        try {
          await this.#runSession(instance, signal);
        } catch (error) {
          if (signal.aborted) break;
          if (!(error instanceof LockstepError) || isPermanent(error)) throw error;
          const { id, group } = this.#settings;
          const role = `the role created by "lockstep reboot agent-role ${id} --group ${group}"`;
          this.#report(`${retryErrorText(error, role)}; retrying`);
          await this.#outage.act(signal);
          await pause(this.#client.clock, retryMs, signal);
        }
      }
    } finally {
      finished.abort();
      await recordedStop;
      await Promise.all([syncing, serving]);
      this.#isRunning = false;
    }
  }

  /**
   * Claims the host's ID, registers the host and runs the agent loop. Returns when the session is
   * lost or the reboot command has been run.
   */
  async #runSession(instance: string, signal: AbortSignal): Promise<void> {
    const { host, id, name = id, credential, ttl } = this.#settings;
    await this.#clock.sync({ signal });
    const bootId = await host.bootId();
    const version = await host.version();
    this.#machine = await host.machine();
    await this.#findMember(signal);
    const { uptimeMs } = this.#machine;
    const bootedAt = uptimeMs === undefined ? undefined : this.#clock.now() - uptimeMs;
    const abilities = await host.abilities();
    const machine = { name, credential, hardware: this.#machine.hardware };
    const canRefresh =
      (host.installer?.requestRefresh ?? (await host.packageLists())) !== undefined;
    const { describesPackages } = host;
    const claim = { id, bootId, instance, ttl, abilities, canRefresh, describesPackages, machine };
    const identity = await claimIdentity(this.#store, claim, signal);
    const linked = new LinkedController(signal, identity.lost);
    const until = linked.signal;
    const over = new AbortController();
    const record = new OwnRecord(this.#store, { id, isOurs: identity.isOurs, signal: until });
    try {
      this.#healthMonitor.newSession();
      await this.#register(record, { ...this.#hostFacts({ bootId, version }), bootedAt });
      this.#hasRegistered = true;
      if (this.#machine.wasStoppedCleanly === true) await host.recordCleanStop(false);
      if (this.#machine.isDrained === true) await record.change(markStillDrained);
      const own = record.latest ?? (await record.read());
      await clearFulfilledRequest(own, bootedAt, { store: this.#store, until });
      this.#outage.end();
      // Check up front that the agent has permission to release a slot. Without it, the host would
      // reboot and then be stuck with its slot.
      if (!holdsSlot(own.phase)) await this.#store.checkRelease(own, { signal: until });
      let isLeaving = false;
      const context: AgentContext = {
        record,
        identity,
        store: this.#store,
        settings: this.#settings,
        retryPause: this.#retryPause,
        bootId,
        version,
        abilities,
        until,
        stopped: signal,
        pollSoon: () => {
          if (!this.#isPollDue) record.wake();
          this.#isPollDue = true;
        },
        endSession: () => {
          isLeaving = true;
          return identity.close();
        },
      };
      this.#runs.context = { ...context, findMember: () => this.#findMember(until) };
      await host.watchNeed(context.pollSoon, over.signal);
      const inSession = new LinkedController(until, over.signal).signal;
      void keepRetiringBalancers(context, inSession);
      if (describesPackages) void keepAnswering(context, inSession);
      await record.follow(async () => {
        while (!until.aborted && !isLeaving) await this.#step(context);
      });
      signal.throwIfAborted();
      if (identity.lost.aborted && !isLeaving) this.#report('session lost; opening a new one');
    } finally {
      over.abort();
      this.#runs.context = undefined;
      if (signal.aborted)
        await this.#recordShutdown(identity, record.latest).catch((error) =>
          this.#report(String(error)),
        );
      await identity.close().finally(() => linked.unlink());
    }
  }

  async #recordShutdown({ isOurs }: Identity, latest: RegisteredHost | undefined): Promise<void> {
    const { id, decommissionOnStop: isLeaving = false } = this.#settings;
    const stopped = (own: RegisteredHost): Step | undefined =>
      recordAgentStop(own, this.#clock.now(), isLeaving);
    if (!isLeaving && (latest === undefined || stopped(latest) === undefined)) return;
    const { signal } = new AbortController();
    const written = await new OwnRecord(this.#store, { id, isOurs, signal }).change(stopped);
    if (isLeaving && written !== undefined)
      this.#report('stopped; the host will be removed from the fleet unless it comes back');
  }

  /**
   * Creates or updates the host's record.
   * @param withSlot false to skip the write if the host holds a slot, which may have been granted
   * just now.
   */
  async #register(record: OwnRecord, facts: HostFacts, withSlot = true): Promise<void> {
    const all = (was: RegisteredHost | undefined): HostFacts => ({
      ...facts,
      hardware: hardwareOf(this.#machine, was),
    });
    const access = { store: this.#store, until: record.signal };
    const { trialBoot } = this.#settings.host;
    const context = {
      isPaused: await isUnderRepair(facts.id, access),
      isRequested: (await manualRebootOf(facts.id, access)) !== undefined,
      wasStoppedCleanly: this.#machine.wasStoppedCleanly,
      versionAliases: facts.version === unknownVersion ? undefined : this.#machine.versionAliases,
      trialBoot: trialBoot && { failedKernel: await trialBoot.failedKernel() },
    };
    try {
      await record.put((was) =>
        !withSlot && slotOf(was?.phase) !== undefined
          ? undefined
          : registerHost(was, all(was), this.#clock.now(), context),
      );
    } catch (error) {
      if (!(error instanceof InvalidError)) throw error;
      // An unreadable record is no reason to reject the host. In that case this read throws, and
      // the agent retries.
      await this.#store.read(facts.id, { signal: record.signal });
      // Record that this machine was rejected. If the write fails, the agent retries it at its next
      // start.
      await record.change((was) => recordRefusal(was, all(was), this.#clock.now())).catch(() => {});
      throw new HostRefusedError(error.message);
    }
  }

  #hostFacts({ bootId, version }: Pick<AgentContext, 'bootId' | 'version'>): HostFacts {
    const { id, group, zone, name, labels, credential } = this.#settings;
    return {
      id,
      group,
      via: 'agent',
      bootId,
      version,
      zone,
      name,
      labels,
      member: this.#member,
      credential,
    };
  }

  async #findMember(signal: AbortSignal): Promise<string | undefined> {
    const { member, findMember } = this.#settings;
    this.#member = member ?? (await findMember?.(signal));
    return this.#member;
  }

  async #step(context: AgentContext): Promise<void> {
    const own = await context.record.read();
    const { phase } = own;
    this.#retryPause.follow(withoutRun(phase));
    this.#runs.follow(own);
    // An invalid policy must not keep a host from being undrained.
    if (context.abilities.askedBy !== undefined)
      await syncPolicy(own, context).catch(ignoreInvalid);
    if (!holdsSlot(phase)) return this.#runWithoutSlot(own, context);
    if (nextAgentStep(phase, context) !== 'verify') return runStep({ ...own, phase }, context);
    await this.#runs.untilHotfix(context.until, (until) =>
      runStep({ ...own, phase }, { ...context, until }),
    );
  }

  /**
   * Runs one polling cycle for a host without a slot: updates its reboot request, then monitors its
   * health until the next poll.
   */
  async #runWithoutSlot(own: RegisteredHost, context: AgentContext): Promise<void> {
    if (own.isDrained === true) await this.#undrain(own, context);
    // Changes to the group, zone and hardware are deferred while the host holds a slot, so apply
    // them now.
    const { group, zone } = this.#settings;
    const hasNewHardware = own.hardware !== hardwareOf(this.#machine, own);
    if (own.group !== group || own.zone !== zone || hasNewHardware) {
      await this.#register(context.record, this.#hostFacts(context), false);
    }
    this.#isPollDue = false;
    await this.#checkHealthDuring(this.#updateRequest(own, context), context);
    await this.#checkUntilPoll(context);
  }

  /**
   * Keeps running the health checks during a slow poll, because other hosts may be waiting for the
   * result.
   */
  async #checkHealthDuring(task: Promise<void>, context: AgentContext): Promise<void> {
    const over = new LinkedController(context.until);
    const { signal } = over;
    const checking = async (): Promise<void> => {
      for (;;) {
        await pause(this.#client.clock, this.#settings.checkEveryMs, signal);
        if (signal.aborted) return;
        const own = await context.record.read();
        await this.#healthMonitor.run(own, await syncPolicy(own, context), context);
      }
    };
    const results = await Promise.allSettled([task.finally(() => over.abort()), checking()]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /**
   * Runs the health checks until the next poll is due or another process changes the host's keys. A
   * request to rerun the checks doesn't end the loop.
   */
  async #checkUntilPoll(context: AgentContext): Promise<void> {
    const { record, identity, until } = context;
    const { clock } = this.#client;
    const { pollMs, checkEveryMs } = this.#settings;
    const polledAt = clock.now();
    // Poll early if the host has reported a change, but not immediately: an installation changes
    // the watched files many times a second.
    const pollAt = (): number =>
      polledAt + (this.#isPollDue ? Math.min(checkEveryMs, pollMs) : pollMs);
    let own = await record.read();
    let policy = await syncPolicy(own, context);
    while (!holdsSlot(own.phase)) {
      const waitMs = await this.#healthMonitor.run(own, policy, context);
      const isChanged = await record.nextChange(
        Math.max(1, Math.min(waitMs, pollAt() - clock.now())),
      );
      if (until.aborted || clock.now() >= pollAt()) return;
      own = isChanged ? await record.read() : (record.latest ?? own);
      if (!isChanged) continue;
      if (!isRerunPending(own, identity)) return;
      policy = await syncPolicy(own, context);
    }
  }

  async #undrain(own: RegisteredHost, context: AgentContext): Promise<void> {
    const done = await undrainWhenReady(own, context);
    if (context.until.aborted) return;
    if (!done.isDone) return this.#report(`undraining failed: ${done.why}`);
    await context.record.change(markUndrained);
  }

  #updateRequest(own: RegisteredHost, context: AgentContext): Promise<void> {
    return this.#updatePoller.run(own, context, {
      report: (message) => this.#report(message),
      beforeRequest: async (isNeeded) => {
        if (isNeeded) await this.#findMember(context.until);
        if (own.member === this.#member) return;
        await this.#register(context.record, this.#hostFacts(context), false);
      },
    });
  }

  #report(message: string): void {
    if (message === this.#lastEvent) return;
    this.#lastEvent = message;
    this.#settings.onEvent(message);
  }
}

/**
 * Returns the hardware ID to register. The recorded ID is kept if it is another form of this
 * machine's ID, or if this machine has the disk of the host that went down with the slot (its
 * motherboard was replaced).
 */
function hardwareOf(
  { hardware, hardwareAliases = [], lastReboot }: MachineFacts,
  was: RegisteredHost | undefined,
): string | undefined {
  const recorded = was?.hardware;
  const slot = slotOf(was?.phase);
  if (hardware === undefined || recorded === undefined) return hardware ?? recorded;
  const hasSameDisk =
    slot !== undefined && lastReboot?.grant === slot.id && lastReboot.bootId === slot.bootId;
  return hasSameDisk || hardwareAliases.includes(recorded) ? recorded : hardware;
}

function isRerunPending({ phase, health }: RegisteredHost, { session }: Identity): boolean {
  return !holdsSlot(phase) && health.kind === 'asked' && health.session === session.leaseId;
}

function isPermanent(error: LockstepError): boolean {
  return error instanceof HostRefusedError || error.code === 'closed';
}
