import { type CallOptions, type Client, compare, op } from '@lockstep/client';
import { historyOf } from '@lockstep/client/internal';
import { FleetKeys } from '../policy/records/keys.ts';
import type { OperatorRequest } from '../policy/records/record-types.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { FleetStore } from '../store/fleet-store.ts';

const reason =
  'the store was restored or replaced, so recent slots, pauses, policy changes and blocked versions may be lost; check which hosts are down and reapply any policies, blocks, pauses and reboot requests';

/**
 * Pauses the fleet if the store has been restored or replaced. The records may then be missing the
 * slot of a host that is down, or a recent pause of a version.
 */
export class RestoreGuard {
  readonly #store: FleetStore;
  /** The store's cluster ID and history ID as JSON, as of the last completed check. */
  #checkedIdentity: string | undefined;

  constructor(store: FleetStore) {
    this.#store = store;
  }

  /**
   * Compares the store's identity with the recorded one, and pauses the fleet if they differ.
   * @returns the revision that the next decision must include, if there is a new one.
   */
  async check(call: CallOptions): Promise<number | undefined> {
    const { client, keys, clock } = this.#store;
    const { clusterId, historyId } = historyOf(client) ?? {};
    const identity = JSON.stringify({ clusterId, historyId });
    if (identity === this.#checkedIdentity) return undefined;
    const kv = await client.get(keys.store, call);
    const was = parseIdentity(kv?.wireValue);
    const differs = (one: unknown, other: unknown): boolean =>
      one !== undefined && other !== undefined && one !== other;
    const isReplaced = differs(was.clusterId, clusterId) || differs(was.historyId, historyId);
    // Keep the recorded identity if it matches, or if the history ID is still unknown, as it is
    // just after the store starts.
    if (!isReplaced && kv !== undefined && (kv.wireValue === identity || historyId === undefined)) {
      this.#checkedIdentity = identity;
      return kv.modRevision;
    }
    const pause: OperatorRequest = { by: 'coordinator', reason, at: clock.now() };
    const pauseOps = [
      op.put(keys.fleetPause, JSON.stringify(pause)),
      this.#store.historyRow({
        kind: 'stands still',
        ...pause,
        reason: `${reason}, then run: lockstep reboot resume --all`,
      }),
    ];
    const { succeeded, header } = await client.txn(
      {
        compare: [compare.modRevision(keys.store, '=', kv?.modRevision ?? 0)],
        success: [op.put(keys.store, identity), ...(isReplaced ? pauseOps : [])],
      },
      call,
    );
    if (!succeeded) return this.check(call);
    this.#checkedIdentity = identity;
    return header.revision;
  }
}

/**
 * Runs the check now, instead of when the next coordinator is elected. The client must be
 * connected.
 */
export async function pauseIfRestored(client: Client): Promise<void> {
  await new RestoreGuard(new FleetStore(client, new FleetKeys(), new FleetClock(client))).check({});
}

/** Parses the recorded store identity, treating an unreadable value as missing. */
function parseIdentity(value: unknown): {
  readonly clusterId?: unknown;
  readonly historyId?: unknown;
} {
  try {
    return { ...JSON.parse(String(value)) };
  } catch {
    return {};
  }
}
