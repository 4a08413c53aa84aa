import type { Incident } from '@lockstep/reboot-coordinator/internal/policy';
import type { Notification } from '@lockstep/reboot-coordinator/node';
import type { Server } from '../updates/server.ts';
import { Site } from '../updates/site.ts';

export const rules = {
  covered: 'an open alert covers every incident that outlasts its grace period',
  resolved: 'an alert is resolved soon after everything that it covers is over',
  few: 'one cause raises few alerts, and routine work raises none',
  canary: 'a canary that cannot complete its period is reported after three periods',
  blame: 'only evidence blocks an update',
  disks: 'after a full disk, freeing the space is enough, with a resume if two hosts had one',
  kernel: 'a host never switches to a blocked kernel on its own',
  deploys: 'good deploys succeed',
} as const;

const sampleMs = 30_000;
/** The longest grace period of ten minutes, and the time for a new sender to take over. */
const graceMs = 13 * 60_000;
const hourMs = 3_600_000;
const alertsPerHourMax = 10;

/** Checks the rules above. It sees the machines, the webhook's messages and the status. */
export class AlertChecker extends Site {
  readonly keepsFailedKernel = true;
  /** Every message with a new ID. */
  readonly heard: (Notification & { readonly heardAt: number })[] = [];
  readonly open = new Map<string, Notification>();
  /** The hosts that have started an installation on a full disk. */
  readonly doomed: Server[] = [];
  /** When each current incident was first seen. */
  #seenAt = new Map<string, number>();

  get now(): number {
    return this.fleet.cluster.now;
  }

  hear(message: Notification): void {
    if (this.heard.some(({ id }) => id === message.id)) return;
    this.heard.push({ ...message, heardAt: this.now });
    const sameSubject = [...this.open.values()].some(
      (one) => subjectOf(one) === subjectOf(message),
    );
    if (message.kind === 'resolved') this.open.delete(message.id.replace(/\/resolved$/, ''));
    else if (!sameSubject) this.open.set(message.id, message);
  }

  /** Limits above one are in use here, and the fleet's monitor checks them. */
  override disrupts(server: Server, packages: readonly string[] | undefined): void {
    this.acts.push(`${server.id} ${packages === undefined ? 'reboots' : `installs ${packages}`}`);
    if (packages !== undefined && server.isDiskFull) this.doomed.push(server);
  }

  /** Lets time pass until the condition holds, but at most `ms`. Returns whether it holds. */
  async watch(ms: number, isMet = (): boolean => false): Promise<boolean> {
    for (let left = ms; !isMet(); left -= 5_000) {
      if (left <= 0) return false;
      await this.fleet.pass(5_000);
      if (this.now >= this.#sampleAt) await this.#sample();
    }
    return true;
  }

  breaks(rule: keyof typeof rules, how: string): void {
    if (!this.violations.some((one) => one.startsWith(rules[rule])))
      this.violate(`${rules[rule]}: ${how}`);
  }

  #sampleAt = 0;

  async #sample(): Promise<void> {
    this.#sampleAt = this.now + sampleMs;
    const { incidents } = await this.fleet.status();
    const seenAt = new Map<string, number>();
    for (const incident of incidents) {
      const [first] = incident.problems;
      const name = incident.version ?? (first.of === 'host' ? first.host : `${first.group}`);
      seenAt.set(name, this.#seenAt.get(name) ?? this.now);
      const since = seenAt.get(name);
      const isCovered = [...this.open.values()].some((one) => this.#covers(one, incident, since));
      if (!isCovered && this.now > since + graceMs) this.breaks('covered', `${name}: ${first.why}`);
    }
    this.#seenAt = seenAt;
  }

  /**
   * An incident needs an alert about its version or one of its hosts, or a new message about its
   * group. Only the hourly cap lets an alert stand for other hosts in the group.
   */
  #covers(alert: Notification, { version, problems }: Incident, since: number): boolean {
    if (alert.kind === 'version blocked') return alert.version === version;
    const inGroup = problems.filter(({ group }) => group === alert.group);
    if (inGroup.length === 0) return false;
    const heardAfter = (at: number) =>
      this.heard.filter((one) => one.group === alert.group && one.heardAt >= at);
    const ofKind = heardAfter(since - hourMs).filter(({ kind }) => kind === alert.kind);
    if (ofKind.length >= alertsPerHourMax) return true;
    const subject = subjectOf(alert);
    if (inGroup.some(({ of, host }) => of === 'host' && subject === `host ${host}`)) return true;
    const isNew = heardAfter(since - 2 * sampleMs).some(
      (one) => one.kind !== 'resolved' && subjectOf(one) === subject,
    );
    const isOfGroup = inGroup.some(({ of, kind }) => of === 'group' || kind === 'stuck-canary');
    return subject === `group ${alert.group}` && isOfGroup && isNew;
  }
}

/** Further messages about the same subject belong to its first alert. */
function subjectOf({ kind, host, group, version }: Notification): string {
  if (kind === 'version blocked') return `version ${version}`;
  return kind === 'stands still' || host === undefined ? `group ${group}` : `host ${host}`;
}
