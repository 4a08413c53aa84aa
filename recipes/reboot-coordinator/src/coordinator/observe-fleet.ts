import { pause } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal';
import { type FleetStatus, statusOf } from '../policy/diagnosis/status.ts';
import { ChangeSignal } from '../store/change-signal.ts';
import { FleetFeed } from '../store/fleet-feed.ts';
import type { FleetStore } from '../store/fleet-store.ts';
import { MemberHealth, memberCheckMs } from '../store/member-health.ts';
import { type CoordinatorState, readCoordination } from './coordinator-state.ts';

export interface ObserveOptions {
  readonly signal: AbortSignal;
  /** The minimum interval between status updates. Default 500. */
  readonly atLeastMs?: number | undefined;
  /**
   * The maximum interval between status updates, since the status can change without a write, such
   * as when a window opens. Default 2,000.
   */
  readonly atMostMs?: number | undefined;
}

/**
 * Yields the status of a fleet after each change of its records, and at least every `atMostMs`.
 * @throws the error that closed the watch; the signal's reason.
 */
export async function* observeFleet<Status>(
  store: FleetStore,
  options: ObserveOptions,
  convert: (status: FleetStatus) => Status,
): AsyncGenerator<Status, never> {
  const { client, keys, clock } = store;
  const { atLeastMs = 500, atMostMs = 2_000 } = options;
  const over = new LinkedController(options.signal);
  const { signal } = over;
  const feed = new FleetFeed(client, keys);
  const changes = new ChangeSignal();
  let failure: { readonly error: unknown } | undefined;
  const following = feed
    .follow(() => changes.notify(), signal)
    .catch((error: unknown) => {
      failure = { error };
      changes.notify();
    });
  const syncing = clock.keep(signal);
  const members = new MemberHealth(client);
  let coordination: CoordinatorState = { isRunning: true, warnings: [] };
  try {
    for (;;) {
      options.signal.throwIfAborted();
      const ms = feed.revision === 0 ? memberCheckMs : Math.max(atMostMs - atLeastMs, 1);
      await changes.wait(client.clock, ms, options.signal);
      options.signal.throwIfAborted();
      if (failure !== undefined) throw failure.error;
      changes.clear();
      if (feed.revision === 0) continue;
      const memberFault = await members.faultFor(feed.fleet, signal);
      coordination = await readCoordination(store, { signal }).catch(() => coordination);
      const { warnings, clockFault } = coordination;
      const context = { now: clock.now(), clockFault, memberFault };
      yield convert({ ...statusOf(feed.fleet, context), warnings });
      await pause(client.clock, atLeastMs, signal);
    }
  } finally {
    over.abort();
    await Promise.all([following, syncing]);
  }
}
