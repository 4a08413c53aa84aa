/**
 * Infers HAProxy's state from the connections to this host, for groups without a stats page. It
 * mistakes a server in `maint` for one that is up, and a monitoring tool for HAProxy. Don't extend
 * it: `haproxy.ts` has the real state.
 */
import { formatAddress } from '@lockstep/client/internal';
import type { CheckOutcome, RotationOutcome } from '../agent/check-outcome.ts';
import type { OnWait } from '../agent/host.ts';
import { type CheckContext, parseCheck, runChecks } from '../checks/health-checks.ts';
import { durationText } from '../policy/duration-text.ts';
import { type Balancer, type PollClock, pollUntil } from './balancer.ts';
import { type AgentCheck, probedWithinMs } from './haproxy-agent-check.ts';
import { type Connection, isLoopback } from './tcp-connections.ts';

/** Flags that survive agent restarts and reboots. */
export interface PersistentFlags {
  has(name: string): boolean;
  keep(name: string, is: boolean): Promise<void>;
}

export interface InferredHaproxyOptions {
  readonly check: Pick<AgentCheck, 'balancers' | 'informed' | 'ownAddresses'>;
  readonly agentPort: number;
  /** The port of the service. */
  readonly port: number;
  /** Whether an earlier run of the agent has begun a drain. */
  readonly isDrained: boolean;
  readonly notes: PersistentFlags;
  readonly time: PollClock;
  /** Returns the connections to the port, and those of the balancers into containers. */
  readonly connections: () => Promise<readonly Connection[]>;
}

/**
 * The name of the flag that records whether load balancers were sending requests before the last
 * drain.
 */
const requestsFlag = 'had-requests';
/** Sample often, because a request is only visible while it is open. */
const sampleEveryMs = 50;
const trafficMs = 3_000;
/**
 * Extra time to wait once every address has been told of the drain, because several load balancers
 * may probe from the same address.
 */
const settleMs = 3_000;

export class InferredHaproxy implements Balancer {
  readonly #options: InferredHaproxyOptions;
  readonly #startedAt: number;
  readonly #probedFlag: string;
  #hasHadBalancer = false;
  /** Whether a load balancer may have noticed the drain. */
  #mayHaveSeenDrain: boolean;
  #hadRequests: boolean;
  /** Whether the undrain must see a request, because there were some before the update. */
  #awaitsRequest: boolean;

  constructor(options: InferredHaproxyOptions) {
    this.#options = options;
    this.#startedAt = options.time.now();
    this.#probedFlag = `asked-on-${options.agentPort}`;
    this.#mayHaveSeenDrain = options.isDrained;
    this.#hadRequests = options.isDrained && options.notes.has(requestsFlag);
    this.#awaitsRequest = this.#hadRequests;
  }

  noteBalancer(): Promise<void> {
    return this.#options.notes.keep(this.#probedFlag, true);
  }

  /** Fails if the agent checks have stopped, as they do after `disable agent` in HAProxy. */
  async rotation(): Promise<RotationOutcome> {
    const why = await this.whyUndrainable();
    return why !== undefined && this.#hasHadBalancer
      ? { isHealthy: false, why }
      : { isHealthy: true };
  }

  /**
   * Checks that the service accepts connections at the addresses that load balancers use, and not
   * only on loopback.
   */
  check(context: CheckContext): Promise<CheckOutcome> {
    const { check, port } = this.#options;
    // Skip loopback addresses, because such a probe may use an address family that the service does
    // not.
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
    if (time.now() >= this.#startedAt + probedWithinMs)
      this.#hasHadBalancer ||= notes.has(this.#probedFlag);
    return this.#hasHadBalancer
      ? `no agent checks received on port ${port} for ${durationText(probedWithinMs)}; HAProxy is down or no longer uses this server`
      : `no agent checks received on port ${port}; add "agent-check agent-port ${port}" to the HAProxy configuration and open that port, or use --health-port for nginx and HTTP health checks`;
  }

  /**
   * Records whether the host is getting traffic. Call this before draining a host that is serving.
   */
  async noteTraffic(signal: AbortSignal): Promise<void> {
    // Require two connections, because HAProxy keeps one open even to an idle server.
    this.#hadRequests = await this.#seesConnections(2, trafficMs, signal);
    await this.#options.notes.keep(requestsFlag, this.#hadRequests);
  }

  /** Makes the undrain wait for a request, as it does after a reboot. */
  prepareInstallation(): void {
    this.#awaitsRequest = this.#hadRequests;
  }

  async awaitDrain(signal: AbortSignal, onWait: OnWait): Promise<string | undefined> {
    await onWait({ what: 'HAProxy to notice the drain', ms: probedWithinMs + 2 * settleMs });
    const why = await this.#untilInformed(signal);
    this.#mayHaveSeenDrain ||= why === undefined || signal.aborted;
    if (why === undefined) await this.#options.time.pause(settleMs, signal);
    return why;
  }

  async awaitReturn(signal: AbortSignal): Promise<string | undefined> {
    if (!this.#mayHaveSeenDrain) return undefined;
    const why = await this.#untilInformed(signal);
    if (why !== undefined) return why;
    // Wait for real traffic, because HAProxy keeps sending agent checks to a server that fails its
    // health check, for example behind a firewall.
    if (this.#awaitsRequest && !(await this.#seesConnections(1, probedWithinMs, signal)))
      return `traffic to port ${this.#options.port} has not resumed since the drain; check why HAProxy marks this server as down`;
    this.#awaitsRequest = false;
    this.#mayHaveSeenDrain = false;
    return undefined;
  }

  async #untilInformed(signal: AbortSignal): Promise<string | undefined> {
    const { check, time } = this.#options;
    const areInformed = (): boolean =>
      check.informed.length > 0 && check.informed.length === check.balancers.length;
    // Wait long enough for every load balancer to have either probed or been forgotten.
    if (await pollUntil(areInformed, { time, withinMs: probedWithinMs + settleMs, signal }))
      return undefined;
    return (await this.whyUndrainable()) ?? 'aborted';
  }

  /** Returns whether any one load balancer is seen using at least this many connections. */
  #seesConnections(count: number, withinMs: number, signal: AbortSignal): Promise<boolean> {
    const { check, connections, time } = this.#options;
    const seen = new Map(check.balancers.map((address) => [address, new Set<string>()]));
    const isSeen = async (): Promise<boolean> => {
      for (const { from, id } of await connections()) seen.get(from)?.add(id);
      return [...seen.values()].some(({ size }) => size >= count);
    };
    return pollUntil(isSeen, { time, withinMs, signal, everyMs: sampleEveryMs }).catch(() => false);
  }
}
