import type { HostRecord } from '@lockstep/reboot-coordinator';
import { withCoordinator } from '@lockstep/reboot-coordinator/internal';
import type { Machine, TestFleet } from './fleet.ts';
import { textsOf } from './status-reader.ts';

/** A host whose agent has been connected, with passing checks, for this long is known to be up. */
const steadyMs = 90_000;
/** A host that nothing keeps from its reboot must get a slot within this time. */
const patienceMs = 300_000;
/** A clock that is wrong by less than this is right. */
const clockErrorMs = 30_000;

/**
 * Checks that a self-coordinating fleet makes progress even if some hosts' clocks are wrong. As
 * long as another host's agent has a correct clock, a host with free slots and an open window gets
 * a slot within a few minutes, or the status names a host with a wrong clock.
 */
export class ProgressMonitor {
  readonly #fleet: TestFleet;
  /** Since when nothing keeps a waiting host from its reboot. */
  #readySince = new Map<string, number>();

  constructor(fleet: TestFleet) {
    this.#fleet = fleet;
  }

  /**
   * To be called every few seconds.
   * @param isWhole whether all members of the store are connected.
   */
  async check(isWhole: boolean): Promise<void> {
    const { cluster, monitor } = this.#fleet;
    const { now } = cluster;
    const hosts = [...monitor.recorded.hosts.values()];
    const ready = isWhole && this.#hasRightClock ? hosts.filter((host) => this.#isReady(host)) : [];
    this.#readySince = new Map(ready.map(({ id }) => [id, this.#readySince.get(id) ?? now]));
    for (const [id, since] of this.#readySince) {
      const waitedMs = now - Math.max(since, monitor.grantedAt);
      if (waitedMs <= patienceMs) continue;
      this.#readySince.clear();
      const [named] = await this.namedClocks();
      if (named === undefined) throw new Error(await this.#standstill(id, waitedMs));
      monitor.reach('a wrong clock that the status names');
      return;
    }
  }

  get wrongClocks(): readonly Machine[] {
    return [...this.#fleet.machines.values()].filter(
      (machine) => this.#clockErrorOf(machine) !== 0,
    );
  }

  /** Returns the machines whose wrong clock the status names. */
  async namedClocks(): Promise<readonly Machine[]> {
    if (this.wrongClocks.length === 0) return [];
    const { client } = this.#fleet;
    const status = await this.#fleet.status();
    const texts = textsOf(await this.#fleet.run(withCoordinator(client, status)));
    return this.wrongClocks.filter(({ id }) =>
      texts.some((text) => /\bclock\b/.test(text) && new RegExp(`\\b${id}\\b`).test(text)),
    );
  }

  get #hasRightClock(): boolean {
    return [...this.#fleet.machines.values()].some(
      (machine) => isSteady(machine, this.#fleet) && this.#clockErrorOf(machine) === 0,
    );
  }

  #clockErrorOf({ clock }: Machine): number {
    const aheadMs = clock.wall() - this.#fleet.monitor.wallMs;
    return Math.abs(aheadMs) < clockErrorMs ? 0 : aheadMs;
  }

  /**
   * Returns whether the host is waiting for a slot, with no pause, window, limit or other host in
   * its way.
   */
  #isReady(host: HostRecord): boolean {
    const { recorded, wallMs } = this.#fleet.monitor;
    if (host.state !== 'waiting' || !this.#isUp(host)) return false;
    if (recorded.isStopped(host, wallMs) || !recorded.isOpen(host, wallMs)) return false;
    return recorded.limitsOf(host, wallMs).every(({ hosts, downMax, slowed }) => {
      const down = hosts.filter((other) => other.grant !== undefined || !this.#isUp(other));
      return down.length < Math.min(downMax, slowed?.downMax ?? downMax);
    });
  }

  #isUp({ id }: HostRecord): boolean {
    const machine = this.#fleet.machines.get(id);
    return machine !== undefined && isSteady(machine, this.#fleet);
  }

  async #standstill(id: string, waitedMs: number): Promise<string> {
    const coordinating = (await this.#fleet.coordinatingMachine())?.id;
    const clocks = this.wrongClocks.map(
      (machine) => `${machine.id} by ${this.#clockErrorOf(machine) / 1000} s`,
    );
    const wrong = clocks.length === 0 ? 'no clock is wrong' : `wrong clocks: ${clocks.join(', ')}`;
    return `${id} has waited for ${waitedMs / 1000} s, and nothing is in its way; ${coordinating} coordinates; ${wrong}`;
  }
}

function isSteady(machine: Machine, { cluster, twins }: TestFleet): boolean {
  const hasTwin = twins.some(({ id, isUp }) => isUp && id === machine.id);
  const isSteady = cluster.now - machine.changedAt >= steadyMs;
  return machine.isInService && machine.isConnected && isSteady && !hasTwin;
}
