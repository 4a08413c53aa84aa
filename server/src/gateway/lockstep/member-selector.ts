import { type HeartbeatParams, RequestError } from '@lockstep/client/internal/protocol';
import type { EtcdTls } from '../../etcd/client/dialing.ts';
import type { Cancel, Clock } from '../../io-interfaces.ts';
import { MemberLink } from './monitoring-link.ts';

export interface MemberSelectorOptions {
  readonly urls: readonly string[];
  readonly tls?: EtcdTls | undefined;
  readonly clock: Clock;
  readonly clusterId: string;
  /** Called for every heartbeat, even from members of other clusters, which are never selected. */
  readonly heartbeat: (heartbeat: HeartbeatParams) => void;
}

/**
 * While disconnected, the gateway looks for a member at this interval, even if no client needs one.
 */
const retryMs = 1_000;
const searchPauseMs = 500;

type OpenResult =
  { readonly link: MemberLink; readonly hasLeader: boolean } | { readonly reason: string };

/**
 * Chooses the member for the calls: a healthy one, until it stops or a search finds a better one.
 */
export class MemberSelector {
  readonly #options: MemberSelectorOptions;
  #urlIndex = 0;
  #link: MemberLink | undefined;
  #choosing: Promise<MemberLink> | undefined;
  /** The current or most recent search for a healthier member. */
  #search: Promise<void> | undefined;
  #searchAgainAtMs = 0;
  /** Resolvers for links that are waiting for their first heartbeat. */
  readonly #opening = new Map<MemberLink, (opened: OpenResult) => void>();
  readonly #stopTicks: Cancel;
  #isClosed = false;

  constructor(options: MemberSelectorOptions) {
    this.#options = options;
    this.#stopTicks = options.clock.every(retryMs, () => this.#ensureConnected());
    this.#ensureConnected();
  }

  #ensureConnected(): void {
    // Ignore a failure here. If no member responds, the next call reports why.
    if (this.#link === undefined) this.link().catch(() => {});
  }

  /**
   * Resolves with the link to the chosen member.
   * @throws RequestError (rejects) `no_leader` if no member answers.
   */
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
    this.#urlIndex++;
    link.retire();
  }

  /**
   * Looks for a healthy member while `link` stays in use. Resolves with whether it was replaced.
   */
  async replace(link: MemberLink): Promise<boolean> {
    const { clock } = this.#options;
    if (this.#link === link && clock.monotonicMs() >= this.#searchAgainAtMs) {
      this.#searchAgainAtMs = Infinity;
      this.#search = this.#moveToHealthy(link).finally(() => {
        this.#searchAgainAtMs = clock.monotonicMs() + searchPauseMs;
      });
    }
    await this.#search;
    return this.#link !== link;
  }

  async #moveToHealthy(current: MemberLink): Promise<void> {
    const { urls } = this.#options;
    const take = async (url: string): Promise<void> => {
      const opened = await this.#open(url);
      if ('reason' in opened) throw new Error(opened.reason);
      if (!opened.hasLeader || this.#link !== current) {
        opened.link.close();
        throw new Error('the member is no better');
      }
      current.retire();
      this.#urlIndex = urls.indexOf(url);
      this.#use(opened.link);
    };
    await Promise.any(urls.filter((url) => url !== current.url).map(take)).catch(() => {});
  }

  async #choose(): Promise<MemberLink> {
    const { urls } = this.#options;
    const reasons: string[] = [];
    let leaderless: MemberLink | undefined;
    for (let left = urls.length; left > 0; left--) {
      const url = urls[this.#urlIndex % urls.length] ?? '';
      const opened = await this.#open(url);
      if ('reason' in opened) reasons.push(`${url}: ${opened.reason}`);
      else if (opened.hasLeader) {
        leaderless?.close();
        return this.#use(opened.link);
      } else if (leaderless === undefined) leaderless = opened.link;
      else opened.link.close();
      this.#urlIndex++;
    }
    // Fall back to a member without a leader, which can still serve serializable reads.
    if (leaderless !== undefined) return this.#use(leaderless);
    throw new RequestError('no_leader', `cannot reach any cluster member: ${reasons.join('; ')}`);
  }

  #use(link: MemberLink): MemberLink {
    if (this.#isClosed) link.close();
    else this.#link = link;
    return link;
  }

  #open(url: string): Promise<OpenResult> {
    const { tls, clock } = this.#options;
    return new Promise((resolve) => {
      const link = new MemberLink({
        url,
        tls,
        clock,
        heartbeat: (heartbeat) => this.#onHeartbeat(link, heartbeat),
        suspected: () => void this.replace(link),
        closed: (reason) => this.leave(link, reason),
      });
      this.#opening.set(link, (opened) => {
        this.#opening.delete(link);
        resolve(opened);
      });
    });
  }

  #onHeartbeat(link: MemberLink, heartbeat: HeartbeatParams): void {
    this.#options.heartbeat(heartbeat);
    if (heartbeat.clusterId !== this.#options.clusterId) {
      link.close();
      this.leave(link, `belongs to a different cluster (${heartbeat.clusterId})`);
      return;
    }
    const { hasLeader } = heartbeat;
    this.#opening.get(link)?.({ link, hasLeader });
    if (!hasLeader) void this.replace(link);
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
