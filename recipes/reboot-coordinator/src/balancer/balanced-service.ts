/** A host's load-balanced service, which is either serving, draining or drained. */
import { networkInterfaces } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import type { CheckOutcome, RotationOutcome } from '../agent/check-outcome.ts';
import type { Abilities, Backend, Backends, HookResult, Obstacle, OnWait } from '../agent/host.ts';
import { type CheckContext, runCheck } from '../checks/health-checks.ts';
import { awaitRequests, type RequestWatch, whyInUse } from './await-open-requests.ts';
import { type Balancer, type OpenRequest, type PollClock, realTime } from './balancer.ts';
import { type DrainMethod, Haproxy, type HaproxyOptions } from './haproxy.ts';
import { AgentCheck, agentCheckPort } from './haproxy-agent-check.ts';
import { HealthPort, type HealthPortOptions } from './health-port.ts';
import { InferredHaproxy, type PersistentFlags } from './inferred-haproxy.ts';
import { type Network, otherBalancers, resolveName, whyOnlyBalancer } from './local-balancer.ts';
import { OptionalAgentCheck } from './optional-agent-check.ts';
import { Reachability, type ReachabilityOptions } from './service-reachability.ts';
import { hostOfPage, readPage } from './stats-page.ts';
import {
  type Connection,
  connectionsTo,
  containerConnections,
  isListening,
} from './tcp-connections.ts';

export interface ServiceOptions {
  /** Where the service listens, if configured. */
  readonly served: { readonly host: string; readonly port: number } | undefined;
  readonly agentCheck: { readonly host?: string | undefined; readonly port: number } | undefined;
  readonly healthPort: Pick<HealthPortOptions, 'port' | 'delayMs' | 'checkService'> | undefined;
  readonly hasDrainCommand: boolean;
  /** How long a drain waits for open requests. */
  readonly drainMs: number;
  /** Whether an earlier run of the agent has begun a drain. */
  readonly isDrained: boolean;
  readonly notes: PersistentFlags;
  readonly log: (line: string) => void;
  /** Called when the result of {@link BalancedService.obstacle} may have changed. */
  readonly onChange: () => void;
  /** Lets tests replace the clock, the kernel and the stats pages. */
  readonly dependencies?: Dependencies | undefined;
}

export interface Dependencies
  extends Network,
    Pick<HaproxyOptions, 'time' | 'connections'>,
    Pick<ReachabilityOptions, 'accepts'> {
  readonly containerConnections: (from: readonly string[]) => Promise<readonly Connection[]>;
}

type DrainState =
  | { readonly kind: 'serving' | 'draining' }
  /** `longLived`: the IDs of the requests that outlasted the drain timeout. */
  | { readonly kind: 'drained'; readonly longLived: ReadonlySet<string> };

const tcpCheckContext = { env: {}, timeoutMs: 5_000, signal: new AbortController().signal };
const realDependencies: Dependencies = {
  time: realTime,
  read: readPage,
  resolve: resolveName,
  isListening,
  connections: connectionsTo,
  containerConnections,
  accepts: async (host, port) =>
    (await runCheck({ kind: 'tcp', text: host, host, port }, tcpCheckContext)).isHealthy,
  addresses: () =>
    Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
};
const done: HookResult = { isDone: true };

export class BalancedService {
  readonly agentCheck: AgentCheck | undefined;
  readonly optionalAgentCheck: OptionalAgentCheck | undefined;
  readonly healthPort: HealthPort | undefined;
  readonly #options: ServiceOptions;
  readonly #dependencies: Dependencies;
  readonly #inferred: InferredHaproxy | undefined;
  readonly #reachability: Reachability | undefined;
  #pages: { readonly urls: readonly string[]; readonly haproxy: Haproxy } | undefined;
  #name = '';
  #state: DrainState;

  constructor(options: ServiceOptions) {
    const { agentCheck, healthPort, served, notes, isDrained, onChange } = options;
    const { dependencies = realDependencies } = options;
    const { time } = dependencies;
    this.#options = options;
    this.#dependencies = dependencies;
    this.#state = { kind: isDrained ? 'draining' : 'serving' };
    const onBalancer = (address: string): void => this.#onBalancer(address);
    this.agentCheck =
      agentCheck && new AgentCheck({ ...agentCheck, isDrained, onBalancer, now: time.now });
    this.#inferred = this.#newInferred(time);
    this.optionalAgentCheck = this.#newOptionalAgentCheck(time);
    const probed = (): Iterable<string> => this.healthPort?.probedAddresses ?? [];
    this.#reachability =
      healthPort &&
      served &&
      new Reachability({ ...dependencies, port: served.port, probed, notes });
    this.healthPort =
      healthPort &&
      new HealthPort({
        ...healthPort,
        checkService: () => firstFailure([healthPort.checkService(), this.#reachability?.check()]),
        isDrained: () => !this.isServing,
        onProbed: onChange,
        time,
      });
  }

  #newInferred(time: PollClock): InferredHaproxy | undefined {
    const { agentCheck, served, isDrained, notes } = this.#options;
    const check = this.agentCheck;
    if (check === undefined || agentCheck === undefined || served === undefined) return undefined;
    const ports = { agentPort: agentCheck.port, port: served.port };
    return new InferredHaproxy({
      ...ports,
      check,
      isDrained,
      notes,
      time,
      connections: () => this.#connections(),
    });
  }

  #newOptionalAgentCheck(time: PollClock): OptionalAgentCheck | undefined {
    const { agentCheck, healthPort, served, isDrained, notes } = this.#options;
    if (served === undefined || (agentCheck ?? healthPort) !== undefined) return undefined;
    const ports = { agentPort: agentCheckPort, port: served.port };
    const connections = (): Promise<Connection[]> => this.#connections();
    return new OptionalAgentCheck({ ...ports, isDrained, notes, time, connections });
  }

  #onBalancer(address: string): void {
    if (this.#pages !== undefined) return;
    void this.#inferred?.noteBalancer();
    this.#options.log(`receiving health checks from load balancer ${address}`);
    this.#options.onChange();
  }

  get isServing(): boolean {
    return this.#state.kind === 'serving';
  }

  get askedBy(): NonNullable<Abilities['askedBy']> {
    return this.agentCheck ? 'agent-check' : this.healthPort ? 'http' : 'nobody';
  }

  /** Uses these stats pages from now on, instead of inferring HAProxy's state. */
  setPages(pages: readonly string[], name: string): void {
    const isSame = isDeepStrictEqual([pages, name], [this.#pages?.urls, this.#name]);
    this.#name = name;
    if (pages.length === 0) this.#pages = undefined;
    else if (!isSame) this.#pages = { urls: pages, haproxy: this.#newHaproxy(pages) };
  }

  #newHaproxy(pages: readonly string[]): Haproxy {
    const { served, onChange } = this.#options;
    return new Haproxy({
      ...this.#dependencies,
      pages,
      own: () => ({ name: this.#name, served, addresses: this.#dependencies.addresses() }),
      drainMethod: this.#drainMethod(),
      probeSources: () => this.agentCheck?.balancers ?? [],
      onChange,
    });
  }

  #drainMethod(): DrainMethod {
    const { agentCheck, healthPort, hasDrainCommand } = this.#options;
    if (agentCheck !== undefined) return { by: 'agent-check', port: agentCheck.port };
    return { by: healthPort !== undefined || hasDrainCommand ? 'other' : 'nothing' };
  }

  get #activeInferred(): InferredHaproxy | undefined {
    return this.#pages === undefined ? this.#inferred : undefined;
  }

  get #balancers(): Balancer[] {
    const all = [this.#pages?.haproxy, this.#activeInferred, this.healthPort];
    return all.filter((one) => one !== undefined);
  }

  async rotation(signal: AbortSignal, isDecisive: boolean): Promise<RotationOutcome> {
    const all = await Promise.all(this.#balancers.map((one) => one.rotation(signal, isDecisive)));
    const failure = all.find(({ isHealthy }) => !isHealthy);
    if (failure === undefined && this.isServing) await this.#reachability?.forget();
    return failure ?? { isHealthy: true };
  }

  check(context: CheckContext): Promise<CheckOutcome> {
    const checks = this.#balancers.map((one) => one.check?.(context, !this.isServing));
    return firstFailure([...checks, this.#reachability?.check()]);
  }

  async obstacle(signal: AbortSignal): Promise<Obstacle | undefined> {
    const state = this.#state;
    if (state.kind === 'drained') {
      const why = await this.#whyInUse(state.longLived, signal);
      return why === undefined ? undefined : { cause: 'in-use', why };
    }
    // Check that a drain is possible only while serving. A resumed drain does its own waiting for
    // the load balancers.
    const why = this.isServing
      ? await this.#firstReason((one) => one.whyUndrainable(signal))
      : undefined;
    return why === undefined ? undefined : { cause: 'no-balancer', why };
  }

  whyOnlyBalancer(
    groups: readonly (readonly string[])[],
    signal: AbortSignal,
  ): Promise<string | undefined> {
    return whyOnlyBalancer(groups, this.#dependencies, signal);
  }

  otherBalancers(groups: readonly (readonly string[])[], signal: AbortSignal): Promise<Backend[]> {
    return otherBalancers(groups, this.#dependencies, signal);
  }

  /**
   * Reads the host's backends from its own group's stats pages and, if it serves requests, from
   * other groups' pages too. Other hosts skip those pages, because a database primary is always the
   * last server until its drain command hands over that role.
   */
  async backends(pages: readonly string[], signal: AbortSignal): Promise<Backends> {
    const serves = this.#options.served !== undefined || this.askedBy !== 'nobody';
    const otherPages = [...new Set(serves ? pages : [])].filter(
      (page) => URL.canParse(page) && !this.#pages?.urls.includes(page),
    );
    const all = await Promise.all([
      this.#pages?.haproxy.backends(signal, true) ?? [],
      ...otherPages.map(async (page) =>
        this.#newHaproxy([page]).backends(signal, await this.#isProbedFrom(page)),
      ),
    ]);
    const found: Backend[] = [];
    for (const one of all) {
      if ('fault' in one) return one;
      found.push(...one);
    }
    return found;
  }

  /**
   * Returns whether health checks arrive from this stats page's address, and the host's own group
   * has no page there. A firewall may legitimately keep the host from reading any other page.
   */
  async #isProbedFrom(page: string): Promise<boolean> {
    const addressesOf = (url: string): Promise<readonly string[]> =>
      this.#dependencies.resolve(hostOfPage(url)).catch(() => []);
    const [there = [], ...own] = await Promise.all(
      [page, ...(this.#pages?.urls ?? [])].map(addressesOf),
    );
    const unknown = this.#probeSources.filter((source) => !own.flat().includes(source));
    // If the page's hostname doesn't resolve, any unidentified health check may come from it.
    return unknown.some((source) => there.length === 0 || there.includes(source));
  }

  get #probeSources(): string[] {
    return [...(this.agentCheck?.balancers ?? []), ...(this.healthPort?.probeSources ?? [])];
  }

  /** Tells the balancers to send no requests, and waits for the open ones. */
  async drain(signal: AbortSignal, onWait: OnWait): Promise<HookResult> {
    const was = this.#state;
    // Return early if the host is still drained from an installation, so that the drain for the
    // reboot doesn't wait for the same long-lived requests again.
    if (was.kind === 'drained' && (await this.#whyInUse(was.longLived, signal)) === undefined)
      return done;
    if (was.kind === 'serving')
      await Promise.all([this.#activeInferred?.noteTraffic(signal), this.#reachability?.record()]);
    if (signal.aborted) return { isDone: false, why: 'aborted' };
    this.#enter({ kind: 'draining' });
    await this.optionalAgentCheck?.awaitDrain(signal, onWait);
    const why =
      (await this.#firstReason((one) => one.awaitDrain(signal, onWait))) ??
      (await this.#awaitRequests(signal, onWait).catch((error: Error) => error.message));
    return why === undefined ? done : { isDone: false, why };
  }

  /**
   * Waits for open requests to finish, then enters the `drained` state. Returns the reason if the
   * host is still in use.
   */
  async #awaitRequests(signal: AbortSignal, onWait: OnWait): Promise<string | undefined> {
    const { drainMs: withinMs, log } = this.#options;
    const longLived = await awaitRequests(this.#watch(signal), { withinMs, onWait, log });
    const why = await this.#whyInUse(longLived, signal);
    if (why === undefined) this.#enter({ kind: 'drained', longLived });
    return why;
  }

  prepareInstallation(): void {
    this.#activeInferred?.prepareInstallation();
  }

  /** Tells the balancers to send requests again. */
  async undrain(signal: AbortSignal): Promise<HookResult> {
    this.#enter({ kind: 'serving' });
    await this.optionalAgentCheck?.awaitReturn(signal);
    const why = await this.#firstReason(async (one) => one.awaitReturn?.(signal));
    return why === undefined ? done : { isDone: false, why };
  }

  #enter(state: DrainState): void {
    this.#state = state;
    this.agentCheck?.setDrained(!this.isServing);
    this.optionalAgentCheck?.setDrained(!this.isServing);
  }

  async #firstReason(
    ask: (balancer: Balancer) => Promise<string | undefined>,
  ): Promise<string | undefined> {
    for (const balancer of this.#balancers) {
      const why = await ask(balancer);
      if (why !== undefined) return why;
    }
    return undefined;
  }

  async #whyInUse(
    longLived: ReadonlySet<string>,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const why = await whyInUse(this.#watch(signal), longLived).catch(
      (error: Error) => error.message,
    );
    return why ?? this.healthPort?.whyNotDrained();
  }

  #watch(signal: AbortSignal): RequestWatch {
    const ofSockets = async (): Promise<OpenRequest[]> =>
      (await this.#connections()).map(({ id, from, port }) => ({
        id,
        what: `connections to port ${port} from ${from}`,
      }));
    const list = (): Promise<OpenRequest[]> =>
      this.#pages?.haproxy.openRequests(signal) ?? ofSockets();
    return { list, time: this.#dependencies.time, signal };
  }

  async #connections(): Promise<Connection[]> {
    const { served } = this.#options;
    if (served === undefined) return [];
    const { connections, containerConnections } = this.#dependencies;
    const inContainers = await containerConnections(this.#probeSources);
    return [...(await connections([served.port])), ...inContainers];
  }
}

async function firstFailure(
  checks: readonly (Promise<CheckOutcome> | undefined)[],
): Promise<CheckOutcome> {
  return (await Promise.all(checks)).find((one) => one?.isHealthy === false) ?? { isHealthy: true };
}
