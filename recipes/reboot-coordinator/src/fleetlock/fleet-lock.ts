import { type Client, compare, LockstepError, op, pause } from '@lockstep/client';
import { checkedOptions, type OptionRules, optionRule as rule } from '@lockstep/client/internal';
import { documentedWaitKind } from '../policy/documented/kinds.ts';
import { Fleet } from '../policy/fleet/fleet.ts';
import { ignoresWindows } from '../policy/fleet/fleet-host.ts';
import { PolicyError } from '../policy/policy-error.ts';
import { holdsSlot, type RegisteredHost, slotOf } from '../policy/records/host-phases.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import type { GroupPolicy } from '../policy/records/policy-settings.ts';
import { readGroup } from '../policy/records/stored-policies.ts';
import { closedWindow } from '../policy/rules/group-rules.ts';
import {
  markDisconnected,
  requestReboot,
  withdrawRequest,
} from '../policy/steps/reboot-requests.ts';
import { registerHost } from '../policy/steps/registration.ts';
import { markDone, markRebooting, returnSlot } from '../policy/steps/slot-transitions.ts';
import type { Step } from '../policy/steps/step.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { FleetStore, type StoredHost } from '../store/fleet-store.ts';
import { checkedGroup, checkedId } from '../store/validate-names.ts';

/** The response to a FleetLock request. Only status 200 permits the reboot. */
export interface FleetLockAnswer {
  readonly status: number;
  /** The `kind` of the response body, also a metric label; empty with status 200. */
  readonly kind: string;
  /** The `value` of the response body: an error message. */
  readonly value: string;
}

export interface FleetLockOptions {
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  /**
   * The time for which a request waits for a slot, at least 1 s. Only hosts with an open request
   * are granted slots. Default 10 s.
   */
  readonly holdMs?: number | undefined;
  /** Returns why a host has no slot, for the response with status 423. */
  readonly whyNot?:
    | ((id: string) => { readonly kind: string; readonly message: string } | undefined)
    | undefined;
}

export interface FleetLockCall {
  readonly id: string;
  readonly group: string;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  /**
   * Authorizes the client for a group. Returns the response that refuses the client, or undefined.
   */
  readonly admits?:
    | ((policy: GroupPolicy, group: string) => FleetLockAnswer | undefined)
    | undefined;
  /**
   * Set if only a token can authenticate this client. In a group without one, it can then release a
   * slot, but not add or move a host.
   */
  readonly needsToken?: boolean | undefined;
}

const permitted: FleetLockAnswer = { status: 200, kind: '', value: '' };
const holdMsMin = 1_000;
const optionRules: OptionRules<FleetLockOptions> = {
  fleet: rule.text,
  holdMs: rule.orText(rule.number(`${holdMsMin} or more`, (ms) => ms >= holdMsMin)),
  whyNot: rule.function,
};
const alertEveryMs = 60_000;
/** The maximum number of undeclared groups to record per minute, since clients choose the names. */
const alertsMax = 20;

/**
 * Implements the two requests of FleetLock v1 (coreos/zincati, "The FleetLock protocol") on the
 * records of a fleet. FleetLock hosts share the queue with hosts that run an agent, but are granted
 * a slot only while their request is open. The slots are granted by a coordinator.
 */
export class FleetLock {
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #clock: FleetClock;
  readonly #store: FleetStore;
  readonly #holdMs: number;
  readonly #whyNot: FleetLockOptions['whyNot'];
  /** The number of open requests by host ID. `isAsking` is cleared after the last one. */
  readonly #openRequests = new Map<string, number>();
  #alerts = { minute: 0, groups: new Set<string>() };

  /** @throws InvalidError when `holdMs` is less than 1 s. */
  constructor(client: Client, given: FleetLockOptions = {}) {
    const options = checkedOptions('new FleetLock()', given, optionRules);
    this.#client = client;
    this.#keys = new FleetKeys(options.fleet);
    this.#clock = new FleetClock(client);
    this.#store = new FleetStore(client, this.#keys, this.#clock);
    this.#holdMs = options.holdMs ?? 10_000;
    this.#whyNot = options.whyNot;
  }

  /** Synchronizes the clock with the store's members until the signal aborts. Never rejects. */
  keepTime(signal: AbortSignal): Promise<void> {
    return this.#clock.keep(signal);
  }

  /**
   * RecursiveLock: responds with 200 when the host holds a slot, or with 423 if none was granted
   * within `holdMs`.
   */
  preReboot(call: FleetLockCall): Promise<FleetLockAnswer> {
    return this.#answer(call, () => this.#lock(call));
  }

  /**
   * UnlockIfHeld: releases the slot of the host, if any, and responds with 200. Refuses to release
   * a slot of another group, because the request may come from another host with the same ID.
   */
  steadyState(call: FleetLockCall): Promise<FleetLockAnswer> {
    return this.#answer(call, ({ tokenSha256 }) =>
      this.#unlock(call, call.needsToken === true && tokenSha256 === undefined),
    );
  }

  async #answer(
    { id, group, admits }: FleetLockCall,
    run: (policy: GroupPolicy) => Promise<FleetLockAnswer>,
  ): Promise<FleetLockAnswer> {
    try {
      const wrong =
        rejectBadName('bad_id', () => checkedId(id)) ??
        rejectBadName('bad_group', () => checkedGroup(group));
      if (wrong !== undefined) return wrong;
      const kv = await this.#client.get(this.#keys.group(group));
      if (kv === undefined) {
        const value = `group ${JSON.stringify(group)} is not declared; to declare it, run: lockstep reboot groups set ${group} --limit 1`;
        await this.#alertUnknownGroup(id, group);
        return { status: 400, kind: 'unknown_group', value };
      }
      const policy = readGroup(kv.value);
      return admits?.(policy, group) ?? (await run(policy));
    } catch (error) {
      if (error instanceof PolicyError) return unreadableAnswer(error);
      if (!(error instanceof LockstepError)) throw error;
      if (error.code === 'invalid_params') return unreadableAnswer(error);
      return { status: 503, kind: 'store_unavailable', value: error.message };
    }
  }

  async #lock(call: FleetLockCall): Promise<FleetLockAnswer> {
    const { id } = call;
    const updates = this.#client.watch({
      key: this.#keys.host(id),
      initial: true,
      onCompaction: 'relist',
    });
    this.#openRequests.set(id, (this.#openRequests.get(id) ?? 0) + 1);
    let isAsking = true;
    const close = (): boolean => {
      if (!isAsking) return false;
      isAsking = false;
      const others = (this.#openRequests.get(id) ?? 1) - 1;
      if (others === 0) this.#openRequests.delete(id);
      else this.#openRequests.set(id, others);
      return others === 0;
    };
    try {
      return await this.#waitForSlot(call, updates.batches(), close);
    } finally {
      close();
      updates.close();
    }
  }

  /**
   * Queues the host and waits up to `holdMs` for a slot.
   * @param close closes this request; returns true if it was the host's last open request.
   */
  async #waitForSlot(
    call: FleetLockCall,
    updates: AsyncIterator<unknown>,
    close: () => boolean,
  ): Promise<FleetLockAnswer> {
    const { id, group, signal } = call;
    const { clock } = this.#client;
    const until = clock.now() + this.#holdMs;
    let update = updates.next();
    let refusal: FleetLockAnswer | undefined;
    let isLast = false;
    let hasRequested = false;
    update.catch(() => {});
    for (;;) {
      const stored = await this.#store.read(id);
      const { host } = stored;
      if (host?.via === 'agent') return hostHasAgent(id);
      const refused = await this.#refusalFor(host, call);
      if (refused !== undefined) return refused;
      if (host !== undefined && holdsSlot(host.phase)) {
        if (host.group !== group) {
          const next = `before requesting a slot in ${group}, send steady-state for ${host.group}`;
          return heldInOtherGroup(host, next);
        }
        if (host.phase.kind !== 'granted') return this.#answerHolder(host);
      }
      const leftMs = until - clock.now();
      if (signal.aborted || leftMs <= 0) {
        // Use a slot that was granted at the last moment; otherwise it would stay unused.
        if (!signal.aborted && (await this.#takeSlot(stored)) === 'taken') return permitted;
        // Get the reason before clearing `isAsking`, which would otherwise be reported as the
        // reason.
        refusal ??= signal.aborted ? clientGone : this.#noSlot(id);
        isLast ||= close();
        if (!isLast || (await this.#disconnect(stored))) return refusal;
        continue;
      }
      const taken = await this.#takeSlot(stored);
      if (taken === 'taken') return permitted;
      if (taken === 'changed') continue;
      // Another request reported steady state in the meantime, or an operator decommissioned the
      // host.
      if (hasRequested && slotOf(host?.phase) === undefined && host?.phase.kind !== 'waiting')
        return superseded;
      const step = this.#requestStep(stored, call);
      if (step !== undefined) {
        const outcome = await this.#store.write(stored, step, { by: 'fleetlock' });
        hasRequested ||= outcome.isWritten;
        continue;
      }
      const over = new AbortController();
      const stop = (): void => over.abort();
      signal.addEventListener('abort', stop, { once: true });
      let isUpdated = false;
      const onUpdate = (): void => {
        isUpdated = true;
        stop();
      };
      await Promise.race([update.then(onUpdate, onUpdate), pause(clock, leftMs, over.signal)]);
      if (isUpdated) {
        update = updates.next();
        update.catch(() => {});
      }
      over.abort();
      signal.removeEventListener('abort', stop);
    }
  }

  /**
   * Responds to a host that already has a slot. It hasn't rebooted yet, so a pause still holds it
   * back, but it keeps the slot.
   */
  async #answerHolder({ id, group, phase }: RegisteredHost): Promise<FleetLockAnswer> {
    const notPaused = this.#keys.pausesAndHalt(group, id).map((key) => compare.missing(key));
    const { succeeded } = await this.#client.txn({ compare: notPaused });
    if (!succeeded) return pausedWithSlot;
    // Apply the maintenance windows again only once the host is overdue. Zincati waits just a few
    // minutes for logged-in users, but retries a failed reboot forever.
    return phase.kind === 'overdue' ? this.#answerByWindows(id, group) : permitted;
  }

  async #answerByWindows(id: string, group: string): Promise<FleetLockAnswer> {
    const keys = this.#keys;
    const fleet = new Fleet(keys);
    for (const key of [keys.fleet, keys.group(group), keys.host(id), keys.now(id)]) {
      const kv = await this.#client.get(key);
      if (kv !== undefined) fleet.apply(key, kv.value, kv.modRevision);
    }
    const now = this.#clock.now();
    const reason = closedWindow({ fleet, group: fleet.group(group), now });
    const manualReboot = fleet.hosts.get(id)?.manualReboot;
    if (reason === undefined || ignoresWindows({ manualReboot }, now)) return permitted;
    return {
      status: 423,
      kind: `failed_lock_${documentedWaitKind(reason.kind)}`,
      value: reason.message,
    };
  }

  #requestStep({ host }: StoredHost, { id, group }: FleetLockCall): Step | undefined {
    if (slotOf(host?.phase) !== undefined) return undefined;
    const at = this.#clock.now();
    const known = registerHost(host, { id, group, via: 'fleetlock' }, at).host;
    const asking = requestReboot(known, { reason: 'asked by FleetLock', origin: 'source' }, at);
    if (asking !== undefined) return { ...asking, host: { ...asking.host, seenAt: at } };
    return host?.group === group ? undefined : { host: known };
  }

  /**
   * Records that no client is connected. The host keeps its place in the queue. A slot that was
   * granted but not yet reported to a client is returned.
   * @returns false if the record has changed in the meantime.
   */
  async #disconnect(stored: StoredHost): Promise<boolean> {
    const { host } = stored;
    if (host === undefined) return true;
    const at = this.#clock.now();
    const reason = 'the client disconnected before it received the response';
    const slot = slotOf(host.phase);
    const step =
      slot === undefined
        ? markDisconnected(host)
        : returnSlot(host, { slotId: slot.id, at, reason, notBefore: at, isAsking: false });
    if (step === undefined) return true;
    return (await this.#store.write(stored, step, { by: 'fleetlock' })).isWritten;
  }

  /** Marks a host with a grant as rebooting, before the response permits the reboot. */
  async #takeSlot(stored: StoredHost): Promise<'taken' | 'changed' | 'none'> {
    const { host } = stored;
    if (host?.phase.kind !== 'granted') return 'none';
    const at = this.#clock.now();
    // The grant has expired: the coordinator will release it, and the request keeps waiting.
    if (at > host.phase.slot.startBy) return 'none';
    const step = markRebooting(host, host.phase.slot.id, at);
    const pausesAndHalt = this.#keys
      .pausesAndHalt(host.group, host.id)
      .map((key) => compare.missing(key));
    const outcome = await this.#store.write(stored, step, { by: 'fleetlock', if: pausesAndHalt });
    if (outcome.isWritten) return 'taken';
    // If the host, group or fleet was paused since the grant, the slot is returned when the request
    // ends.
    return outcome.isConditionFalse ? 'none' : 'changed';
  }

  /**
   * Releases the slot that the host held when the request arrived, but not one that is granted
   * later. Withdraws the request of a waiting host.
   */
  async #unlock(call: FleetLockCall, releasesOnly: boolean): Promise<FleetLockAnswer> {
    const { id, group, signal } = call;
    let held: string | undefined;
    for (let isFirst = true; ; isFirst = false) {
      const stored = await this.#store.read(id);
      const { host } = stored;
      if (host?.via === 'agent') return hostHasAgent(id);
      const refused = await this.#refusalFor(host, call);
      if (refused !== undefined) return refused;
      if (isFirst) held = slotOf(host?.phase)?.id;
      // Release nothing once the client has disconnected, because it may have sent further requests
      // and hold another slot by now.
      if (signal.aborted) return clientGone;
      if (host !== undefined && holdsSlot(host.phase) && host.group !== group) {
        const next = `send steady-state for ${host.group}, or run: lockstep reboot release ${id} --reason WHY`;
        return heldInOtherGroup(host, next);
      }
      if (releasesOnly && host?.group !== group) return permitted;
      const step = this.#steadyStep(host, held, { id, group });
      if (step === undefined) return permitted;
      await this.#store.write(stored, step, { by: 'fleetlock' });
    }
  }

  /**
   * Authorizes the client for the recorded group of the host, too: a client of one group must not
   * move hosts of another.
   */
  async #refusalFor(
    host: RegisteredHost | undefined,
    { group, admits }: FleetLockCall,
  ): Promise<FleetLockAnswer | undefined> {
    if (host === undefined || host.group === group || admits === undefined) return undefined;
    const kv = await this.#client.get(this.#keys.group(host.group));
    return kv === undefined ? undefined : admits(readGroup(kv.value), host.group);
  }

  #steadyStep(
    host: RegisteredHost | undefined,
    held: string | undefined,
    { id, group }: Pick<FleetLockCall, 'id' | 'group'>,
  ): Step | undefined {
    const at = this.#clock.now();
    const facts = { id, group, via: 'fleetlock' } as const;
    if (host === undefined) return registerHost(undefined, facts, at);
    const slot = slotOf(host.phase);
    if (slot === undefined) {
      // A host without a slot moves to the requested group.
      if (host.group !== group) return registerHost(host, facts, at);
      return withdrawIfWaiting(host, at);
    }
    if (slot.id !== held) return undefined;
    if (host.phase.kind !== 'granted') return markDone(host, slot.id, at);
    const reason = 'the host reported steady state';
    return returnSlot(host, { slotId: slot.id, at, reason, notBefore: at, isAsking: false });
  }

  #noSlot(id: string): FleetLockAnswer {
    const why = this.#whyNot?.(id);
    const kind = `failed_lock_${why === undefined || why.kind === 'full' ? 'semaphore_full' : documentedWaitKind(why.kind)}`;
    return { status: 423, kind, value: why?.message ?? 'no slot is free' };
  }

  /**
   * Records a request for an undeclared group, since the host will never reboot. Writes at most one
   * row per group and minute, and limits the number of groups, so that such requests do not fill
   * the history.
   */
  async #alertUnknownGroup(host: string, group: string): Promise<void> {
    const at = this.#clock.now();
    const minute = Math.floor(at / alertEveryMs) * alertEveryMs;
    if (this.#alerts.minute !== minute) this.#alerts = { minute, groups: new Set() };
    const { groups } = this.#alerts;
    if (groups.has(group) || groups.size >= alertsMax) return;
    const key = `${this.#keys.history}${String(minute).padStart(15, '0')}-unknown-${encodeURIComponent(group)}`;
    const reason = 'the host requested a slot in an undeclared group via FleetLock';
    const entry = JSON.stringify({
      kind: 'unknown group',
      at,
      by: 'fleetlock',
      host,
      group,
      reason,
    });
    await this.#client.txn({ compare: [compare.missing(key)], success: [op.put(key, entry)] });
    groups.add(group);
  }
}

const pausedWithSlot: FleetLockAnswer = {
  status: 423,
  kind: 'failed_lock_paused',
  value:
    'the host keeps its slot, but its reboot is paused or blocked; see "lockstep reboot status"',
};

const superseded: FleetLockAnswer = {
  status: 409,
  kind: 'superseded',
  value: 'this request was superseded by a later steady-state request',
};

const clientGone: FleetLockAnswer = {
  status: 499,
  kind: 'client_gone',
  value: 'the client disconnected',
};

function withdrawIfWaiting(host: RegisteredHost, at: number): Step | undefined {
  return host.phase.kind === 'waiting' ? withdrawRequest(host, at) : undefined;
}

function rejectBadName(kind: string, check: () => string): FleetLockAnswer | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return { status: 400, kind, value: error.message };
  }
}

/** Denies the reboot because a record is invalid. */
function unreadableAnswer({ message }: Error): FleetLockAnswer {
  return { status: 503, kind: 'record_unreadable', value: message };
}

function hostHasAgent(id: string): FleetLockAnswer {
  const value = `${id} runs a reboot agent; use either the agent or FleetLock`;
  return { status: 409, kind: 'host_has_agent', value };
}

function heldInOtherGroup({ id, group }: RegisteredHost, next: string): FleetLockAnswer {
  const value = `${id} holds a slot in group ${group}; ${next}`;
  return { status: 409, kind: 'held_in_other_group', value };
}
