/** Open-loop load in virtual time: requests keep arriving, however slowly they are served. */
import { type Client, pause } from '@lockstep/client';
import type { TestCluster } from '@lockstep/server/testing';
import { Random } from '../../support/random.ts';
import { clientOf, present, type Version, versionAt } from '../../support/versions.ts';
import type { LockKind, Method } from './workloads.ts';

export interface Phase {
  readonly ms: number;
  readonly perSecond: number;
  /** The number of requests that arrive together. Default: 1. */
  readonly burst?: number;
}

export interface Load {
  readonly kind: LockKind;
  readonly method: Method;
  readonly taskMs: number;
  readonly timeoutMs: number;
  readonly clients: number;
  /** Each client's relative share of the requests, as a whole number. Default: 1. */
  readonly traffic?: readonly number[];
  readonly seed: number;
  readonly versions?: readonly Version[];
}

export interface Request {
  /** The index of the client that made the request. */
  readonly client: number;
  readonly arrivedAt: number;
  grantedAt?: number;
  token?: number;
  failedAt?: number;
}

/** Generates the load, and checks the lock's limit, its order and the timeouts along the way. */
export class OpenLoop {
  readonly requests: Request[] = [];
  readonly violations = new Set<string>();
  readonly #cluster: TestCluster;
  readonly #load: Load;
  readonly #random: Random;
  readonly #clients: readonly { readonly client: Client; readonly version: Version }[];
  /** The clients' indexes, each repeated in proportion to its traffic. */
  readonly #senders: readonly number[];
  readonly #pending: Promise<void>[] = [];
  #inUse = 0;
  #newest = { token: 0, weight: 0 };

  constructor(cluster: TestCluster, load: Load) {
    this.#cluster = cluster;
    this.#load = load;
    this.#random = new Random(load.seed);
    this.#clients = Array.from({ length: load.clients }, (_, at) => {
      const version = versionAt(load.versions ?? [present], at);
      return { version, client: clientOf(cluster, version) };
    });
    this.#senders = this.#clients.flatMap((_, at) => Array(load.traffic?.[at] ?? 1).fill(at));
  }

  /** Opens the connections and sessions. */
  async warmUp(): Promise<void> {
    const runs = this.#clients.map(({ client, version }, at) =>
      new version.locks.Mutex(client, `warm-up-${at}`).run(() => {}),
    );
    await this.#cluster.advanceUntil(Promise.all(runs));
  }

  /** Schedules Poisson arrivals for the length of the phase. */
  schedule({ ms, perSecond, burst = 1 }: Phase): void {
    const { clock } = this.#cluster;
    const gapMs = (): number => (-Math.log(1 - this.#fraction()) * 1_000 * burst) / perSecond;
    for (let at = gapMs(); at < ms; at += gapMs()) {
      clock.after(Math.floor(at), () => {
        for (let sent = 0; sent < burst; sent++) this.#pending.push(this.#request());
      });
    }
  }

  /** Runs a phase, and returns the grants per second. */
  async run(phase: Phase): Promise<number> {
    const [{ ms }, beganAt] = [phase, this.#cluster.now];
    this.schedule(phase);
    await this.#cluster.advance(ms);
    return (this.requests.filter(({ grantedAt = 0 }) => grantedAt > beganAt).length * 1_000) / ms;
  }

  /** Waits for the remaining requests, and closes the clients. */
  async finish(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.advanceUntil(Promise.all(this.#pending));
    await cluster.advance(2_000);
    const { kvs } = await cluster.advanceUntil(cluster.client().range({ prefix: 'hot/' }));
    if (kvs.some(({ lease }) => lease !== '0'))
      this.violations.add('queue entries were left behind');
    await cluster.advanceUntil(Promise.all(this.#clients.map(({ client }) => client.close())));
  }

  #fraction(): number {
    return this.#random.below(1_000_000) / 1_000_000;
  }

  async #request(): Promise<void> {
    const { kind, method, taskMs, timeoutMs } = this.#load;
    const cluster = this.#cluster;
    const sender = this.#random.pick(this.#senders);
    const { client, version } = this.#clients[sender];
    const { lock, weight } = kind.request(version.locks, client, this.#random);
    const request: Request = { client: sender, arrivedAt: cluster.now };
    this.requests.push(request);
    const task = async ({ token }: { readonly token: number }): Promise<void> => {
      Object.assign(request, { grantedAt: cluster.now, token });
      if (cluster.now > request.arrivedAt + timeoutMs) this.violations.add('a grant came late');
      this.#enter(token, weight);
      await pause(cluster.clock, Math.round(taskMs * (0.5 + this.#fraction())));
      this.#inUse -= weight;
    };
    try {
      await method.call(lock, task, timeoutMs, cluster.clock);
    } catch (error) {
      request.failedAt = cluster.now;
      if ((error as Error).name !== 'DeadlineError') this.violations.add(String(error));
      else if (cluster.now !== request.arrivedAt + timeoutMs)
        this.violations.add('a timeout came early or late');
    }
  }

  #enter(token: number, weight: number): void {
    const { limit } = this.#load.kind;
    this.#inUse += weight;
    if (this.#inUse > limit) this.violations.add('the limit was exceeded');
    // Requests that fit together may start in any order.
    if (token > this.#newest.token) this.#newest = { token, weight };
    else if (weight + this.#newest.weight > limit) this.violations.add('a waiter was overtaken');
  }
}
