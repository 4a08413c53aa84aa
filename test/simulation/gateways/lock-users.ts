import { type Client, LockstepError, Session } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { ExclusionMonitor, type Occupation } from '../../support/contests/exclusion-monitor.ts';
import type { EtcdWorld } from './etcd-world.ts';
import type { Histories } from './histories.ts';

const ttlSeconds = 10;
/** A client renews its lease after at most this time with a member that could serve the gateway. */
const recoveryMsMax = 6_000;

/** Clients that take the same lock again and again, each with a lease that it renews. */
export class LockUsers {
  readonly problems: string[] = [];
  taken = 0;
  lostSessions = 0;
  readonly #world: EtcdWorld;
  readonly #histories: Histories;
  readonly #monitor: ExclusionMonitor;
  readonly #inside = new Set<Occupation>();
  readonly #visits: number[] = [];
  /** When the cluster last removed leases that were renewed. */
  #leasesRemovedAt = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(world: EtcdWorld, histories: Histories) {
    this.#world = world;
    this.#histories = histories;
    this.#monitor = new ExclusionMonitor(() => world.now, 1);
  }

  add(client: Client): void {
    const who = this.#visits.push(0) - 1;
    void this.#visitAgain(client, who);
  }

  /**
   * Must be called when the cluster removes leases that are renewed. The present holders may
   * overlap with the next.
   */
  leasesRemoved(): void {
    this.#leasesRemovedAt = this.#world.now;
    for (const occupation of this.#inside) this.#monitor.leave(occupation);
    this.#inside.clear();
  }

  /** Lets time pass until each client has taken the lock once more. */
  async finish(): Promise<void> {
    const before = [...this.#visits];
    const waiting = (): number[] =>
      before.flatMap((count, who) => ((this.#visits[who] ?? 0) > count ? [] : [who]));
    await this.#world
      .advanceUntil(() => waiting().length === 0)
      .catch(() => {
        this.problems.push(`no lock for client ${waiting().join(', ')} within a minute`);
      });
    this.#isStopped = true;
  }

  async #visitAgain(client: Client, who: number): Promise<void> {
    const { random } = this.#world;
    let session: Session | undefined;
    while (!this.#isStopped) {
      try {
        if (session === undefined || session.lost.aborted) session = await this.#open(client, who);
        await this.#visit(session, who);
        this.#visits[who] = (this.#visits[who] ?? 0) + 1;
      } catch (error) {
        if (!(error instanceof LockstepError)) this.problems.push(String(error));
      }
      await this.#world.pause(20 + random.below(500));
    }
  }

  async #open(client: Client, who: number): Promise<Session> {
    const session = await Session.open(client, { ttl: ttlSeconds });
    session.lost.addEventListener('abort', () => this.#lost(session, who));
    return session;
  }

  async #visit(session: Session, who: number): Promise<void> {
    const since = this.#world.now;
    await new Mutex(session, 'lock').run(async (lock) => {
      const occupation = { who: `client ${who}`, lock, weight: 1, since };
      this.taken++;
      this.#inside.add(occupation);
      try {
        // Without its lease, a client holds the lock only in its own view.
        if (since > this.#leasesRemovedAt) this.#monitor.enter(occupation);
        await this.#world.pause(this.#world.random.below(1_500));
      } finally {
        this.#monitor.leave(occupation);
        this.#inside.delete(occupation);
      }
    });
  }

  #lost(session: Session, who: number): void {
    if (this.#isStopped) return;
    const { now } = this.#world;
    this.lostSessions++;
    const { ttlMs, marginMs } = session;
    const lastRenewal = now - ttlMs + marginMs;
    const wasRenewable = this.#histories.hadGoodMember(recoveryMsMax, lastRenewal, now);
    if (!wasRenewable || now - this.#leasesRemovedAt <= ttlMs) return;
    const reason = String(session.lost.reason);
    this.problems.push(`client ${who} lost its lease at ${now}: ${reason}`);
  }
}
