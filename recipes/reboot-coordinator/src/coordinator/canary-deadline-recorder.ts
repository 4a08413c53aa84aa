import type { CallOptions } from '@lockstep/client';
import { trackDeadline } from '../policy/canary/canary-deadline.ts';
import type { Fleet } from '../policy/fleet/fleet.ts';
import type { FleetStore } from '../store/fleet-store.ts';

/** The minimum interval between scans. Each one visits all hosts. */
const checkEveryMs = 10_000;
/** The maximum number of records to write per scan, so that grants aren't held up. */
const writesMax = 50;

/** Keeps the deadlines of canary periods up to date in the hosts' records. */
export class CanaryDeadlineRecorder {
  readonly #store: FleetStore;
  #checkedAt = 0;
  /** When {@link write} must be called again if no record changes. */
  dueAt = Number.POSITIVE_INFINITY;

  constructor(store: FleetStore) {
    this.#store = store;
  }

  /** @returns the revision of the last write, if any. */
  async write(fleet: Fleet, now: number, call: CallOptions): Promise<number | undefined> {
    this.dueAt = this.#checkedAt + checkEveryMs;
    if (now < this.dueAt && now >= this.#checkedAt) return undefined;
    this.#checkedAt = now;
    this.dueAt = Number.POSITIVE_INFINITY;
    const due = [...fleet.hosts.values()].flatMap((host) => {
      const step = trackDeadline(fleet, host, now);
      return step === undefined ? [] : { host, step };
    });
    let revision: number | undefined;
    // A write fails if the agent has just changed the record, which triggers another scan.
    for (const { host, step } of due.slice(0, writesMax)) {
      const outcome = await this.#store.writeAsCoordinator(host, () => step, call);
      if (outcome.isWritten) revision = outcome.revision;
    }
    return revision;
  }
}
