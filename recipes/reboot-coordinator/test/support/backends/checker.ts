import { checkEveryMs } from './haproxy-model.ts';
import type { Line, Site, SiteHost } from './site.ts';

export const rules = {
  serving: 'a backend with several hosts keeps one of them serving',
  balancer: 'a load balancer that works stays up',
  finishes: 'every host gets its update without a command',
  ordinary: 'waiting for a backend is not a failure',
} as const;

/** An agent has reacted to an accident within this time. */
const noticedWithinMs = 15_000;

/** Checks the safety rules above. It sees the machines and the load balancers, but no record. */
export class Checker {
  readonly violations: string[] = [];
  /** The hosts that an operator has told to reboot. */
  readonly requested = new Set<SiteHost>();
  readonly #site: Site;
  /** The servers that were serving when their host began to drain. */
  readonly #left = new Map<SiteHost, readonly Line[]>();
  #accidentAt = Number.NEGATIVE_INFINITY;

  constructor(site: Site) {
    this.#site = site;
    site.onDrain = (host) => {
      const own = site.lines.filter((line) => line.host === host && this.#serves(line));
      this.#left.set(host, own);
    };
    site.onReboot = (host) => {
      this.#checkBackends(host, 'reboots');
      this.#checkBalancers(host);
    };
    const tick = (): void => {
      const before = site.lines.filter((line) => this.#serves(line));
      for (const model of site.balancers.values()) model.check();
      for (const { host } of before.filter((line) => !this.#serves(line)))
        if (host.service?.isServing === false) this.#checkBackends(host, 'drains');
      site.fleet.cluster.clock.after(checkEveryMs, tick);
    };
    tick();
  }

  noteAccident(): void {
    this.#accidentAt = this.#site.fleet.cluster.now;
  }

  breaks(rule: keyof typeof rules, how: string): void {
    this.violations.push(`${rules[rule]}: ${how}`);
  }

  get #isExcused(): boolean {
    return this.#site.fleet.cluster.now < this.#accidentAt + noticedWithinMs;
  }

  #serves(line: Line): boolean {
    const site = this.#site;
    return site.works(line.host) && [...site.balancers.values()].some((one) => one.isUsable(line));
  }

  #checkBackends(host: SiteHost, does: string): void {
    if (this.#isExcused) return;
    for (const own of this.#left.get(host) ?? []) {
      const all = this.#site.lines.filter(({ backend }) => backend === own.backend);
      const active = all.filter(({ isBackup }) => !isBackup);
      const hasSeveralActive = new Set(active.map((line) => line.host)).size > 1;
      const others = (hasSeveralActive ? active : all).filter((line) => line.host !== host);
      if (others.length > 0 && !others.some((line) => this.#serves(line)))
        this.breaks('serving', `${host.name} ${does} as the last server of ${own.backend}`);
    }
  }

  #checkBalancers(host: SiteHost): void {
    const { balancers } = this.#site;
    if (!balancers.has(host) || host.isBroken || this.requested.has(host) || this.#isExcused)
      return;
    const stays = (other: SiteHost): boolean => other.machine?.isUp !== false && !other.isBroken;
    if (![...balancers.keys()].some(stays)) this.breaks('balancer', `${host.name} reboots`);
  }
}
