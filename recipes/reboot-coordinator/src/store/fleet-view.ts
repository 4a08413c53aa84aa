import { type Client, pause } from '@lockstep/client';
import type { Fleet } from '../policy/fleet/fleet.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { whyNot } from '../policy/rules/decide-grants.ts';
import type { Circumstances } from '../policy/rules/decision-inputs.ts';
import type { WaitReason } from '../policy/rules/wait-reason.ts';
import { retryErrorText } from './errors.ts';
import { FleetClock } from './fleet-clock.ts';
import { FleetFeed } from './fleet-feed.ts';
import { MemberHealth } from './member-health.ts';

export interface FleetViewOptions {
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  /** Called with the message of an error before a retry. */
  readonly onTrouble?: ((message: string) => void) | undefined;
}

const contactEveryMs = 5_000;

/** Follows the records of a fleet for metrics and FleetLock responses. Read-only. */
export class FleetView {
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #feed: FleetFeed;
  readonly #clock: FleetClock;
  readonly #onTrouble: (message: string) => void;
  readonly #members: MemberHealth;
  readonly #firstRead = Promise.withResolvers<void>();
  #contactAt: number | undefined;

  constructor(client: Client, { fleet, onTrouble = () => {} }: FleetViewOptions = {}) {
    this.#onTrouble = onTrouble;
    this.#client = client;
    this.#keys = new FleetKeys(fleet);
    this.#feed = new FleetFeed(client, this.#keys);
    this.#clock = new FleetClock(client);
    this.#members = new MemberHealth(client);
  }

  /** The fleet's current state; undefined while its records are being read. */
  get fleet(): Fleet | undefined {
    return this.#feed.revision === 0 ? undefined : this.#feed.fleet;
  }

  /** Resolves once the records have been read, or {@link run} has ended. */
  get firstRead(): Promise<void> {
    return this.#firstRead.promise;
  }

  /**
   * The inputs of `whyNot` besides the records. Does not include the health of the store's members.
   */
  get circumstances(): Circumstances {
    return this.#clock.circumstances();
  }

  /**
   * Why no host with a member of the store may go down. Only up to date while such a host waits.
   */
  get memberFault(): string | undefined {
    return this.#members.fault;
  }

  /**
   * Milliseconds since the store last responded with a quorum; undefined before the first response.
   */
  get contactAgeMs(): number | undefined {
    return this.#contactAt === undefined ? undefined : this.#client.clock.now() - this.#contactAt;
  }

  /** Returns all of a host's wait reasons, its own first; undefined unless it is waiting. */
  whyNot(id: string): readonly WaitReason[] | undefined {
    const { fleet } = this;
    const host = fleet?.hosts.get(id);
    if (fleet === undefined || host?.phase.kind !== 'waiting') return undefined;
    return whyNot(fleet, id, this.circumstances);
  }

  /**
   * Runs until the signal aborts.
   * @throws ClosedError when the client is closed; never the signal's reason.
   */
  async run(signal: AbortSignal): Promise<void> {
    const polling = this.#pollStore(signal);
    const syncing = this.#clock.keep(signal);
    try {
      await this.#feed.follow(
        () => {
          this.#recordContact();
          this.#firstRead.resolve();
        },
        signal,
        (error) => this.#onTrouble(retryErrorText(error)),
      );
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.#firstRead.resolve();
    }
    await Promise.all([polling, syncing]);
  }

  async #pollStore(signal: AbortSignal): Promise<void> {
    const { clock } = this.#client;
    while (!signal.aborted) {
      const startedAt = clock.now();
      await this.#client.get(this.#keys.guard, { signal }).then(
        () => this.#recordContact(startedAt),
        () => {}, // `contactAgeMs` reveals the outage.
      );
      // Rejects only if the signal has aborted.
      await this.#members.faultFor(this.#feed.fleet, signal).catch(() => {});
      await pause(clock, contactEveryMs, signal);
    }
  }

  #recordContact(at: number = this.#client.clock.now()): void {
    this.#contactAt = Math.max(this.#contactAt ?? 0, at);
  }
}
