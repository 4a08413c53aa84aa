import { compare, InvalidError, pause } from '@lockstep/client';
import { unused } from '../policy/deadlines.ts';
import type { HostRecord, Order, Verdict } from '../policy/records.ts';
import { policyDefaults } from '../policy/settings.ts';
import {
  asked,
  drained,
  draining,
  failed,
  givenBack,
  isByOrder,
  rebooting,
  type Step,
  withWait,
} from '../policy/slots.ts';
import { memberFaultOf } from '../store/member-health.ts';
import { type AgentContext, checksOf, factsOf, orderOf } from './context.ts';
import type { OnWait } from './host.ts';
import { noteDoubt, obstacleFor } from './request-updates.ts';
import { undrainWhenReady } from './undrain.ts';

/** Enough for the election of a coordinator, its conditions, and the answers of other hosts. */
const verdictMsMax = 2 * 60_000;

/** The next session reads the time of the store anew, and must not find time left to repeat the reboot command. */
const leaveMarginMs = 1_000;

type Objection = Pick<Verdict, 'whyNot' | 'suspects'>;

/** Performs the steps from the grant to the reboot: drains the host, asks for the verdict, and reboots. */
export class RebootSteps {
  readonly #context: AgentContext;

  constructor(context: AgentContext) {
    this.#context = context;
  }

  /** @returns true after the reboot command. */
  async run(own: HostRecord): Promise<boolean> {
    const { record, settings } = this.#context;
    const grant = own.grant?.id ?? '';
    switch (own.state) {
      case 'granted':
        await this.#begin(own, grant);
        return false;
      case 'draining':
        return this.#drain(own, grant);
      case 'rebooting':
        return this.#reboot(own, grant);
      case 'overdue':
        if (!(await this.#awaitsShutdown())) await this.#failOverdue(grant, own);
        return false;
      default:
        await record.nextChange(settings.pollMs);
        return false;
    }
  }

  async #begin(own: HostRecord, grant: string): Promise<void> {
    const { record, store, settings, until } = this.#context;
    // The coordinator does the same, unless its clock is wrong.
    if (store.clock.now() > (own.grant?.startBy ?? 0)) {
      await this.#step(own, (now) => unused(now, store.clock.now()));
      return;
    }
    // An installation may have begun since the last poll. Most of them end before the slot expires.
    const obstacle = await obstacleFor(own, this.#context);
    if (until.aborted) return;
    if (obstacle !== undefined || own.unknownNeed !== undefined) {
      await noteDoubt(obstacle, this.#context);
    }
    if (obstacle !== undefined) {
      await record.nextChange(settings.checkEveryMs);
      return;
    }
    const policy = await store.readPolicy(own.group, { signal: until });
    const hasChecks = checksOf(policy, own.id).length > 0;
    const services = hasChecks ? { names: [] } : await settings.host.services(until);
    if (until.aborted) return;
    if ('fault' in services) {
      return this.#returnSlot(own, grant, `cannot tell which services run: ${services.fault}`);
    }
    settings.onEvent(`slot ${grant} granted; draining`);
    await this.#step(own, (now) => draining(now, grant, store.clock.now(), services.names));
  }

  /** Returns the function by which a drain shows for what it waits. */
  #onWait(own: HostRecord): OnWait {
    const { store, settings } = this.#context;
    return async (wait) => {
      if (wait !== undefined)
        settings.onEvent(`waiting up to ${timeText(wait.ms)} for ${wait.what}`);
      const shown = wait && { what: wait.what, until: store.clock.now() + wait.ms };
      // The drain goes on if the store is away.
      await this.#step(own, (now) => withWait(now, shown)).catch(() => {});
    };
  }

  async #drain(own: HostRecord, grant: string): Promise<boolean> {
    const { settings, until, store, record } = this.#context;
    let objection: Objection = { whyNot: await this.#ownObjection(own) };
    if (objection.whyNot === undefined) {
      const result = await settings.host.drain(factsOf(own), until, this.#onWait(own));
      if (until.aborted) return false;
      if (!result.isDone) {
        await this.#returnSlot(own, grant, `draining failed: ${result.why}`);
        return false;
      }
      objection = await this.#decideAgain(own, grant);
    }
    if (until.aborted) return false;
    if (objection.whyNot === undefined) {
      // This fails if the host, group or fleet was paused or the breaker opened since the verdict, and if the store is
      // unreachable.
      const stops = store.keys.stops(own.group, own.id, own.request?.target);
      const order = isByOrder(own.request) ? [compare.exists(store.keys.now(own.id))] : [];
      const next = await this.#step(own, (now) => rebooting(now, grant, store.clock.now()), [
        ...stops.map((key) => compare.missing(key)),
        ...order,
      ]);
      if (next !== undefined) return false;
    }
    const now = await record.read();
    if (now.grant?.id !== grant || now.state !== 'draining') return false;
    const stopped = 'paused, order cancelled, breaker open, window closed, or the decision too old';
    const { whyNot = `after draining, the reboot was no longer permitted: ${stopped}` } = objection;
    await this.#waitAgain(now, grant, whyNot, objection.suspects);
    return false;
  }

  /** Returns what speaks against the reboot after the drain, which may have taken long. */
  async #decideAgain(own: HostRecord, grant: string): Promise<Objection> {
    const { store, until } = this.#context;
    let whyNot = await this.#ownObjection(own);
    if (own.member !== undefined) {
      whyNot ??= await memberFaultOf(store.client, { signal: until }, own.member);
    }
    if (whyNot !== undefined) return { whyNot };
    // The coordinator may have been upgraded since the grant.
    const { grant: held } = await this.#context.record.read();
    if (held?.needsVerdict !== true && own.grant?.needsVerdict !== true) return {};
    const verdict = await this.#verdict(own, grant);
    if (verdict.whyNot === undefined) return {};
    return {
      ...verdict,
      whyNot: `after draining, the reboot was no longer permitted: ${verdict.whyNot}`,
    };
  }

  async #verdict(own: HostRecord, grant: string): Promise<Objection> {
    const { settings, until, store, record } = this.#context;
    const { clock } = store.client;
    const policy = await store.readPolicy(own.group, { signal: until });
    const { isGreen } = await settings.host.check(checksOf(policy, own.id), until);
    const next = await settings.host.nextVersion(until);
    const end = { at: store.clock.now(), isRed: !isGreen, ...next };
    await this.#step(own, (now) => drained(now, grant, end));
    const timeoutAt = clock.now() + verdictMsMax;
    while (clock.now() < timeoutAt && !until.aborted) {
      const { grant: held } = await record.read();
      if (held?.id !== grant) return { whyNot: 'the slot was released' };
      if (held.verdict !== undefined) return held.verdict;
      await record.nextChange(Math.min(settings.checkEveryMs, timeoutAt - clock.now()));
    }
    return { whyNot: `no coordinator has decided within ${verdictMsMax / 60_000} min` };
  }

  /** Undrains a host that may not reboot now, and returns its slot. */
  async #waitAgain(
    own: HostRecord,
    grant: string,
    reason: string,
    suspects: Verdict['suspects'],
  ): Promise<void> {
    const { settings, until, identity, retryPause } = this.#context;
    settings.onEvent(`returning the slot: ${reason}`);
    const undrained = await undrainWhenReady(own, this.#context);
    if (until.aborted) return;
    if (!undrained.isDone)
      return this.#keepSlot(own, grant, `${reason}; then undraining failed: ${undrained.why}`);
    const order = await orderOf(own.id, this.#context);
    // The objection itself holds the host back. Only one that comes and goes needs a pause.
    const pauseMs = own.request?.gaveBack === undefined ? 0 : retryPause.next(order?.at);
    const at = this.#timeAfter(order);
    const back = { grant, at, reason, notBefore: at + pauseMs, isAsking: true, suspects };
    await this.#step(own, (now) => {
      const step = givenBack(now, back);
      return { ...step, ...asked(step.record, identity.session.leaseId) };
    });
  }

  /** Returns what speaks against the reboot, as far as the agent knows it without the coordinator. */
  async #ownObjection(own: HostRecord): Promise<string | undefined> {
    const { store, until } = this.#context;
    if (isByOrder(own.request)) {
      const order = await store.client.get(store.keys.now(own.id), { signal: until });
      if (order === undefined) return 'the order to reboot was cancelled';
    }
    return (await obstacleFor(own, this.#context))?.why ?? this.#becameLast(own);
  }

  /**
   * Returns why the host must not reboot yet if it was not the last of its group when it got the slot, and is now. An
   * ordered host does not wait for the others.
   */
  async #becameLast({ id, request }: HostRecord): Promise<string | undefined> {
    const { settings, until } = this.#context;
    if (request?.isLast === true || !(await settings.host.isLast(until))) return undefined;
    return (await orderOf(id, this.#context)) === undefined
      ? 'it must reboot last by now'
      : undefined;
  }

  async #reboot(own: HostRecord, grant: string): Promise<boolean> {
    const { settings, until, stopped, store, identity } = this.#context;
    const { clock } = store.client;
    const { host, leaveWithinMs, onEvent } = settings;
    const leftMs = own.since + leaveWithinMs - store.clock.now();
    if (leftMs > 0 && store.clock.now() > own.since + policyDefaults.decisionAgeMs) {
      onEvent('the permission to reboot is too old; waiting whether the command has already run');
      await pause(clock, leftMs, until);
      return false;
    }
    if (leftMs > 0) {
      const obstacle = await obstacleFor(own, this.#context);
      if (until.aborted) return false;
      // An earlier run of the agent may have given the command already.
      if (obstacle !== undefined && !(await host.isGoingDown())) {
        await this.#waitAgain(own, grant, obstacle.why, undefined);
        return false;
      }
      onEvent(`rebooting: ${own.request?.reason ?? ''}`);
      const ordered = await host.reboot(factsOf(own), until);
      if (until.aborted) return false;
      if (!ordered.isDone) {
        await this.#returnSlot(own, grant, `the reboot command failed: ${ordered.why}`);
        return false;
      }
      // Close the session, so that the agent does not have to wait for its expiry after the reboot.
      await identity.close();
      // Return as soon as the shutdown stops this service, so that the shutdown is not delayed.
      await pause(clock, leftMs + leaveMarginMs, stopped);
      return true;
    }
    if (await this.#awaitsShutdown()) return false;
    const reason = `the host has not gone down within ${timeText(leaveWithinMs)} after the reboot command`;
    await this.#returnSlot(own, grant, reason);
    return false;
  }

  /** Returns true, after a pause, while a shutdown is scheduled: without its slot, the host would go down all the same. */
  async #awaitsShutdown(): Promise<boolean> {
    const { settings, record } = this.#context;
    if (!(await settings.host.isGoingDown())) return false;
    await record.nextChange(settings.checkEveryMs);
    return true;
  }

  async #failOverdue(grant: string, own: HostRecord): Promise<void> {
    const reason = 'the host did not go down in time';
    this.#context.settings.onEvent(reason);
    const fault = await this.#faultAfterUndrain(own);
    if (this.#context.until.aborted) return;
    this.#context.retryPause.next((await orderOf(own.id, this.#context))?.at);
    const what = { grant, at: this.#context.store.clock.now(), reason, hasRebooted: false };
    await this.#step(own, (now) => failed(now, { ...what, isInService: fault === undefined }));
  }

  /** Returns the slot of a host that has not gone down. A host that is not back in service keeps it. */
  async #returnSlot(own: HostRecord, grant: string, reason: string): Promise<void> {
    const { settings, until, retryPause } = this.#context;
    settings.onEvent(`returning the slot: ${reason}`);
    const fault = await this.#faultAfterUndrain(own);
    if (until.aborted) return;
    const order = await orderOf(own.id, this.#context);
    const pauseMs = retryPause.next(order?.at);
    if (fault !== undefined) return this.#keepSlot(own, grant, `${reason}; then ${fault}`);
    const at = this.#timeAfter(order);
    settings.onEvent(`next try in ${pauseMs / 60_000} min`);
    const notBefore = at + pauseMs;
    await this.#step(own, (now) =>
      givenBack(now, { grant, at, reason, notBefore, isAsking: true }),
    );
  }

  /** Marks a host as failed that has not gone down, and is not back in service. */
  async #keepSlot(own: HostRecord, grant: string, reason: string): Promise<void> {
    const what = { grant, at: this.#context.store.clock.now(), reason, hasRebooted: false };
    await this.#step(own, (now) => failed(now, { ...what, isInService: false }));
  }

  /** Returns the time at which a slot is given back. An order that seemed newer would start the next attempt at once. */
  #timeAfter(order: Order | undefined): number {
    return Math.max(this.#context.store.clock.now(), (order?.at ?? 0) + 1);
  }

  /** Undrains the host. Returns why it is not back in service. */
  async #faultAfterUndrain(own: HostRecord): Promise<string | undefined> {
    const { settings, until } = this.#context;
    const undrained = await undrainWhenReady(own, this.#context);
    if (!undrained.isDone) return `undraining failed: ${undrained.why}`;
    const checked = await settings.host.check([], until);
    return checked.isGreen ? undefined : `a check failed: ${checked.why}`;
  }

  /**
   * Writes a step if the grant and the state are unchanged. Logs a step that is no longer permitted, without an error.
   */
  async #step(
    own: HostRecord,
    make: (now: HostRecord) => Step,
    conditions: Parameters<AgentContext['record']['change']>[1] = [],
  ): Promise<unknown> {
    try {
      return await this.#context.record.change(({ record: now }) => {
        if (now?.grant?.id !== own.grant?.id || now?.state !== own.state) return undefined;
        return make(now);
      }, conditions);
    } catch (error) {
      if (!(error instanceof InvalidError)) throw error;
      this.#context.settings.onEvent(error.message);
      // The coordinator is about to release the slot. Wait for its write.
      await this.#context.record.nextChange(this.#context.settings.checkEveryMs);
      return undefined;
    }
  }
}

function timeText(ms: number): string {
  return ms % 60_000 === 0 ? `${ms / 60_000} min` : `${ms / 1_000} s`;
}
