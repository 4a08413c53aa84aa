import { type HeartbeatParams, TableError } from '@lockstep/client/protocol';
import type { EtcdTls } from '../../etcd/client/dialing.ts';
import type { Cancel, Clock } from '../../ports.ts';
import { MemberLink } from './member-link.ts';

export interface MemberConnectionOptions {
  readonly urls: readonly string[];
  readonly tls?: EtcdTls | undefined;
  readonly clock: Clock;
  readonly clusterId: string;
  /** Also receives the heartbeats of other clusters, whose members are not used. */
  readonly heartbeat: (heartbeat: HeartbeatParams) => void;
}

/** Without a link, the gateway looks for a member at this interval, also if no client needs one. */
const retryMs = 1_000;

type Opened =
  | { readonly link: MemberLink; readonly hasLeader: boolean }
  | { readonly reason: string };

/** Chooses the member for the calls: one that has a leader, until it loses it or stops. */
export class MemberConnection {
  readonly #options: MemberConnectionOptions;
  #at = 0;
  #link: MemberLink | undefined;
  #choosing: Promise<MemberLink> | undefined;
  /** Settles the choice that waits for the first heartbeat of a link. */
  readonly #opening = new Map<MemberLink, (opened: Opened) => void>();
  readonly #stopTicks: Cancel;
  #isClosed = false;

  constructor(options: MemberConnectionOptions) {
    this.#options = options;
    this.#stopTicks = options.clock.every(retryMs, () => this.#keep());
    this.#keep();
  }

  #keep(): void {
    // The next call reports the reason if no member answers.
    if (this.#link === undefined) this.link().catch(() => {});
  }

  /** Resolves with the link to the chosen member. @throws TableError (rejects) `no_leader` if no member answers. */
  link(): Promise<MemberLink> {
    if (this.#link !== undefined) return Promise.resolve(this.#link);
    this.#choosing ??= this.#choose().finally(() => {
      this.#choosing = undefined;
    });
    return this.#choosing;
  }

  /** Uses another member from now on. The calls that are running continue. */
  leave(link: MemberLink, reason: string): void {
    this.#opening.get(link)?.({ reason });
    if (this.#link !== link) return;
    this.#link = undefined;
    this.#at++;
    link.retire();
  }

  async #choose(): Promise<MemberLink> {
    const { urls } = this.#options;
    const reasons: string[] = [];
    let leaderless: MemberLink | undefined;
    for (let left = urls.length; left > 0; left--) {
      const url = urls[this.#at % urls.length] ?? '';
      const opened = await this.#open(url);
      if ('reason' in opened) reasons.push(`${url}: ${opened.reason}`);
      else if (opened.hasLeader) {
        leaderless?.close();
        return this.#use(opened.link);
      } else if (leaderless === undefined) leaderless = opened.link;
      else opened.link.close();
      this.#at++;
    }
    // Serializable reads need no leader.
    if (leaderless !== undefined) return this.#use(leaderless);
    throw new TableError('no_leader', `cannot reach any cluster member: ${reasons.join('; ')}`);
  }

  #use(link: MemberLink): MemberLink {
    if (this.#isClosed) link.close();
    else this.#link = link;
    return link;
  }

  #open(url: string): Promise<Opened> {
    const { tls, clock } = this.#options;
    return new Promise((resolve) => {
      const link = new MemberLink({
        url,
        tls,
        clock,
        heartbeat: (heartbeat) => this.#take(link, heartbeat),
        closed: (reason) => this.leave(link, reason),
      });
      this.#opening.set(link, (opened) => {
        this.#opening.delete(link);
        resolve(opened);
      });
    });
  }

  #take(link: MemberLink, heartbeat: HeartbeatParams): void {
    this.#options.heartbeat(heartbeat);
    if (heartbeat.clusterId !== this.#options.clusterId) {
      link.close();
      this.leave(link, `belongs to a different cluster (${heartbeat.clusterId})`);
      return;
    }
    const { hasLeader } = heartbeat;
    this.#opening.get(link)?.({ link, hasLeader });
    if (hasLeader || this.#link !== link || this.#options.urls.length === 1) return;
    this.leave(link, 'the member has no leader');
  }

  close(): void {
    this.#isClosed = true;
    this.#stopTicks();
    for (const [link, settle] of [...this.#opening]) {
      link.close();
      settle({ reason: 'the gateway is shutting down' });
    }
    this.#link?.close();
    this.#link = undefined;
  }
}
