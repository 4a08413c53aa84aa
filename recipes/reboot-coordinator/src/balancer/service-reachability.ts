/**
 * Checks that the service is still reachable at the addresses that worked before a drain.
 * `--serves` usually tests only loopback, so the health port would miss an update that leaves the
 * service listening only there.
 */
import { formatAddress } from '@lockstep/client/internal';
import type { CheckOutcome } from '../agent/check-outcome.ts';
import type { PersistentFlags } from './inferred-haproxy.ts';

export interface ReachabilityOptions {
  /** The port of the service. */
  readonly port: number;
  /** Returns the addresses of this host at which health checks have arrived. */
  readonly probed: () => Iterable<string>;
  /** Returns the addresses of this host. A reboot may change them. */
  readonly addresses: () => readonly string[];
  readonly accepts: (host: string, port: number) => Promise<boolean>;
  readonly notes: PersistentFlags;
}

export class Reachability {
  readonly #options: ReachabilityOptions;
  /**
   * The addresses that must be reachable. They are kept in memory too, in case the host has no
   * state directory.
   */
  readonly #recorded = new Set<string>();

  constructor(options: ReachabilityOptions) {
    this.#options = options;
  }

  /**
   * Records the addresses at which the service is reachable now. Call this before draining a host
   * that is serving.
   */
  async record(): Promise<void> {
    const { probed, accepts, port } = this.#options;
    const recordOne = async (host: string): Promise<void> => {
      if (await accepts(host, port)) await this.#setRequired(host, true);
    };
    await Promise.all([...probed()].map(recordOne));
  }

  /**
   * Clears the recorded addresses, so that the service can be moved later. Call this once the host
   * is back in rotation.
   */
  async forget(): Promise<void> {
    for (const host of this.#required()) await this.#setRequired(host, false);
  }

  async check(): Promise<CheckOutcome> {
    const { accepts, port } = this.#options;
    for (const host of this.#required()) {
      if (await accepts(host, port)) continue;
      const why = `the service no longer accepts connections at ${formatAddress({ host, port })}, where the load balancer reaches this host`;
      return { isHealthy: false, why };
    }
    return { isHealthy: true };
  }

  #required(): string[] {
    const { addresses, probed, notes } = this.#options;
    return [...new Set([...addresses(), ...probed()])].filter(
      (host) => this.#recorded.has(host) || notes.has(this.#flagOf(host)),
    );
  }

  #setRequired(host: string, isRequired: boolean): Promise<void> {
    if (isRequired) this.#recorded.add(host);
    else this.#recorded.delete(host);
    return this.#options.notes.keep(this.#flagOf(host), isRequired);
  }

  #flagOf(host: string): string {
    return `reachable-${host}-${this.#options.port}`;
  }
}
