import { type Client, Maintenance, type RequestSample } from '@lockstep/client';
import { failureText } from '../page/failure-text.ts';

/** The member adds a sample every five seconds. */
const intervalMs = 5_000;

/** The request rates of all members during the last ten minutes, which each member records. */
export class RequestRatesModel {
  readonly #maintenance: Maintenance;
  readonly #changed: () => void;
  #samples: readonly RequestSample[] = [];
  #fault: string | undefined;
  #nextAt = 0;

  constructor(client: Client, changed: () => void) {
    this.#maintenance = new Maintenance(client);
    this.#changed = changed;
  }

  /** The request rate samples, oldest first. */
  get samples(): readonly RequestSample[] {
    return this.#samples;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /** Reloads the samples, at most once per sampling interval. Never rejects. */
  async refresh(): Promise<void> {
    if (performance.now() < this.#nextAt) return;
    try {
      this.#samples = (await this.#maintenance.requestRates()).samples;
      this.#fault = undefined;
      this.#nextAt = performance.now() + intervalMs;
    } catch (error) {
      this.#fault = failureText(error, 'view request rates');
    }
    this.#changed();
  }
}
