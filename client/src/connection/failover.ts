import type { HeartbeatParams } from '@lockstep/client/protocol';
import { inBackground } from '#platform';
import type { Clock } from '../base/clock.ts';
import { backoffMs } from '../base/durations.ts';
import type { ConnectionMachine } from './connection-machine.ts';
import { searchMembers } from './member-search.ts';
import type { MemberSocket, SocketOptions } from './member-socket.ts';
import { PingCheck, type PingCheckOptions } from './ping-check.ts';

/**
 * Member health as the client sees it; higher is better. A `suspect` member may only be waiting for
 * an election.
 */
const healthRanks = { silent: 0, corrupt: 1, unhealthy: 2, suspect: 3, healthy: 4 } as const;

/** A sign of trouble with the connected member, as reported by calls, watches and sessions. */
export type Symptom = 'corrupt' | 'canceled' | 'timeout';

/** Searches after repeated timeouts back off, so that clients of a slow cluster stay put. */
const timeoutPauseMsMax = 30_000;
/**
 * The minimum number of probes in each of the first `thoroughSearches` searches. A short endpoint
 * list is repeated, because a proxy may pick the unhealthy member again.
 */
const probesMin = 3;
const thoroughSearches = 3;

export interface FailoverOptions extends PingCheckOptions {
  readonly machine: ConnectionMachine;
}

export interface FailoverHost {
  prepare(): Promise<SocketOptions>;
  isOwnStore(greeting: HeartbeatParams): boolean;
  /** Called after a search that found no better member. */
  exhausted(options: SocketOptions): void;
  move(to: MemberSocket, reason: string): void;
}

interface Search {
  /** The worst rank that a symptom has suggested for the current member. */
  rank: number;
  reason: string;
  cancel?: () => void;
  readonly waiting: ((hasLeft: boolean) => void)[];
}

/**
 * The policy for leaving a member whose connection is still open. Any sign of trouble starts a
 * search, and the client moves only if a member of a higher rank greets it. It then keeps that very
 * connection, because an endpoint may hide several members. Otherwise it stays, since serializable
 * reads need no leader, and later signs repeat the search with backoff.
 */
export class Failover {
  readonly #options: FailoverOptions;
  readonly #host: FailoverHost;
  readonly #pings: PingCheck;
  readonly #searches: Throttle;
  /**
   * Rate-limits searches triggered by timeouts alone. If all members are slow, each would look
   * better than the last.
   */
  readonly #timeouts: Throttle;
  #socket: MemberSocket | undefined;
  #search: Search | undefined;
  #leaderlessBeats = 0;

  constructor(options: FailoverOptions, host: FailoverHost) {
    const { clock, settings } = options;
    this.#options = options;
    this.#host = host;
    this.#searches = new Throttle(clock, settings.baseMs, settings.capMs);
    this.#timeouts = new Throttle(clock, settings.stableMs, timeoutPauseMsMax);
    this.#pings = new PingCheck(options, (reason) => this.#startSearch(reason));
  }

  /** What the member's latest heartbeat says is wrong with it. */
  get problem(): string | undefined {
    const { hasLeader = true, unhealthy = 'no_leader' } = this.#socket?.heartbeat ?? {};
    if (hasLeader) return undefined;
    return unhealthy === 'no_leader'
      ? 'the member has no leader'
      : `the member is unhealthy: ${unhealthy}`;
  }

  /** Resets the health tracking whenever a socket is dialed, completes its handshake or closes. */
  monitor(socket: MemberSocket | undefined): void {
    this.#socket = socket;
    this.#leaderlessBeats = 0;
    this.#pings.monitor(socket);
    this.#endSearch(true);
  }

  expectData(): void {
    this.#pings.expectData();
  }

  receivedData(): void {
    this.#pings.receivedData();
    if (this.#search !== undefined && this.#rank === healthRanks.healthy) this.#endSearch(false);
  }

  /**
   * Handles a member's first heartbeat. @param ready called once the client should use this member.
   */
  greeted(isFirst: boolean, ready: () => void): void {
    // A new client sends nothing to a member without a leader if it can find a better one.
    // Reconnects usually coincide with an election, so they are not delayed.
    if (isFirst && this.problem !== undefined)
      return this.#startSearch(this.problem, (hasLeft) => hasLeft || ready());
    ready();
    if (this.problem !== undefined && this.#rank < healthRanks.suspect)
      this.#startSearch(this.problem);
  }

  heartbeat(heartbeat: HeartbeatParams): void {
    if (this.#socket !== undefined) this.#socket.heartbeat = heartbeat;
    const { hasLeader, unhealthy = 'no_leader' } = heartbeat;
    this.#leaderlessBeats = hasLeader ? 0 : this.#leaderlessBeats + 1;
    const isDue =
      unhealthy !== 'no_leader' ||
      this.#leaderlessBeats >= this.#options.settings.leaderlessBeatsMax;
    if (isDue && this.problem !== undefined) this.#startSearch(this.problem);
  }

  /**
   * Reports trouble with the current member, which may start a search for a better one.
   * @param done called when the client has left the member, or has decided to stay for now.
   */
  report(symptom: Symptom, reason: string, done?: (hasLeft: boolean) => void): void {
    if (symptom === 'timeout' && this.#rank === healthRanks.healthy && !this.#timeouts.take())
      done?.(false);
    else
      this.#startSearch(
        reason,
        done,
        symptom === 'corrupt' ? healthRanks.corrupt : healthRanks.suspect,
      );
  }

  get #rank(): number {
    if (this.#pings.isSilent) return healthRanks.silent;
    return Math.min(rankOf(this.#socket?.heartbeat), this.#search?.rank ?? healthRanks.healthy);
  }

  #startSearch(
    reason: string,
    done?: (hasLeft: boolean) => void,
    rank: number = healthRanks.healthy,
  ): void {
    if (this.#search === undefined) {
      if (this.#endpointsToProbe().length === 0 || !this.#searches.take()) return done?.(false);
      const search: Search = { rank, reason, waiting: [] };
      this.#search = search;
      void inBackground(() => this.#run(search));
    }
    this.#search.rank = Math.min(this.#search.rank, rank);
    if (done !== undefined) this.#search.waiting.push(done);
  }

  /**
   * Returns the endpoints to try, with the current one last. That one is left out during its
   * handshake, which more connections would only slow down.
   */
  #endpointsToProbe(): readonly string[] {
    const others = this.#options.machine.otherEndpoints;
    if (this.#socket?.heartbeat === undefined) return others;
    const all = [...others, this.#socket.endpoint];
    const count = this.#searches.count <= thoroughSearches ? probesMin : 0;
    return Array.from(
      { length: Math.max(all.length, count) },
      (_, at) => all[at % all.length] ?? '',
    );
  }

  async #run(search: Search): Promise<void> {
    // If the credentials cannot be read, give up the search and keep the current connection.
    const options = await this.#host.prepare().catch(() => undefined);
    if (this.#search !== search) return;
    if (options === undefined) return this.#endSearch(false);
    search.cancel = searchMembers({
      endpoints: this.#endpointsToProbe(),
      options,
      staggerMs: this.#pings.stepMs,
      accepts: (greeting) => this.#isBetter(greeting),
      done: (found) => {
        if (found === undefined) {
          this.#host.exhausted(options);
          return this.#endSearch(false);
        }
        // Don't let an unanswered handshake lengthen future timeouts. Behind a load balancer, the
        // members' own addresses may be unreachable at every reconnect.
        if (this.#socket?.heartbeat === undefined) this.#pings.forgive();
        this.#host.move(found, search.reason);
      },
    });
  }

  /**
   * Returns whether a probed member is healthier than the current one and belongs to the same
   * store. The same member qualifies only if its old connection has gone silent.
   */
  #isBetter(greeting: HeartbeatParams): boolean {
    const rank = this.#rank;
    const isOther = greeting.memberId !== this.#socket?.heartbeat?.memberId;
    return (
      rankOf(greeting) > rank &&
      (isOther || rank === healthRanks.silent) &&
      this.#host.isOwnStore(greeting)
    );
  }

  #endSearch(hasLeft: boolean): void {
    const search = this.#search;
    this.#search = undefined;
    search?.cancel?.();
    for (const done of search?.waiting ?? []) done(hasLeft);
  }
}

function rankOf(heartbeat: HeartbeatParams | undefined): number {
  if (heartbeat === undefined) return healthRanks.silent;
  if (heartbeat.hasLeader) return healthRanks.healthy;
  if (heartbeat.unhealthy === undefined) return healthRanks.suspect;
  return heartbeat.unhealthy === 'corrupt' ? healthRanks.corrupt : healthRanks.unhealthy;
}

/** Spaces out an action with exponential backoff, and starts over after a quiet period. */
class Throttle {
  /** Actions since the last quiet period. */
  count = 0;
  readonly take: () => boolean;

  constructor(clock: Clock, baseMs: number, capMs: number) {
    let nextAt = -Infinity;
    this.take = () => {
      const now = clock.now();
      if (now < nextAt) return false;
      if (now > nextAt + capMs) this.count = 0;
      nextAt = now + backoffMs(this.count++, baseMs, capMs);
      return true;
    };
  }
}
