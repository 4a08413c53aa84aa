import { type CallOptions, op } from '@lockstep/client';
import { passesOf } from '../policy/canary/canary-passes.ts';
import type { Fleet } from '../policy/fleet/fleet.ts';
import type { FleetGroup } from '../policy/fleet/fleet-group.ts';
import type { FleetStore } from '../store/fleet-store.ts';

/**
 * The maximum interval between scans for canary passes, which bounds how late one is recorded if
 * hosts change in between.
 */
const checkEveryMs = 60_000;

/** Records the canary passes that are due, and deletes those that a failure contradicts. */
export class CanaryPassRecorder {
  /** When to call {@link write} next, unless a slot is about to be granted. */
  dueAt = 0;
  readonly #store: FleetStore;

  constructor(store: FleetStore) {
    this.#store = store;
  }

  /**
   * Updates the records of canary passes: of all groups if that is due, and otherwise only of those
   * that are about to get a slot.
   * @returns the revision of the last write; undefined if all records were up to date.
   */
  async write(
    fleet: Fleet,
    granted: readonly FleetGroup[],
    now: number,
    call: CallOptions,
  ): Promise<number | undefined> {
    const { client, keys } = this.#store;
    const isDue = now >= this.dueAt;
    const found = [...(isDue ? fleet.groups.values() : new Set(granted))].map((group) => ({
      key: keys.passes(group.name),
      ...passesOf(group, fleet.survey(now).periodsOf(group.name), now),
    }));
    let revision: number | undefined;
    for (const { key, toRecord: passes } of found) {
      if (passes === undefined) continue;
      const reply = await client.txn({ success: [op.put(key, JSON.stringify({ passes }))] }, call);
      revision = reply.header.revision;
    }
    this.dueAt = Math.min(
      isDue ? now + checkEveryMs : this.dueAt,
      ...found.map(({ nextAt }) => nextAt),
    );
    return revision;
  }
}
