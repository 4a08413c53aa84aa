/** The service of a host behind balancers, which the agent drains without a command. */

import { setTimeout as sleep } from 'node:timers/promises';
import { formatAddress } from '@lockstep/client/internal';
import type { CheckResult, HookResult, Obstacle, OnWait } from '../../agent/host.ts';
import { durationText } from '../../policy/duration-text.ts';
import { namesText } from '../host/sentence.ts';
import { type AgentCheck, askedWithinMs } from './agent-check.ts';
import { type Connection, connectionsTo, type Ports } from './connections.ts';

type Answers = Pick<AgentCheck, 'setDrained' | 'balancers' | 'informed' | 'ownAddresses'>;

/** How balancers learn of a drain: by asking the agent, or from the drain command. */
export type Announcement =
  | { readonly by: 'agent-check'; readonly check: Answers; readonly port: number }
  | { readonly by: 'command' };

export interface ServiceOptions {
  readonly port: number;
  readonly announcement: Announcement;
  /** How long a drain waits for open connections. */
  readonly drainMs: number;
  /** Whether an earlier run of the agent has begun a drain. */
  readonly isDrained: boolean;
  /** Whether balancers were sending requests when that drain began. */
  readonly hadRequests: boolean;
  /** Whether a balancer has asked an earlier run of the agent. */
  readonly hadBalancer: boolean;
  readonly log: (line: string) => void;
  /** Tests replace the clock and the kernel. */
  readonly surroundings?: Surroundings | undefined;
}

export interface Surroundings {
  now(): number;
  pause(ms: number): Promise<unknown>;
  connections(ports: Ports, balancers: readonly string[]): Promise<readonly Connection[]>;
}

type State =
  | { readonly kind: 'serving' }
  /** `mayBeKnown`: a balancer may have heard of the drain. `wasServing`: this agent has begun it on a serving host. */
  | { readonly kind: 'draining'; readonly mayBeKnown: boolean; readonly wasServing?: boolean }
  /** `givenUp`: the ids of the connections that have outlasted the deadline. */
  | { readonly kind: 'drained'; readonly givenUp: ReadonlySet<string> };

const real: Surroundings = {
  now: () => performance.now(),
  pause: sleep,
  connections: connectionsTo,
};
const lookMs = 250;
/** A request is seen only while it is open. */
const glanceMs = 50;
/** Several balancers may ask from one address. And a balancer's health check keeps a connection open for a moment. */
const settleMs = 3_000;
/** systemd gives the agent 30 seconds to stop. */
const abandonMs = 10_000;
const done: HookResult = { isDone: true };

export class Service {
  readonly #options: ServiceOptions;
  readonly #surroundings: Surroundings;
  readonly #check: Answers | undefined;
  readonly #startedAt: number;
  #state: State;
  #hasHadBalancer = false;
  /** Whether the undrain must see a request, because there were some before the update. */
  #awaitsRequest: boolean;
  /** Whether balancers were sending requests when the last drain began. */
  hadRequests: boolean;

  constructor(options: ServiceOptions) {
    const { announcement, isDrained, surroundings = real } = options;
    this.#options = options;
    this.#surroundings = surroundings;
    this.#startedAt = surroundings.now();
    this.#check = announcement.by === 'agent-check' ? announcement.check : undefined;
    this.#state = isDrained ? { kind: 'draining', mayBeKnown: true } : { kind: 'serving' };
    this.#check?.setDrained(isDrained);
    this.hadRequests = isDrained && options.hadRequests;
    this.#awaitsRequest = this.hadRequests;
  }

  /** The checks of the service's port at the addresses by which balancers know this host. It may listen on loopback alone. */
  get checks(): string[] {
    const addresses = this.#check?.ownAddresses ?? [];
    return addresses.map((host) => `tcp:${formatAddress({ host, port: this.#options.port })}`);
  }

  /** Fails if the balancers have stopped asking, as HAProxy does after `disable agent`. */
  inRotation(): CheckResult {
    const why = this.#whyUnasked();
    return why !== undefined && this.#hasHadBalancer ? { isGreen: false, why } : { isGreen: true };
  }

  async obstacle(signal: AbortSignal): Promise<Obstacle | undefined> {
    const state = this.#state;
    // A balancer that has just been reloaded sends requests until it has asked.
    if (state.kind === 'drained') {
      const why = await this.#whyInUse(state.givenUp, signal);
      return why === undefined ? undefined : { cause: 'in-use', why };
    }
    // A drain that is repeated waits for the balancers itself.
    const why = state.kind === 'serving' ? this.#whyUnasked() : undefined;
    return why === undefined ? undefined : { cause: 'no-balancer', why };
  }

  /** Tells the balancers to send no requests, and waits for the open connections. */
  async drain(signal: AbortSignal, onWait?: OnWait): Promise<HookResult> {
    const was = this.#state;
    // The drain before the reboot follows that before the installation, and must not wait for the same streams again.
    if (was.kind === 'drained' && (await this.#whyInUse(was.givenUp, signal)) === undefined)
      return done;
    const wasServing = was.kind === 'serving';
    this.#state = { kind: 'draining', mayBeKnown: true, wasServing };
    const check = this.#check;
    if (check !== undefined) {
      if (wasServing) this.hadRequests = await this.#seesRequest(settleMs, signal);
      check.setDrained(true);
      const areInformed = (): boolean =>
        check.informed.length > 0 && check.informed.length === check.balancers.length;
      // By then, each balancer has asked or is forgotten.
      if (!(await this.#until(areInformed, askedWithinMs + settleMs, signal))) {
        this.#state = { kind: 'draining', mayBeKnown: !wasServing || signal.aborted, wasServing };
        return { isDone: false, why: this.#whyUnasked() ?? 'aborted' };
      }
    }
    await this.#until(() => false, settleMs, signal);
    try {
      const givenUp = await this.#awaitConnections(signal, onWait);
      const why = await this.#whyInUse(givenUp, signal);
      if (why !== undefined) return { isDone: false, why };
      this.#state = { kind: 'drained', givenUp };
      return done;
    } catch (error) {
      return { isDone: false, why: this.#unlistedText(error) };
    }
  }

  /** Lets the undrain wait for a request as it does after a reboot. */
  prepareInstallation(): void {
    this.#awaitsRequest = this.hadRequests;
  }

  /** Tells the balancers to send requests again. The host is not back in service before one of them does. */
  async undrain(signal: AbortSignal): Promise<HookResult> {
    const [check, state] = [this.#check, this.#state];
    check?.setDrained(false);
    const mayBeKnown = state.kind === 'drained' || (state.kind === 'draining' && state.mayBeKnown);
    if (check !== undefined && mayBeKnown) {
      this.#state = { kind: 'draining', mayBeKnown };
      if (!(await this.#until(() => check.informed.length > 0, askedWithinMs, signal)))
        return { isDone: false, why: this.#whyUnasked() ?? 'aborted' };
      // HAProxy also asks a server whose health check fails, for example behind a firewall.
      if (this.#awaitsRequest && !(await this.#seesRequest(askedWithinMs, signal))) {
        const why = `no balancer sends requests to port ${this.#options.port} as before the drain: see why HAProxy has this server down`;
        return { isDone: false, why };
      }
    }
    this.#awaitsRequest = false;
    this.#state = { kind: 'serving' };
    return done;
  }

  async #seesRequest(withinMs: number, signal: AbortSignal): Promise<boolean> {
    const isUsed = async (): Promise<boolean> =>
      (await this.#connections()).some(({ from }) => this.#check?.balancers.includes(from));
    return this.#until(isUsed, withinMs, signal, glanceMs).catch(() => false);
  }

  /**
   * Takes back a drain that this agent has begun and cannot finish, because HAProxy keeps the last answer.
   * @returns whether the balancers go on sending no requests.
   */
  async abandon(isShuttingDown: boolean): Promise<boolean> {
    const [check, state] = [this.#check, this.#state];
    if (check === undefined || state.kind === 'serving') return false;
    if (state.kind === 'drained' || !state.wasServing || isShuttingDown) return true;
    check.setDrained(false);
    const areInformed = (): boolean => check.informed.length === check.balancers.length;
    return !(await this.#until(areInformed, abandonMs, new AbortController().signal));
  }

  /** @returns the ids of the connections that have been open all the time until the deadline. */
  async #awaitConnections(signal: AbortSignal, onWait?: OnWait): Promise<ReadonlySet<string>> {
    const { port, drainMs, log } = this.#options;
    let open = await this.#connections();
    if (open.length === 0) return new Set();
    const first = new Set(open.map(({ id }) => id));
    const what = (): string =>
      `${open.length} ${open.length === 1 ? 'connection' : 'connections'} to port ${port}`;
    const isIdle = async (): Promise<boolean> => {
      open = await this.#connections();
      return open.length === 0;
    };
    await onWait?.({ what: what(), ms: drainMs });
    if (!(await this.#until(isIdle, drainMs, signal)) && !signal.aborted)
      log(`after ${durationText(drainMs)}, the drain no longer waits for ${what()}`);
    await onWait?.(undefined);
    return new Set(open.map(({ id }) => id).filter((id) => first.has(id)));
  }

  /** Returns undefined as soon as no other connections are open than these. */
  async #whyInUse(givenUp: ReadonlySet<string>, signal: AbortSignal): Promise<string | undefined> {
    let others: readonly Connection[] = [];
    const isIdle = async (): Promise<boolean> => {
      others = (await this.#connections()).filter(({ id }) => !givenUp.has(id));
      return others.length === 0;
    };
    try {
      if (await this.#until(isIdle, settleMs, signal)) return undefined;
    } catch (error) {
      return this.#unlistedText(error);
    }
    const clients = namesText([...new Set(others.map(({ from }) => from))]);
    return `port ${this.#options.port} has got requests from ${clients} after the drain`;
  }

  #connections(): Promise<readonly Connection[]> {
    const { port, announcement } = this.#options;
    const agentPort = announcement.by === 'agent-check' ? announcement.port : undefined;
    return this.#surroundings.connections({ port, agentPort }, this.#check?.balancers ?? []);
  }

  #unlistedText(error: unknown): string {
    return `cannot list the connections to port ${this.#options.port}: ${(error as Error).message}`;
  }

  #whyUnasked(): string | undefined {
    const { announcement } = this.#options;
    if (announcement.by === 'command') return undefined;
    const { check, port } = announcement;
    if (check.balancers.length > 0) {
      this.#hasHadBalancer = true;
      return undefined;
    }
    if (this.#surroundings.now() >= this.#startedAt + askedWithinMs)
      this.#hasHadBalancer ||= this.#options.hadBalancer;
    return this.#hasHadBalancer
      ? `no balancer has asked on port ${port} for ${durationText(askedWithinMs)}: HAProxy is away, or no longer uses this server`
      : `no balancer has asked on port ${port}: give HAProxy "agent-check agent-port ${port}", and open that port`;
  }

  /** @returns false if the time is over or the signal aborts first. */
  async #until(
    isMet: () => boolean | Promise<boolean>,
    withinMs: number,
    signal: AbortSignal,
    everyMs = lookMs,
  ): Promise<boolean> {
    const { now, pause } = this.#surroundings;
    const end = now() + withinMs;
    while (!(await isMet())) {
      if (signal.aborted || now() >= end) return false;
      await pause(everyMs);
    }
    return true;
  }
}
