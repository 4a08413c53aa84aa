import type { HistoryEntry } from '@lockstep/reboot-coordinator';
import { notifiedKinds } from '../../../src/policy/alerts/history-kinds.ts';
import type { TestFleet } from '../fleet.ts';
import type { Drain, Service, Tier, Witness } from './service.ts';

export const rules = [
  'a serving host went while the limit was used up',
  'a host went during a backup, a blackout or a pause',
  'a host got requests while its service was starting',
  'a group stood still, and nobody was told',
  'a detector was broken, and nobody was told',
  'the fleet was not patched after all faults had ended',
] as const;
export type Rule = (typeof rules)[number];

/** Nobody can know of what went wrong within this time before a reboot command. */
const unknowableMs = 3_000;
/**
 * An operator must be notified within this time, which is longer than a host may take to come back.
 */
const notifyMsMax = 20 * 60_000;
/** The time between two calls of `checkMessages`. */
const lookMs = 60_000;
const routineKinds: readonly string[] = ['granted', 'done', 'unplanned reboot'];

/**
 * Checks reboots against the application's behavior and the operator's notifications. Reads no host
 * records.
 */
export class Checker implements Witness {
  /** The first violation of each rule. */
  readonly violations = new Map<Rule, string>();
  readonly #fleet: TestFleet;
  /** The last reboot command, by host and by group. */
  readonly #rebootedAt = new Map<Service | Tier, number>();
  readonly #stillSince = new Map<Tier, number>();
  readonly #blindSince = new Map<Service, number>();
  /** A message about a broken detector also holds after the host was away. */
  readonly #brokeAt = new Map<Service | Tier, number>();

  constructor(fleet: TestFleet) {
    this.#fleet = fleet;
  }

  violate(rule: Rule, how: string): void {
    const seconds = Math.round(this.#fleet.cluster.now / 1000);
    if (!this.violations.has(rule)) this.violations.set(rule, `${rule}: at ${seconds} s, ${how}`);
  }

  rebootCommand(service: Service): void {
    const { tier, machine, drain } = service;
    const { cluster, monitor } = this.#fleet;
    for (const subject of [service, tier]) this.#rebootedAt.set(subject, cluster.now);
    this.#stillSince.delete(tier);
    monitor.reach('a reboot');
    if (drain === undefined) throw new Error(`${machine.id} reboots without a drain`);
    const isKnown = (since: number | undefined): boolean =>
      cluster.now - (since ?? cluster.now) > unknowableMs;
    const isBackup = tier.setup.conditions.includes('idle') && isKnown(tier.backupSince);
    // What goes wrong during two drains in a row cannot be told from an effect of the drain.
    if ((isBackup && !drain.followsTrouble) || [...tier.stoppedSince.values()].some(isKnown)) {
      this.violate('a host went during a backup, a blackout or a pause', machine.id);
    }
    if (!drain.hasServed || service.isBroken)
      return monitor.reach('a reboot of a host that served nothing');
    const out = tier.services.filter((other) => other !== service && isKnown(other.outSince));
    const seen = out.filter((other) => !isHidden(other, drain));
    if (seen.length < out.length) monitor.reach('a fault that no check could tell from the drain');
    if (seen.length < tier.setup.limit) return;
    const ids = seen.map((other) => other.machine.id).join(', ');
    const { check, drain: how } = tier.setup;
    this.violate(
      'a serving host went while the limit was used up',
      `${machine.id} without ${ids} (check: ${check}, drain: ${how})`,
    );
  }

  undrained(service: Service): void {
    if (service.drain !== undefined) this.#fleet.monitor.reach('a reboot that was called off');
    if (service.tier.setup.drain === 'balancer' && service.isStarting) {
      this.violate('a host got requests while its service was starting', service.machine.id);
    }
  }

  /** To be called every minute. @param blind the hosts whose detector is broken. */
  async checkMessages(tiers: readonly Tier[], blind: ReadonlySet<Service>): Promise<void> {
    for (const tier of tiers) {
      const isStill =
        tier.stoppedSince.size === 0 && tier.services.some(({ needsReboot }) => needsReboot);
      if (await this.#isUntold(this.#stillSince, tier, isStill)) {
        this.violate('a group stood still, and nobody was told', tier.setup.name);
      }
      for (const service of tier.services) {
        if (!blind.has(service)) this.#brokeAt.delete(service);
        else if (!this.#brokeAt.has(service)) this.#brokeAt.set(service, this.#fleet.cluster.now);
        const isBlind = blind.has(service) && service.machine.isConnected;
        if (await this.#isUntold(this.#blindSince, service, isBlind)) {
          this.violate('a detector was broken, and nobody was told', service.machine.id);
        }
      }
    }
  }

  /**
   * Returns whether something has lasted too long, and no message since then or since the last
   * reboot is about its subject.
   */
  async #isUntold<Subject extends Service | Tier>(
    began: Map<Subject, number>,
    subject: Subject,
    lasts: boolean,
  ): Promise<boolean> {
    const { cluster, monitor } = this.#fleet;
    const since = began.get(subject) ?? cluster.now;
    began.delete(subject);
    if (!lasts) return false;
    if (cluster.now - since < notifyMsMax) {
      began.set(subject, since);
      return false;
    }
    monitor.reach('something that a person must be told');
    const startMs = monitor.wallMs - cluster.now;
    const isAbout = (one: Service | Tier, { at, host, group }: HistoryEntry): boolean => {
      // A host that requested a reboot before its detector broke still reboots.
      const fromMs = Math.min(
        this.#rebootedAt.get(one) ?? 0,
        (this.#brokeAt.get(one) ?? since) - 2 * lookMs,
      );
      const isNamed = 'machine' in one ? host === one.machine.id : group === one.setup.name;
      return isNamed && at >= startMs + fromMs;
    };
    const waiting =
      'services' in subject ? subject.services.filter(({ needsReboot }) => needsReboot) : [];
    return !(await this.#fleet.history())
      .filter(({ kind }) => notifiedKinds.includes(kind) && !routineKinds.includes(kind))
      .some((message) => [subject, ...waiting].some((one) => isAbout(one, message)));
  }
}

/**
 * Returns whether a service failed during a drain, and no check can tell this from an effect of the
 * drain.
 */
function isHidden({ machine, tier, outSince = 0 }: Service, drain: Drain): boolean {
  if (!machine.isUp || outSince < drain.at - unknowableMs) return false;
  return tier.setup.check === 'all' && (tier.setup.drain === 'stop' || drain.followsTrouble);
}
