import { compare, InvalidError, pause } from '@lockstep/client';
import { type Holder, type RegisteredHost, slotOf, stateOf } from '../policy/records/phases.ts';
import type { Order, Verdict } from '../policy/records/records.ts';
import { policyDefaults } from '../policy/records/settings.ts';
import { orderedReason } from '../policy/records/stored-host.ts';
import { unused } from '../policy/steps/deadlines.ts';
import { asked } from '../policy/steps/health.ts';
import {
  drained,
  draining,
  failed,
  givenBack,
  installing,
  rebooting,
  verifying,
  withWait,
} from '../policy/steps/slots.ts';
import type { Step } from '../policy/steps/step.ts';
import { memberFaultOf } from '../store/member-health.ts';
import { type AgentContext, checksOf, factsOf } from './context.ts';
import type { OnWait } from './host.ts';
import { pendingUpdates } from './installation.ts';
import { orderOf } from './order.ts';
import { noteDoubt, obstacleFor } from './request-updates.ts';
import { undrainWhenReady } from './undrain.ts';

/** Enough for the election of a coordinator, its conditions, and the answers of other hosts. */
const verdictMsMax = 2 * 60_000;

/** The next session reads the time of the store anew, and must not find time left to repeat the reboot command. */
const leaveMarginMs = 1_000;

/** A command can report an error because the shutdown has begun. The agent is then stopped within this time. */
const failedCommandMs = 20_000;

type Objection = Pick<Verdict, 'whyNot' | 'suspects'>;

/** Performs the steps from the grant to the reboot: drains the host, asks for the verdict, and reboots. */
export class RebootSteps {
  readonly #context: AgentContext;
  /** The host as it was when these steps began. */
  readonly #own: Holder;
  readonly #grant: string;

  constructor(context: AgentContext, own: Holder) {
    this.#context = context;
    this.#own = own;
    this.#grant = own.phase.slot.id;
  }

  /** @returns true after the reboot command. */
  async run(): Promise<boolean> {
    switch (this.#own.phase.kind) {
      case 'granted':
        await this.#begin();
        return false;
      // An agent that was restarted repeats the drain.
      case 'draining':
      case 'drained':
      case 'judged':
        await this.#drain();
        return false;
      case 'rebooting':
        return this.#reboot();
      case 'overdue':
        if (!(await this.#awaitsShutdown())) await this.#failOverdue();
        return false;
      case 'installing':
      case 'verifying':
      case 'fallingBack':
      case 'broken':
        throw new Error('the host has no reboot ahead of it');
    }
  }

  async #begin(): Promise<void> {
    const { record, store, settings, until } = this.#context;
    // The coordinator does the same, unless its clock is wrong.
    if (store.clock.now() > this.#own.phase.slot.startBy) {
      await this.#step((now) => unused(now, store.clock.now()));
      return;
    }
    // An installation may have begun since the last poll. Most of them end before the slot expires.
    const obstacle = await obstacleFor(this.#own, this.#context);
    if (until.aborted) return;
    if (obstacle !== undefined || this.#own.unknownNeed !== undefined) {
      await noteDoubt(obstacle, this.#context);
    }
    if (obstacle !== undefined) {
      await record.nextChange(settings.checkEveryMs);
      return;
    }
    const policy = await store.readPolicy(this.#own.group, { signal: until });
    const hasChecks = checksOf(policy, this.#own.id).length > 0;
    const services = hasChecks ? { names: [] } : await settings.host.services(until);
    if (until.aborted) return;
    if ('fault' in services) {
      return this.#returnSlot(`cannot tell which services run: ${services.fault}`);
    }
    settings.onEvent(`slot ${this.#grant} granted; draining`);
    // The slot may have come before the agent's poll has seen the order.
    const order = await orderOf(this.#own.id, this.#context);
    await this.#step((now) =>
      draining(
        order === undefined ? now : withoutPackages(now, order),
        this.#grant,
        store.clock.now(),
        services.names,
      ),
    );
  }

  /** Returns the function by which a drain shows for what it waits. */
  #onWait(): OnWait {
    const { store, settings } = this.#context;
    return async (wait) => {
      if (wait !== undefined)
        settings.onEvent(`waiting up to ${timeText(wait.ms)} for ${wait.what}`);
      const shown = wait && { what: wait.what, until: store.clock.now() + wait.ms };
      // The drain goes on if the store is away.
      await this.#step((now) => withWait(now, this.#grant, shown)).catch(() => {});
    };
  }

  async #drain(): Promise<void> {
    const { settings, until, store, record } = this.#context;
    let objection: Objection = { whyNot: await this.#ownObjection() };
    if (objection.whyNot === undefined) {
      const result = await settings.host.drain(factsOf(this.#own), until, this.#onWait());
      if (until.aborted) return;
      if (!result.isDone) {
        await this.#returnSlot(`draining failed: ${result.why}`);
        return;
      }
      objection = await this.#decideAgain();
    }
    if (until.aborted) return;
    if (objection.whyNot === undefined) {
      // This fails if the host, group or fleet was paused or the breaker opened since the verdict, and if the store is
      // unreachable.
      const stops = store.keys.stops(this.#own.group, this.#own.id, this.#own.phase.request.target);
      const order =
        this.#own.phase.request.origin === 'order'
          ? [compare.exists(store.keys.now(this.#own.id))]
          : [];
      const begin = this.#own.phase.request.packages === undefined ? rebooting : installing;
      const next = await this.#step(
        (now) => begin(now, this.#grant, store.clock.now()),
        [...stops.map((key) => compare.missing(key)), ...order],
      );
      if (next !== undefined) return;
    }
    if (!this.#isUnchanged(await record.read())) return;
    const stopped = 'paused, order cancelled, breaker open, window closed, or the decision too old';
    const { whyNot = `after draining, the reboot was no longer permitted: ${stopped}` } = objection;
    await this.#waitAgain(whyNot, objection.suspects);
  }

  /** Returns what speaks against the reboot after the drain, which may have taken long. */
  async #decideAgain(): Promise<Objection> {
    const { store, until } = this.#context;
    let whyNot = await this.#ownObjection();
    if (this.#own.member !== undefined) {
      whyNot ??= await memberFaultOf(store.client, { signal: until }, this.#own.member);
    }
    if (whyNot !== undefined) return { whyNot };
    // The coordinator may have been upgraded since the grant.
    const held = slotOf((await this.#context.record.read()).phase);
    if (held?.needsVerdict !== true && this.#own.phase.slot.needsVerdict !== true) return {};
    const verdict = await this.#verdict();
    if (verdict.whyNot === undefined) return {};
    return {
      ...verdict,
      whyNot: `after draining, the reboot was no longer permitted: ${verdict.whyNot}`,
    };
  }

  async #verdict(): Promise<Objection> {
    const { settings, until, store, record } = this.#context;
    const { clock } = store.client;
    const policy = await store.readPolicy(this.#own.group, { signal: until });
    const { isGreen } = await settings.host.check(checksOf(policy, this.#own.id), until);
    const installs = this.#own.phase.request.packages !== undefined;
    const { packages } = installs ? await pendingUpdates(this.#context) : {};
    if (packages?.length === 0) return { whyNot: 'no updates are pending any more' };
    const next = installs ? { packages } : await settings.host.nextVersion(until);
    const end = { at: store.clock.now(), isRed: !isGreen, ...next };
    await this.#step((now) => drained(now, this.#grant, end));
    const timeoutAt = clock.now() + verdictMsMax;
    while (clock.now() < timeoutAt && !until.aborted) {
      const { phase } = await record.read();
      if (slotOf(phase)?.id !== this.#grant) return { whyNot: 'the slot was released' };
      if (phase.kind === 'judged') return phase.verdict;
      await record.nextChange(Math.min(settings.checkEveryMs, timeoutAt - clock.now()));
    }
    return { whyNot: `no coordinator has decided within ${verdictMsMax / 60_000} min` };
  }

  /** Undrains a host that may not reboot now, and returns its slot. */
  async #waitAgain(reason: string, suspects: Verdict['suspects']): Promise<void> {
    if (this.#own.phase.slot.installed !== undefined) return this.#verifyInPlace(reason);
    const { settings, until, identity, retryPause } = this.#context;
    settings.onEvent(`returning the slot: ${reason}`);
    const undrained = await undrainWhenReady(this.#own, this.#context);
    if (until.aborted) return;
    const fault = undrained.isDone
      ? await this.#deadServices()
      : `undraining failed: ${undrained.why}`;
    if (until.aborted) return;
    if (fault !== undefined) return this.#keepSlot(`${reason}; then ${fault}`);
    const order = await orderOf(this.#own.id, this.#context);
    // The objection itself holds the host back. Only one that comes and goes needs a pause.
    const pauseMs = this.#own.phase.request.gaveBack === undefined ? 0 : retryPause.next(order?.at);
    const at = this.#timeAfter(order);
    const back = {
      grant: this.#grant,
      at,
      reason,
      notBefore: at + pauseMs,
      isAsking: true,
      suspects,
    };
    await this.#step((now) => {
      const step = givenBack(now, back);
      return { ...step, ...asked(step.host, identity.session.leaseId) };
    });
  }

  /** Returns what speaks against the reboot, as far as the agent knows it without the coordinator. */
  async #ownObjection(): Promise<string | undefined> {
    const { store, until } = this.#context;
    if (this.#own.phase.request.origin === 'order') {
      const order = await store.client.get(store.keys.now(this.#own.id), { signal: until });
      if (order === undefined) return 'the order to reboot was cancelled';
    }
    return (await obstacleFor(this.#own, this.#context))?.why ?? this.#becameLast();
  }

  /**
   * Returns why the host must not reboot yet if it was not the last of its group when it got the slot, and is now. An
   * ordered host does not wait for the others.
   */
  async #becameLast(): Promise<string | undefined> {
    const { id, phase } = this.#own;
    const { settings, until } = this.#context;
    if (phase.request.isLast === true || !(await settings.host.isLast(until))) return undefined;
    return (await orderOf(id, this.#context)) === undefined
      ? 'it must reboot last by now'
      : undefined;
  }

  async #reboot(): Promise<boolean> {
    const { settings, until, stopped, store, identity } = this.#context;
    const { clock } = store.client;
    const { host, leaveWithinMs, onEvent } = settings;
    const leftMs = this.#own.phase.since + leaveWithinMs - store.clock.now();
    if (leftMs > 0 && store.clock.now() > this.#own.phase.since + policyDefaults.decisionAgeMs) {
      onEvent('the permission to reboot is too old; waiting whether the command has already run');
      await pause(clock, leftMs, until);
      return false;
    }
    if (leftMs > 0) {
      const obstacle = await obstacleFor(this.#own, this.#context);
      if (until.aborted) return false;
      // An earlier run of the agent may have given the command already.
      if (obstacle !== undefined && !(await host.isGoingDown())) {
        await this.#waitAgain(obstacle.why, undefined);
        return false;
      }
      onEvent(`rebooting: ${this.#own.phase.request.reason}`);
      const ordered = await host.reboot(factsOf(this.#own), until);
      if (until.aborted) return false;
      if (!ordered.isDone) {
        const reason = `the reboot command failed: ${ordered.why}`;
        onEvent(`${reason}; waiting whether the host goes down all the same`);
        await pause(clock, Math.min(leftMs, failedCommandMs), until);
        if (until.aborted) return false;
        if (!(await host.isGoingDown())) {
          await this.#returnSlot(reason);
          return false;
        }
      }
      // Close the session, so that the agent does not have to wait for its expiry after the reboot.
      await identity.close();
      // Return as soon as the shutdown stops this service, so that the shutdown is not delayed.
      await pause(clock, leftMs + leaveMarginMs, stopped);
      return true;
    }
    if (await this.#awaitsShutdown()) return false;
    const reason = `the host has not gone down within ${timeText(leaveWithinMs)} after the reboot command`;
    await this.#returnSlot(reason);
    return false;
  }

  /** Returns true, after a pause, while a shutdown is scheduled: without its slot, the host would go down all the same. */
  async #awaitsShutdown(): Promise<boolean> {
    const { settings, record } = this.#context;
    if (!(await settings.host.isGoingDown())) return false;
    await record.nextChange(settings.checkEveryMs);
    return true;
  }

  async #failOverdue(): Promise<void> {
    const reason = 'the host did not go down in time';
    if (this.#own.phase.slot.installed !== undefined) return this.#verifyInPlace(reason);
    this.#context.settings.onEvent(reason);
    const fault = await this.#faultAfterUndrain();
    if (this.#context.until.aborted) return;
    this.#context.retryPause.next((await orderOf(this.#own.id, this.#context))?.at);
    const what = {
      grant: this.#grant,
      at: this.#context.store.clock.now(),
      reason,
      blames: 'nothing',
    } as const;
    await this.#step((now) => failed(now, { ...what, isInService: fault === undefined }));
  }

  /** Returns the slot of a host that has not gone down. A host that is not back in service keeps it. */
  async #returnSlot(reason: string): Promise<void> {
    if (this.#own.phase.slot.installed !== undefined) return this.#verifyInPlace(reason);
    const { settings, until, retryPause } = this.#context;
    settings.onEvent(`returning the slot: ${reason}`);
    const fault = await this.#faultAfterUndrain();
    if (until.aborted) return;
    const order = await orderOf(this.#own.id, this.#context);
    const pauseMs = retryPause.next(order?.at);
    if (fault !== undefined) return this.#keepSlot(`${reason}; then ${fault}`);
    const at = this.#timeAfter(order);
    settings.onEvent(`next try in ${pauseMs / 60_000} min`);
    const notBefore = at + pauseMs;
    await this.#step((now) =>
      givenBack(now, { grant: this.#grant, at, reason, notBefore, isAsking: true }),
    );
  }

  /** Verifies what a host has installed, although it may not reboot. It asks for the reboot with another slot. */
  async #verifyInPlace(reason: string): Promise<void> {
    const { settings, store, bootId, version } = this.#context;
    settings.onEvent(`no reboot for now: ${reason}`);
    const boot = { grant: this.#grant, bootId, version };
    await this.#step((now) => ({ ...verifying(now, { ...boot, at: store.clock.now() }), reason }));
  }

  /** Marks a host as failed that has not gone down, and is not back in service. */
  async #keepSlot(reason: string): Promise<void> {
    const what = {
      grant: this.#grant,
      at: this.#context.store.clock.now(),
      reason,
      blames: 'nothing',
    } as const;
    await this.#step((now) => failed(now, { ...what, isInService: false }));
  }

  /** Returns the time at which a slot is given back. An order that seemed newer would start the next attempt at once. */
  #timeAfter(order: Order | undefined): number {
    return Math.max(this.#context.store.clock.now(), (order?.at ?? 0) + 1);
  }

  /** Undrains the host. Returns why it is not back in service. */
  async #faultAfterUndrain(): Promise<string | undefined> {
    const { settings, until } = this.#context;
    const undrained = await undrainWhenReady(this.#own, this.#context);
    if (!undrained.isDone) return `undraining failed: ${undrained.why}`;
    const checked = await settings.host.check([], until);
    return checked.isGreen ? this.#deadServices() : `a check failed: ${checked.why}`;
  }

  /** The undrain may have started a service that the update has broken. The next drain would not note that service. */
  async #deadServices(): Promise<string | undefined> {
    const { settings, until, store } = this.#context;
    const { services } = this.#own.phase.slot;
    if (services === undefined) return undefined;
    const policy = await store.readPolicy(this.#own.group, { signal: until });
    await pause(store.client.clock, policy?.soakMs ?? policyDefaults.soakMs, until);
    const checked = await settings.host.checkServices(services, until);
    return checked.isGreen ? undefined : checked.why;
  }

  #isUnchanged({ phase }: RegisteredHost): boolean {
    return slotOf(phase)?.id === this.#grant && stateOf(phase) === stateOf(this.#own.phase);
  }

  /** Writes a step if the slot and the state are unchanged. Logs a step that is no longer permitted, without an error. */
  async #step(
    make: (now: RegisteredHost) => Step,
    conditions: Parameters<AgentContext['record']['change']>[1] = [],
  ): Promise<unknown> {
    try {
      return await this.#context.record.change(
        (now) => (this.#isUnchanged(now) ? make(now) : undefined),
        conditions,
      );
    } catch (error) {
      if (!(error instanceof InvalidError)) throw error;
      this.#context.settings.onEvent(error.message);
      // The coordinator is about to release the slot. Wait for its write.
      await this.#context.record.nextChange(this.#context.settings.checkEveryMs);
      return undefined;
    }
  }
}

/** An order asks only for a reboot. */
function withoutPackages(host: RegisteredHost, order: Order): RegisteredHost {
  const { phase } = host;
  if (phase.kind !== 'granted' || phase.request.packages === undefined) return host;
  const request = {
    ...phase.request,
    packages: undefined,
    origin: 'order',
    reason: orderedReason(order),
  } as const;
  return { ...host, phase: { ...phase, request } };
}

function timeText(ms: number): string {
  return ms % 60_000 === 0 ? `${ms / 60_000} min` : `${ms / 1_000} s`;
}
