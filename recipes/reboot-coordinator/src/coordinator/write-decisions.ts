import { type Compare, compare, op } from '@lockstep/client';
import type { Fleet } from '../policy/fleet/fleet.ts';
import type { FleetHost } from '../policy/fleet/fleet-host.ts';
import { isRun, type RegisteredHost } from '../policy/records/host-phases.ts';
import { backendNamesOf } from '../policy/rules/backends.ts';
import type { Granting } from '../policy/rules/decide-grants.ts';
import type { Circumstances } from '../policy/rules/decision-inputs.ts';
import { recheckAfterDrain, recheckDuringDrain } from '../policy/rules/recheck.ts';
import { grantSlot, markCanceled, markRechecked } from '../policy/steps/slot-transitions.ts';
import type { Step } from '../policy/steps/step.ts';
import type { FleetStore } from '../store/fleet-store.ts';
import { type ConditionCheck, Conditions } from './conditions.ts';
import { requestReruns } from './rerun-checks.ts';

export interface DecisionInput {
  readonly fleet: Fleet;
  readonly revision: number;
  readonly signal: AbortSignal;
}

/**
 * How long a recheck waits for hosts to rerun their health checks: enough for a run that has just
 * started, plus one more.
 */
const rerunTimeoutMs = 25_000;
/** How long a rerun of the health checks stays valid for a grant. */
const rerunValidMs = 60_000;

/**
 * Writes the two decisions about a reboot: the grant, and the recheck after the drain. Each takes
 * two coordinator steps. The first checks the conditions and asks the host's neighbors to rerun
 * their checks, and the second decides again with the results.
 *
 * The methods return the revision that the coordinator must have read before its next step.
 */
export class DecisionWriter {
  readonly #store: FleetStore;
  readonly #conditions: Conditions;
  /**
   * The hosts that are about to get a slot, by ID, with the time at which the hosts that share
   * their limits were asked to rerun their checks.
   */
  readonly #beforeGrant = new Map<string, { readonly at: number; readonly group: string }>();
  /** The start time and unmet conditions of each recheck in progress, by {@link drainIdOf}. */
  #afterDrain = new Map<string, { readonly at: number; readonly unmet: readonly string[] }>();

  constructor(store: FleetStore, checkConditions: ConditionCheck | undefined) {
    this.#store = store;
    this.#conditions = new Conditions(store, checkConditions);
  }

  /** When the next recheck must be decided, even if some hosts haven't responded. */
  get dueAt(): number {
    return Math.min(...[...this.#afterDrain.values()].map(({ at }) => at + rerunTimeoutMs));
  }

  /**
   * Writes the grants whose checks have been rerun, or else checks the conditions and requests the
   * reruns.
   * @returns the revision to wait for; undefined if there are no grants.
   */
  async grant(grants: readonly Granting[], seen: DecisionInput): Promise<number | undefined> {
    const { fleet, revision, signal } = seen;
    const { clock } = this.#store;
    // Forget the reruns once every host has responded and the results allow no grant.
    const isOver = grants.length === 0 && fleet.usage.count('asked') === 0;
    for (const [id, { at }] of this.#beforeGrant) {
      if (isOver || clock.now() > at + rerunValidMs) this.#beforeGrant.delete(id);
    }
    if (grants.length === 0) return undefined;
    const ready = grants.filter(({ host }) => this.#beforeGrant.has(host.record.id));
    if (ready.length > 0) return this.#writeGrants(ready, seen);
    const hosts = grants.map(({ host }) => host);
    const groups = rebootingGroups(hosts);
    const unmetAt =
      groups.size === 0 ? undefined : await this.#conditions.unmetAt(fleet, groups, { signal });
    if (unmetAt !== undefined) return unmetAt;
    const askedAt = await requestReruns(this.#store, fleet, hosts, { signal });
    if (askedAt === undefined) return revision + 1;
    for (const { record } of hosts) {
      this.#beforeGrant.set(record.id, { at: clock.now(), group: record.group });
    }
    return askedAt;
  }

  /** Takes the next step of a recheck. @returns undefined if there is nothing to do now. */
  async recheck(context: Circumstances, seen: DecisionInput): Promise<number | undefined> {
    const { fleet, revision, signal } = seen;
    const { holders } = fleet;
    for (const host of holders) {
      const recheck = recheckDuringDrain(fleet, host, context);
      if (recheck === undefined) continue;
      const make = (own: RegisteredHost): Step => markCanceled(own, recheck);
      const outcome = await this.#store.writeAsCoordinator(host, make, { signal });
      return outcome.isWritten ? outcome.revision : revision + 1;
    }
    const hosts = holders.filter(({ phase }) => phase.kind === 'drained');
    const drains = new Set(hosts.map(drainIdOf));
    this.#afterDrain = new Map([...this.#afterDrain].filter(([drain]) => drains.has(drain)));
    for (const host of hosts) {
      const round = this.#afterDrain.get(drainIdOf(host));
      if (round === undefined) continue;
      const isLate = context.now >= round.at + rerunTimeoutMs;
      const recheck = recheckAfterDrain(fleet, host, context, { unmet: round.unmet, isLate });
      if (recheck === undefined) continue;
      const options = { if: this.#noNewRestrictions(revision), signal };
      const outcome = await this.#store.writeAsCoordinator(
        host,
        (own) => markRechecked(own, recheck),
        options,
      );
      return outcome.isWritten ? outcome.revision : revision + 1;
    }
    const fresh = hosts.filter((host) => !this.#afterDrain.has(drainIdOf(host)));
    return fresh.length === 0 ? undefined : this.#startRecheck(fresh, seen);
  }

  async #startRecheck(hosts: readonly FleetHost[], seen: DecisionInput): Promise<number> {
    const { fleet, revision, signal } = seen;
    const groups = rebootingGroups(hosts);
    const unmet =
      groups.size === 0 ? undefined : await this.#conditions.unmetIn(fleet, groups, signal);
    const askedAt = await requestReruns(this.#store, fleet, hosts, { signal });
    if (askedAt === undefined) return revision + 1;
    const at = this.#store.clock.now();
    for (const host of hosts) {
      const own = isRun(host.phase) ? undefined : unmet?.get(host.record.group);
      this.#afterDrain.set(drainIdOf(host), { at, unmet: own ?? [] });
    }
    return askedAt;
  }

  async #writeGrants(grants: readonly Granting[], seen: DecisionInput): Promise<number> {
    const { client, keys, clock } = this.#store;
    const { guard } = seen.fleet;
    const at = clock.now();
    const pace = JSON.stringify({ grantedAt: at });
    const groups = new Set(grants.map(({ host }) => host.record.group));
    const reply = await client.txn(
      {
        compare: [
          compare.modRevision(keys.guard, '=', guard.revision),
          ...grants.map(({ host }) =>
            compare.modRevision(keys.host(host.record.id), '=', host.revision),
          ),
          ...this.#noNewRestrictions(seen.revision),
        ],
        success: [
          ...grants.flatMap(({ host, ...times }, index) => {
            const { record } = host;
            const id = String(guard.grants + index + 1);
            const needsRecheck = record.via === 'agent' || undefined;
            const slot = { id, at, ...times, needsRecheck, backends: backendNamesOf(host) };
            const step = grantSlot(host.decoded, slot);
            return this.#store.operations(step, { by: 'coordinator' });
          }),
          ...[...groups].map((group) => op.put(keys.pace(group), pace)),
          op.put(keys.fleetPace, pace),
          op.put(keys.guard, String(guard.grants + grants.length)),
        ],
      },
      { signal: seen.signal },
    );
    if (!reply.succeeded) return seen.revision + 1;
    for (const [id, { group }] of this.#beforeGrant) {
      if (groups.has(group)) this.#beforeGrant.delete(id);
    }
    return reply.header.revision;
  }

  /**
   * Requires that no policy, pause, failure or halt has been written since the decision.
   * Deletions are safe, because they only allow more.
   */
  #noNewRestrictions(revision: number): Compare[] {
    const { keys } = this.#store;
    const prefixes = [keys.groups, keys.pauses, keys.allFailures, keys.halts];
    return [...prefixes.map((prefix) => ({ prefix })), keys.fleet].map((range) =>
      compare.modRevision(range, '<', revision + 1),
    );
  }
}

/**
 * Returns an ID for a completed drain. It includes the time, because a restarted agent drains again
 * with the same slot.
 */
function drainIdOf({ phase }: FleetHost): string {
  return phase.kind === 'drained' ? `${phase.slot.id} ${phase.drain.at}` : '';
}

/** Returns the groups whose conditions must be checked. Conditions don't apply to runs. */
function rebootingGroups(hosts: readonly FleetHost[]): Set<string> {
  return new Set(hosts.filter(({ phase }) => !isRun(phase)).map(({ record }) => record.group));
}
