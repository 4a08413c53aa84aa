import { type CallOptions, type Client, compare, LockstepError, op, pause } from '@lockstep/client';
import {
  checkedValues,
  invalid,
  LinkedController,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { durationOption } from '../description/format-time.ts';
import { removalTimeOf } from '../policy/fleet/departed-hosts.ts';
import type { Fleet } from '../policy/fleet/fleet.ts';
import type { FleetHost } from '../policy/fleet/fleet-host.ts';
import { holdsSlot, slotOf } from '../policy/records/host-phases.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { policyDefaults } from '../policy/records/policy-settings.ts';
import { decide } from '../policy/rules/decide-grants.ts';
import type { Circumstances } from '../policy/rules/decision-inputs.ts';
import { type ExpiredSlot, expiredSlots } from '../policy/steps/slot-deadlines.ts';
import { ChangeSignal } from '../store/change-signal.ts';
import { retryErrorText } from '../store/errors.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { FleetFeed } from '../store/fleet-feed.ts';
import { FleetStore } from '../store/fleet-store.ts';
import { isMemberWaiting, MemberHealth, memberCheckMs } from '../store/member-health.ts';
import { trimHistory } from '../store/reboot-history.ts';
import { AlertRecorder } from './alert-recorder.ts';
import { CanaryDeadlineRecorder } from './canary-deadline-recorder.ts';
import { CanaryPassRecorder } from './canary-pass-recorder.ts';
import type { ConditionCheck } from './conditions.ts';
import { removeHost } from './remove-host.ts';
import { RestoreGuard } from './restore-guard.ts';
import { withdrawManualRequest } from './withdraw-manual-request.ts';
import { writeBlockOrHalt } from './write-blocks-and-halts.ts';
import { DecisionWriter } from './write-decisions.ts';

export interface CoordinatorOptions {
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  /** The maximum number of history entries. Older ones are deleted. Default 10,000. */
  readonly historyMax?: number | undefined;
  /**
   * Evaluates group and fleet conditions before each grant and after each drain. Create it with
   * `conditionCheck` from the `node` entry point. Without it, groups with conditions never get a
   * slot.
   */
  readonly checkConditions?: ConditionCheck | undefined;
  /** Called with the error message before each retry. */
  readonly onTrouble?: ((message: string, error?: unknown) => void) | undefined;
}

const optionRules: OptionRules<CoordinatorOptions> = {
  fleet: rule.text,
  historyMax: rule.wholeFrom(1),
  checkConditions: rule.function,
  onTrouble: rule.function,
};
const retryMs = 1_000;
const checkMsMax = 60_000;
const trimEveryRows = 100;
/**
 * The maximum interval between history trims. Counting our own rows isn't enough, because other
 * processes add rows too.
 */
const trimMsMax = 3_600_000;

/**
 * Grants slots by watching the fleet's records and writing the grants that {@link decide} returns.
 * Several coordinators can run concurrently, because a grant is written only if no other grant,
 * policy, pause, failure or halt has been written since the decision's revision.
 *
 * It cannot prevent a host from rebooting without a slot. `coordinate` adds an election, which lets
 * the fleet status show whether a coordinator is running.
 */
export class Coordinator {
  readonly #client: Client;
  readonly #store: FleetStore;
  readonly #feed: FleetFeed;
  readonly #clock: FleetClock;
  readonly #keys: FleetKeys;
  readonly #members: MemberHealth;
  readonly #alerts: AlertRecorder;
  readonly #restoreGuard: RestoreGuard;
  readonly #decisions: DecisionWriter;
  readonly #passes: CanaryPassRecorder;
  readonly #deadlines: CanaryDeadlineRecorder;
  readonly #historyMax: number;
  readonly #onTrouble: (message: string, error?: unknown) => void;
  /** The revision of the last write. The next decision waits until the feed includes it. */
  #writtenRevision = 0;
  #entriesSinceTrim = trimEveryRows;
  #trimmedAt = 0;
  readonly #changes = new ChangeSignal();
  #isRunning = false;

  /** @throws InvalidError when an option is invalid. */
  constructor(client: Client, given: CoordinatorOptions = {}) {
    const options = checkedValues('new Coordinator()', given, optionRules);
    const { fleet, historyMax = 10_000, onTrouble = () => {} } = options;
    this.#client = client;
    this.#keys = new FleetKeys(fleet);
    this.#clock = new FleetClock(client);
    this.#store = new FleetStore(client, this.#keys, this.#clock);
    this.#feed = new FleetFeed(client, this.#keys);
    this.#members = new MemberHealth(client);
    this.#alerts = new AlertRecorder(client);
    this.#restoreGuard = new RestoreGuard(this.#store);
    this.#decisions = new DecisionWriter(this.#store, options.checkConditions);
    this.#passes = new CanaryPassRecorder(this.#store);
    this.#deadlines = new CanaryDeadlineRecorder(this.#store);
    this.#historyMax = historyMax;
    this.#onTrouble = onTrouble;
  }

  get fleet(): Fleet {
    return this.#feed.fleet;
  }

  /**
   * The decision inputs that aren't in the fleet's records: the time, and any fault of the clock or
   * the store's members.
   */
  get circumstances(): Circumstances {
    return this.#clock.circumstances(this.#members.fault);
  }

  /**
   * Grants slots until the signal aborts. Reconnects after errors.
   * @throws InvalidError when it is already running; ClosedError when the client is closed.
   */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#isRunning) throw invalid('this coordinator is already running');
    this.#isRunning = true;
    const over = new LinkedController(signal);
    const until = over.signal;
    let failure: { readonly error: unknown } | undefined;
    const following = this.#feed
      .follow(
        () => this.#changes.notify(),
        until,
        (error) => this.#onTrouble(retryErrorText(error), error),
      )
      .catch((error: unknown) => {
        if (!until.aborted) failure = { error };
        over.abort(error);
      });
    const syncing = this.#clock.keep(until);
    try {
      while (!until.aborted) await this.#runStep(until);
    } finally {
      over.abort();
      await Promise.all([following, syncing]);
      this.#isRunning = false;
    }
    if (failure !== undefined) throw failure.error;
  }

  async #runStep(until: AbortSignal): Promise<void> {
    this.#changes.clear();
    try {
      const waitMs = await this.#step(until);
      await this.#changes.wait(this.#client.clock, waitMs, until);
    } catch (error) {
      if (until.aborted) return;
      if (!(error instanceof LockstepError)) throw error;
      this.#onTrouble(retryErrorText(error), error);
      await pause(this.#client.clock, retryMs, until);
    }
  }

  /**
   * Does the most urgent pending work, such as expiring slots, rechecking drained hosts or granting
   * slots.
   * @returns the time until the next step if no record changes, in milliseconds.
   */
  async #step(signal: AbortSignal): Promise<number> {
    const { fleet, revision } = this.#feed;
    if (revision === 0 || revision < this.#writtenRevision) return checkMsMax;
    if (this.#clock.fault !== undefined) await this.#clock.sync({ signal }).catch(() => {});
    if (!this.#clock.isKnown) return retryMs;
    const markedAt = await this.#restoreGuard.check({ signal });
    if (markedAt !== undefined) return this.#continueAt(markedAt);
    await this.#members.faultFor(fleet, signal);
    const checkMs = isMemberWaiting(fleet) ? memberCheckMs : checkMsMax;
    const { now } = this.circumstances;
    // Ignore deadlines while the clocks disagree: a wrong clock would make all hosts overdue and
    // halt every rollout.
    const due =
      this.#clock.fault === undefined ? expiredSlots(fleet, now) : { now: [], next: undefined };
    if (due.now.length > 0) {
      for (const one of due.now) await this.#expire(one, revision, signal);
      return 0;
    }
    const ends =
      this.#clock.fault === undefined ? await this.#removeExpired(fleet, now, signal) : [];
    const seen = { fleet, revision, signal };
    const blockedAt = await writeBlockOrHalt(this.#store, seen, { signal });
    if (blockedAt !== undefined) return this.#continueAt(blockedAt);
    const recheckedAt = await this.#decisions.recheck(this.circumstances, seen);
    if (recheckedAt !== undefined) return this.#continueAt(recheckedAt);
    const decision = decide(fleet, this.circumstances);
    // Record canary passes before granting slots, because a host with a slot no longer counts as
    // evidence for its last update.
    if (
      this.#clock.fault === undefined &&
      (decision.grants.length > 0 || now >= this.#passes.dueAt)
    ) {
      const granted = decision.grants.map(({ host }) => fleet.group(host.record.group));
      const recordedAt = await this.#passes.write(fleet, granted, now, { signal });
      if (recordedAt !== undefined) return this.#continueAt(recordedAt);
    }
    const grantedAt = await this.#decisions.grant(decision.grants, seen);
    if (grantedAt !== undefined) {
      this.#entriesSinceTrim += decision.grants.length;
      return this.#continueAt(grantedAt);
    }
    if (this.#clock.fault === undefined) {
      const trackedAt = await this.#deadlines.write(fleet, now, { signal });
      if (trackedAt !== undefined) return this.#continueAt(trackedAt);
    }
    this.#entriesSinceTrim += await this.#alerts.write(fleet, this.circumstances, signal);
    if (this.#entriesSinceTrim >= trimEveryRows || now - this.#trimmedAt >= trimMsMax) {
      this.#entriesSinceTrim = 0;
      this.#trimmedAt = now;
      await trimHistory(this.#client, this.#keys, this.#historyMax, { signal });
      await deleteOldFailures(this.#client, { keys: this.#keys, fleet, now }, { signal });
    }
    const next = Math.min(
      ...[due.next, decision.wakeAt, ...ends].map((at) => at ?? Infinity),
      this.#decisions.dueAt,
      this.#alerts.dueAt,
      this.#clock.fault === undefined
        ? Math.min(this.#passes.dueAt, this.#deadlines.dueAt)
        : Infinity,
      now + checkMs,
    );
    return Math.max(1, next - now);
  }

  /**
   * Removes expired pauses, expired operator requests and departed hosts. @returns when the next
   * ones are due.
   */
  async #removeExpired(
    fleet: Fleet,
    now: number,
    signal: AbortSignal,
  ): Promise<(number | undefined)[]> {
    return [
      await expirePausesAndRequests(this.#store, { fleet, now }, { signal }),
      await removeDepartedHosts(this.#store, { fleet, now }, { signal }),
    ];
  }

  async #expire({ host, step }: ExpiredSlot, seen: number, signal: AbortSignal): Promise<void> {
    const outcome = await this.#store.writeAsCoordinator(host, () => step, { signal });
    this.#entriesSinceTrim++;
    this.#setWrittenRevision(outcome.isWritten ? outcome.revision : seen + 1);
  }

  /**
   * Makes the next step run as soon as the feed has reached this revision.
   * @returns a delay of 0, for `#step` to return.
   */
  #continueAt(revision: number): number {
    this.#setWrittenRevision(revision);
    return 0;
  }

  #setWrittenRevision(revision: number): void {
    this.#writtenRevision = Math.max(this.#writtenRevision, revision);
  }
}

/** The maximum number of records to write per step, so that grants aren't held up. */
const writesMax = 50;

/**
 * Removes hosts that haven't returned since their agent was stopped permanently, or that have been
 * disconnected for their group's `decommissionAfterMs`. Never removes a host with a slot.
 * @returns when the next removal is due.
 */
async function removeDepartedHosts(
  store: FleetStore,
  { fleet, now }: { readonly fleet: Fleet; readonly now: number },
  call: CallOptions,
): Promise<number | undefined> {
  const departed = new Map<FleetHost, string>();
  const lostAtUpdates = new Map<FleetHost, number | undefined>();
  let next: number | undefined;
  const departAt = (at: number, host: FleetHost, reason: string): void => {
    if (at > now) next = Math.min(next ?? at, at);
    else departed.set(host, reason);
  };
  for (const host of fleet.left.values()) {
    const at = removalTimeOf(host, fleet.groups.get(host.record.group)?.policy);
    if (at !== undefined) departAt(at, host, 'its agent was stopped permanently');
  }
  for (const host of fleet.absent.values()) {
    const afterMs = fleet.groups.get(host.record.group)?.policy?.decommissionAfterMs;
    if (afterMs === undefined) continue;
    const { lostAt, via } = host.record;
    const isLost = via === 'agent' && host.alive === undefined;
    if (!isLost || holdsSlot(host.phase)) {
      // The time counts only while the host is disconnected and holds no slot.
      if (lostAt !== undefined) lostAtUpdates.set(host, undefined);
      continue;
    }
    if (lostAt === undefined) lostAtUpdates.set(host, now);
    departAt(
      (lostAt ?? now) + afterMs,
      host,
      `its agent was disconnected for ${durationOption(afterMs)}`,
    );
  }
  for (const [{ record, revision }, reason] of [...departed].slice(0, writesMax)) {
    await removeHost(store, { host: record.id, reason, by: 'coordinator', revision }, call);
  }
  for (const [lost, lostAt] of [...lostAtUpdates].slice(0, writesMax)) {
    await store.writeAsCoordinator(lost, (host) => ({ host: { ...host, lostAt } }), call);
  }
  return next;
}

/** Deletes expired pauses and manual reboot requests. @returns when the next one expires. */
async function expirePausesAndRequests(
  store: FleetStore,
  { fleet, now }: { readonly fleet: Fleet; readonly now: number },
  call: CallOptions,
): Promise<number | undefined> {
  let next: number | undefined;
  for (const [key, { until, revision }] of fleet.pauseEnds) {
    if (until > now) {
      next = Math.min(next ?? until, until);
      continue;
    }
    const { kind, ...scope } = { kind: '', ...store.keys.read(key) };
    // Keep the request while the host holds a slot, or the agent would think that it was canceled.
    if (
      kind === 'now' &&
      'host' in scope &&
      slotOf(fleet.hosts.get(scope.host)?.phase) !== undefined
    )
      continue;
    const row = {
      kind: 'resumed',
      at: now,
      by: 'coordinator',
      reason: kind === 'now' ? 'the reboot request expired' : 'the pause expired',
    } as const;
    await store.client.txn(
      {
        // An operator may have changed the record in the meantime.
        compare: [compare.modRevision(key, '=', revision)],
        success: [op.delete(key), store.historyRow({ ...row, ...scope })],
      },
      call,
    );
    if (kind === 'now' && 'host' in scope)
      await withdrawManualRequest(store, scope.host, { by: 'coordinator', ...call });
  }
  return next;
}

/**
 * The maximum number of failures to delete in one transaction, which is limited to 128 operations.
 */
const deletedMax = 100;

/**
 * Deletes expired failure records. Blocked versions and halted rollouts are stored separately, so
 * they stay in force.
 */
async function deleteOldFailures(
  client: Client,
  { keys, fleet, now }: { readonly keys: FleetKeys; readonly fleet: Fleet; readonly now: number },
  call: CallOptions,
): Promise<void> {
  const old = [...fleet.groups.values()].flatMap(({ name, failures }) =>
    [...failures]
      .filter(([, { at }]) => at < now - policyDefaults.failureAgeMs)
      .map(([slotId]) => keys.failure(name, slotId)),
  );
  if (old.length === 0) return;
  await client.txn({ success: old.slice(0, deletedMax).map((key) => op.delete(key)) }, call);
}
