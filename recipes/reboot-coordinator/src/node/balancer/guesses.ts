/**
 * Guesses what HAProxy does from the connections to this host, for a group without a statistics
 * page. A guess takes a server in `maint` for up, and a monitor for HAProxy. Add nothing here:
 * `haproxy.ts` knows these things.
 */
import { formatAddress } from '@lockstep/client/internal';
import type { CheckResult, OnWait, Rotation } from '../../agent/host.ts';
import { durationText } from '../../policy/duration-text.ts';
import { type CheckContext, parseCheck, runChecks } from '../host/checks.ts';
import { type AgentCheck, askedWithinMs } from './agent-check.ts';
import { type Balancer, type Time, until } from './balancer.ts';
import { type Connection, isLoopback } from './connections.ts';

/** Facts that outlast the agent and the boot. */
export interface Notes {
  has(name: string): boolean;
  keep(name: string, is: boolean): Promise<void>;
}

export interface GuessOptions {
  readonly check: Pick<AgentCheck, 'balancers' | 'informed' | 'ownAddresses'>;
  readonly agentPort: number;
  /** The port of the service. */
  readonly port: number;
  /** Whether an earlier run of the agent has begun a drain. */
  readonly isDrained: boolean;
  readonly notes: Notes;
  readonly time: Time;
  /** Returns the connections to the port, and those of the balancers into containers. */
  readonly connections: () => Promise<readonly Connection[]>;
}

/** Whether balancers were sending requests before the last drain. */
const requestsNote = 'had-requests';
/** A request is seen only while it is open. */
const glanceMs = 50;
const trafficMs = 3_000;
/** Several balancers may ask from one address. */
const settleMs = 3_000;

export class Guesses implements Balancer {
  readonly #options: GuessOptions;
  readonly #startedAt: number;
  readonly #askedNote: string;
  #hasHadBalancer = false;
  /** Whether a balancer may have heard of the drain. */
  #mayBeKnown: boolean;
  #hadRequests: boolean;
  /** Whether the undrain must see a request, because there were some before the update. */
  #awaitsRequest: boolean;

  constructor(options: GuessOptions) {
    this.#options = options;
    this.#startedAt = options.time.now();
    this.#askedNote = `asked-on-${options.agentPort}`;
    this.#mayBeKnown = options.isDrained;
    this.#hadRequests = options.isDrained && options.notes.has(requestsNote);
    this.#awaitsRequest = this.#hadRequests;
  }

  noteBalancer(): Promise<void> {
    return this.#options.notes.keep(this.#askedNote, true);
  }

  /** Fails if the balancers have stopped asking, as HAProxy does after `disable agent`. */
  async rotation(): Promise<Rotation> {
    const why = await this.whyUndrainable();
    return why !== undefined && this.#hasHadBalancer ? { isGreen: false, why } : { isGreen: true };
  }

  /** The service may listen on loopback alone, and not at the addresses by which balancers know this host. */
  check(context: CheckContext): Promise<CheckResult> {
    const { check, port } = this.#options;
    // A probe over loopback may use an address family that the service does not.
    const remote = check.ownAddresses.filter((host) => !isLoopback(host));
    const texts = remote.map((host) => `tcp:${formatAddress({ host, port })}`);
    return runChecks(texts.map(parseCheck), context);
  }

  async whyUndrainable(): Promise<string | undefined> {
    const { check, agentPort: port, notes, time } = this.#options;
    if (check.balancers.length > 0) {
      this.#hasHadBalancer = true;
      return undefined;
    }
    if (time.now() >= this.#startedAt + askedWithinMs)
      this.#hasHadBalancer ||= notes.has(this.#askedNote);
    return this.#hasHadBalancer
      ? `no agent checks received on port ${port} for ${durationText(askedWithinMs)}; HAProxy is down or no longer uses this server`
      : `no agent checks received on port ${port}; add "agent-check agent-port ${port}" to the HAProxy configuration and open that port`;
  }

  /** Call it before the drain of a serving host. */
  async noteTraffic(signal: AbortSignal): Promise<void> {
    // HAProxy keeps one connection to an idle server.
    this.#hadRequests = await this.#sees(2, trafficMs, signal);
    await this.#options.notes.keep(requestsNote, this.#hadRequests);
  }

  /** Lets the undrain wait for a request as it does after a reboot. */
  prepareInstallation(): void {
    this.#awaitsRequest = this.#hadRequests;
  }

  async awaitDrain(signal: AbortSignal, onWait: OnWait): Promise<string | undefined> {
    await onWait({ what: 'HAProxy to notice the drain', ms: askedWithinMs + 2 * settleMs });
    const why = await this.#untilInformed(signal);
    this.#mayBeKnown ||= why === undefined || signal.aborted;
    if (why === undefined) await this.#options.time.pause(settleMs, signal);
    return why;
  }

  async awaitReturn(signal: AbortSignal): Promise<string | undefined> {
    if (!this.#mayBeKnown) return undefined;
    const why = await this.#untilInformed(signal);
    if (why !== undefined) return why;
    // HAProxy also asks a server whose health check fails, for example behind a firewall.
    if (this.#awaitsRequest && !(await this.#sees(1, askedWithinMs, signal)))
      return `traffic to port ${this.#options.port} has not resumed since the drain; check why HAProxy marks this server as down`;
    this.#awaitsRequest = false;
    this.#mayBeKnown = false;
    return undefined;
  }

  async #untilInformed(signal: AbortSignal): Promise<string | undefined> {
    const { check, time } = this.#options;
    const areInformed = (): boolean =>
      check.informed.length > 0 && check.informed.length === check.balancers.length;
    // By then, each balancer has asked or is forgotten.
    if (await until(areInformed, { time, withinMs: askedWithinMs + settleMs, signal }))
      return undefined;
    return (await this.whyUndrainable()) ?? 'aborted';
  }

  /** Returns whether one balancer uses this number of connections. */
  #sees(count: number, withinMs: number, signal: AbortSignal): Promise<boolean> {
    const { check, connections, time } = this.#options;
    const seen = new Map(check.balancers.map((address) => [address, new Set<string>()]));
    const isSeen = async (): Promise<boolean> => {
      for (const { from, id } of await connections()) seen.get(from)?.add(id);
      return [...seen.values()].some(({ size }) => size >= count);
    };
    return until(isSeen, { time, withinMs, signal, everyMs: glanceMs }).catch(() => false);
  }
}
