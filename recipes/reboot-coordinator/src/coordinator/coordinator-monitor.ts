import { type Client, LockstepError, pause } from '@lockstep/client';
import type { Circumstances } from '../policy/rules/decision-inputs.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import type { FleetView } from '../store/fleet-view.ts';
import { AlertRecorder } from './alert-recorder.ts';
import { readCoordination } from './coordinator-state.ts';

const checkEveryMs = 10_000;

/** Detects when no coordinator is elected, and records alerts in the history in its place. */
export class CoordinatorMonitor {
  readonly #client: Client;
  readonly #view: FleetView;
  #lacksCoordinator = false;

  constructor(client: Client, view: FleetView) {
    this.#client = client;
    this.#view = view;
  }

  get circumstances(): Circumstances {
    const { circumstances, memberFault } = this.#view;
    return { ...circumstances, memberFault, lacksCoordinator: this.#lacksCoordinator };
  }

  /** Runs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const client = this.#client;
    const clock = new FleetClock(client);
    let rows = new AlertRecorder(client);
    while (!signal.aborted) {
      await pause(client.clock, checkEveryMs, signal);
      const { fleet } = this.#view;
      if (fleet === undefined) continue;
      try {
        const { isRunning } = await readCoordination(
          { client, keys: fleet.keys, clock },
          { signal },
        );
        this.#lacksCoordinator = !isRunning;
        if (isRunning) rows = new AlertRecorder(client);
        else await rows.write(fleet, this.circumstances, signal);
      } catch (error) {
        // Ignore store errors, which this process's fleet view and elections already report.
        if (!signal.aborted && !(error instanceof LockstepError)) throw error;
      }
    }
  }
}
