import { policy } from './first-steps.ts';
import { type Server, updateOf } from './server.ts';
import { Site } from './site.ts';

export const rules = {
  stops: 'an update that has shown itself bad reaches no further host until a person resumes it',
  goesOn: 'a good update is not stopped by a repair, a short red or a scale-in',
  corrected: 'after a corrected update, all working hosts end on it with no command',
  ordered: 'a host with trial boots follows an order',
  first: 'one host in the whole fleet tests a new kernel first',
  limit: 'never more hosts are down than the limit',
} as const;

/** An agent has seen within this time that its service is down. */
const knownAfterMs = 30_000;
const lookEveryMs = 5_000;

/**
 * Checks the rules above for groups with a limit of 1 that are their own canaries. It sees the
 * machines and what people do, but no record and no message.
 */
export class Checker extends Site {
  /** The updates that have shown themselves bad, and that nobody has resumed since. */
  readonly shown = new Set<string>();
  /** The hosts that an operator has ever paused, which lets another group take over their test. */
  readonly paused = new Set<string>();
  readonly #bootedAt = new Map<string, number>();
  readonly #outSince = new Map<Server, number>();

  override shows(update: string): void {
    this.shown.add(update);
  }

  override disrupts(server: Server, packages: readonly string[] | undefined): void {
    super.disrupts(server, packages);
    const { id, nextKernel, machine } = server;
    const kernels = nextKernel === machine.running ? [] : [nextKernel];
    for (const update of packages?.map(updateOf) ?? kernels) {
      if (this.shown.has(update))
        this.#breaks('stops', `${id} ${packages ? 'installs' : 'boots'} ${update}`);
    }
    if (packages === undefined) for (const kernel of kernels) this.#checkFirst(server, kernel);
    // The reboot of a host that is down anyway takes no further host down.
    if (!server.works || !server.isReachable) return;
    for (const other of this.servers.filter(
      (one) => one !== server && one.group === server.group && !one.serves,
    )) {
      const { now } = this.fleet.cluster;
      if (now - (this.#outSince.get(other) ?? now) >= knownAfterMs)
        this.#breaks('limit', `${id} goes down while ${other.id} is down`);
    }
  }

  #checkFirst({ id, group }: Server, kernel: string): void {
    const { now } = this.fleet.cluster;
    const bootedAt = this.#bootedAt.get(kernel) ?? now;
    this.#bootedAt.set(kernel, bootedAt);
    const first = this.servers.find(
      (one) =>
        one.group !== group &&
        !this.paused.has(one.id) &&
        (one.machine.running === kernel || one.isBooting(kernel)),
    );
    // Every host starts on v1.
    if (first !== undefined && kernel !== 'v1' && now < bootedAt + policy.canaryForMs)
      this.#breaks('first', `${id} boots ${kernel} while ${first.id} is testing it`);
  }

  /** Lets time pass until the condition holds, but at most `ms`. Returns whether it holds. */
  async watch(ms: number, isMet = (): boolean => false): Promise<boolean> {
    const { cluster } = this.fleet;
    for (const end = cluster.now + ms; !isMet();) {
      if (cluster.now >= end) return false;
      await this.fleet.pass(lookEveryMs);
      for (const server of this.servers) {
        if (server.serves) this.#outSince.delete(server);
        else if (!this.#outSince.has(server)) this.#outSince.set(server, cluster.now);
      }
    }
    return true;
  }

  async expectEverywhere(update: string, rule: 'goesOn' | 'corrected', ms: number): Promise<void> {
    const missing = (): string[] =>
      this.servers
        .filter(({ updates, serves }) => !serves || !updates.includes(update))
        .map(({ id }) => id);
    if (!(await this.watch(ms, () => missing().length === 0)))
      this.#breaks(rule, `${update} does not reach ${missing()}`);
  }

  async expectReboot({ id, machine }: Server, ms: number): Promise<void> {
    const { boots } = machine;
    if (!(await this.watch(ms, () => machine.boots > boots)))
      this.#breaks('ordered', `${id} does not reboot`);
  }

  #breaks(rule: keyof typeof rules, how: string): void {
    this.violate(`${rules[rule]}: ${how}`);
  }
}
