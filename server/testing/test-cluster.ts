import { Client, type ClientOptions, type Clock } from '@lockstep/client';
import { isIdempotent } from '@lockstep/client/internal/protocol';
import { Random } from '../src/core/base/random.ts';
import { ClientNetwork, type CutKind } from './client-network.ts';
import { ClusterClock } from './cluster-clock.ts';
import {
  type CheckedOptions,
  checkOptions,
  clientAddressOf,
  configOf,
  joinerConfigOf,
  memberNames,
  peerAddressOf,
  type TestClusterOptions,
} from './cluster-options.ts';
import type { Reply, ReplyFilter } from './reply-matcher.ts';
import { type ServiceWrapper, SimMember, type SimWorld } from './sim-member.ts';
import { SimNetwork } from './sim-network.ts';
import { SimTime } from './sim-time.ts';
import { skippedMs } from './skip-wall-clock.ts';
import { TestMember } from './test-member.ts';
import { VirtualTimeRunner } from './virtual-time-runner.ts';

/** Replies that {@link TestCluster.dropReplies} drops. */
export interface DroppedReplies {
  /** Number of replies dropped so far. */
  readonly count: number;
  /** Stops dropping replies. */
  stop(): void;
}

/** The virtual time allowed for the cluster to start, far longer than any election takes. */
const startMsMax = 60_000;
const untilMsMax = 60_000;

/**
 * Starts an in-process test cluster that runs the production server code on a simulated disk, network and clock.
 * Resolves when all members know the leader.
 *
 * Time passes only during {@link TestCluster.advance}. Work that takes no virtual time runs automatically.
 * @throws ConfigError if an option is invalid.
 * @example
 * import { createTestCluster } from 'lockstep/server/testing';
 *
 * await using cluster = await createTestCluster({ members: 3 });
 * cluster.leader?.kill();
 * await cluster.advanceUntil(cluster.client().put('color', 'blue'));
 */
export async function createTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const cluster = new TestCluster(checkOptions(options));
  await cluster.start();
  return cluster;
}

/** A cluster for tests, created by {@link createTestCluster}. */
export class TestCluster implements AsyncDisposable {
  #members: readonly TestMember[];
  /** The virtual clock of the cluster, for code under test with a clock option. */
  readonly clock: Clock & { wall(): number };
  readonly #options: CheckedOptions;
  readonly #time = new SimTime();
  readonly #runner: VirtualTimeRunner;
  readonly #random: Random;
  readonly #peers: SimNetwork;
  readonly #network: ClientNetwork;
  readonly #hosts = new Map<string, SimMember>();
  readonly #world: SimWorld;
  readonly #clients = new Set<Client>();
  readonly #internalErrors: unknown[] = [];
  #wallOffsetMs: number;
  #shouldDropReply: ReplyFilter = () => false;
  #isClosed = false;

  /** @internal */
  constructor(options: CheckedOptions, front?: ServiceWrapper) {
    this.#options = options;
    this.#wallOffsetMs = options.wallMs;
    this.#runner = new VirtualTimeRunner(this.#time, () => this.#isBusy);
    this.#random = new Random(options.seed);
    this.#peers = new SimNetwork(this.#time, new Random(this.#random.next()));
    const { networkDelayMs } = options;
    Object.assign(this.#peers.faults, { delayMsMin: networkDelayMs, delayMsMax: networkDelayMs });
    const names = memberNames(options);
    this.#network = new ClientNetwork(this.#time, networkDelayMs, names.map(clientAddressOf));
    this.clock = this.#newClock();
    this.#world = {
      time: this.#time,
      random: this.#random,
      peers: this.#peers,
      clients: this.#network,
      diskDelayMs: options.diskDelayMs,
      // Jumps affect only the clocks of clients: the members' wall clock follows virtual time.
      wallMs: () => options.wallMs + this.#time.now + skippedMs(this),
      front,
      loses: (reply) => this.#shouldDropReply(reply),
      trace: (line) => this.#trace(line),
      internalError: (member, thrown) => {
        this.#internalErrors.push(thrown);
        this.#trace(`${member} had an internal error: ${String(thrown)}`);
      },
    };
    for (const name of names) {
      this.#hosts.set(name, new SimMember(configOf(options, name), this.#world));
    }
    this.#members = [...this.#hosts.values()].map((host) => new TestMember(host));
  }

  /** @internal */
  async start(): Promise<void> {
    for (const host of this.#hosts.values()) host.start();
    const failed = (): TestMember | undefined => this.members.find(({ stoppedBy }) => stoppedBy);
    await this.advanceUntil(() => this.#isSettled || failed() !== undefined, startMsMax);
    const error = failed()?.stoppedBy;
    if (error !== undefined) throw error;
  }

  /** The initial members and the members started by {@link join}. */
  get members(): readonly TestMember[] {
    return this.#members;
  }

  /**
   * The current leader, or undefined if there is none. If a deposed leader still considers itself
   * the leader, the member with the newer term is returned.
   */
  get leader(): TestMember | undefined {
    return this.members
      .filter(({ isLeader }) => isLeader)
      .sort((left, right) => right.term - left.term)[0];
  }

  /** Virtual milliseconds since the cluster was created. */
  get now(): number {
    return this.#time.now;
  }

  /** The client addresses of all members. */
  get endpoints(): readonly string[] {
    return this.members.map(({ address }) => address);
  }

  /** Returns the member with the given name. @throws RangeError listing the valid names. */
  member(name: string): TestMember {
    const found = this.members.find((member) => member.name === name);
    if (found === undefined) throw this.#unknownMemberError(name);
    return found;
  }

  /**
   * Creates a client that runs on the cluster's virtual time and is closed along with the cluster.
   * By default, its endpoints include all members.
   */
  client(options: ClientOptions = {}): Client {
    this.#checkOpen();
    const client = new Client({ ...this.clientOptions(), ...options });
    this.#clients.add(client);
    return client;
  }

  /**
   * Returns the options that connect a client to this cluster. Use them for code under test that
   * creates and closes its own clients.
   */
  clientOptions(): ClientOptions & {
    readonly [Name in 'endpoints' | 'dial' | 'clock']: NonNullable<ClientOptions[Name]>;
  } {
    return { endpoints: this.endpoints, dial: this.#network.dial, clock: this.#newClock() };
  }

  /**
   * Advances virtual time. Ticks, timers, timeouts and expirations run in order, and pending
   * promise callbacks are flushed after each one. Does not wait for anything outside the cluster,
   * such as file I/O or a real timer. Concurrent calls run sequentially.
   * @throws RangeError if the duration is invalid.
   */
  async advance(ms: number): Promise<void> {
    this.#checkOpen();
    await this.#runner.advance(ms);
  }

  /**
   * Advances virtual time until a promise settles or a condition becomes true. The condition is
   * checked after each event.
   * @returns the promise's result.
   * @throws Error if `maxMs` (default: 60,000) elapses first, or the promise's rejection reason.
   */
  async advanceUntil(condition: () => boolean, maxMs?: number): Promise<void>;
  async advanceUntil<Result>(promise: PromiseLike<Result>, maxMs?: number): Promise<Result>;
  async advanceUntil<Result>(
    goal: PromiseLike<Result> | (() => boolean),
    maxMs = untilMsMax,
  ): Promise<Result | undefined> {
    this.#checkOpen();
    const timeoutMessage = `not settled within ${maxMs} ms of virtual time. Raise maxMs if it needs longer. Real timers do not follow virtual time, so code under test should wait on the cluster's clock`;
    if (typeof goal === 'function') {
      if (!(await this.#runner.advanceUntil(goal, maxMs))) throw new Error(timeoutMessage);
      return undefined;
    }
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    goal.then(settle, settle);
    if (!(await this.#runner.advanceUntil(() => isSettled, maxMs))) throw new Error(timeoutMessage);
    return goal;
  }

  /**
   * Partitions the members into groups that cannot reach each other. All members outside the given
   * groups form another group, so that `partition('a')` isolates a. Replaces an earlier partition.
   * Clients can still reach every member; see {@link cutClients}.
   */
  partition(...groups: readonly (string | readonly string[])[]): void {
    const named = groups.map((group) => (typeof group === 'string' ? [group] : [...group]));
    const all = named.flat();
    for (const name of all) this.#host(name);
    const duplicate = all.find((name, at) => all.indexOf(name) !== at);
    if (duplicate !== undefined)
      throw new RangeError(`"${duplicate}" appears in more than one group`);
    const rest = [...this.#hosts.keys()].filter((name) => !all.includes(name));
    const sides = rest.length === 0 ? named : [...named, rest];
    this.#peers.heal();
    for (const from of sides) {
      for (const to of sides.filter((side) => side !== from)) this.#cutPeers(from, to);
    }
    this.#trace(`partition ${sides.map((side) => side.join('')).join(' | ')}`);
  }

  /** Removes all partitions between members. The members need some time to reconnect. */
  heal(): void {
    this.#peers.heal();
    this.#trace('heal');
  }

  /**
   * Disconnects clients from one member or from all members. `silent` drops all packets without
   * notifying either side; data sent in the meantime arrives after {@link restoreClients} if the
   * connection still exists. `refused` breaks connections and refuses new ones.
   */
  cutClients(from: string | 'all' = 'all', kind: CutKind = 'silent'): void {
    for (const { address } of this.#selectMembers(from)) this.#network.cut(address, kind);
    this.#trace(`clients cut off from ${from}: ${kind}`);
  }

  /** Reconnects clients to one member or to all members. */
  restoreClients(to: string | 'all' = 'all'): void {
    for (const { address } of this.#selectMembers(to)) this.#network.restore(address);
    this.#trace(`clients reconnected to ${to}`);
  }

  /** Pauses the process of a member, like SIGSTOP or a long garbage collection. */
  pause(name: string): void {
    this.#host(name).pause();
  }

  /**
   * Resumes a paused process. It handles the messages that arrived in the meantime, but skips the
   * ticks that it missed.
   */
  resume(name: string): void {
    this.#host(name).resume();
  }

  /**
   * Simulates a power failure on a member: its connections drop, and some or all unsynced writes
   * may be lost.
   */
  kill(name: string): void {
    this.#host(name).kill();
  }

  /**
   * Shuts a member down gracefully: it transfers leadership and completes pending requests. Clients
   * that do not read their responses are disconnected after 5 s. Advances virtual time as needed.
   * @throws Error if the member is paused.
   */
  async stop(name: string): Promise<void> {
    const host = this.#host(name);
    if (host.isPaused)
      throw new Error(`"${name}" is paused and cannot be stopped; resume or kill it`);
    let isDone = !host.isOn;
    host.stop(() => {
      isDone = true;
    });
    await this.advanceUntil(() => isDone || !host.isOn);
  }

  /** Restarts a member with its existing disk. A running member is killed first. */
  restart(name: string): void {
    this.#host(name);
    this.member(name).restart();
  }

  /**
   * Starts a new member with an empty disk and the peer address `<name>.test:2380`. It joins the
   * cluster once you call `Members.add` or `Members.replace`. If a member with this name already
   * exists, its machine is replaced.
   */
  join(name: string): TestMember {
    this.#checkOpen();
    const existing = [...this.#hosts.values()].filter((host) => host.name !== name && host.isOn);
    const addresses = existing.map(({ peerAddress }) => peerAddress);
    const host = new SimMember(joinerConfigOf(this.#options, name, addresses), this.#world);
    this.#hosts.get(name)?.kill();
    this.#network.add(host.address);
    this.#hosts.set(name, host);
    const member = new TestMember(host);
    this.#members = [...this.#members.filter((other) => other.name !== name), member];
    host.start();
    return member;
  }

  /**
   * Restarts a member with its existing disk and a new peer address (`host:port`, with any host
   * name). A running member is killed first. Call `Members.update` to register the new address with
   * the cluster.
   */
  move(name: string, peerAddress: string): void {
    this.#host(name).move(peerAddress);
  }

  /** Returns the peer address of a member, for `new Members(client).add`. */
  peerAddress(name: string): string {
    return peerAddressOf(name);
  }

  /**
   * Drops replies and breaks the client's connection after the member has executed the request.
   * Overrides any earlier call.
   * @param which the number of upcoming successful writes (puts, deletes, transactions and so on)
   * whose replies to drop, or a function that returns true for each reply to drop.
   */
  dropReplies(which: number | ReplyFilter = 1): DroppedReplies {
    let count = 0;
    const matches = (reply: Reply): boolean =>
      typeof which === 'function'
        ? which(reply)
        : count < which && reply.ok && !isIdempotent(reply.method);
    const loses: ReplyFilter = (reply) => {
      if (!matches(reply)) return false;
      count++;
      return true;
    };
    this.#shouldDropReply = loses;
    return {
      get count() {
        return count;
      },
      stop: () => {
        if (this.#shouldDropReply === loses) this.#shouldDropReply = () => false;
      },
    };
  }

  /** Moves the wall clock of all clients forward or back, as an administrator or NTP might do. */
  jumpWallClock(ms: number): void {
    this.#wallOffsetMs += ms;
    this.#trace(`the wall clock jumped by ${ms} ms`);
  }

  /**
   * Closes all clients and stops the cluster. Idempotent.
   * @throws AggregateError if a member had an internal error. Injected faults should never cause
   * one.
   */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    // Don't drain the clients or wait for those already draining, because time no longer advances.
    const open = [...this.#clients].filter(({ closing }) => !closing.aborted);
    const closed = open.map((client) => client.close({ drainMs: 0 }));
    this.#isClosed = true;
    for (const host of this.#hosts.values()) host.kill();
    this.#runner.close();
    await Promise.all(closed);
    if (this.#internalErrors.length === 0) return;
    throw new AggregateError(this.#internalErrors, 'a member responded with an internal error');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  get #isSettled(): boolean {
    const { leader } = this;
    if (leader === undefined) return false;
    return (
      this.members.every(({ leaderName }) => leaderName === leader.name) && this.#allHostsSettled
    );
  }

  get #allHostsSettled(): boolean {
    return [...this.#hosts.values()].every(({ isSettled }) => isSettled);
  }

  get #isBusy(): boolean {
    for (const host of this.#hosts.values()) if (host.isBusy) return true;
    return false;
  }

  #newClock(): ClusterClock {
    const wall = { ms: () => this.#wallOffsetMs + this.#time.now + skippedMs(this) };
    return new ClusterClock(this.#time, wall, new Random(this.#random.next()));
  }

  #cutPeers(from: readonly string[], to: readonly string[]): void {
    for (const one of from) {
      for (const other of to) {
        this.#peers.cut(this.#host(one).peerAddress, this.#host(other).peerAddress);
      }
    }
  }

  #selectMembers(name: string): readonly TestMember[] {
    return name === 'all' ? this.members : [this.member(name)];
  }

  #host(name: string): SimMember {
    this.#checkOpen();
    const host = this.#hosts.get(name);
    if (host === undefined) throw this.#unknownMemberError(name);
    return host;
  }

  #unknownMemberError(name: string): RangeError {
    const names = [...this.#hosts.keys()].join(', ');
    return new RangeError(`unknown member "${name}"; use one of ${names}`);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new Error('the cluster is closed');
  }

  #trace(line: string): void {
    this.#options.trace?.(`${String(this.#time.now).padStart(7)} ${line}`);
  }
}
